"""The table of the defaults in which real systems differ, and the search for those that decide.

To add one, add a row here, its sign to `signs`, and its wording to `report.presentation.defaults`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass

from netsim.analysis.answer.defaults import signs
from netsim.analysis.answer.defaults.signs import Disruption, UnwrittenKey
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.recommend.catalog import get_proposed_max_age_ps
from netsim.core.grouping import group_by_key
from netsim.core.units import format_exact_duration
from netsim.network.model.entities import Model
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.summary import (
    AssumedInput,
    ComparedFigure,
    DecidedPart,
    DecisiveDefault,
    DefaultName,
    OtherValueResult,
)
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.ingress import LoadBalancerSpec
from netsim.scenario.schema.lifecycle import Healthcheck, Image
from netsim.scenario.schema.nodes import NodeGroup
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.types import SchemaModel
from netsim.scenario.schema.work import DEFAULT_CALL_POOL_SIZE, CallSpec


@dataclass(frozen=True, kw_only=True)
class Default:
    """A default in which real systems differ. It has one of the six kinds of signs.

    Attributes:
        name: Its name in results.
        owner: The part of the schema that has its key.
        values: The default and its alternatives, as `--set` takes them. The first alternative is
            the one to simulate. Empty if they depend on the program.
        figure: What it changes in the scenario's own runs.
        in_events: Finds the keys that decided the harm of events.
        in_losses: Finds the keys that decided the harm of losing some services.
        in_balancing: Finds the keys that balance the load unevenly.
        in_latency: Finds the keys that decided the latency.
        in_verdict: Finds the keys without which a threshold that passes could fail.
        in_guesses: Finds the keys that an import has guessed, and that can decide any run.
    """

    name: DefaultName
    owner: type[SchemaModel]
    values: tuple[str, ...] = ()
    figure: ComparedFigure
    in_events: Callable[[Model, Sequence[Disruption]], Iterable[UnwrittenKey]] | None = None
    in_losses: Callable[[Model, Collection[str]], Iterable[UnwrittenKey]] | None = None
    in_balancing: Callable[[Model], Iterable[UnwrittenKey]] | None = None
    in_latency: Callable[[RunMetrics], Iterable[UnwrittenKey]] | None = None
    in_verdict: Callable[[Model, Sequence[ThresholdResult]], Iterable[UnwrittenKey]] | None = None
    in_guesses: Callable[[Model], Iterable[UnwrittenKey]] | None = None


DEFAULTS = (
    Default(name="protocol", owner=CallSpec, figure="p99", in_guesses=signs.find_guessed_clients),
    Default(name="balancing", owner=CallSpec, figure="p99", in_guesses=signs.find_guessed_policies),
    Default(
        name="start",
        owner=Image,
        figure="failed_requests",
        in_events=signs.find_unchecked_starts,
    ),
    Default(
        name="stop",
        owner=Image,
        figure="failed_requests",
        in_events=signs.find_stopped_services,
    ),
    Default(
        name="needs",
        owner=Image,
        figure="failed_requests",
        in_events=signs.find_starts_without_database,
    ),
    Default(
        name="check_needs",
        owner=Healthcheck,
        figure="failed_requests",
        in_events=signs.find_checks_without_database,
    ),
    Default(
        name="balancer_check",
        owner=LoadBalancerSpec,
        values=("{}", "none"),
        figure="failed_requests",
        in_events=signs.find_lost_entry_nodes,
    ),
    Default(
        name="open_connections",
        owner=ConnectionPolicy,
        values=("0", str(DEFAULT_CALL_POOL_SIZE)),
        figure="failed_requests",
        in_events=signs.find_pools_to_crashed_tasks,
    ),
    Default(
        name="member_choice",
        owner=ConnectionPolicy,
        figure="failed_requests",
        in_events=signs.find_unnamed_clients_of_sets,
    ),
    Default(
        name="fallback",
        owner=CallSpec,
        values=("false", "true"),
        figure="failed_requests",
        in_losses=signs.find_calls_to_lost_caches,
    ),
    Default(
        name="kept_connections",
        owner=ConnectionPolicy,
        values=("null", format_exact_duration(get_proposed_max_age_ps())),
        figure="p99",
        in_balancing=signs.find_hot_spot_callers,
    ),
    Default(
        name="balancer_algorithm",
        owner=LoadBalancerSpec,
        values=("random", "round-robin"),
        figure="p99",
        in_verdict=signs.find_alignable_entry_nodes,
    ),
    Default(
        name="host_profile",
        owner=NodeGroup,
        values=("stock", "tuned"),
        figure="p50",
        in_latency=signs.find_idle_hosts,
    ),
)


@dataclass(frozen=True)
class DefaultUse:
    """Some keys of a scenario whose common default decides a part of the answer.

    Attributes:
        default: The row of the table.
        keys: The keys.
        decides: The part of the answer.
        result: What the first alternative gives, once it is simulated.
    """

    default: Default
    keys: tuple[UnwrittenKey, ...]
    decides: DecidedPart
    result: OtherValueResult | None = None

    @property
    def values(self) -> tuple[str, ...]:
        """The default, followed by its alternatives."""
        return self.keys[0].values or self.default.values


def find_in_own_runs(
    metrics: RunMetrics, checks: Sequence[ThresholdResult] = (), *, is_load_failing: bool
) -> list[DefaultUse]:
    """Return the defaults that decide the figures of a scenario's own runs.

    Args:
        metrics: Those runs.
        checks: Their checks.
        is_load_failing: Whether the thresholds fail without any event.
    """
    uses = _find_in_events(metrics.model, _list_own_disruptions(metrics), "runs")
    lost = {name for event in metrics.failovers if event.failed_requests for name in event.services}
    uses += _find_in_losses(metrics.model, lost, "runs")
    if is_load_failing:
        uses += _find_in_balancing(metrics.model, metrics.model, 1.0, "runs")
    for default in DEFAULTS:
        if default.in_guesses:
            uses += _group(default, default.in_guesses(metrics.model), "runs")
        if default.in_latency:
            uses += _group(default, default.in_latency(metrics), "runs")
        if default.in_verdict and not is_load_failing:
            uses += _group(default, default.in_verdict(metrics.model, checks), "runs")
    return uses


def find_in_max_load(found: MaxLoad) -> list[DefaultUse]:
    """Return the defaults that can keep a max load below what the resources allow."""
    current = found.evidence[1.0].metrics
    if current is None or not found.factor.value:
        return []
    failure = found.lowest_failure
    at_limit = failure.metrics if failure and failure.metrics else current
    return _find_in_balancing(at_limit.model, current.model, found.sustained, "max_load")


def find_in_matrix(
    model: Model, rows: Sequence[FailureImpact], *, has_thresholds: bool
) -> list[DefaultUse]:
    """Return the defaults that decide the worst row of a failure matrix, or those of its updates.

    If thresholds depend on the matrix (`has_thresholds`), every row counts.
    """
    disruptions = []
    for index, row in enumerate(rows):
        if row.method == "screened":
            continue
        if row.kind == "update":
            gated = (row.target,) if has_thresholds and row.is_unaffected else ()
            disruptions.append(Disruption(row, stopped=(row.target,), gated=gated))
        elif index == 0 or has_thresholds:
            # Connections that hang cannot prolong an outage that never ends.
            may_hang = row.kind in ("node", "zone") and row.result is not Outcome.NO_RECOVERY
            disruptions.append(Disruption(row, crashed=row.services if may_hang else ()))
    crashes = (row for row in rows if row.kind in ("node", "zone") and not row.is_unaffected)
    lost = {name for row in crashes for name in row.services}
    uses = _find_in_events(model, disruptions, "failure_matrix")
    return uses + _find_in_losses(model, lost, "failure_matrix")


def describe_uses(uses: Iterable[DefaultUse]) -> list[AssumedInput]:
    """Return the defaults as results have them. A key is listed with its first use only."""
    listed: set[PathTuple] = set()
    described = []
    for use in uses:
        keys = [key for key in use.keys if key.path not in listed]
        listed.update(key.path for key in keys)
        if keys:
            described.append(_describe(use, keys))
    return described


def _describe(use: DefaultUse, keys: Sequence[UnwrittenKey]) -> AssumedInput:
    value, *alternatives = use.values
    details = DecisiveDefault(
        name=use.default.name,
        decides=use.decides,
        paths=tuple(format_key_path(key.path) for key in keys),
        subjects=tuple(dict.fromkeys(key.subject for key in keys if key.subject)),
        alternatives=tuple(alternatives),
        result=use.result,
    )
    return AssumedInput(
        path=details.paths[0],
        kind="default",
        name=keys[0].subject,
        value=value,
        low=value,
        high=value,
        default=details,
    )


def _list_own_disruptions(metrics: RunMetrics) -> list[Disruption]:
    shrinking = _list_services_that_scale_down(metrics.model.scenario)
    disruptions = []
    for event in metrics.failovers:
        if event.kind in ("update", "rollback", "drain"):
            disruptions.append(Disruption(event, stopped=event.services))
        elif event.kind == "scale":
            disruptions.append(Disruption(event, stopped=sorted(shrinking & {*event.services})))
        else:
            disruptions.append(Disruption(event, crashed=event.services if event.nodes else ()))
    return disruptions


def _list_services_that_scale_down(scenario: Scenario) -> set[str]:
    replicas = {name: spec.replicas for name, spec in scenario.services.items()}
    shrinking = set()
    for operation in sorted(scenario.operations, key=lambda each: each.at):
        for name, count in (operation.scale or {}).items():
            if count < replicas[name]:
                shrinking.add(name)
            replicas[name] = count
    return shrinking


def _find_in_events(
    model: Model, disruptions: Sequence[Disruption], decides: DecidedPart
) -> list[DefaultUse]:
    uses = []
    for default in DEFAULTS:
        if default.in_events and disruptions:
            uses += _group(default, default.in_events(model, disruptions), decides)
    return uses


def _find_in_losses(model: Model, lost: Collection[str], decides: DecidedPart) -> list[DefaultUse]:
    uses = []
    for default in DEFAULTS:
        if default.in_losses:
            uses += _group(default, default.in_losses(model, lost), decides)
    return uses


def _find_in_balancing(
    at_limit: Model, current: Model, load_factor: float, decides: DecidedPart
) -> list[DefaultUse]:
    uses = []
    for default in DEFAULTS:
        if default.in_balancing:
            uses += _group(default, default.in_balancing(at_limit), decides)
    return uses if uses and signs.could_even_balancing_help(current, load_factor) else []


def _group(
    default: Default, keys: Iterable[UnwrittenKey], decides: DecidedPart
) -> list[DefaultUse]:
    by_values = group_by_key((key.values, key) for key in keys)
    return [DefaultUse(default, tuple(same), decides) for same in by_values.values()]
