"""What changes while the clock runs, and what each change does to the tables in memory."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from netsim.simulation.dataplane.command_registry import handles
from netsim.simulation.dataplane.commands import Change, LinkState, What
from netsim.simulation.dataplane.handlers import changes as handlers
from netsim.simulation.dataplane.handlers import cpu, message_queues
from netsim.simulation.dataplane.handlers import lazy_units as optional
from netsim.simulation.dataplane.handlers import rate_changes as speed
from netsim.simulation.dataplane.keys import Tag, fold, name_key
from netsim.simulation.dataplane.link_state import MILLION, stolen, used_lanes
from netsim.simulation.dataplane.random_streams import DRAW_STEPS
from netsim.simulation.dataplane.setup.client import Client

if TYPE_CHECKING:
    from netsim.simulation.dataplane.engine import DataPlane
    from netsim.simulation.dataplane.memory import Memory


def server_of(memory: Memory, task: str) -> Any:
    """A task's row."""
    return memory.run.servers[memory.builder.server_index[task]]


def node_of(memory: Memory, name: str) -> Any:
    """A node's row."""
    return memory.run.nodes[memory.builder.node_index[name]]


@handles(What.TASK_LISTENS)
def _listens(plane: DataPlane, change: Change) -> None:
    memory = plane.memory
    server = server_of(memory, change.subject)
    if not server.life & 1:
        server.listens = 1
        memory.world.servers[change.subject].awaited = False
        memory.compute(change.subject)
        memory.builder.sources.begin(change.subject)
        if memory.builder.changes:
            memory.add_rows()
        memory.hand_out()


@handles(What.TASK_AGAIN)
def _again(plane: DataPlane, change: Change) -> None:
    memory, task = plane.memory, plane.memory.world.servers[change.subject]
    server = server_of(memory, change.subject)
    if not server.life & 1:
        return
    task.check_return(plane.now_ps)
    memory.call(handlers.begin_workers, memory.builder.server_index[change.subject])
    server.silent, server.listens = 0, 1
    for client in (*task.clients, *task.sources):
        _begin_client(memory, client)
    memory.compute(change.subject)
    memory.hand_out()


@handles(What.TASK_TERMS)
def _terms(plane: DataPlane, change: Change) -> None:
    server = server_of(plane.memory, change.subject)
    if not server.life & 1:
        server.listens = 0


@handles(What.TASK_GONE)
def _gone(plane: DataPlane, change: Change) -> None:
    """Its process has ended: what it was doing is lost, and its kernel resets what was open. An answer that the kernel has is still sent."""
    memory, task = plane.memory, change.subject
    server, ending = memory.builder.server_index[task], memory.world.servers[task]
    row = server_of(memory, task)
    if row.life & 1:
        return
    row.life += 1
    row.listens = 0
    ending.ended_ps = memory.run.now
    memory.call(cpu.kill_threads, memory.builder.node_index[ending.node], server)
    memory.call(handlers.end_workers, server)
    if memory.run.datagram_code:
        memory.repeat(handlers.end_datagrams, server)
    if memory.run.queue_code:
        memory.call(message_queues.broker_ended, server)
    for client in (*ending.clients, *ending.sources):
        memory.repeat(handlers.end_client, memory.builder.client_rows[client])
    if not server_of(memory, task).silent:
        memory.repeat(handlers.tell_clients, server, 0)


@handles(What.SANDBOX_GONE)
def _vanished(plane: DataPlane, change: Change) -> None:
    server_of(plane.memory, change.subject).silent = 1
    plane.memory.repeat(handlers.tell_clients, plane.memory.builder.server_index[change.subject], 1)
    _gone(plane, change)


def _begin_client(memory: Memory, client: Client) -> None:
    """Its process runs again."""
    row = memory.run.clients[memory.builder.client_rows[client]]
    row.life += row.life & 1


@handles(What.SLOT_GONE)
def _slot_gone(plane: DataPlane, change: Change) -> None:
    plane.memory.builder.sources.end_slot(change.subject, change.value)
    plane.memory.add_rows()


@handles(What.NODE_DOWN)
def _down(plane: DataPlane, change: Change) -> None:
    memory, node = plane.memory, change.subject
    row = memory.builder.node_index[node]
    if node in plane.wiring.down:
        return
    plane.wiring.down.add(node)
    memory.call(handlers.power_off, row)
    memory.call(cpu.kill_threads, row, -1)
    for server in memory.world.servers.values():
        if server.node == node and not server.awaited:
            _vanished(plane, Change(What.SANDBOX_GONE, server.name))
    for client in memory.builder.sources.of_nodes.get(node, ()):
        memory.repeat(handlers.end_client, memory.builder.client_rows[client])
    for station in memory.world.model.nodes[node].tx_resources:
        memory.call(handlers.clear_link, memory.builder.link_index[station])
    rewire(plane)


@handles(What.NODE_UP)
def _up(plane: DataPlane, change: Change) -> None:
    memory, node = plane.memory, change.subject
    plane.wiring.down.discard(node)
    state = memory.world.state
    memory.call(handlers.forget_connections, state.nodes[node])
    state.boot(node, plane.now_ps)
    node_of(memory, node).down = 0
    for client in memory.builder.sources.of_nodes.get(node, ()):
        _begin_client(memory, client)
    rewire(plane)


@handles(What.STEAL)
def _steal(plane: DataPlane, change: Change) -> None:
    memory, node = plane.memory, node_of(plane.memory, change.subject)
    before, after = node.steal, stolen(change)
    node.steal = plane.wiring.steal[change.subject] = after
    if before != after:
        memory.room_for_events()
        share = (MILLION - before) / (MILLION - after)
        memory.call(speed.change_speed, memory.builder.node_index[change.subject], share)


@handles(What.ENTRY_OUT, What.ENTRY_IN)
def _entry(plane: DataPlane, change: Change) -> None:
    memory = plane.memory
    node, out = node_of(memory, change.subject), int(change.what == What.ENTRY_OUT)
    memory.run.entries_out += out - node.out
    node.out = out


@handles(What.ENTRY_ADDRESS)
def _entry_address(plane: DataPlane, change: Change) -> None:
    memory = plane.memory
    memory.run.entry_holder = (
        memory.builder.node_index[change.subject] + 1 if change.subject else -1
    )
    rewire(plane)


@handles(
    What.BACKEND_ADD,
    What.BACKEND_WEIGHT,
    What.BACKEND_REMOVE,
    What.PORT_ADD,
    What.PORT_REMOVE,
    What.SHOWN_ADD,
    What.SHOWN_REMOVE,
)
def _listed(plane: DataPlane, change: Change) -> None:
    """Back ends enter the nodes' lists, of IPVS and of DNS, change weight and leave them, each node at its own time; ports in
    mode host enter the list of the entry and leave it."""
    plane.world.state.change(change)
    plane.memory.point()


@handles(What.DAEMON_WORK)
def _works(plane: DataPlane, change: Change) -> None:
    """What dockerd does about containers takes processor time from everybody else on its node.

    Each work is a thread of its own, which shares cores with all others there. That dockerd is a control group of its own
    beside the services' does not hold it back: while 20 containers started at once, others' works of 2 ms were late by 4 to
    46 ms in the mean on a real kernel, 16 so, and 1 if dockerd counted as one thread on each core (docs/validation.md)."""
    node = change.subject
    if node not in plane.wiring.down:
        plane.daemon_works += 1
        key = fold(name_key(node), Tag.DAEMON, plane.daemon_works)
        plane.memory.make_room()
        plane.memory.call(
            handlers.compute_at, plane.memory.builder.node_index[node], key, change.value
        )


@handles(What.PART)
def _parted(plane: DataPlane, change: Change) -> None:
    plane.wiring.set_groups(change.groups)
    rewire(plane)


@handles(What.CABLE)
def _cable(plane: DataPlane, change: Change) -> None:
    unplugged, cable = (
        plane.wiring.cables,
        (plane.world.model.nodes[change.subject].name, change.value),
    )
    (unplugged.discard if change.link is None or change.link.up else unplugged.add)(cable)
    rewire(plane)


@handles(What.LINK)
def _link(plane: DataPlane, change: Change) -> None:
    memory, node = plane.memory, plane.world.model.nodes[change.subject]
    links = [
        memory.builder.link_index[name] for name in (*node.tx_resources, *node.switch_resources)
    ]
    before = [memory.run.links[link].rate for link in links]
    plane.wiring.set_link(change.subject, change.link or LinkState())
    rewire(plane)
    for link, old in zip(links, before, strict=True):
        new = memory.run.links[link].rate
        if old and new and old != new:
            memory.room_for_events()
            memory.call(speed.change_rate, link, old / new)


@handles(What.BACKGROUND)
def _loaded(plane: DataPlane, change: Change) -> None:
    for station in plane.wiring.take_share(change):
        _rated(plane, station)


@handles(What.LANES)
def _lanes(plane: DataPlane, change: Change) -> None:
    node = plane.world.model.nodes[change.subject]
    used = used_lanes(change.value, node.link_count)
    for station in (node.tx_resource, node.switch_resource):
        links, first = plane.memory.run.links, plane.memory.builder.link_index[f"{station}1"]
        links[first].lanes = len(used)
        for place, lane in enumerate(used):
            links[first + place].lane = lane


def _rated(plane: DataPlane, station: str) -> Any:
    """A transmitter's row, with the rate that it has from now on."""
    link = plane.memory.run.links[plane.memory.builder.link_index[station]]
    link.rate, link.wire = plane.wiring.rate_bps(station) or 0, -1
    return link


def rewire(plane: DataPlane) -> None:
    """Every link's rate, what is wrong at it, and the nodes that are apart. Only links of nodes are ever in trouble."""
    memory, wiring, troubles = plane.memory, plane.wiring, 0
    for name in memory.builder.node_index:
        node_of(memory, name).group = wiring.groups.get(name, -1)
    for station, (node, port) in wiring.places.items():
        link, state = _rated(plane, station), wiring.state(node, port)
        cable = node, memory.world.stations.links[station].bond_link_number
        link.cut = node in wiring.down or not state.up or cable in wiring.cables
        link.loss, link.delay = round(state.loss * DRAW_STEPS), state.delay_ps
        link.apart = port and node in wiring.nodes and bool(wiring.groups)
        troubles += bool(link.cut or state.loss or link.delay or link.apart)
    run = memory.run
    run.troubles = troubles + (run.entry_holder != 0) + (run.outside_loss + run.outside_late > 0)
    if run.troubles:
        run.trouble_code = memory.address(optional.trouble)
