"""Round robins of different nodes that are at the same place in similar lists of tasks.

A position is the node's count of connections modulo the number of tasks. All counts are 0 after a
deployment. If chance decides where connections arrive, the difference between two counts is a
random walk, and the positions become independent. See docs/validation/orchestration.md.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.flows import Flow, list_flows, share_by_node
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.limits.connections import estimate_connection_usage
from netsim.network.limits.pools import estimate_held_connections
from netsim.network.linux.conntrack.ports import MAX_EPHEMERAL_PORT_SEARCH_STEP
from netsim.network.linux.sysctl import count_ephemeral_ports, load_conntrack_timeouts_ps
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.scenario.schema.targets import Target

#: The IPVS schedulers whose only state is a position in the list.
ROUND_ROBINS = ("rr", "wrr")
#: Alignment is reported if it can give a task more than this multiple of its share of the load.
MAX_IMBALANCE = 2


def find_target_that_stays_aligned(model: Model, renewing: Iterable[Flow]) -> Target | None:
    """Return the port at which all nodes get equally many connections from these flows, if any.

    That needs a load balancer that takes the nodes in strict turns, and has no other port's
    connections in between. Clients must not reuse ports, with which they bypass the scheduler.
    """
    paths = {flow.key_path for flow in renewing if flow.source == OUTSIDE_ENDPOINT}
    if not paths or model.outside.load_balancer.effective_algorithm != "round-robin":
        return None
    usages = [each for each in estimate_connection_usage(model) if each.key_path in paths]
    per_s = sum(each.new_connections_per_s for each in usages) / model.outside.clients
    ports = count_ephemeral_ports(model.get_namespace_settings(OUTSIDE_ENDPOINT))
    targets = {each.destination for each in usages}
    return targets.pop() if len(targets) == 1 and not reuses_tracked_ports(per_s, ports) else None


def reuses_tracked_ports(connects_per_s: float, port_count: int) -> bool:
    """Return whether a client passes through its whole range of ports before IPVS forgets one."""
    hold_s = load_conntrack_timeouts_ps()["time_wait"] / PS_PER_S
    return connects_per_s * hold_s * (MAX_EPHEMERAL_PORT_SEARCH_STEP + 1) > port_count


def _is_renewing(flow: Flow) -> bool:
    policy = flow.client.connection
    return bool(policy.connects_per_request or policy.max_age)


@limit_rule
def check_round_robin_alignment(model: Model) -> Iterator[Limit]:
    """Find pools that have enough connections for all tasks, but too few on each node."""
    flows = {flow.key_path: flow for flow in list_flows(model)}
    aligned = find_target_that_stays_aligned(model, filter(_is_renewing, flows.values()))
    usages: dict[Target, list[tuple[int, Flow]]] = {}
    for usage in estimate_connection_usage(model):
        flow = flows.get(usage.key_path)
        if flow and flow.reachability.balancer and len(flow.stops[-1]) > MAX_IMBALANCE:
            count = estimate_held_connections(model, usage)
            usages.setdefault(flow.client.to, []).append((count, flow))
    for target, callers in usages.items():
        _, flow = max(callers, key=lambda each: each[0])
        service, tasks = model.tasks[flow.stops[-1][0]].endpoint, len(flow.stops[-1])
        nodes = len({node for _, x in callers for node in share_by_node(model, x.stops[-2])})
        connections, is_mesh = sum(count for count, _ in callers), len(flow.stops) > 2
        reached = -(-connections // nodes)
        if (
            MAX_IMBALANCE * reached < tasks <= connections
            and model.scenario.services[service].ipvs.scheduler in ROUND_ROBINS
            and (_is_renewing(flow) or not is_mesh)  # Otherwise it is `uneven-balancing`.
        ):
            caller = str(flow.key_path[1])
            detail = message(
                "limit.aligned_round_robin",
                caller=caller,
                service=service,
                tasks=tasks,
                nodes=nodes,
                reached=reached,
                lasts=target == aligned or not _is_renewing(flow),
            )
            fix = message("limit.fix_aligned_round_robin", is_mesh=is_mesh)
            where = f"{caller} -> {service}"
            yield make_limit("aligned-round-robin", where, tasks, None, flow.key_path, detail, fix)
