"""Finds volumes and bind mounts that can lose data or split it between nodes in a swarm."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.importers.stack.addresses import find_hosts_and_ports_in_setting
from netsim.importers.stack.call_graph import map_aliases_to_services
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_service,
    infer_service_role,
    read_service_options,
)
from netsim.importers.stack.service import (
    StackService,
    VolumeMount,
    find_pinning_constraint,
    make_service_finding,
    parse_constraints,
)
from netsim.scenario.findings import Finding
from netsim.scenario.programs import DATA_STORE_ROLES, MONITORING_ROLES

#: Mount targets that hold persistent data.
_DATA_DIRECTORY_PATTERN = re.compile(r"/var/lib/|/data\b|/db\b|/bitnami|/storage|/var/opt")
DOCKER_SOCKET_PATH = "/var/run/docker.sock"
#: Names of variables that list the members of a cluster.
_CLUSTER_MEMBERS_VARIABLE_PATTERN = re.compile(
    r"HOSTS|SEED|JOIN|PEER|NODES|CLUSTER|DISCOVERY|MEMBER", re.IGNORECASE
)
#: Mount targets that are configuration rather than data: single files and system directories.
_CONFIG_PATH_PATTERN = re.compile(
    r"\.\w{2,10}$|file$|^/(etc|host|rootfs|proc|sys|dev|run|var/run)\b"
)
_SYSTEM_DIRECTORIES = ("/etc", "/proc", "/sys", "/dev", "/run", "/var/run", "/usr", "/lib")


def find_data_on_node_local_disks(stack: Stack) -> Iterator[Finding]:
    """Warn about services that keep their data on the local disk of a single node.

    Databases and other data stores are reported first.
    """
    for name, service in sorted(
        stack.services.items(), key=lambda item: not identify_service(item[1]).is_stateful
    ):
        mount = next(
            (item for item in service.mounts if _is_local_data_mount(stack, service, item)), None
        )
        if (
            mount is None
            and infer_service_role(service) not in MONITORING_ROLES
            and service.task_count < 2
        ):
            own = _find_writable_local_mount(stack, service)
            mount = own if own is not None and own.kind == "volume" else None
        if mount is None or "global" in service.mode:
            continue
        if find_pinning_constraint(service):
            detail = message("stack.pinned_data", service=name, source=mount.source)
            yield make_service_finding(
                "pinned-data",
                service,
                mount.node.line,
                detail,
                message("stack_fix.replicate_data", service=name),
            )
        else:
            labels = (
                f"{key} == {value}"
                for key, op, value, _ in parse_constraints(service)
                if "labels" in key and op == "=="
            )
            detail = message(
                "stack.local_data",
                service=name,
                source=mount.source,
                is_volume=mount.kind == "volume",
                label=next(labels, None),
            )
            fix = message("stack_fix.pin_data", service=name)
            yield make_service_finding("local-data", service, mount.node.line, detail, fix)


def find_shared_local_volumes(stack: Stack) -> Iterator[Finding]:
    """Warn about node-local volumes that several services mount.

    The services do not share any data if they are scheduled on different nodes.
    """
    users = group_by_key(
        (mount.source, (service, mount))
        for service in stack.list_services_to_check("shared-local-volume")
        for mount in service.mounts
        if mount.kind == "volume" and mount.source and _is_node_local_mount(stack, mount)
    )
    for volume, mounts in users.items():
        names = list(dict.fromkeys(service.name for service, _ in mounts))
        places = {find_pinning_constraint(service) for service, _ in mounts}
        if len(names) > 1 and (None in places or len(places) > 1):
            detail = message("stack.shared_volume", services=names, volume=volume)
            fix = message("stack_fix.pin_or_share", services=names)
            yield make_service_finding(
                "shared-local-volume", mounts[0][0], mounts[0][1].node.line, detail, fix
            )


def _is_local_data_mount(stack: Stack, service: StackService, mount: VolumeMount) -> bool:
    known = infer_service_role(service) in (*DATA_STORE_ROLES, "metrics") and bool(
        _DATA_DIRECTORY_PATTERN.search(mount.target)
    )
    return known and _is_node_local_mount(stack, mount)


def _is_node_local_mount(stack: Stack, mount: VolumeMount) -> bool:
    """Return whether data written to a mount stays on the node's own disk."""
    if mount.kind == "volume":
        driver = stack.get_resource_setting("volumes", mount.source, "driver")
        options = stack.get_resource_setting("volumes", mount.source, "driver_opts")
        return driver in (None, "local") and not options
    inside = mount.target.startswith("/etc") or "socket" in mount.target
    return mount.kind == "bind" and not inside and mount.source != DOCKER_SOCKET_PATH


def _find_writable_local_mount(stack: Stack, service: StackService) -> VolumeMount | None:
    """Return the first mount through which a service can write data to its node's local disk.

    Bind mounts of configuration files and system directories are ignored. Returns None if the
    service has no such mount.
    """
    for mount in service.mounts:
        settings = mount.kind == "bind" and (
            _CONFIG_PATH_PATTERN.search(mount.target)
            or mount.source.startswith(_SYSTEM_DIRECTORIES)
            or mount.source == "/"
        )
        written = not settings and mount.node.get_value("read_only") is not True
        if mount.source and written and _is_node_local_mount(stack, mount):
            return mount
    return None


def group_names_by_state(
    stack: Stack, services: Sequence[StackService]
) -> tuple[list[str], list[str]]:
    """Return the names of the stateless services, and of the stateful ones, which store data."""
    stateful = [
        each.name
        for each in services
        if identify_service(each).is_stateful or _find_writable_local_mount(stack, each)
    ]
    return [each.name for each in services if each.name not in stateful], stateful


def find_replicas_with_conflicting_data(stack: Stack) -> Iterator[Finding]:
    """Warn about services that store data locally and have more than one replica.

    Such replicas either keep separate copies of the data or write to the same directory.
    """
    for name, service in stack.services.items():
        store, mount = (
            identify_service(service).is_stateful,
            _find_writable_local_mount(stack, service),
        )
        if service.mode != "replicated" or service.task_count < 2 or not (store or mount):
            continue
        if infer_service_role(service) in MONITORING_ROLES or _has_clustered_replicas(
            stack, service
        ):
            continue
        line = service.entry.line if mount is None else mount.node.line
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
            detail = message("stack.replicas_diverge", service=name, replicas=service.task_count)
        else:
            detail = message(
                "stack.replicas_split_volume",
                service=name,
                replicas=service.task_count,
                source=mount.source,
            )
            fix = message("stack_fix.share_or_one_replica", service=name)
        yield make_service_finding("unreplicated-data", service, line, detail, fix)


def _has_clustered_replicas(stack: Stack, service: StackService) -> bool:
    """Return whether a service's replicas appear to form a cluster.

    The evidence is a setting that names a primary, or that refers to the service's own name.
    """
    if "primary" in read_service_options(stack, service).values:
        return True
    names = map_aliases_to_services(stack)
    values = [
        *service.get_mapping_at_path("environment").values(),
        *service.get_scalars_at_path("command"),
        *service.get_scalars_at_path("entrypoint"),
    ]
    text = " ".join(str(node.value) for node in values)
    named = {
        names.get(host.lower().removeprefix("tasks."))
        for host, _ in find_hosts_and_ports_in_setting(text)
    }
    own = re.compile(rf"(?<![\w.-]){re.escape(service.name)}(?![\w-])")
    members = [
        str(node.value)
        for key, node in service.get_mapping_at_path("environment").items()
        if _CLUSTER_MEMBERS_VARIABLE_PATTERN.search(key)
    ]
    return service.name in named or f"tasks.{service.name}" in text or any(map(own.search, members))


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
        yield make_service_finding(
            "relative-bind-mount",
            mounts[0][0],
            mounts[0][1].node.line,
            detail,
            message("stack_fix.use_configs"),
        )
