"""Predicts the outcome of each case from the scheduler's rules and the demand model.

Nothing is simulated. For each case, screening finds where the lost tasks go, which requests
certainly fail, and which resource is busiest.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

from netsim.analysis.experiment.case import Case, list_managers
from netsim.analysis.experiment.maintenance import (
    estimate_failover_s,
    estimate_replacement_s,
    estimate_update_s,
)
from netsim.analysis.experiment.observation import estimate_cold_start_s
from netsim.analysis.experiment.recovery_watch import PERMANENT_OUTAGE_OBSERVATION_S
from netsim.analysis.experiment.run_length import estimate_settling_ps
from netsim.analysis.failures.cases import explain_lost_quorum
from netsim.analysis.failures.peak_demand import CrashLoss, PeakFinder
from netsim.analysis.failures.reach import Reach
from netsim.analysis.failures.traffic import Traffic
from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_surviving_model
from netsim.network.demand import Demand, compute_demand
from netsim.network.demand.shift import PeakDemand
from netsim.network.limits.updates import (
    check_room_for_start_first_updates,
    explain_unhealthy_startup,
)
from netsim.network.model.cpu_load import Placement
from netsim.network.model.entities import Model, PlacedService
from netsim.network.model.links import iter_link_groups
from netsim.network.model.names import find_owner
from netsim.network.model.rescheduling import Move, Rescheduler
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.metrics.placement import measure_imbalance
from netsim.results.schema.failure_matrix import (
    LOSS_HORIZON_S,
    Imbalance,
    Screening,
    ScreeningDoubt,
)
from netsim.results.schema.outcome import MATRIX_OUTCOMES_WORST_FIRST, Outcome
from netsim.scenario.fan_out import find_required_endpoints, list_unreached_services
from netsim.scenario.open_load import list_awaited_endpoints
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.safety import has_no_volume, has_two_writers, list_stores_with_local_data
from netsim.scenario.schema.root import Scenario

#: Above this expected utilization, queueing and uneven balancing can decide the outcome.
MAX_SAFE_UTILIZATION = 0.7
#: From this expected utilization on, uneven balancing can saturate a resource, and its backlog can
#: grow too slowly to show within seconds.
NEARLY_FULL = 0.9


class Prediction(NamedTuple):
    """What screening expects of a case.

    Attributes:
        screening: The figures that a row shows.
        duration_s: About how long the swarm needs to settle.
        outcome: How it ends.
        cause: Why the swarm does not recover, or is degraded.
        is_ongoing: Whether requests fail for good.
        imbalance: The placement after a drain.
        overload: Why the demand exceeds a capacity afterward, if it does.
        lost_data: The data stores that restart without their data, or get a second writer.
        gone: The services that requests need, and that never get a task again.
        lasting_rps: The requests per second that certainly fail for that reason.
        shares: The lost share of each service's tasks.
    """

    screening: Screening
    duration_s: float
    outcome: Outcome = Outcome.RECOVERS
    cause: Cause | None = None
    is_ongoing: bool = False
    imbalance: Imbalance | None = None
    overload: Cause | None = None
    lost_data: tuple[str, ...] = ()
    gone: tuple[str, ...] = ()
    lasting_rps: float = 0.0
    shares: Mapping[str, float] = {}

    @property
    def ending(self) -> Hashable:
        """A value that is equal for cases which are expected to end alike."""
        screening = self.screening
        return (
            self.outcome,
            self.cause and self.cause.code,
            screening.utilization >= NEARLY_FULL,
            "outage" in screening.doubts,
            bool(self.lost_data),
        )

    @property
    def rank(self) -> tuple[bool, float, int, float]:
        """A key that sorts the worst prediction first."""
        outcome = MATRIX_OUTCOMES_WORST_FIRST.index(self.outcome.state)
        requests = max(self.screening.requests_at_risk, self.lasting_rps * LOSS_HORIZON_S)
        return not self.lost_data, -requests, outcome, -self.screening.utilization


class Screener:
    """Screens the cases of one swarm."""

    def __init__(self, model: Model, demand: Demand) -> None:
        """Prepare to screen a swarm without faults or operations, under its peak demand."""
        self.model = model
        self._scenario = model.scenario
        self.traffic = Traffic(model, demand.rps_by_workload)
        self.rps_by_workload = demand.rps_by_workload
        self.load_rps = sum(demand.rps_by_workload.values())
        self._scheduler = Rescheduler(model)
        self._managers = set(list_managers(model))
        self._stores = list_stores_with_local_data(model.scenario)
        self._required = find_required_endpoints(model.scenario)
        self.unreached = set(list_unreached_services(model.scenario))
        self.settling_s = estimate_settling_ps(model.scenario) / PS_PER_S
        self.peaks = PeakFinder(model, demand)

    @cached_property
    def reach(self) -> Reach:
        """What each event can affect."""
        return Reach(self.model, self.traffic, self.unreached)

    def count_tasks_on(self, nodes: Iterable[str]) -> int:
        """Return the tasks of the services on some nodes."""
        return sum(self._scheduler.services_by_node[node].total() for node in nodes)

    def predict_all(self, cases: Sequence[Case], max_tasks: int) -> dict[Case, Prediction]:
        """Predict all cases, as many as possible from the whole swarm that survives them.

        Zones and the drain always are. The crashes that leave the busiest resources follow, until
        their swarms have had `max_tasks` in total, or a tenth of that if they are far from busy.
        """
        found = {
            case: self.predict(case, is_exact=case.description.kind != "node") for case in cases
        }
        crashes = [case for case in cases if case.description.kind == "node"]
        crashes.sort(key=lambda case: -found[case].screening.utilization)
        affordable = max_tasks // (len(self.model.tasks) or 1)
        busy = [case for case in crashes if "utilization" in found[case].screening.doubts]
        exact_count = min(affordable, max(len(busy), affordable // 10))
        for case in crashes[:exact_count]:
            found[case] = self.predict(case)
        return found

    def predict(self, case: Case, *, is_exact: bool = True) -> Prediction:
        """Return the expected outcome of a case.

        Unless it `is_exact`, a crash is taken to raise the demand for every link and table as much
        as that for the tasks of its most affected service. That can only overestimate it.
        """
        prediction = self._predict_service(case, is_exact=is_exact)
        if case.description.kind in ("update", "external"):
            prediction = prediction._replace(shares={case.subject: 1.0})
        if case.description.kind == "update" and has_two_writers(self._scenario, case.subject):
            return prediction._replace(lost_data=(case.subject,))
        return (
            prediction._replace(lost_data=self._list_lost_data(case))
            if self._stores
            else prediction
        )

    def _list_lost_data(self, case: Case) -> tuple[str, ...]:
        """Return the data stores that get a new task which cannot find the data of the old one."""
        moved: set[str] = set()
        if case.nodes:
            moves, _ = self._replace_tasks(case)
            moved = {move.service for move in moves if move.targets}
        elif case.drained:
            before = self.model.placement
            for name in self._stores:
                moves = self._scheduler.lose(before[name][:1])
                moved.update(x.service for x in moves if x.service == name and x.targets)
        restarted = {case.subject} if case.description.kind == "update" else set()
        restarted.update(case.description.services if case.drained else ())
        return tuple(
            name
            for name in self._stores
            if name in moved or (name in restarted and has_no_volume(self._scenario, name))
        )

    def _predict_service(self, case: Case, *, is_exact: bool) -> Prediction:
        """Return what a case does to the tasks and their clients."""
        if case.description.kind == "external":
            time_s = case.description.duration_s
            rps = self.traffic.rps.get(case.subject, 0.0)
            screening = _describe(rps, time_s, PeakDemand(), [case.subject])
            return Prediction(screening, time_s)
        if case.is_cold_start:
            return self._predict_cold_start(case)
        if case.description.kind == "spine":
            return self._predict_spine_loss(case)
        if case.description.kind == "update":
            return self._predict_update(case.subject)
        if case.nodes:
            return self._predict_crash(case, is_exact=is_exact)
        return self._predict_drain(case)

    def build_survivors(self, case: Case) -> Model | None:
        """Return the swarm once a crash's tasks are replaced, or None if requests fail for good."""
        if self.predict(case, is_exact=False).is_ongoing:
            return None
        moves, _ = self._replace_tasks(case)
        return self.peaks.place(self.peaks.add_replacements(moves), case.nodes)

    def _predict_crash(self, case: Case, *, is_exact: bool) -> Prediction:
        moves, cause = self._replace_tasks(case)
        loss = self._measure_loss(case, moves)
        emptied = sorted(name for name, share in loss.shares.items() if share == 1)
        down = [name for name in emptied if self._is_indispensable(name)]
        gone = [name for name in down if name not in loss.replaced]
        is_ongoing = bool(gone) or self._loses_all_entry_nodes(case)

        during, after = self.peaks.estimate_crash_peaks(case, loss)
        if not is_exact:
            during = max(during, self.peaks.bound_network_peak(loss))
        elif not is_ongoing:
            after = self.peaks.find_exact_peak_after(case, loss)
        waits_s = [self._estimate_failover_s(name, case) for name in loss.replaced]
        duration_s = max(_estimate_detection_s(self._scenario, case), *waits_s, 0.0)
        rps = self.traffic.count_rps(loss.shares) + loss.entry_share * self.traffic.entry_rps
        screening = _describe(rps, duration_s, max(during, after), down)
        if not down and not self._primary_nodes.isdisjoint(case.nodes):
            screening = screening.model_copy(update={"doubts": ("outage", *screening.doubts)})

        shares = loss.shares
        if is_ongoing:
            is_cut_off = self._loses_all_entry_nodes(case)
            return Prediction(
                screening,
                PERMANENT_OUTAGE_OBSERVATION_S,
                Outcome.NO_RECOVERY,
                cause or _explain_nothing_left(case, gone),
                is_ongoing=True,
                gone=tuple(gone),
                lasting_rps=self.load_rps if is_cut_off else self.traffic.compute_failing_rps(gone),
                shares=shares,
            )
        if cause is None:
            return _judge_load(Prediction(screening, duration_s, shares=shares), after)
        is_incomplete = any(move.unplaced and not self._has_peers(move.service) for move in moves)
        outcome = Outcome.FEWER_REPLICAS if is_incomplete else Outcome.DEGRADED
        return _judge_load(Prediction(screening, duration_s, outcome, cause, shares=shares), after)

    def _measure_loss(self, case: Case, moves: Sequence[Move]) -> CrashLoss:
        model = self.model
        nodes = set(case.nodes)
        lost = Counter(x.endpoint for x in model.containers.values() if x.node.name in nodes)
        for node in case.nodes:
            lost.update(self._scheduler.services_by_node[node])
        entries = self.traffic.entry_nodes
        return CrashLoss(
            tasks=lost,
            shares={name: count / len(model.tasks_of(name)) for name, count in lost.items()},
            entry_share=len(entries & nodes) / (len(entries) or 1),
            replaced={move.service: move for move in moves if move.targets},
        )

    def _loses_all_entry_nodes(self, case: Case) -> bool:
        if not self.traffic.entry_nodes:
            return False
        return set(case.nodes).issuperset(self.model.entry_nodes())

    def _replace_tasks(self, case: Case) -> tuple[list[Move], Cause | None]:
        """Return where the tasks of crashed nodes go, and why some are not replaced."""
        moves = self._scheduler.lose(case.nodes)
        if text := explain_lost_quorum(self._managers, case.nodes):
            cause = Cause(code=CauseCode.NO_MAJORITY, where="swarm", message=text)
            return [move._replace(targets=()) for move in moves], cause
        causes = []
        free = self._free_addresses.copy()
        for index, move in enumerate(moves):
            # The tasks of a node that is down keep their addresses.
            addresses = self.model.services[move.service][0].addresses
            networks = [network for network in addresses if network in free]
            scarce = min(networks, key=free.__getitem__, default=None)
            if scarce and free[scarce] < len(move.targets):
                moves[index] = move._replace(targets=move.targets[: max(0, free[scarce])])
                text = message("matrix.no_address", service=move.service, network=scarce)
                causes.append(Cause(code=CauseCode.NO_ADDRESS, where=move.service, message=text))
            elif failing := self._explain_failing_start(move.service):
                moves[index] = move._replace(targets=())
                causes.append(failing)
            elif move.error:
                rules = self._scenario.services[move.service].placement.constraints
                text = message(
                    "matrix.no_node", service=move.service, constraints=rules, error=move.error
                )
                code = CauseCode.NO_SUITABLE_NODE
                causes.append(Cause(code=code, where=move.service, message=text))
            for network in networks:
                free[network] -= len(moves[index].targets)
        gone = {move.service for move in moves if not move.targets}
        gone &= self._required.intersection(case.services_only_on_this_node)
        return moves, max(causes, key=lambda cause: cause.where in gone, default=None)

    def _predict_cold_start(self, case: Case) -> Prediction:
        time_s = estimate_cold_start_s(self._scenario)
        services = case.description.services
        down = [name for name in services if name in self._required]
        return Prediction(_describe(self.load_rps, time_s, PeakDemand(), down), time_s)

    def _predict_spine_loss(self, case: Case) -> Prediction:
        spec = self._scenario.fabric.leaf_spine
        specs = self._scenario.services
        assert spec is not None
        rps = self.load_rps
        racks = [group for group in iter_link_groups(self.model) if group.kind == "rack"]
        ports = {name for group in racks for name in group.names}
        if spec.spines == 1 and any(self.peaks.before.get(name) for name in ports):
            time_s = PERMANENT_OUTAGE_OBSERVATION_S
            text = message("matrix.no_spine_left")
            screening = _describe(rps, time_s, PeakDemand(), ())
            cause = Cause(code=CauseCode.LINK_DOWN, where=case.subject, message=text)
            return Prediction(
                screening, time_s, Outcome.NO_RECOVERY, cause, is_ongoing=True, lasting_rps=rps
            )
        placed = {
            name: PlacedService(specs[name], tuple(nodes))
            for name, nodes in self.model.placement.items()
        }
        failed = replace(self.model, scenario=case.add_to(self._scenario, 0))
        demands = compute_demand(build_surviving_model(failed, placed)).resources
        peak = max(
            (PeakDemand(each.utilization, each.name) for each in demands if each.name in ports),
            default=PeakDemand(),
        )
        gap_s = spec.convergence / PS_PER_S
        screening = _describe(rps / spec.spines, gap_s, peak, ())
        return _judge_load(Prediction(screening, gap_s), peak)

    def _predict_update(self, name: str) -> Prediction:
        spec = self._scenario.services[name]
        tasks = len(self.model.services[name])
        config = spec.update_config
        step_s = estimate_replacement_s(spec)
        batch = min(config.parallelism or tasks, tasks)
        share = batch / tasks if config.order == "stop-first" else 0.0
        is_down = share == 1 and self._is_indispensable(name)
        down = [name] if is_down else []
        duration_s = estimate_update_s(spec, tasks)
        missing = Counter({name: round(share * tasks)})
        peak = max(
            self.peaks.cpus.find_peak((), missing, {}), self.peaks.find_task_peak(name, share)
        )
        screening = _describe(self.traffic.count_rps({name: batch / tasks}), duration_s, peak, down)
        if text := self._stuck_updates.get(name):
            cause = Cause(code=CauseCode.NO_SUITABLE_NODE, where=name, message=text)
            return Prediction(screening, step_s, Outcome.STUCK, cause)
        if failing := self._explain_failing_start(name):
            return Prediction(screening, step_s, Outcome.STUCK, failing)
        return Prediction(screening, duration_s)

    def _predict_drain(self, case: Case) -> Prediction:
        model = self.model
        specs = self._scenario.services
        placement = Rescheduler(model).drain_in_turn(case.drained)
        names = case.description.services
        steps_s = {name: estimate_replacement_s(specs[name]) for name in names}
        down = [name for name in names if self._is_down_in_drain(name)]
        node_times_s = []
        for node in case.drained:
            services = self._scheduler.services_by_node[node]
            node_times_s.append(max((steps_s.get(name, 0.0) for name in services), default=0))
        duration_s = sum(node_times_s)
        imbalance = self.measure_imbalance(placement)
        peak = PeakDemand(imbalance.utilization_after, f"{imbalance.busiest_node}/cpu")
        peak = max(peak, self.peaks.find_surviving_peak(placement))
        during = peak
        original = model.placement
        shares = {}
        for name in names:  # The other replicas stand in while those of one node move.
            count = max(Counter(original[name]).values())
            during = max(during, self.peaks.cpus.find_peak((), Counter({name: count}), {}))
            shares[name] = count / len(original[name])
            during = max(during, self.peaks.find_task_peak(name, shares[name]))
        screening = _describe(self.traffic.count_rps(shares), duration_s, during, down)
        for name in names:
            cause = self._explain_failing_start(name)
            if cause:
                return Prediction(screening, duration_s, Outcome.STUCK, cause)
        found = Prediction(screening, duration_s, imbalance=imbalance, shares=shares)
        return _judge_load(found, peak)

    def may_wait_for(self, workload: str, resource: str) -> bool:
        """Return whether the requests of a workload can need a resource."""
        owner = find_owner(self.model, resource)
        users = {owner.endpoint} if owner.endpoint else set()
        if owner.node:
            users = set(self._scheduler.services_by_node[owner.node.name])
        return not users or not users.isdisjoint(list_awaited_endpoints(self._scenario, workload))

    def measure_imbalance(self, placement: Placement) -> Imbalance:
        """Compare the nodes' tasks and expected CPU usage under a placement with those at first."""
        return measure_imbalance(self.model, self.peaks.cpus.load, placement)

    def _explain_failing_start(self, name: str) -> Cause | None:
        """Return why no new task of a service can pass its health check, if that is certain."""
        text = explain_unhealthy_startup(name, self._scenario.services[name])
        return Cause(code=CauseCode.UNHEALTHY, where=name, message=text) if text else None

    @cached_property
    def _primary_nodes(self) -> set[str]:
        """The nodes with a primary that requests need, and that takes time to fail over."""
        sets = self._scenario.replica_sets.items()
        names = (name for name, spec in sets if spec.failover and spec.mode != "multi-primary")
        primaries = (task for name in names for task in self.model.list_initial_primaries(name))
        return {task.node.name for task in primaries if task.endpoint in self._required}

    def _is_down_in_drain(self, name: str) -> bool:
        nodes = {task.node.name for task in self.model.services[name]}
        return len(nodes) == 1 and self._is_indispensable(name)

    def _is_indispensable(self, name: str) -> bool:
        """Return whether requests need a service, and no peer of a replica set can stand in."""
        return name in self._required and not self._has_peers(name)

    def _has_peers(self, name: str) -> bool:
        return find_replica_set_of(self._scenario, name) is not None

    def _estimate_failover_s(self, name: str, case: Case) -> float:
        spec = self._scenario.services[name]
        return estimate_failover_s(self._scenario, spec, has_leader=case.has_leader)

    @cached_property
    def _free_addresses(self) -> dict[str, int]:
        return {
            name: each.address_count - each.requested_address_counts.get("", 0)
            for name, each in self.model.networks.items()
            if each.subnet and each.driver.scope == "swarm"
        }

    @cached_property
    def _stuck_updates(self) -> dict[str, Message]:
        return {x.where: x.detail for x in check_room_for_start_first_updates(self.model)}


def _explain_nothing_left(case: Case, gone: Sequence[str]) -> Cause:
    """Return the cause for services that are gone for good, or else for losing every entry node."""
    service = gone[0] if gone else None
    text = message("matrix.nothing_left", service=service)
    return Cause(code=CauseCode.UNSERVED, where=service or case.subject, message=text)


def _describe(rps: float, time_s: float, peak: PeakDemand, down: Sequence[str]) -> Screening:
    doubts: dict[ScreeningDoubt, bool] = {
        "outage": bool(down),
        "utilization": peak.utilization > MAX_SAFE_UTILIZATION,
    }
    return Screening(
        requests_at_risk=rps * time_s,
        at_risk_for_s=time_s,
        services_down=tuple(down),
        busiest_resource=peak.resource or None,
        utilization=peak.utilization,
        doubts=tuple(doubt for doubt, applies in doubts.items() if applies),
    )


def _estimate_detection_s(scenario: Scenario, case: Case) -> float:
    """Return the time until the managers know of a crash. They may first need a new leader."""
    constants = load_swarm_constants()
    election_ps = 2 * constants.election_ticks * constants.raft_tick_ps if case.has_leader else 0
    heartbeats_ps = constants.grace_multiplier * scenario.swarm.dispatcher_heartbeat
    return max(election_ps, heartbeats_ps) / PS_PER_S


def _judge_load(prediction: Prediction, after: PeakDemand) -> Prediction:
    """Return the prediction with an overload if the lasting demand exceeds a capacity."""
    if after.utilization < 1:
        return prediction
    text = message("matrix.overloaded", resource=after.resource, utilization=after.utilization)
    cause = Cause(code=CauseCode.OVERLOAD, where=after.resource, message=text)
    return prediction._replace(cause=prediction.cause or cause, overload=cause)
