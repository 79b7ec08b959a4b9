"""What Python reads of stations: what a packet would meet now, what cores have done, and the books at the end."""

from netsim.core.jit.compiled import entry_point
from netsim.simulation.dataplane.handlers.eevdf import ran
from netsim.simulation.dataplane.handlers.nic_rx import settle_ring
from netsim.simulation.dataplane.handlers.nic_tx import front_at, no_room, ring_full, settle_link
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.handlers.primitives import busy, fill_slice
from netsim.simulation.dataplane.handlers.run_queue import queue_length, threads


def link_free_at(run, link_id):
    """When an skb of a flow with nothing at a transmitter would be served there, if that is later than now."""
    settle_link(run, link_id)
    return front_at(run, run.links[link_id])


@entry_point
def look_at_links(run, wire, looks):
    """What a packet of so many bytes would meet now at each link: its wait, whether it finds no room, and bytes sent."""
    for link_id in range(run.links.rows):
        link = run.links[link_id]
        looks[link_id, 0] = max(0, link_free_at(run, link_id) - run.now)
        looks[link_id, 1] = no_room(run, link, wire) or ring_full(link, 1)
        looks[link_id, 2] = run.stations[link.station].bytes - link.bytes


@entry_point
def look_at_cores(run, looks):
    """Of each core, how long it was busy, what threads that compute and those of dockerd have had there, how many others want it."""
    for core_id in range(run.cores.rows):
        core = run.cores[core_id]
        station, so_far = run.stations[core.station], ran(run, core)
        kind = run.threads[core.thread].kind if core.thread >= 0 else Op.NOTHING
        looks[core_id, 0] = station.busy + min(so_far, max(0, run.now))
        looks[core_id, 1] = station.computed + (so_far if kind == Op.DID_COMPUTE else 0)
        looks[core_id, 2] = station.daemon + (so_far if kind == Op.DID_DAEMON_WORK else 0)
        apart = threads(run, core, Op.DID_COMPUTE) + threads(run, core, Op.DID_DAEMON_WORK)
        looks[core_id, 3] = queue_length(run, core) // 2 - apart


@entry_point
def close_books(run):
    """Count what has left the stations, and what workers and cores are doing, until now."""
    for link_id in range(run.links.rows):
        settle_link(run, link_id)
    for ring_id in range(run.rings.rows):
        settle_ring(run, run.rings[ring_id])
    for core_id in range(run.cores.rows):
        core = run.cores[core_id]
        busy(run, core.station, run.now - ran(run, core), run.now)
    for server_id in range(run.servers.rows):
        server = run.servers[server_id]
        worker_id = server.newest
        while worker_id >= 0:
            busy(run, server.station, run.workers[worker_id].since, run.now)
            worker_id = run.workers[worker_id].older
    fill_slice(run)
