"""Finds the problems of a stack that do not depend on its load."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from netsim.core.messages import Message, message
from netsim.core.units import UnitError
from netsim.importers.stack.addresses import hosts_in
from netsim.importers.stack.call_graph import EXPLICIT, StackCall, names_of
from netsim.importers.stack.deploy_checks import (
    EMPTY_SECRET,
    empty_secrets,
    refused_later,
    will_not_deploy,
)
from netsim.importers.stack.finding_log import make_finding
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.roles import STORES, WATCHERS, keeps_data, product_of, role_of
from netsim.importers.stack.service import Mount, StackService
from netsim.scenario.schema.services import parse_constraint
from netsim.scenario.findings import REFUSED, Finding

#: Mount targets that hold persistent data.
_DATA = re.compile(r"/var/lib/|/data\b|/db\b|/bitnami|/storage|/var/opt")
_SOCKET = "/var/run/docker.sock"
#: Names of variables that list the members of a cluster.
_MEMBERS = re.compile(r"HOSTS|SEED|JOIN|PEER|NODES|CLUSTER|DISCOVERY|MEMBER", re.IGNORECASE)
#: Startup commands that can take minutes.
_SLOW = re.compile(
    r"[\w:]{0,30}(migrate|precompile)\b|(npm|yarn|pip|bundle) (ci|install|build)|npm run build"
)
#: Mount targets that are configuration rather than data: single files and system directories.
_SETTING = re.compile(r"\.\w{2,10}$|file$|^/(etc|host|rootfs|proc|sys|dev|run|var/run)\b")
_SYSTEM = ("/etc", "/proc", "/sys", "/dev", "/run", "/var/run", "/usr", "/lib")
#: Roles whose ports should not be reachable from outside the swarm.
_PRIVATE = ("database", "cache", "queue", "search", "docker")
#: Programs that use the Swarm API through the Docker socket.
_MANAGING = (
    "traefik",
    "portainer",
    "visualizer",
    "swarmpit",
    "shepherd",
    "swarm-cronjob",
    "docker-socket-proxy",
    "socket-proxy",
)


def all_notes(stack: Stack, calls: Sequence[StackCall], notes: Sequence[Finding]) -> list[Finding]:
    """Return the given findings together with all others, deployment errors first."""
    every = list(dict.fromkeys([*notes, *refused_later(stack), *findings(stack, calls)]))
    first = {REFUSED: 0, EMPTY_SECRET: 1, "NEEDED_BEFORE": 2}
    return [
        *will_not_deploy(stack, every),
        *sorted(every, key=lambda note: first.get(note.code, 3)),
    ]


def findings(stack: Stack, calls: Sequence[StackCall]) -> list[Finding]:
    """Return what can go wrong after the stack is deployed, the worst first."""
    notes = [
        *empty_secrets(stack),
        *_never_healthy(stack),
        *_unmet(stack),
        *_cut_off(stack, calls),
        *_copies(stack),
        *_local_data(stack),
        *_shared_volumes(stack),
        *_traefik_networks(stack),
        *_slow_starts(stack),
        *_single(stack),
        *_updates(stack),
        *_open(stack),
        *_sockets(stack),
        *_folders(stack),
        *_outer(stack),
    ]
    return list(dict.fromkeys(notes))


def fixed_place(service: StackService) -> str | None:
    """Return the constraint that pins a service to one node, or None."""
    for node in service.texts("deploy", "placement", "constraints"):
        if re.match(r"\s*node\.(hostname|id)\s*==", str(node.value)):
            return str(node.value)
    return None


def constraints(service: StackService) -> list[tuple[str, str, str, int]]:
    """Return the key, operator, value and line of each valid placement constraint."""
    rules = []
    for node in service.texts("deploy", "placement", "constraints"):
        try:
            key, operator, value = parse_constraint(node.value).split(" ", 2)
        except UnitError:
            continue
        rules.append((key, operator, value, node.line))
    return rules


def _note(
    code: str, service: StackService, line: int, detail: Message, fix: Message | None
) -> Finding:
    return make_finding(code, (service.place[0], line), detail, fix)


def _never_healthy(stack: Stack) -> Iterator[Finding]:
    """Find health checks that use the service's name, which resolves only later."""
    names = names_of(stack)
    for name, service in stack.services.items():
        test = service.texts("healthcheck", "test")
        if not test or service.text("healthcheck", "disable") == "True":
            continue
        own = service.text("hostname").lower()  # This name is in the container's /etc/hosts.
        for host, _ in hosts_in(" ".join(str(node.value) for node in test)):
            if names.get(host.lower().removeprefix("tasks.")) == name and host.lower() != own:
                detail = message("stack.health_check_own_name", service=name, host=host)
                fix = message("stack_fix.check_localhost")
                yield _note("HEALTH_OWN_NAME", service, test[-1].line, detail, fix)
                break


def _unmet(stack: Stack) -> Iterator[Finding]:
    """Find constraints that no node can meet, and node labels that must be added."""
    labels: dict[tuple[str, str], list[tuple[StackService, int]]] = {}
    for name, service in stack.services.items():
        wanted: dict[str, str] = {}
        for key, operator, value, line in constraints(service):
            if operator != "==":
                continue
            other = wanted.setdefault(key, value)
            if other.casefold() != value.casefold():
                detail = message(
                    "stack.conflicting_constraints",
                    service=name,
                    key=key,
                    first=other,
                    second=value,
                )
                yield _note(
                    "NO_NODE", service, line, detail, message("stack_fix.remove_constraint")
                )
            elif key == "node.platform.arch" and value == "amd64":
                detail = message("stack.amd64_constraint", service=name)
                yield _note("NO_NODE", service, line, detail, message("stack_fix.use_x86_64"))
            elif key.startswith(("node.labels.", "engine.labels.")):
                labels.setdefault((key, value), []).append((service, line))
    for (key, value), askers in labels.items():
        names = [service.name for service, _ in askers]
        detail = message("stack.needs_label", services=names, key=key, value=value)
        fix = message("stack_fix.add_label", label=key.partition("labels.")[2], value=value)
        yield _note("NEEDS_LABEL", *askers[0], detail, fix if key.startswith("node.") else None)


def _cut_off(stack: Stack, calls: Sequence[StackCall]) -> Iterator[Finding]:
    for call in calls:
        if call.sure == EXPLICIT and not stack.shared_networks(call.source, call.to):
            detail = message("stack.no_common_network", caller=call.source, callee=call.to)
            networks = list(stack.services[call.source].networks)
            fix = message("stack_fix.attach_network", service=call.to, networks=networks)
            yield make_finding("NO_COMMON_NETWORK", (call.file, call.line), detail, fix)


def _local_data(stack: Stack) -> Iterator[Finding]:
    """Find services that keep data on one node's disk. Data stores come first."""
    for name, service in sorted(stack.services.items(), key=lambda item: not keeps_data(item[1])):
        mount = next((one for one in service.mounts if _holds_data(stack, service, one)), None)
        if mount is None and role_of(service) not in WATCHERS and service.count < 2:
            own = _own_data(stack, service)
            mount = own if own is not None and own.kind == "volume" else None
        if mount is None or "global" in service.mode:
            continue
        if fixed_place(service):
            detail = message("stack.pinned_data", service=name, source=mount.source)
            yield _note(
                "PINNED_DATA", service, mount.node.line, detail, message("stack_fix.replicate_data")
            )
        else:
            labels = [
                f"{key} == {value}"
                for key, op, value, _ in constraints(service)
                if "labels" in key and op == "=="
            ]
            label = labels[0] if labels else None
            detail = message("stack.local_data", service=name, source=mount.source, label=label)
            fix = message("stack_fix.pin_or_share", services=[name])
            yield _note("LOCAL_DATA", service, mount.node.line, detail, fix)


def _shared_volumes(stack: Stack) -> Iterator[Finding]:
    """Find local volumes that services on different nodes expect to share."""
    users: dict[str, list[tuple[StackService, Mount]]] = {}
    for service in stack.services.values():
        for mount in service.mounts:
            if mount.kind == "volume" and mount.source and _on_one_disk(stack, mount):
                users.setdefault(mount.source, []).append((service, mount))
    for volume, mounts in users.items():
        names = list(dict.fromkeys(service.name for service, _ in mounts))
        places = {fixed_place(service) for service, _ in mounts}
        if len(names) > 1 and (None in places or len(places) > 1):
            detail = message("stack.shared_volume", services=names, volume=volume)
            fix = message("stack_fix.pin_or_share", services=names)
            yield _note("SHARED_VOLUME", mounts[0][0], mounts[0][1].node.line, detail, fix)


def _updates(stack: Stack) -> Iterator[Finding]:
    """Find services whose rolling update makes requests fail."""
    away, early = list[StackService](), list[StackService]()
    for service in stack.services.values():
        if service.mode != "replicated" or not service.count or role_of(service) in WATCHERS:
            continue
        first = service.text("deploy", "update_config", "order") == "start-first"
        if service.count == 1 and not first:
            away.append(service)
        elif first and service.at("healthcheck") is None:
            early.append(service)
    if away:
        detail = message("stack.update_downtime", services=[one.name for one in away])
        free = [one.name for one in away if not keeps_data(one) and not _own_data(stack, one)]
        fix = message("stack_fix.start_first", services=free) if free else None
        yield _note("UPDATE_DOWNTIME", away[0], away[0].entry.line, detail, fix)
    if early:
        detail = message("stack.not_ready", services=[one.name for one in early])
        yield _note(
            "NOT_READY",
            early[0],
            early[0].entry.line,
            detail,
            message("stack_fix.add_health_check"),
        )


def _slow_starts(stack: Stack) -> Iterator[Finding]:
    """Find slow startup commands whose health check has no start period."""
    for name, service in stack.services.items():
        command = " ".join(
            str(node.value) for word in ("entrypoint", "command") for node in service.texts(word)
        )
        work, check = _SLOW.search(command), service.at("healthcheck")
        if (
            work
            and check is not None
            and service.texts("healthcheck", "test")
            and not service.text("healthcheck", "start_period")
        ):
            detail = message("stack.slow_start", service=name, command=work[0])
            yield _note(
                "SLOW_START", service, check.line, detail, message("stack_fix.add_start_period")
            )


def _traefik_networks(stack: Stack) -> Iterator[Finding]:
    """Find services for which Traefik can pick a network that it is not on."""
    for name, service in stack.services.items():
        labels = service.pairs("deploy", "labels")
        routed = next(
            (node for key, node in labels.items() if re.match(r"traefik\.http\..*rule$", key)), None
        )
        told = {"traefik.docker.network", "traefik.swarm.network"} & set(labels)
        if routed is not None and len(service.networks) > 1 and not told:
            outer = [one for one in service.networks if stack.is_external("networks", one)]
            network = stack.outer_name("networks", outer[0]) if outer else "NETWORK"
            detail = message(
                "stack.traefik_network", service=name, network_count=len(service.networks)
            )
            fix = message("stack_fix.traefik_label", network=network)
            yield _note("TRAEFIK_NETWORK", service, routed.line, detail, fix)


def _holds_data(stack: Stack, service: StackService, mount: Mount) -> bool:
    known = role_of(service) in (*STORES, "metrics") and bool(_DATA.search(mount.target))
    return known and _on_one_disk(stack, mount)


def _on_one_disk(stack: Stack, mount: Mount) -> bool:
    """Return whether data written to a mount stays on the node's own disk."""
    if mount.kind == "volume":
        entry = stack.sections["volumes"].get(mount.source)
        driver = entry.value.child("driver") if entry is not None else None
        options = entry.value.child("driver_opts") if entry is not None else None
        return (driver is None or driver.value in (None, "local")) and not (
            options is not None and options.value
        )
    inside = mount.target.startswith("/etc") or "socket" in mount.target
    return mount.kind == "bind" and not inside and mount.source != _SOCKET


def _own_data(stack: Stack, service: StackService) -> Mount | None:
    """Return a writable node-local mount of a service that is not configuration, or None."""
    for mount in service.mounts:
        read_only = mount.node.child("read_only")
        settings = mount.kind == "bind" and (
            _SETTING.search(mount.target) or mount.source.startswith(_SYSTEM) or mount.source == "/"
        )
        written = not settings and (read_only is None or read_only.value is not True)
        if mount.source and written and _on_one_disk(stack, mount):
            return mount
    return None


def _copies(stack: Stack) -> Iterator[Finding]:
    """Find replicas that keep separate data or write to the same directory."""
    for name, service in stack.services.items():
        store, mount = keeps_data(service), _own_data(stack, service)
        if service.mode != "replicated" or service.count < 2 or not (store or mount):
            continue
        if role_of(service) in WATCHERS or _finds_its_own(stack, service):
            continue
        line = service.entry.line if mount is None else mount.node.line
        fix = message("stack_fix.one_replica") if store else None
        if mount is not None and fixed_place(service):
            detail = message(
                "stack.replicas_share_directory",
                service=name,
                replicas=service.count,
                source=mount.source,
                is_data_store=store,
            )
        elif store or mount is None:
            detail = message("stack.replicas_diverge", service=name, replicas=service.count)
        else:
            detail = message(
                "stack.replicas_split_volume",
                service=name,
                replicas=service.count,
                source=mount.source,
            )
            fix = message("stack_fix.share_or_one_replica")
        yield _note("COPIED_DATA", service, line, detail, fix)


def _finds_its_own(stack: Stack, service: StackService) -> bool:
    """Return whether the replicas form a cluster: they refer to their own service."""
    names = names_of(stack)
    said = [
        *service.pairs("environment").values(),
        *service.texts("command"),
        *service.texts("entrypoint"),
    ]
    text = " ".join(str(node.value) for node in said)
    named = {names.get(host.lower().removeprefix("tasks.")) for host, _ in hosts_in(text)}
    own = re.compile(rf"(?<![\w.-]){re.escape(service.name)}(?![\w-])")
    members = [
        str(node.value)
        for key, node in service.pairs("environment").items()
        if _MEMBERS.search(key)
    ]
    return service.name in named or f"tasks.{service.name}" in text or any(map(own.search, members))


def _single(stack: Stack) -> Iterator[Finding]:
    """Find services with one replica, which are down until Swarm reschedules the task."""
    alone = [
        service
        for service in stack.services.values()
        if service.mode == "replicated"
        and service.count == 1
        and not fixed_place(service)
        and role_of(service) not in WATCHERS
    ]
    if not alone:
        return
    kept = [one.name for one in alone if keeps_data(one) or _own_data(stack, one)]
    free = [one.name for one in alone if one.name not in kept]
    detail = message("stack.single_replica", services=[one.name for one in alone])
    fix = message("stack_fix.add_replicas", stateless=free, stateful=kept)
    yield _note("SINGLE_TASK", alone[0], alone[0].entry.line, detail, fix)


def _open(stack: Stack) -> Iterator[Finding]:
    for name, service in stack.services.items():
        role = role_of(service)
        ports = [port for port in service.ports if role in _PRIVATE and port.published]
        if ports:
            detail = message(
                "stack.open_port", service=name, ports=[port.published for port in ports], role=role
            )
            fix = message("stack_fix.unpublish_port", service=name, port=ports[0].target)
            yield _note("OPEN_PORT", service, ports[0].node.line, detail, fix)


def _sockets(stack: Stack) -> Iterator[Finding]:
    """Find services that need the Swarm API but can be scheduled on a worker."""
    for name, service in stack.services.items():
        socket = next((mount for mount in service.mounts if mount.source == _SOCKET), None)
        manages = product_of(service) in _MANAGING or any(
            part in service.image for part in _MANAGING
        )
        if socket is None or not manages or "agent" in service.image:
            continue
        on_managers = any(
            key == "node.role" and (op, value) == ("==", "manager")
            for key, op, value, _ in constraints(service)
        )
        if not on_managers and not fixed_place(service):
            detail = message("stack.socket_on_worker", service=name)
            yield _note(
                "SOCKET_ON_WORKER",
                service,
                socket.node.line,
                detail,
                message("stack_fix.manager_constraint"),
            )


def _folders(stack: Stack) -> Iterator[Finding]:
    """Find relative bind mounts, which exist only on the machine that deploys."""
    mounts = [
        (service, mount)
        for service in stack.services.values()
        for mount in service.mounts
        if mount.kind == "bind" and mount.source.startswith(".") and not fixed_place(service)
    ]
    if mounts:
        names = list(dict.fromkeys(service.name for service, _ in mounts))
        detail = message("stack.relative_bind_mount", services=names, source=mounts[0][1].source)
        yield _note(
            "FOLDER_ON_NODES",
            mounts[0][0],
            mounts[0][1].node.line,
            detail,
            message("stack_fix.use_configs"),
        )


def _outer(stack: Stack) -> Iterator[Finding]:
    """Find the external networks, configs and secrets that must exist before deployment."""
    for section in ("networks", "configs", "secrets"):
        outer = [name for name in stack.sections[section] if stack.is_external(section, name)]
        if outer:
            entry = stack.sections[section][outer[0]]
            names = [stack.outer_name(section, name) for name in outer]
            detail = message("stack.external_resources", kind=section[:-1], names=names)
            fix = message("stack_fix.create_external", kind=section[:-1], name=names[0])
            yield make_finding("NEEDED_BEFORE", (entry.value.file, entry.line), detail, fix)
