"""The external load balancer's health checks, and when they take a target out of rotation."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass, field

from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.scenario.schema.ingress import LoadBalancerHealthcheck
from netsim.simulation.dataplane.commands import NEVER_PS, CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import MAX_REQUEST_DRAIN_TIME_PS

#: Periods of time, each as its start and end (ps).
TimeIntervalsPs = list[tuple[int, int]]


@dataclass(slots=True)
class HealthCheckTarget:
    """An address behind the external load balancer.

    Attributes:
        listening_periods: When a process listens on the address.
        outage_periods: When packets do not reach the address.
        is_initially_in_rotation: Whether the address is in rotation at the start.
    """

    listening_periods: TimeIntervalsPs = field(default_factory=list)
    outage_periods: TimeIntervalsPs = field(default_factory=list)
    is_initially_in_rotation: bool = False


def _is_within_any_period(at_ps: int, periods: TimeIntervalsPs) -> bool:
    return any(start_ps <= at_ps < end_ps for start_ps, end_ps in periods)


def run_health_checks(
    target: HealthCheckTarget,
    check: LoadBalancerHealthcheck,
    rtt_ps: int,
    start_ps: int,
    end_ps: int,
) -> Iterator[tuple[int, bool]]:
    """Simulate the external load balancer's health checks of one target.

    Yields the time (ps) of each status change, and whether the target is in rotation after it.

    One successful check adds a target, and `check.failures` consecutive failures remove it. A
    refused check fails after a round trip, and an unanswered check after its timeout.
    """
    periods = (*target.listening_periods, *target.outage_periods)
    edges_ps = [*sorted({at_ps for period in periods for at_ps in period}), end_ps]
    at_ps, failures, is_listed = start_ps, 0, target.is_initially_in_rotation
    while at_ps < end_ps:
        is_reachable = not _is_within_any_period(at_ps, target.outage_periods)
        passes = is_reachable and _is_within_any_period(at_ps, target.listening_periods)
        failures = 0 if passes else failures + 1
        if passes and not is_listed:
            yield at_ps + rtt_ps, True
        elif is_listed and failures == check.failures:
            yield at_ps + (rtt_ps if is_reachable else check.timeout), False
        is_listed = passes or (is_listed and failures < check.failures)
        intervals = 1
        if passes == is_listed:  # Nothing changes before the next edge, so skip ahead.
            next_edge_ps = edges_ps[bisect_right(edges_ps, at_ps, hi=len(edges_ps) - 1)]
            intervals = max(1, -((at_ps - next_edge_ps) // check.interval))
        at_ps += intervals * check.interval


def build_ingress_health_check_commands(
    model: Model, commands: list[DataPlaneCommand]
) -> Iterator[DataPlaneCommand]:
    """Yield the commands that take ingress nodes out of rotation and put them back.

    A check fails while its node has an outage. Packet loss and delay do not affect checks.
    """
    scenario = model.scenario
    check, start_ps = scenario.outside.load_balancer.healthcheck, -scenario.warmup_ps
    if check is None or scenario.outside.load_balancer.vrrp is not None:
        return
    end_ps = scenario.duration + MAX_REQUEST_DRAIN_TIME_PS
    for name, outages in find_ingress_outages(model, commands).items():
        node = HealthCheckTarget([(start_ps, NEVER_PS)], outages, is_initially_in_rotation=True)
        for at_ps, is_listed in run_health_checks(
            node, check, scenario.outside.rtt, start_ps, end_ps
        ):
            yield DataPlaneCommand(
                CommandKind.EXTERNAL_LB_ADD if is_listed else CommandKind.EXTERNAL_LB_REMOVE,
                name,
                at_ps,
            )


def find_ingress_outages(
    model: Model, commands: list[DataPlaneCommand]
) -> dict[str, TimeIntervalsPs]:
    """Return the periods in which external clients cannot reach each ingress node."""
    by_node: dict[str, list[DataPlaneCommand]] = {name: [] for name in model.entry_nodes()}
    for command in commands:
        if command.subject in by_node:
            by_node[command.subject].append(command)
    return {
        name: list(_find_node_outage_periods(node_commands))
        for name, node_commands in by_node.items()
    }


def _find_node_outage_periods(commands: list[DataPlaneCommand]) -> Iterator[tuple[int, int]]:
    """Yield the periods in which a node is off, is frozen or has a link direction down."""
    is_broken: dict[str, bool] = {}
    start_ps = 0
    for command in commands:
        was_down = any(is_broken.values())
        if command.kind in (CommandKind.NODE_DOWN, CommandKind.NODE_UP):
            is_broken["power"] = command.kind == CommandKind.NODE_DOWN
        elif command.kind == CommandKind.CPU_STEAL:
            is_broken["cpu"] = load_swarm_constants().is_machine_frozen(command.value / 1e6)
        elif command.kind == CommandKind.LINK_STATE and command.link is not None:
            is_broken[command.link.direction] = not command.link.up
        is_down = any(is_broken.values())
        if is_down and not was_down:
            start_ps = command.at_ps
        elif was_down and not is_down and command.at_ps > start_ps:
            yield start_ps, command.at_ps
    if any(is_broken.values()):
        yield start_ps, NEVER_PS
