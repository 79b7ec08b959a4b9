"""Predicts the outcome of each case from the scheduler's rules and the demand model."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

from netsim.analysis.experiment.cases import Case, explain_lost_quorum, list_managers
from netsim.analysis.experiment.maintenance import estimate_replacement_s, estimate_start_s
from netsim.analysis.experiment.observation import PERMANENT_OUTAGE_OBSERVATION_S
from netsim.analysis.experiment.run_length import estimate_settling_ps
from netsim.analysis.failure_matrix.exposure import Exposure, Traffic
from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_surviving_model
from netsim.network.demand import Demand, ResourceDemand, compute_demand
from netsim.network.demand.shift import CpuShift, PeakDemand
from netsim.network.drivers.ipam import usable_address_count
from netsim.network.limits import check_limits
from netsim.network.limits.updates import (
    check_room_for_start_first_updates,
    explain_unhealthy_startup,
    get_startup_limit_ps,
)
from netsim.network.model.cpu_load import Placement
from netsim.network.model.entities import Model, PlacedService
from netsim.network.model.links import iter_link_groups
from netsim.network.model.rescheduling import Move, Rescheduler
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.schema.failovers import RecoveryState
from netsim.results.schema.failure_matrix import (
    MATRIX_OUTCOMES_WORST_FIRST,
    Imbalance,
    Screening,
    ScreeningDoubt,
)
from netsim.scenario.fan_out import find_required_endpoints, list_unreached_services
from netsim.scenario.open_load import list_awaited_endpoints
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.schema.services import estimate_startup_ps

#: Above this expected utilization, queueing and uneven balancing can decide the outcome.
MAX_SAFE_UTILIZATION = 0.7
#: On a busy node, a startup may take this many times as long as on an idle one.
MAX_STARTUP_SLOWDOWN = 2
#: The resources of a task that the other replicas must make up for when it is lost.
TASK_RESOURCE_KINDS = ("cpu_limit", "threads", "workers", "pool", "rate_limit", "concurrency_limit")


class Prediction(NamedTuple):
    """What screening expects of a case.

    Attributes:
        screening: The figures that a row shows.
        duration_s: About how long the swarm needs to settle.
        outcome: The state in which it settles.
        cause: Why the swarm does not recover, or is degraded.
        is_ongoing: Whether requests fail for good.
        imbalance: The placement after a drain.
        overload: Why the demand exceeds a capacity afterward, if it does.
    """

    screening: Screening
    duration_s: float
    outcome: RecoveryState = "recovered"
    cause: Cause | None = None
    is_ongoing: bool = False
    imbalance: Imbalance | None = None
    overload: Cause | None = None

    @property
    def rank(self) -> tuple[int, bool, float]:
        """A key that sorts the worst prediction first."""
        outcome = MATRIX_OUTCOMES_WORST_FIRST.index(self.outcome)
        return outcome, not self.is_ongoing, -self.screening.requests_at_risk


class Screener:
    """Screens the cases of one swarm."""

    def __init__(self, model: Model, demand: Demand) -> None:
        """Prepare to screen a swarm without faults or operations, under its peak demand."""
        self.model, self._scenario = model, model.scenario
        self.traffic = Traffic(model, demand.rps_by_workload)
        self._scheduler = Rescheduler(model)
        self._managers = set(list_managers(model))
        self._required = find_required_endpoints(model.scenario)
        self.unreached = set(list_unreached_services(model.scenario))
        self.settling_s = estimate_settling_ps(model.scenario) / PS_PER_S
        self._cpus = CpuShift(model, demand.cpus)
        self._before = {each.name: each.utilization for each in demand.resources}
        self.peak_before = max(self._before.values(), default=0.0)
        network = (
            x
            for x in demand.resources
            if x.kind not in ("cpu", "cpu_credits", *TASK_RESOURCE_KINDS)
        )
        self._network_peak = next(
            (PeakDemand(x.utilization, x.name) for x in network), PeakDemand()
        )
        self._peaks_after: dict[tuple[str, ...], PeakDemand] = {}
        self._task_peaks: dict[str, PeakDemand] = {}
        for each in demand.resources:  # The busiest come first.
            task = model.tasks.get(each.name.rpartition("/")[0])
            if task and each.kind in TASK_RESOURCE_KINDS:
                peak = PeakDemand(each.utilization, f"{task.endpoint}/{each.kind}")
                self._task_peaks.setdefault(task.endpoint, peak)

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
        count = max_tasks // (len(self.model.tasks) or 1)
        busy = sum("utilization" in found[case].screening.doubts for case in crashes)
        return found | {x: self.predict(x) for x in crashes[: min(count, max(busy, count // 10))]}

    def predict(self, case: Case, *, is_exact: bool = True) -> Prediction:
        """Return the expected outcome of a case.

        Unless it `is_exact`, a crash is taken to raise the demand for every link and table as much
        as that for the tasks of its most affected service. That can only raise a doubt.
        """
        if case.description.kind == "external":
            time_s = case.description.duration_s
            exposure = Exposure(self.traffic.rps.get(case.subject, 0.0) * time_s, time_s)
            screening = self._describe(exposure, PeakDemand(), [case.subject], ())
            return Prediction(screening, time_s)
        if case.description.kind == "spine":
            return self._predict_spine_loss(case)
        if case.description.kind == "update":
            return self._predict_update(case.subject)
        return (
            self._predict_crash(case, is_exact=is_exact)
            if case.nodes
            else self._predict_drain(case)
        )

    def build_survivors(self, case: Case) -> Model | None:
        """Return the swarm once a crash's tasks are replaced, or None if requests fail for good."""
        if self.predict(case, is_exact=False).is_ongoing:
            return None
        moves = self._replace_tasks(case)[0]
        old = self.model.placement
        added = {x.service: (*old[x.service], *x.targets) for x in moves}
        return self._place({**old, **added}, case.nodes)

    def _place(self, placement: Placement, down: Collection[str] = ()) -> Model:
        specs = self._scenario.services
        placed = {
            name: PlacedService(specs[name], tuple(placement.get(name, ()))) for name in specs
        }
        return build_surviving_model(self.model, placed, down)

    def _find_surviving_peak(self, placement: Placement, down: Collection[str] = ()) -> PeakDemand:
        """Return the busiest of the resources and limits that get more work in another swarm."""
        survivors = self._place(placement, down)
        peaks = [
            PeakDemand(each.utilization, _name_resource(survivors, each))
            for each in compute_demand(survivors).resources
            if each.utilization > self._before.get(each.name, 0.0) + 1e-9
        ]
        known = {each.id for each in check_limits(self.model) if each.status == "exceeded"}
        peaks += (
            PeakDemand(each.used_at_load / each.max, f"{each.where}/{each.id}")
            for each in check_limits(survivors)
            if each.status == "exceeded" and each.allows_start and each.max and each.id not in known
        )
        return max(peaks, default=PeakDemand())

    def _predict_crash(self, case: Case, *, is_exact: bool) -> Prediction:
        model = self.model
        nodes = set(case.nodes)
        lost = Counter(name for name, task in model.containers.items() if task.node.name in nodes)
        for node in case.nodes:
            lost.update(self._scheduler.services_by_node[node])
        moves, cause = self._replace_tasks(case)
        replaced = {move.service: move for move in moves if move.targets}
        share = {name: count / len(model.tasks_of(name)) for name, count in lost.items()}
        down = [
            name
            for name in sorted(share)
            if share[name] == 1 and name in self._required and not self._has_peers(name)
        ]
        gone = [name for name in down if name not in replaced]
        entries = self.traffic.entry_nodes
        is_cut_off = bool(entries) and nodes.issuperset(model.entry_nodes())
        if gone or is_cut_off:
            where = gone[0] if gone else case.subject
            text = message("matrix.nothing_left", service=gone[0] if gone else None)
            cause = cause or Cause(code=CauseCode.UNSERVED, where=where, message=text)

        waits_s = {name: self._estimate_failover_s(name, case) for name in replaced}
        exposure = Exposure()
        if entry_share := len(entries & nodes) / (len(entries) or 1):
            exposure = exposure.add(self.traffic.entry, entry_share)
        for name in share:
            outage_s = waits_s.get(name, PERMANENT_OUTAGE_OBSERVATION_S) * (name in down)
            exposure = exposure.add(self.traffic.estimate_crash(name, share[name], outage_s))
        during = self._cpus.find_peak(nodes, lost, {})
        after = self._cpus.find_peak(nodes, lost, {k: v.targets for k, v in replaced.items()})
        for name in share:
            during = max(during, self._find_task_peak(name, share[name]))
            placed = len(replaced[name].targets) if name in replaced else 0
            after = max(after, self._find_task_peak(name, share[name] * (1 - placed / lost[name])))
        if is_exact and not (gone or is_cut_off):
            added = {name: (*model.placement[name], *x.targets) for name, x in replaced.items()}
            if case.nodes not in self._peaks_after:  # The leader makes no difference.
                self._peaks_after[case.nodes] = self._find_surviving_peak(
                    {**model.placement, **added}, nodes
                )
            after = self._peaks_after[case.nodes]
        elif not is_exact:
            most = max(x for x in (0, entry_share, *share.values()) if x < 1)
            bound = self._network_peak.utilization / (1 - most)
            during = max(during, self._network_peak._replace(utilization=bound))
        is_fragile = bool(entry_share) and self.traffic.has_fragile_entry
        screening = self._describe(exposure, max(during, after), down, lost, is_fragile=is_fragile)
        if gone or is_cut_off:
            return Prediction(
                screening, PERMANENT_OUTAGE_OBSERVATION_S, "not_recovered", cause, is_ongoing=True
            )
        constants = load_swarm_constants()
        election_s = 2 * constants.election_ticks * constants.raft_tick_ps / PS_PER_S
        duration_s = max(exposure.duration_s, election_s * case.has_leader, *waits_s.values())
        if cause is None:
            return _judge_load(Prediction(screening, duration_s), after)
        is_incomplete = any(move.unplaced and not self._has_peers(move.service) for move in moves)
        outcome: RecoveryState = "not_recovered" if is_incomplete else "degraded"
        return _judge_load(Prediction(screening, duration_s, outcome, cause), after)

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
            networks = [x for x in self.model.services[move.service][0].addresses if x in free]
            scarce = min(networks, key=free.__getitem__, default=None)
            if scarce and free[scarce] < len(move.targets):
                moves[index] = move._replace(targets=move.targets[: max(0, free[scarce])])
                text = message("matrix.no_address", service=move.service, network=scarce)
                causes.append(Cause(code=CauseCode.NO_ADDRESS, where=move.service, message=text))
            elif failing := self._explain_failing_start(move.service):
                moves[index] = move._replace(targets=())
                causes.append(failing)
            elif move.error:
                text = message("matrix.no_node", service=move.service, error=move.error)
                code = CauseCode.NO_SUITABLE_NODE
                causes.append(Cause(code=code, where=move.service, message=text))
            for network in networks:
                free[network] -= len(moves[index].targets)
        gone = {move.service for move in moves if not move.targets}
        gone &= self._required.intersection(case.services_only_on_this_node)
        return moves, max(causes, key=lambda cause: cause.where in gone, default=None)

    def _predict_spine_loss(self, case: Case) -> Prediction:
        spec = self._scenario.fabric.leaf_spine
        specs = self._scenario.services
        assert spec is not None
        rps = sum(compute_demand(self.model).rps_by_workload.values())
        ports = {
            x for each in iter_link_groups(self.model) if each.kind == "rack" for x in each.names
        }
        if spec.spines == 1 and any(self._before.get(name) for name in ports):
            time_s = PERMANENT_OUTAGE_OBSERVATION_S
            text = message("matrix.no_spine_left")
            screening = self._describe(Exposure(rps * time_s, time_s), PeakDemand(), (), ())
            cause = Cause(code=CauseCode.LINK_DOWN, where=case.subject, message=text)
            return Prediction(screening, time_s, "not_recovered", cause, is_ongoing=True)
        placed = {k: PlacedService(specs[k], tuple(x)) for k, x in self.model.placement.items()}
        failed = replace(self.model, scenario=case.add_to(self._scenario, 0))
        demands = compute_demand(build_surviving_model(failed, placed)).resources
        peak = max(
            (PeakDemand(x.utilization, x.name) for x in demands if x.name in ports),
            default=PeakDemand(),
        )
        gap_s = spec.convergence / PS_PER_S
        screening = self._describe(Exposure(rps * gap_s / spec.spines, gap_s), peak, (), ())
        return _judge_load(Prediction(screening, gap_s), peak)

    def _predict_update(self, name: str) -> Prediction:
        spec = self._scenario.services[name]
        tasks = len(self.model.services[name])
        config = spec.update_config
        step_s = estimate_replacement_s(spec)
        batch = min(config.parallelism or tasks, tasks)
        share = batch / tasks * (config.order == "stop-first")
        down = [name] * (share == 1 and name in self._required and not self._has_peers(name))
        duration_s = math.ceil(tasks / batch) * (step_s + config.delay / PS_PER_S)
        requests = self.traffic.estimate_restart(name, step_s * len(down))
        missing = Counter({name: round(share * tasks)})
        peak = max(self._cpus.find_peak((), missing, {}), self._find_task_peak(name, share))
        screening = self._describe(Exposure(requests, duration_s), peak, down, [name])
        if text := self._stuck_updates.get(name):
            cause = Cause(code=CauseCode.NO_SUITABLE_NODE, where=name, message=text)
            return Prediction(screening, step_s, "not_recovered", cause)
        if failing := self._explain_failing_start(name):
            return Prediction(screening, step_s, "not_recovered", failing)
        networks = self.model.services[name][0].addresses.keys() & self._free_addresses.keys()
        if any(self._free_addresses[network] < batch for network in networks):
            doubts = tuple(dict.fromkeys((*screening.doubts, "replacement")))
            screening = screening.model_copy(update={"doubts": doubts})
        return Prediction(screening, duration_s)

    def _predict_drain(self, case: Case) -> Prediction:
        model = self.model
        specs = self._scenario.services
        placement = Rescheduler(model).drain_in_turn(case.drained)
        names = case.description.services
        steps_s = {name: estimate_replacement_s(specs[name]) for name in names}
        down = [
            name
            for name in names
            if len({task.node.name for task in model.services[name]}) == 1
            and name in self._required
            and not self._has_peers(name)
        ]
        requests = sum(self.traffic.estimate_restart(x, steps_s[x] * (x in down)) for x in names)
        duration_s = sum(
            max((steps_s.get(name, 0.0) for name in self._scheduler.services_by_node[x]), default=0)
            for x in case.drained
        )
        imbalance = self.measure_imbalance(placement)
        peak = PeakDemand(imbalance.utilization_after, f"{imbalance.busiest_node}/cpu")
        peak = max(peak, self._find_surviving_peak(placement))
        during = peak
        for name in names:  # The other replicas stand in while those of one node move.
            count = max(Counter(model.placement[name]).values())
            during = max(during, self._cpus.find_peak((), Counter({name: count}), {}))
            during = max(during, self._find_task_peak(name, count / len(model.placement[name])))
        screening = self._describe(Exposure(requests, duration_s), during, down, names)
        if cause := next(filter(None, map(self._explain_failing_start, names)), None):
            return Prediction(screening, duration_s, "not_recovered", cause)
        return _judge_load(Prediction(screening, duration_s, imbalance=imbalance), peak)

    def may_wait_for(self, workload: str, resource: str) -> bool:
        """Return whether the requests of a workload can need a resource."""
        owner = resource.partition("/")[0]
        if owner in self.model.nodes:
            users = set(self._scheduler.services_by_node[owner])
        else:
            users = {owner, owner.rpartition(".")[0]} & self._scenario.endpoints.keys()
        return not users or not users.isdisjoint(list_awaited_endpoints(self._scenario, workload))

    def measure_imbalance(self, placement: Placement) -> Imbalance:
        """Compare the nodes' tasks and expected CPU usage under a placement with those at first."""
        first = self.model.placement
        specs = self._scenario.services
        before, after = (
            Counter(
                node for name, nodes in each.items() if not specs[name].is_global for node in nodes
            )
            for each in (first, placement)
        )
        utilizations = self._cpus.load.compute_utilizations(placement)
        busiest = max(self.model.nodes, key=lambda x: (utilizations.get(x, 0.0), after[x]))
        return Imbalance(
            emptied_nodes=tuple(x for x in self.model.nodes if before[x] and not after[x]),
            max_tasks_before=max(before.values(), default=0),
            max_tasks_after=max(after.values(), default=0),
            busiest_node=busiest,
            utilization_before=self._cpus.load.compute_peak(first),
            utilization_after=utilizations.get(busiest, 0.0),
        )

    def _describe(
        self,
        exposure: Exposure,
        peak: PeakDemand,
        down: Sequence[str],
        services: Collection[str],
        *,
        is_fragile: bool = False,
    ) -> Screening:
        doubts: dict[ScreeningDoubt, bool] = {
            "outage": bool(down),
            "utilization": peak.utilization > MAX_SAFE_UTILIZATION,
            "clients": is_fragile or not self.traffic.fragile.isdisjoint(services),
            "replacement": not self._may_not_return.isdisjoint(services),
        }
        return Screening(
            requests_at_risk=exposure.requests,
            at_risk_for_s=exposure.duration_s,
            services_down=tuple(down),
            busiest_resource=peak.resource or None,
            utilization=peak.utilization,
            doubts=tuple(doubt for doubt, applies in doubts.items() if applies),
        )

    def _explain_failing_start(self, name: str) -> Cause | None:
        """Return why no new task of a service can pass its health check, if that is certain."""
        text = explain_unhealthy_startup(name, self._scenario.services[name])
        return Cause(code=CauseCode.UNHEALTHY, where=name, message=text) if text else None

    @cached_property
    def _may_not_return(self) -> set[str]:
        """The services whose tasks are not always replaced, or may not start in time."""
        return {
            name
            for name, spec in self._scenario.services.items()
            if spec.restart_policy.condition == "none"
            or spec.image.fails_after is not None
            or MAX_STARTUP_SLOWDOWN * estimate_startup_ps(spec) > get_startup_limit_ps(spec)
        }

    def _has_peers(self, name: str) -> bool:
        return find_replica_set_of(self._scenario, name) is not None

    def _find_task_peak(self, name: str, missing_share: float) -> PeakDemand:
        """Return the busiest resource of a service's tasks while a share of them is missing."""
        if name not in self._task_peaks or not 0 < missing_share < 1:
            return PeakDemand()
        peak = self._task_peaks[name]
        return peak._replace(utilization=peak.utilization / (1 - missing_share))

    def _estimate_failover_s(self, name: str, case: Case) -> float:
        """Return the time from a crash until a service's replacement tasks get requests."""
        constants = load_swarm_constants()
        spec = self._scenario.services[name]
        wait_ps = constants.grace_multiplier * self._scenario.swarm.dispatcher_heartbeat
        if case.has_leader:  # A new leader gives each node twice the time.
            wait_ps = 2 * wait_ps + constants.election_ticks * constants.raft_tick_ps
        return (wait_ps + spec.restart_policy.delay) / PS_PER_S + estimate_start_s(spec)

    @cached_property
    def _free_addresses(self) -> dict[str, int]:
        return {
            name: usable_address_count(each.subnet) - each.requested_address_counts.get("", 0)
            for name, each in self.model.networks.items()
            if each.subnet and each.driver.scope == "swarm"
        }

    @cached_property
    def _stuck_updates(self) -> dict[str, Message]:
        return {x.where: x.detail for x in check_room_for_start_first_updates(self.model)}


def _name_resource(model: Model, demand: ResourceDemand) -> str:
    """Name a task's resource after its service, because the replicas are alike."""
    task = model.tasks.get(demand.name.rpartition("/")[0])
    return f"{task.endpoint}/{demand.kind}" if task else demand.name


def _judge_load(prediction: Prediction, after: PeakDemand) -> Prediction:
    """Return the prediction as degraded if the lasting demand exceeds a capacity."""
    if after.utilization < 1:
        return prediction
    text = message("matrix.overloaded", resource=after.resource, utilization=after.utilization)
    cause = Cause(code=CauseCode.OVERLOAD, where=after.resource, message=text)
    if prediction.cause:
        return prediction._replace(overload=cause)
    return prediction._replace(outcome="degraded", cause=cause, overload=cause)
