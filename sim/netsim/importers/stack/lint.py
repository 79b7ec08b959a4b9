"""What can go wrong in a stack, whatever anybody guesses about its load: each with the line that says so."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from netsim.core.units import UnitError
from netsim.importers.stack.addresses import hosts_in
from netsim.importers.stack.call_graph import StackCall, names_of
from netsim.importers.stack.deploy_checks import (
    EMPTY_SECRET,
    empty_secrets,
    refused_later,
    will_not_deploy,
)
from netsim.importers.stack.interpolation import several
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.notes import REFUSED, Note
from netsim.importers.stack.roles import STORES, WATCHERS, keeps_data, product_of, role_of
from netsim.importers.stack.service import Mount, StackService
from netsim.scenario.schema.services import parse_constraint

#: Where data goes that somebody will miss.
_DATA = re.compile(r"/var/lib/|/data\b|/db\b|/bitnami|/storage|/var/opt")
_SOCKET = "/var/run/docker.sock"
#: Variables that name the members of a cluster.
_MEMBERS = re.compile(r"HOSTS|SEED|JOIN|PEER|NODES|CLUSTER|DISCOVERY|MEMBER", re.IGNORECASE)
#: What takes minutes at the begin of a task.
_SLOW = re.compile(
    r"[\w:]{0,30}(migrate|precompile)\b|(npm|yarn|pip|bundle) (ci|install|build)|npm run build"
)
#: Single files that are mounted, and folders of the system, are no data of a service.
_SETTING = re.compile(r"\.\w{2,10}$|file$|^/(etc|host|rootfs|proc|sys|dev|run|var/run)\b")
_SYSTEM = ("/etc", "/proc", "/sys", "/dev", "/run", "/var/run", "/usr", "/lib")
#: Roles whose ports nobody outside should reach, and what they hand out.
_PRIVATE = {
    "database": "its data",
    "cache": "its data",
    "queue": "its messages",
    "search": "its data",
    "docker": "the whole swarm",
}
#: Programs that ask the swarm's managers through the socket.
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


def all_notes(stack: Stack, calls: Sequence[StackCall], notes: Sequence[Note]) -> list[Note]:
    """What was noted while a stack was read, and what can go wrong; what keeps it from being deployed comes first."""
    every = list(dict.fromkeys([*notes, *refused_later(stack), *findings(stack, calls)]))
    first = {REFUSED: 0, EMPTY_SECRET: 1, "NEEDED_BEFORE": 2}
    return [
        *will_not_deploy(stack, every),
        *sorted(every, key=lambda note: first.get(note.code, 3)),
    ]


def findings(stack: Stack, calls: Sequence[StackCall]) -> list[Note]:
    """What can go wrong once it is deployed, the worst first."""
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
    """The constraint that keeps a service on one node: a host's name or id."""
    for node in service.texts("deploy", "placement", "constraints"):
        if re.match(r"\s*node\.(hostname|id)\s*==", str(node.value)):
            return str(node.value)
    return None


def constraints(service: StackService) -> list[tuple[str, str, str, int]]:
    """Key, operator, value and line of each that swarmkit takes."""
    rules = []
    for node in service.texts("deploy", "placement", "constraints"):
        try:
            key, operator, value = parse_constraint(node.value).split(" ", 2)
        except UnitError:
            continue
        rules.append((key, operator, value, node.line))
    return rules


def _note(code: str, service: StackService, line: int, text: str, help: str = "") -> Note:
    return Note(code, service.place[0], line, text, help)


def _never_healthy(stack: Stack) -> Iterator[Note]:
    """A task's name is known to DNS only once it is healthy: one that asks for its own name waits for itself."""
    names = names_of(stack)
    for name, service in stack.services.items():
        test = service.texts("healthcheck", "test")
        if not test or service.text("healthcheck", "disable") == "True":
            continue
        own = service.text("hostname").lower()  # stands in the container's /etc/hosts
        for host, _ in hosts_in(" ".join(str(node.value) for node in test)):
            if names.get(host.lower().removeprefix("tasks.")) == name and host.lower() != own:
                text = f"{name} never becomes healthy on a fresh start: its health check asks for {host}, a name that DNS knows only once it is healthy"
                yield _note("HEALTH_OWN_NAME", service, test[-1].line, text, "ask localhost")
                break


def _unmet(stack: Stack) -> Iterator[Note]:
    """Constraints that exclude each other, and labels that somebody has to put on nodes."""
    labels: dict[tuple[str, str], list[tuple[StackService, int]]] = {}
    for name, service in stack.services.items():
        wanted: dict[str, str] = {}
        for key, operator, value, line in constraints(service):
            if operator != "==":
                continue
            other = wanted.setdefault(key, value)
            if other.casefold() != value.casefold():
                text = f"{name} never starts: no node has {key} {other} and {value}"
                yield _note("NO_NODE", service, line, text, "leave out one of the two constraints")
            elif key == "node.platform.arch" and value == "amd64":
                text = f"{name} never starts: the swarm calls amd64 x86_64"
                yield _note("NO_NODE", service, line, text, f"write {key} == x86_64")
            elif key.startswith(("node.labels.", "engine.labels.")):
                labels.setdefault((key, value), []).append((service, line))
    for (key, value), askers in labels.items():
        names = several([service.name for service, _ in askers])
        text = f"{names} stay{'s' if len(askers) == 1 else ''} pending until a node has {key} == {value}"
        label = key.partition("labels.")[2]
        help = (
            f"run docker node update --label-add {label}={value} NODE"
            if key.startswith("node.")
            else ""
        )
        yield _note("NEEDS_LABEL", *askers[0], text, help)


def _cut_off(stack: Stack, calls: Sequence[StackCall]) -> Iterator[Note]:
    for call in calls:
        if call.sure == "written" and not stack.shared_networks(call.source, call.to):
            mine = ", ".join(stack.services[call.source].networks)
            text = (
                f"{call.source} asks {call.to}, but cannot reach it: they have no network in common"
            )
            yield Note(
                "NO_COMMON_NETWORK", call.file, call.line, text, f"put {call.to} on {mine}, too"
            )


def _local_data(stack: Stack) -> Iterator[Note]:
    """Data on one node's disk, under a service that may start on another; stores come first."""
    for name, service in sorted(stack.services.items(), key=lambda item: not keeps_data(item[1])):
        mount = next((one for one in service.mounts if _holds_data(stack, service, one)), None)
        if mount is None and role_of(service) not in WATCHERS and service.count < 2:
            own = _own_data(stack, service)
            mount = own if own is not None and own.kind == "volume" else None
        if mount is None or "global" in service.mode:
            continue
        where = f"{'volume' if mount.kind == 'volume' else 'folder'} {mount.source}"
        pinned = fixed_place(service)
        if pinned:
            text = f"{name} has its data on one node ({where}; {pinned.strip()}): while that node is away, {name} is away"
            help = "a copy on a second node, or storage that all nodes reach"
            yield _note("PINNED_DATA", service, mount.node.line, text, help)
        else:
            labels = [
                f"{key} == {value}"
                for key, op, value, _ in constraints(service)
                if "labels" in key and op == "=="
            ]
            other = f"another node with {labels[0]}" if labels else "another node"
            text = f"{name} has its data on one node's disk ({where}): started on {other}, it comes back EMPTY"
            help = (
                "pin it (constraints: [node.hostname == NODE]), or use storage that all nodes reach"
            )
            yield _note("LOCAL_DATA", service, mount.node.line, text, help)


def _shared_volumes(stack: Stack) -> Iterator[Note]:
    """One name, but a disk on each node."""
    users: dict[str, list[tuple[StackService, Mount]]] = {}
    for service in stack.services.values():
        for mount in service.mounts:
            if mount.kind == "volume" and mount.source and _on_one_disk(stack, mount):
                users.setdefault(mount.source, []).append((service, mount))
    for volume, mounts in users.items():
        names = list(dict.fromkeys(service.name for service, _ in mounts))
        places = {fixed_place(service) for service, _ in mounts}
        if len(names) > 1 and (None in places or len(places) > 1):
            text = f"{several(names)} share the volume {volume}, but on two nodes it is two disks: each sees only its own files"
            help = "pin them to one node, or use storage that all nodes reach"
            yield _note("SHARED_VOLUME", mounts[0][0], mounts[0][1].node.line, text, help)


def _updates(stack: Stack) -> Iterator[Note]:
    """What users notice of `docker stack deploy` with a new image."""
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
        text = f"each update of {several([one.name for one in away], 6)} means downtime: one replica, which stops before the new one starts"
        free = [one.name for one in away if not keeps_data(one) and not _own_data(stack, one)]
        help = (
            f"set update_config: order: start-first, and a health check for {several(free, 6)}"
            if free
            else ""
        )
        yield _note("UPDATE_DOWNTIME", away[0], away[0].entry.line, text, help)
    if early:
        text = f"after an update {several([one.name for one in early], 6)} may get requests before being ready: start-first without a health check"
        yield _note(
            "NOT_READY",
            early[0],
            early[0].entry.line,
            text,
            "add a healthcheck, if the image has none",
        )


def _slow_starts(stack: Stack) -> Iterator[Note]:
    """A task that is not healthy in time is killed, and begins anew."""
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
            text = f"{name} is killed if it is not healthy soon after its start, and it begins with {work[0]}"
            yield _note(
                "SLOW_START", service, check.line, text, "add start_period to its healthcheck"
            )


def _traefik_networks(stack: Stack) -> Iterator[Note]:
    """Traefik takes any network of a service, also one that it is not on itself."""
    for name, service in stack.services.items():
        labels = service.pairs("deploy", "labels")
        routed = next(
            (node for key, node in labels.items() if re.match(r"traefik\.http\..*rule$", key)), None
        )
        told = {"traefik.docker.network", "traefik.swarm.network"} & set(labels)
        if routed is not None and len(service.networks) > 1 and not told:
            outer = [one for one in service.networks if stack.is_external("networks", one)]
            network = stack.outer_name("networks", outer[0]) if outer else "NETWORK"
            text = f"Traefik may ask {name} over the wrong one of its {len(service.networks)} networks (504 Gateway Timeout)"
            help = f"add the label traefik.docker.network={network} (from Traefik 3.2.2 on traefik.swarm.network)"
            yield _note("TRAEFIK_NETWORK", service, routed.line, text, help)


def _holds_data(stack: Stack, service: StackService, mount: Mount) -> bool:
    known = role_of(service) in (*STORES, "metrics") and bool(_DATA.search(mount.target))
    return known and _on_one_disk(stack, mount)


def _on_one_disk(stack: Stack, mount: Mount) -> bool:
    """Whether what is written there stays on the node's own disk."""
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
    """Where a service writes what its other replicas do not see. Folders that are only read, and single files, are settings."""
    for mount in service.mounts:
        read_only = mount.node.child("read_only")
        settings = mount.kind == "bind" and (
            _SETTING.search(mount.target) or mount.source.startswith(_SYSTEM) or mount.source == "/"
        )
        written = not settings and (read_only is None or read_only.value is not True)
        if mount.source and written and _on_one_disk(stack, mount):
            return mount
    return None


def _copies(stack: Stack) -> Iterator[Note]:
    """Several replicas behind one name that know nothing of each other's data, or that write to one directory."""
    for name, service in stack.services.items():
        store, mount = keeps_data(service), _own_data(stack, service)
        if service.mode != "replicated" or service.count < 2 or not (store or mount):
            continue
        if role_of(service) in WATCHERS or _finds_its_own(stack, service):
            continue
        line = service.entry.line if mount is None else mount.node.line
        count = f"{name} has {service.count} replicas"
        if mount is not None and fixed_place(service):
            text = f"{count} that write to one directory ({mount.source}) on one node"
            text += ": two database servers on one directory destroy its data" if store else ""
            yield _note("COPIED_DATA", service, line, text, "set replicas: 1" if store else "")
        elif store:
            text = f"{count} behind one name, each with data of its own: what one is told, the others do not know"
            yield _note("COPIED_DATA", service, line, text, "set replicas: 1")
        elif mount is not None:
            text = f"{count}, but {mount.source} is another disk on each node: what one replica writes there, the others do not see"
            yield _note(
                "COPIED_DATA",
                service,
                line,
                text,
                "use storage that all nodes reach, or replicas: 1",
            )


def _finds_its_own(stack: Stack, service: StackService) -> bool:
    """Whether its replicas are told of each other, as those of a cluster are: by tasks.NAME, or their own name."""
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


def _single(stack: Stack) -> Iterator[Note]:
    """Services with one task are away while the swarm finds out that a node is dead, and starts the task elsewhere."""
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
    each = "runs once" if len(alone) == 1 else "run once each"
    text = f"{several([one.name for one in alone], 6)} {each}: if the node of one dies, it is away for 15 to 21 s and the time of a start, and for good where no other node may run it"
    help = f"set replicas: 2 for {several(free, 6)}" if free else ""
    if kept:
        never = "each replica would have its own data"
        help = (
            f"{help}, not for {several(kept, 6)}: {never}"
            if free
            else f"more would not help: {never}"
        )
    yield _note("SINGLE_TASK", alone[0], alone[0].entry.line, text, help)


def _open(stack: Stack) -> Iterator[Note]:
    for name, service in stack.services.items():
        role = role_of(service)
        ports = [port for port in service.ports if role in _PRIVATE and port.published]
        if ports:
            numbers = ", ".join(str(port.published) for port in ports)
            text = f"{name} is open to everybody who reaches a node (port {numbers}), and with it {_PRIVATE[role]}"
            help = f"services reach {name}:{ports[0].target} without a published port; a firewall on the nodes (ufw) does not close it"
            yield _note("OPEN_PORT", service, ports[0].node.line, text, help)


def _sockets(stack: Stack) -> Iterator[Note]:
    """The swarm's own API answers on managers alone."""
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
            text = f"{name} asks the swarm through {_SOCKET}, which only managers answer, and may start on a worker"
            yield _note(
                "SOCKET_ON_WORKER",
                service,
                socket.node.line,
                text,
                "placement: constraints: [node.role == manager]",
            )


def _folders(stack: Stack) -> Iterator[Note]:
    """Folders beside the stack file are on the machine that deploys, not on the nodes."""
    mounts = [
        (service, mount)
        for service in stack.services.values()
        for mount in service.mounts
        if mount.kind == "bind" and mount.source.startswith(".") and not fixed_place(service)
    ]
    if mounts:
        names = several(list(dict.fromkeys(service.name for service, _ in mounts)))
        text = f"{names}: folders like {mounts[0][1].source} have to be on every node, docker stack copies none, and a task without them fails"
        yield _note(
            "FOLDER_ON_NODES",
            mounts[0][0],
            mounts[0][1].node.line,
            text,
            "use configs, or keep the service on one node",
        )


def _outer(stack: Stack) -> Iterator[Note]:
    """What has to be there before the stack is deployed."""
    for section, what in (
        ("networks", "network"),
        ("configs", "config"),
        ("secrets", "secret"),
        ("volumes", "volume"),
    ):
        outer = [name for name in stack.sections[section] if stack.is_external(section, name)]
        if outer and section != "volumes":
            entry = stack.sections[section][outer[0]]
            names = [stack.outer_name(section, name) for name in outer]
            text = f"needed before: the {what}{'s' if len(outer) > 1 else ''} {several(names)}"
            options = "-d overlay --attachable " if section == "networks" else ""
            file = "" if section == "networks" else " FILE"
            help = (
                f"`docker {what} create {options}{names[0]}{file}`, unless docker {what} ls has it"
            )
            yield Note("NEEDED_BEFORE", entry.value.file, entry.line, text, help)
