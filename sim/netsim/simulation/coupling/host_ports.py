"""Which task receives the connections to a host-mode port while tasks come and go.

The external load balancer starts with the nodes on which a task publishes the port. It connects to
a node's port regardless of what runs there: the connection is refused after the task has exited,
and accepted by a new task on that node. With a health check, the load balancer removes nodes on
which nothing listens and adds nodes on which a task starts. Without one, its list never changes. A
task that has its own routable address is listed by that address instead of its node's.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from operator import itemgetter

import numpy as np

from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.network.path.reachability import (
    Reachability,
    determine_how_target_is_reached,
    uses_node_address,
)
from netsim.scenario.schema.work import LOCALHOST
from netsim.simulation.controlplane.faults.lb_health_checks import (
    HealthCheckTarget,
    TimeIntervalsPs,
    find_ingress_outages,
    run_health_checks,
)
from netsim.simulation.dataplane.commands import (
    NEVER_PS,
    AddressHolder,
    CommandKind,
    DataPlaneCommand,
)
from netsim.simulation.dataplane.engine import MAX_REQUEST_DRAIN_TIME_PS


@dataclass(slots=True)
class HostPortTarget(HealthCheckTarget):
    """A load balancer target with a host-mode port, and the tasks that own the port over time.

    `owners_by_start_time` has the start time (ps) and the name of each of these tasks.
    """

    owners_by_start_time: list[tuple[int, str]] = field(default_factory=list)

    def get_port_owner_at(self, at_ps: int) -> str | None:
        """Return the name of the task that most recently took over the host port, as of `at_ps`.

        Returns None if no task has had the port yet.
        """
        index = bisect_right(self.owners_by_start_time, at_ps, key=itemgetter(0)) - 1
        return self.owners_by_start_time[index][1] if index >= 0 else None


def build_host_port_commands(
    model: Model, runtime_tasks: Collection[str], commands: list[DataPlaneCommand], start_ps: int
) -> Iterator[DataPlaneCommand]:
    """Yield the commands that update the external load balancer's lists of host-mode ports.

    Args:
        model: The model, including the tasks that start during the run.
        runtime_tasks: The names of those tasks.
        commands: The control plane's journal.
        start_ps: The start of the warm-up.
    """
    scenario, outages = model.scenario, find_ingress_outages(model, commands)
    check, rtt_ps = scenario.outside.load_balancer.healthcheck, scenario.outside.rtt
    routes: dict[str, Reachability] = {}
    for address in dict.fromkeys(
        load.to for load in scenario.load.values() if load.from_ == OUTSIDE_ENDPOINT
    ):
        route = determine_how_target_is_reached(model, OUTSIDE_ENDPOINT, address)
        service = address.partition(":")[0]
        if route.kind == "host" and route.balancer is None and service in model.services:
            routes.setdefault(service, route)
    end_ps = scenario.duration + MAX_REQUEST_DRAIN_TIME_PS
    for route in routes.values():
        for target in _list_host_port_targets(
            model, route, runtime_tasks, commands, outages, start_ps
        ):
            statuses = (
                () if check is None else run_health_checks(target, check, rtt_ps, start_ps, end_ps)
            )
            yield from _build_lb_backend_add_remove_commands(target, statuses, start_ps)


def _list_host_port_targets(
    model: Model,
    route: Reachability,
    runtime_tasks: Collection[str],
    commands: Sequence[DataPlaneCommand],
    outages: Mapping[str, TimeIntervalsPs],
    start_ps: int,
) -> list[HostPortTarget]:
    """Return one load balancer target for each address that ever publishes the host-mode port."""
    started_at_ps = dict.fromkeys(route.candidates, start_ps)
    stopped_at_ps: dict[str, int] = {}
    for command in commands:
        if command.kind == CommandKind.TASK_LISTENING:
            started_at_ps[command.subject] = command.at_ps
        elif command.kind in (
            CommandKind.TASK_STOPPING,
            CommandKind.TASK_EXITED,
            CommandKind.SANDBOX_REMOVED,
        ):
            stopped_at_ps.setdefault(command.subject, command.at_ps)
    is_by_node = uses_node_address(model, route)
    targets: dict[str, HostPortTarget] = {}
    for name in route.candidates:
        node = model.tasks[name].node.name
        target = targets.setdefault(node if is_by_node else name, HostPortTarget())
        target.is_initially_in_rotation |= name not in runtime_tasks
        target.owners_by_start_time = sorted(
            [*target.owners_by_start_time, (started_at_ps[name], name)]
        )
        target.listening_periods.append((started_at_ps[name], stopped_at_ps.get(name, NEVER_PS)))
        target.outage_periods = outages.get(node, [])
    return list(targets.values())


def _build_lb_backend_add_remove_commands(
    target: HostPortTarget, status_changes: Iterable[tuple[int, bool]], start_ps: int
) -> Iterator[DataPlaneCommand]:
    """Yield the commands that add and remove a host port's tasks at the external load balancer.

    The task that currently owns the port is listed while the target passes its health checks.
    """
    statuses = [(start_ps, target.is_initially_in_rotation), *status_changes]
    listed = target.owners_by_start_time[0][1] if target.is_initially_in_rotation else None
    for _, name in target.owners_by_start_time:
        if name != listed:
            yield DataPlaneCommand(CommandKind.HOST_PORT_REMOVE, name, start_ps)
    for at_ps in sorted({at_ps for at_ps, _ in (*statuses, *target.owners_by_start_time)}):
        _, is_in_rotation = statuses[bisect_right(statuses, at_ps, key=itemgetter(0)) - 1]
        owner = target.get_port_owner_at(at_ps) if is_in_rotation else None
        if owner != listed:
            if listed is not None:
                yield DataPlaneCommand(CommandKind.HOST_PORT_REMOVE, listed, at_ps)
            if owner is not None:
                yield DataPlaneCommand(CommandKind.HOST_PORT_ADD, owner, at_ps, value=1)
            listed = owner


def build_localhost_commands(
    model: Model,
    runtime_tasks: Collection[str],
    commands: Sequence[DataPlaneCommand],
    start_ps: int,
) -> Iterator[DataPlaneCommand]:
    """Yield commands that send a node's connections to 127.0.0.1 to the task that owns the port.

    This applies to ports published in host mode. Docker's userland proxy for such a port starts and
    exits with its task, so connections are refused while no task runs. The arguments are the same
    as for `build_host_port_commands`.
    """
    local_clients = {
        (load.from_, load.to)
        for load in model.scenario.load.values()
        if load.from_ in model.nodes and load.to.partition(":")[0] == LOCALHOST
    }
    for node, address in sorted(local_clients):
        route = determine_how_target_is_reached(model, node, address)
        if route.kind != "proxy":
            continue
        (target,) = _list_host_port_targets(model, route, runtime_tasks, commands, {}, start_ps)
        for at_ps, name in target.owners_by_start_time:
            times_ps = np.full(len(model.nodes), NEVER_PS, np.int64)
            times_ps[model.nodes[node].index] = at_ps
            yield DataPlaneCommand(
                CommandKind.ADDRESS_REUSED,
                route.candidates[0],
                value=AddressHolder.TASK,
                times_ps=times_ps,
                network=route.network,
                groups=((name,),),
            )
