"""Simulates a scenario with each of some options, on the same random numbers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import cached_property
from statistics import fmean
from typing import Any

from netsim.analysis.compare.matching import Renames
from netsim.analysis.compare.option_cost import (
    compare_bills,
    compare_cpu_costs,
    compare_cpus,
    measure_cpus,
    widen,
)
from netsim.analysis.compare.option_result import FailoverChange, OptionComparisonData, OptionEffect
from netsim.analysis.compare.option_steps import list_steps
from netsim.analysis.compare.options import Plan, list_balanced_services, plan_option
from netsim.analysis.compare.run_options import RunOptions
from netsim.analysis.compare.summary_diff import list_new_findings
from netsim.analysis.experiment.effort import read_effort
from netsim.analysis.experiment.models import (
    describe_first_exceeded_hard_limit,
    describe_invalid_scenario,
)
from netsim.analysis.experiment.runner import Execution
from netsim.analysis.inputs.loading import InputFiles, load
from netsim.analysis.paired import (
    build_load_profile,
    estimate_max_load_ratio,
    predict_max_load_ratio,
    run_with_metrics,
)
from netsim.analysis.progress import ProgressCallbacks
from netsim.core.cause import Cause
from netsim.core.errors import EngineError, Interrupted
from netsim.core.messages import Message, message
from netsim.core.metrics import list_metrics
from netsim.core.missing_parts import collect_missing_parts, list_missing_parts
from netsim.core.prices import HOURS_PER_MONTH
from netsim.core.stats.compare import PerRunValues, compare_means
from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.cost import estimate_price
from netsim.results.figures.workloads import get_percentile
from netsim.results.metrics.cost_range import estimate_cost_factors, measure_stage_cpu_s
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.result import ResultData
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Capacity
from netsim.scenario.overrides import Overrides, to_yaml_text
from netsim.scenario.problems import ScenarioError
from netsim.scenario.writing import iter_changed_values

#: The 95% interval of a difference is 1.6 standard deviations wide on each side with four pairs,
#: against 2.5 with three and 1.2 with five (Student's t).
DEFAULT_RUNS = 4
#: The utilization law assumes that the limit stays where it is. That is safe for a change which is
#: smaller than the interval of a search, about 5% on each side. A larger one gets its own search.
MAX_UNCHECKED_CHANGE = 0.05
#: Each latency is a column. With a third, the table would not fit into 100 characters.
MAX_LATENCIES = 2
#: The keys that decide how much CPU time the applications themselves take.
_WORK_KEYS = frozenset(("cpu", "connect_cpu", "software", "rate", "users", "count", "share"))


class _Variant:
    """The simulations of the scenario with one option, or without any."""

    def __init__(self, model: Model, options: RunOptions) -> None:
        self.model = model
        self._options = options
        self._rows: dict[str, FailureImpact | None] = {}
        self.result, metrics = self._simulate(effort="verdict", failure_matrix=False)
        assert metrics is not None
        self.metrics = metrics
        self.profile = build_load_profile(self.result, metrics)

    def _simulate(self, **options: Any) -> tuple[ResultData, RunMetrics | None]:
        result, metrics = run_with_metrics(
            self.model, tries_changes=False, **vars(self._options) | options
        )
        if result.interrupted:
            raise Interrupted
        return result, metrics

    @cached_property
    def capacity(self) -> Capacity | None:
        """The result of a search for the max load."""
        if self._options.effort == "verdict":
            return None
        return self._simulate(failure_matrix=False)[0].summary.capacity

    def simulate_crash(self, node: str) -> FailureImpact | None:
        """Return the row of the failure matrix for a node."""
        if node not in self._rows:
            result, _ = self._simulate(effort="verdict", events=[f"node={node}"])
            rows = result.summary.failure_matrix
            self._rows[node] = min(rows, key=lambda row: row.has_leader, default=None)
        return self._rows[node]

    def get_samples(self, metric: str) -> PerRunValues:
        """Return each run's value of a metric, such as `users.latency.p99`."""
        workload, _, name = metric.partition(".")
        path = next((x.path for x in list_metrics("workload") if x.name == name), name)
        return self.result.samples.get(f"workloads.{workload}.{path}", ())

    def get_latency_s(self, metric: str) -> Estimate:
        """Return a latency, such as `users.latency.p99`, as `netsim run` shows it."""
        workload, _, name = metric.partition(".")
        percentile = get_percentile(self.result, workload, name)
        return percentile or estimate_mean(self.get_samples(metric))

    def measure_stages_s(self, workload: str) -> list[dict[str, float]]:
        """Return the CPU time of a request in each network stage, for each run that has any."""
        records = (run.workloads.get(workload) for run in self.metrics.records)
        return [measure_stage_cpu_s(record) if record else {} for record in records]


@collect_missing_parts()
def compare_options(
    files: InputFiles, options: Sequence[str], settings: RunOptions, overrides: Overrides
) -> OptionComparisonData:
    """Compare a scenario with some variants. `netsim.compare_options` documents the arguments."""
    model = build_model(load(files, overrides))
    scenario = model.scenario
    if not scenario.load:
        raise EngineError('--try compares requests, but the scenario has no "load"')
    effort = read_effort(settings.effort)
    plans = {name: plan_option(name, model) for name in options}
    models = {name: _build_variant(files, overrides, model, x) for name, x in plans.items()}
    progress = settings.progress or ProgressCallbacks()
    settings = replace(
        settings,
        runs=settings.runs or max(scenario.runs, DEFAULT_RUNS),
        effort=effort,
        # Each variant reuses its own runs for the search and the crash, which is no news.
        execution=replace(settings.execution or Execution(), on_reuse=None),
        progress=ProgressCallbacks(on_compile=progress.on_compile),
    )
    report = progress.on_progress or (lambda _: None)
    report(0.0)
    today = _Variant(model, settings)
    workloads = today.result.workload_metrics
    workload = max(workloads, key=lambda name: workloads[name].sent)
    latencies = _choose_latencies(today, workload)
    effects = []
    for done, (name, changed) in enumerate(models.items(), 1):
        report(done / (len(models) + 1))
        plan = plans[name]
        if isinstance(changed, Message):
            effects.append(OptionEffect(name=name, reason=changed))
        elif isinstance(plan, Overrides):
            variant = _Variant(changed, settings)
            effect = _measure_effect(name, plan, today, variant, workload, latencies)
            failover = None if effort == "verdict" else _compare_crashes(today, variant, workload)
            effects.append(
                _add_costs(effect, today, variant).model_copy(update={"failover": failover})
            )
    price = estimate_price(scenario)
    return OptionComparisonData(
        scenario=scenario.name,
        runs=today.result.manifest.runs,
        workload=workload,
        network_cpu_s=estimate_mean(_sum_stages_s(today.measure_stages_s(workload))),
        latencies_s={name: today.get_latency_s(name) for name in latencies},
        max_load_rps=today.capacity.rps if today.capacity else None,
        goodput_bps=workloads[workload].goodput_bps if _is_unpaced(today, workload) else None,
        unknowns=today.result.summary.unknowns,
        failures=tuple(x.text for x in today.result.thresholds if x.status == "fail"),
        options=tuple(effects),
        cpus=sum(node.cores for node in model.nodes.values()),
        busy_cpus=estimate_mean(measure_cpus(today.metrics)),
        monthly_cost=price and price.per_h * HOURS_PER_MONTH,
        currency=price and price.currency,
        missing_parts=list_missing_parts(),
    )


def _build_variant(
    files: InputFiles, shared: Overrides, today: Model, plan: Plan
) -> Model | Message:
    if isinstance(plan, Message):
        return plan
    try:
        scenario = load(files, shared.merge(plan))
        if not any(iter_changed_values(today.scenario, scenario)):
            return message("option.unchanged")
        return describe_first_exceeded_hard_limit(scenario) or build_model(scenario)
    except ScenarioError as error:
        return describe_invalid_scenario(error, with_help=True)


def _choose_latencies(today: _Variant, workload: str) -> list[str]:
    """Return the latencies that thresholds name, or else the p99."""
    named = (x.metric.replace("*", workload) for x in today.result.thresholds if not x.implicit)
    metrics = [x for x in dict.fromkeys(named) if ".latency." in x and today.get_samples(x)]
    if metrics or today.model.scenario.load[workload].bulk:
        return metrics[:MAX_LATENCIES]
    return [f"{workload}.latency.p99"]


def _sum_stages_s(runs: Sequence[dict[str, float]]) -> PerRunValues:
    return [sum(stages_s.values()) if stages_s else None for stages_s in runs]


def _measure_effect(
    name: str,
    plan: Overrides,
    today: _Variant,
    variant: _Variant,
    workload: str,
    latencies: Sequence[str],
) -> OptionEffect:
    stages_s = [side.measure_stages_s(workload) for side in (today, variant)]
    before_s, after_s = (
        {stage: fmean(run.get(stage, 0.0) for run in runs) for each in runs for stage in each}
        for runs in stages_s
    )
    if not (before_s and after_s):  # No request has completed.
        before_s = after_s = {}
    ratio, is_calculated = _compare_max_loads(today, variant, workload)
    failing = {check.text for check in today.result.thresholds if check.status == "fail"}
    new_failures = tuple(
        check.text
        for check in variant.result.thresholds
        if check.status == "fail" and check.text not in failing
    )
    known = {each.code for each in today.result.findings if each.severity != "note"}
    added = list_new_findings(today.result, variant.result, Renames({}))
    causes = variant.result.summary.causes
    still_balanced = list_balanced_services(variant.model)
    return OptionEffect(
        name=name,
        changes={path: to_yaml_text(value) for path, value in plan.set.items()},
        additions={path: to_yaml_text(value) for path, value in plan.add.items()},
        network_cpu_change_s=compare_means(*map(_sum_stages_s, stages_s), paired=True).difference,
        latency_changes_s={
            x: compare_means(today.get_samples(x), variant.get_samples(x), paired=True).difference
            for x in latencies
        },
        max_load_ratio=ratio,
        is_calculated=is_calculated,
        stage_changes_s={x: after_s.get(x, 0.0) - before_s.get(x, 0.0) for x in before_s | after_s},
        added_stages=_list_own_stages(after_s, before_s),
        removed_stages=_list_own_stages(before_s, after_s),
        new_failures=new_failures,
        findings=tuple(dict.fromkeys(each.code for each in added if each.code not in known)),
        failure_cause=causes[0] if causes and new_failures else None,
        bottleneck=None if is_calculated else _find_new_bottleneck(today, variant),
        lost_vips=tuple(x for x in list_balanced_services(today.model) if x not in still_balanced),
    )


def _add_costs(effect: OptionEffect, today: _Variant, variant: _Variant) -> OptionEffect:
    """Return an effect with its costs and steps, and with the uncertainty of the kernel's costs."""
    factors = estimate_cost_factors(variant.model, effect.stage_changes_s)
    # A change of the applications or the load adds CPU time that is not the kernel's.
    of_total = None if _changes_work(today, variant) else factors
    cost = compare_cpu_costs(today.metrics, variant.metrics)
    bill = compare_bills(today.model, variant.model)
    if cost and bill is not None:
        cost = widen(cost, of_total).map_increasing(lambda each: each + bill)
    ratio = effect.max_load_ratio
    if effect.is_calculated:
        change = widen(ratio.map_increasing(lambda each: each - 1), of_total)
        ratio = change.map_increasing(lambda each: each + 1)
    update = {
        "network_cpu_change_s": widen(effect.network_cpu_change_s, factors),
        "cpus_change": widen(compare_cpus(today.metrics, variant.metrics), of_total),
        "monthly_cost_change": None if bill is None else cost,
        "max_load_ratio": ratio,
        "steps": list_steps(today.model, variant.model),
    }
    return effect.model_copy(update=update)


def _changes_work(today: _Variant, variant: _Variant) -> bool:
    paths = (path for path, _ in iter_changed_values(today.model.scenario, variant.model.scenario))
    return any(not _WORK_KEYS.isdisjoint(path[2:]) for path in paths)


def _find_new_bottleneck(today: _Variant, variant: _Variant) -> Cause | None:
    if not (today.capacity and variant.capacity):
        return None
    old, new = today.capacity.cause, variant.capacity.cause
    is_same = old and new and (old.code, old.where) == (new.code, new.where)
    return None if is_same else new


def _list_own_stages(stages: Collection[str], others: Collection[str]) -> tuple[str, ...]:
    # Whether a request waits for a stage of TCP depends on its size, and not on its path.
    return tuple(x for x in stages if x not in others and not x.startswith("tcp."))


def _is_unpaced(today: _Variant, workload: str) -> bool:
    """Return whether the throughput stands in for the max load."""
    spec = today.model.scenario.load[workload]
    return bool(spec.bulk or (spec.users and not spec.think_time.mean)) and not today.capacity


def _compare_max_loads(today: _Variant, variant: _Variant, workload: str) -> tuple[Estimate, bool]:
    """Return the ratio of the max loads, and whether it is calculated."""
    if _is_unpaced(today, workload):
        samples = (side.get_samples(f"{workload}.goodput_bps") for side in (today, variant))
        change = compare_means(*samples, paired=True).relative
        return change.map_increasing(lambda each: 1 + each), False
    if today.capacity is None:
        return Estimate(), False
    predicted = predict_max_load_ratio(today.profile, variant.profile, today.capacity.factor.value)
    if predicted and all(
        abs((end or 0) - 1) <= MAX_UNCHECKED_CHANGE for end in (predicted.low, predicted.high)
    ):
        return predicted, True
    if variant.capacity is None:
        return Estimate(), False
    ratio = estimate_max_load_ratio(today.capacity.rps, variant.capacity.rps, predicted)
    return ratio, ratio is predicted


def _compare_crashes(today: _Variant, variant: _Variant, workload: str) -> FailoverChange | None:
    """Crash the node with the most tasks of the changed services, or else of the first service."""
    model = today.model
    paths = [path for path, _ in iter_changed_values(model.scenario, variant.model.scenario)]
    changed = [str(path[1]) for path in paths if path[0] == "services" and path[1:]]
    services = changed or model.graph.workloads[workload].callees
    nodes = Counter(task.node.name for name in services for task in model.services.get(name, ()))
    node = max(nodes, key=nodes.__getitem__, default="")
    if len(model.nodes) < 2 or node not in variant.model.nodes or model.scenario.are_nodes_assumed:
        return None
    before, after = today.simulate_crash(node), variant.simulate_crash(node)
    return FailoverChange(before=before, after=after) if before and after else None
