"""Finds volumes and bind mounts that can lose data or split it between nodes in a swarm."""

from __future__ import annotations

import math
import posixpath
import re
from collections.abc import Iterator

from netsim.core.grouping import group_by_key
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.importers.stack.addresses import find_hosts_and_ports_in_setting
from netsim.importers.stack.conventions import (
    find_data_directory,
    is_one_shot,
)
from netsim.importers.stack.host_names import (
    map_aliases_to_services,
)
from netsim.importers.stack.interpolation import UNSET_PREFIX
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_service,
    infer_service_role,
    read_service_options,
)
from netsim.importers.stack.scalars import convert_duration, is_duration
from netsim.importers.stack.service import (
    StackService,
    VolumeMount,
    find_label_constraint,
    find_pinning_constraint,
    is_kept_on_managers,
    parse_constraints,
)
from netsim.importers.stack.storage import (
    classify_storage,
    find_local_data_mount,
    is_data_mount,
    is_node_local,
    may_be_shared,
)
from netsim.scenario.findings import Finding, make_finding
from netsim.scenario.programs import (
    MONITORING_ROLES,
    find_well_known_image_name,
    parse_image_version,
)
from netsim.scenario.safety import get_old_task_wait_ps

DOCKER_SOCKET_PATH = "/var/run/docker.sock"
#: Options with which a program joins a cluster, such as Consul's `-retry-join`.
_JOIN_OPTION_PATTERN = re.compile(r"(?<!\S)--?(retry-join|join|seeds|initial-cluster)(?![\w-])")
#: A variable that makes each task a standby, as in Bitnami's images.
_STANDBY_VARIABLE_PATTERN = re.compile(
    r"(?i)\w*_(REPLICATION|REPLICA_SET)_MODE=(slave|replica|secondary|standby|arbiter)"
    r"|\w*(_(MASTER|PRIMARY)_HOST|REPLICATE_FROM)=.+"
)
#: Names of variables that list the members of a cluster.
_CLUSTER_MEMBERS_VARIABLE_PATTERN = re.compile(
    r"HOSTS|SEED|JOIN|PEER|NODES|CLUSTER|DISCOVERY|MEMBER|SERVERS|VOTERS|MASTER|PRIMARY|REPLICA",
    re.IGNORECASE,
)


def find_data_on_node_local_disks(stack: Stack) -> Iterator[Finding]:
    """Warn about services that keep their data on the local disk of a single node.

    Databases and other data stores are reported first.
    """
    for service in sorted(stack.services.values(), key=lambda x: not identify_service(x).has_data):
        mount = find_local_data_mount(stack, service)
        program = identify_service(service)
        # Replicas of an application have a separate finding.
        is_single = program.role not in MONITORING_ROLES and service.task_count < 2
        matters = program.is_stateful or program.role == "metrics" or is_single
        if mount is None or not matters or "global" in service.mode or is_one_shot(service):
            continue
        is_misplaced = _describe_wrong_data_mount(service) and _names_release(service)
        if is_misplaced or _needs_hostname(service):
            continue
        is_pinned = find_pinning_constraint(service) or find_label_constraint(service)
        if is_pinned and program.has_data:
            yield _describe_pinned_data(service, mount)
        elif not is_pinned and service.has_tasks:
            yield _describe_movable_data(stack, service, mount)


def _describe_pinned_data(service: StackService, mount: VolumeMount) -> Finding:
    label = None if find_pinning_constraint(service) else find_label_constraint(service)
    detail = message("stack.pinned_data", service=service.name, label=label)
    fix = message("stack_fix.replicate_data", service=service.name)
    return make_finding("pinned-data", mount.node, detail, fix)


def _describe_movable_data(stack: Stack, service: StackService, mount: VolumeMount) -> Finding:
    """Say what stays behind if a task moves. Only a known data store is said to have data."""
    host = "manager" if is_kept_on_managers(service) else "node"
    # A stand-in for an unset variable means nothing to the user.
    source = None if mount.source.startswith(f"/{UNSET_PREFIX}") else mount.source
    place = {"source": source, "host": host, "may_be_shared": may_be_shared(stack, mount)}
    if identify_service(service).has_data:
        is_volume = mount.kind == "volume"
        detail = message("stack.local_data", service=service.name, is_volume=is_volume, **place)
        fix = message("stack_fix.pin_data", host=host)
        return make_finding("local-data", mount.node, detail, fix)
    for_certificates = _suggest_fix_for_certificates(stack, service)
    is_tls = for_certificates is not None
    detail = message("stack.local_volume", service=service.name, is_tls=is_tls, **place)
    finding = make_finding("local-volume", mount.node, detail, for_certificates)
    # Certificates are issued again, and a cache fills again.
    if is_tls or identify_service(service).is_stateful:
        return finding.with_harm(HarmLevel.BRIEF_OUTAGE)
    return finding


def _suggest_fix_for_certificates(stack: Stack, service: StackService) -> Message | None:
    if classify_storage(stack, service) != "certificates":
        return None
    return message("stack_fix.share_certificates", services=[service.name])


def find_databases_without_volumes(stack: Stack) -> Iterator[Finding]:
    """Warn about data stores whose data is inside the container, or in an anonymous volume."""
    for name, service in stack.services.items():
        program = identify_service(service)
        if not (find_well_known_image_name(service.image) and service.has_tasks):
            continue
        has_data_mount = any(map(is_data_mount, service.mounts))
        if program.has_data and not has_data_mount and not is_one_shot(service):
            detail = message("stack.no_data_volume", service=name)
            fix = message("stack_fix.mount_with_hostname") if _needs_hostname(service) else None
            yield make_finding("no-data-volume", service.location, detail, fix)
        elif has_data_mount and _needs_hostname(service):
            detail = message("stack.data_under_hostname", service=name)
            yield make_finding("data-under-hostname", service.location, detail)
        elif program.is_stateful and (finding := _describe_wrong_data_mount(service)):
            yield finding


def _needs_hostname(service: StackService) -> bool:
    """Return whether a store keeps its data under its hostname, which each task gets anew."""
    rule = identify_service(service).facts.get("data_under_hostname")
    hostname = service.get_text_at_path("hostname")
    if not rule or (hostname and ".Task.ID" not in hostname) or service.node.get_child("env_file"):
        return False
    return rule["unless_variable"] not in service.variables


def _describe_wrong_data_mount(service: StackService) -> Finding | None:
    """Return a finding if no mount holds the data directory of an official database image."""
    directory = find_data_directory(service.image)
    mounts = [each for each in service.mounts if is_data_mount(each)]
    if not (directory and mounts) or _may_move_data(service, directory.get("variable")):
        return None
    path = directory["path"]
    refused = directory.get("refused", "")
    by_target = {posixpath.normpath(each.target): each for each in mounts}
    if any(f"{target}/".startswith(f"{path}/") and target != refused for target in by_target):
        return None
    mount = by_target.get(refused, mounts[0])
    detail = message(
        "stack.wrong_data_mount",
        service=service.name,
        directory=path,
        target=mount.target,
        may_refuse=refused in by_target,
        names_release=_names_release(service),
    )
    fix = message(
        "stack_fix.move_data_mount", directory=path, names_release=_names_release(service)
    )
    return make_finding("wrong-data-mount", mount.node, detail, fix)


def _names_release(service: StackService) -> bool:
    """Return whether an image's tag has a version. If not, an older release may still run."""
    return math.isfinite(parse_image_version(service.image)[0])


def _may_move_data(service: StackService, variable: str | None) -> bool:
    """Return whether a database can have another release or directory than its image name shows."""
    image = service.get_yaml_node_at_path("image")
    is_release_open = image is not None and ("$" in image.text or "@" in image.text)
    has_settings = any(service.get_yaml_node_at_path(key) for key in ("configs", "entrypoint"))
    has_settings |= any(mount.target.startswith("/etc/") for mount in service.mounts)
    has_env_file = service.get_yaml_node_at_path("env_file") is not None
    is_moved = variable is not None and (variable in service.variables or has_env_file)
    has_settings |= "/" in service.command_text
    return is_release_open or has_settings or is_moved or bool(service.build)


def find_overlapping_updates(stack: Stack) -> Iterator[Finding]:
    """Warn about updates that run two copies of a data store or a scheduler."""
    for name, service in stack.services.items():
        order = service.get_yaml_node_at_path("deploy", "update_config", "order")
        grace = service.get_yaml_node_at_path("stop_grace_period")
        program = identify_service(service)
        if not (program.is_stateful or program.is_singleton):
            continue
        if order and order.value == "start-first":
            detail = message(
                "stack.update_overlap",
                service=name,
                is_data_store=program.is_stateful,
                is_on_volume=any(map(is_data_mount, service.mounts)),
            )
            yield make_finding("update-overlap", order, detail)
        elif grace and is_duration(str(grace.value)):
            grace_ps = parse_duration(convert_duration(str(grace.value)))
            if grace_ps > get_old_task_wait_ps():
                detail = message("stack.slow_stop", service=name, grace_s=grace_ps / PS_PER_S)
                yield make_finding("slow-stop", grace, detail)


def find_shared_local_volumes(stack: Stack) -> Iterator[Finding]:
    """Warn about node-local volumes that several services mount.

    The services do not share any data if they are scheduled on different nodes.
    """
    users = group_by_key(
        (mount.source, (service, mount))
        for service in stack.list_services_to_check("shared-local-volume")
        for mount in service.mounts
        if mount.kind == "volume" and mount.source and is_node_local(stack, mount)
    )
    for volume, mounts in users.items():
        names = list(dict.fromkeys(service.name for service, _ in mounts))
        places = {find_pinning_constraint(service) for service, _ in mounts}
        if len(names) > 1 and (None in places or len(places) > 1):
            detail = message("stack.shared_volume", services=names, volume=volume)
            fix = message("stack_fix.pin_or_share", services=names)
            yield make_finding("shared-local-volume", mounts[0][1].node, detail, fix)


def find_replicas_with_conflicting_data(stack: Stack) -> Iterator[Finding]:
    """Warn about services that store data locally and have more than one replica.

    Such replicas either keep separate copies of the data or write to the same directory.
    """
    for name, service in stack.services.items():
        store = identify_service(service).is_stateful
        mount = find_local_data_mount(stack, service)
        # A constraint can leave a global service with one node.
        is_everywhere = store and service.mode == "global" and not parse_constraints(service)
        has_replicas = service.mode == "replicated" and service.task_count > 1
        if not (is_everywhere or has_replicas) or not (store or mount):
            continue
        if infer_service_role(service) in MONITORING_ROLES or _has_clustered_replicas(
            stack, service
        ):
            continue
        node = service.location if mount is None else mount.node
        fix = message("stack_fix.one_replica", service=name) if store else None
        if mount is not None and find_pinning_constraint(service):
            detail = message(
                "stack.replicas_share_directory",
                service=name,
                replicas=service.task_count,
                source=mount.source,
                is_data_store=store,
            )
        elif store or mount is None:
            replicas = None if is_everywhere else service.task_count
            detail = message("stack.replicas_diverge", service=name, replicas=replicas)
        else:
            detail = message(
                "stack.replicas_split_volume",
                service=name,
                replicas=service.task_count,
                source=mount.source,
            )
            fix = message("stack_fix.share_or_one_replica", service=name)
        if is_everywhere:
            fix = message("stack_fix.not_global", service=name)
        fix = _suggest_fix_for_certificates(stack, service) or fix
        finding = make_finding("unreplicated-data", node, detail, fix)
        if not identify_service(service).has_data:
            # Nothing is lost, but requests get other answers.
            finding = finding.with_harm(HarmLevel.LASTING_OUTAGE)
        # The simulation lets the copies of a store share its work, and its data.
        yield finding if store else finding.with_effect("none")


def _has_clustered_replicas(stack: Stack, service: StackService) -> bool:
    """Return whether a service's replicas appear to form a cluster.

    The evidence is a setting that names a primary, an option to join others, or the service's own
    name in its command or in a list of members. A variable that another program gets too is an
    address for clients.
    """
    if "primary" in read_service_options(service).values:
        return True
    if _JOIN_OPTION_PATTERN.search(service.command_text):
        return True
    variables = (f"{key}={' '.join(each.words)}" for key, each in service.variables.items())
    if any(map(_STANDBY_VARIABLE_PATTERN.fullmatch, variables)):
        return True
    shared = {
        (key, str(node.value))
        for other in stack.services.values()
        if other.image != service.image
        for key, node in other.get_mapping_at_path("environment").items()
    }
    settings = [("", service.command_text)]
    for key, node in service.get_mapping_at_path("environment").items():
        text = str(node.value)
        lists_members = _CLUSTER_MEMBERS_VARIABLE_PATTERN.search(key) or "tasks." in text
        if lists_members and (key, text) not in shared:
            settings.append((key, text))
    names = map_aliases_to_services(stack)
    own = re.compile(rf"(?<![\w.-]){re.escape(service.name)}(?![\w-])")
    for key, text in settings:
        hosts = [host.lower() for host, _ in find_hosts_and_ports_in_setting(text)]
        is_named = any(names.get(host.removeprefix("tasks.")) == service.name for host in hosts)
        if is_named or f"tasks.{service.name}" in text or (key and own.search(text)):
            return True
    return False


def find_relative_bind_mounts(stack: Stack) -> Iterator[Finding]:
    """Warn about bind mounts with a relative source path such as `./config`.

    Such a path usually exists only on the machine that runs `docker stack deploy`.
    """
    mounts = [
        (service, mount)
        for service in stack.list_services_to_check("relative-bind-mount")
        for mount in service.mounts
        if mount.kind == "bind"
        and mount.source.startswith(".")
        and not find_pinning_constraint(service)
    ]
    if mounts:
        names = list(dict.fromkeys(service.name for service, _ in mounts))
        detail = message("stack.relative_bind_mount", services=names, source=mounts[0][1].source)
        yield make_finding(
            "relative-bind-mount",
            mounts[0][1].node,
            detail,
            message("stack_fix.use_configs"),
        )
