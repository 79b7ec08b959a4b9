"""What shows that a default mattered. Each function yields the unwritten keys that did.

- `shutdown_time`: an update, drain or scale-down stops tasks of a service that gets requests.
- `startup_time`: a threshold depends on the matrix, and a service without a health check is updated
  without harm.
- The load balancer's check: a lost entry node explains a fifth of an event's failed requests.
- `min_size`: a task of the callee is lost with its node, in a row that recovers.
- `optional`: a cache has a task on a node that is lost, in any row, and an import guessed the call.
- `max_age`: kept connections reach few tasks, and the resources suffice for 25% more load.
- The load balancer's algorithm: with round robin, the entry nodes would choose the same task at a
  time, and a latency threshold could fail.
- `client` and `lb_policy`: an import has guessed them, and the callee has several tasks.
- `profile`: the delays of idle hosts are a fifth of a workload's median latency.

The events are those of the scenario, the updates and the worst row. If a threshold depends on the
matrix, all rows count. A default is dropped if its other value changes neither the verdict nor the
figure by 25%, unless an import has guessed it: that one can still decide the max load.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import yaml

from netsim.analysis.capacity.balancing import estimate_burst_wait_s
from netsim.core.cause import CauseCode
from netsim.core.time_units import PS_PER_S
from netsim.network.demand.compute import compute_demand
from netsim.network.limits.alignment import find_aligned_entry, list_hot_spots
from netsim.network.model.entities import Model
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.causes import ExplainedEvent
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.schema.workloads import WorkloadMetrics
from netsim.scenario.assumptions import Guess, GuessKind
from netsim.scenario.call_graph import list_callers_of
from netsim.scenario.guesses import list_guesses
from netsim.scenario.member_access import plan_member_access
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.work import CallSpec

#: A default matters if its other value changes a figure by this factor.
MIN_EFFECT_RATIO = 1.25
#: A cause matters if it explains this share of an event's failed requests.
MIN_CAUSE_SHARE = 1 - 1 / MIN_EFFECT_RATIO
#: For each assumed way to choose a member, that of the libraries which cope worst with its loss.
_OTHER_MEMBER_CHOICES = {"primary": "first", "random": "each"}
#: The stages in which the profiles `stock` and `tuned` differ.
IDLE_DELAY_STAGES = ("irq.moderation", "core.wake")


class UnwrittenKey(NamedTuple):
    """A key that the user has left to its default.

    Attributes:
        path: Its key path.
        subject: The service or workload that it is about, if any.
        values: Its default and the alternatives, if they depend on the program.
    """

    path: PathTuple
    subject: str = ""
    values: tuple[str, ...] = ()


class Disruption(NamedTuple):
    """An event of the scenario or of the failure matrix.

    Attributes:
        event: The harm that it did, with its causes.
        stopped: The services whose tasks got the stop signal.
        crashed: The services whose tasks were lost with their node.
        gated: The services whose update has passed the thresholds on the matrix.
    """

    event: ExplainedEvent
    stopped: Sequence[str] = ()
    crashed: Sequence[str] = ()
    gated: Sequence[str] = ()


def find_guessed_clients(model: Model) -> Iterator[UnwrittenKey]:
    """Yield the calls that may or may not use gRPC."""
    return _find_guesses_on_calls(model, "protocol")


def find_guessed_policies(model: Model) -> Iterator[UnwrittenKey]:
    """Yield the gRPC channels that may or may not use all tasks."""
    return _find_guesses_on_calls(model, "balancing")


def _find_guesses_on_calls(model: Model, kind: GuessKind) -> Iterator[UnwrittenKey]:
    spread = [x.path for x in model.graph.calls if any(model.tasks_of(y)[1:] for y in x.callees)]
    for guess in (each for each in model.scenario.guesses if each.kind == kind):
        for path in guess.paths:
            if any(path[: len(call)] == call for call in spread):
                yield UnwrittenKey(path, str(path[1]), guess.values)


def find_stopped_services(
    model: Model, disruptions: Sequence[Disruption]
) -> Iterator[UnwrittenKey]:
    """Yield the services with requests that were stopped, if their reaction to that is a guess."""
    stopped = {name for each in disruptions for name in each.stopped}
    for guess in _select_guesses(model, "stop", stopped):
        # Exiting at once differs most from the other reactions, so it is tried first.
        default, *others = guess.values
        others.sort(key=lambda value: value != "0s")
        yield UnwrittenKey(guess.paths[0], guess.subject, (default, *others))


def find_unchecked_starts(
    model: Model, disruptions: Sequence[Disruption]
) -> Iterator[UnwrittenKey]:
    """Yield the guessed startup times with which updates pass that no health check protects."""
    gated = {name for each in disruptions for name in each.gated}
    for guess in _select_guesses(model, "startup", gated):
        if not model.scenario.services[guess.subject].readiness_check:
            yield UnwrittenKey(guess.paths[0], guess.subject, guess.values)


def find_starts_without_database(
    model: Model, disruptions: Sequence[Disruption]
) -> Iterator[UnwrittenKey]:
    """Yield the services that were lost together with a database that they may need to start."""
    lost = [{*each.crashed, *each.stopped} for each in disruptions]
    for guess in _select_guesses(model, "needs", set[str]().union(*lost)):
        databases = yaml.safe_load(guess.values[1])
        if any(guess.subject in each and not each.isdisjoint(databases) for each in lost):
            yield UnwrittenKey(guess.paths[0], guess.subject, guess.values)


def find_checks_without_database(
    model: Model, disruptions: Sequence[Disruption]
) -> Iterator[UnwrittenKey]:
    """Yield the health checks that may ask a database which was away for long enough to fail."""
    services = model.scenario.services
    checked = {name for name, spec in services.items() if disruptions and spec.enabled_healthcheck}
    for guess in _select_guesses(model, "check_needs", checked):
        check = services[guess.subject].enabled_healthcheck
        assert check is not None
        limit_s = (check.retries - 1) * check.interval / PS_PER_S
        databases = set(yaml.safe_load(guess.values[1]))
        hits = (x for x in disruptions if not databases.isdisjoint((*x.crashed, *x.stopped)))
        if any(sum(p.end_s - p.start_s for p in x.event.phases) > limit_s for x in hits):
            yield UnwrittenKey(guess.paths[0], guess.subject, guess.values)


def _select_guesses(model: Model, kind: GuessKind, services: set[str]) -> list[Guess]:
    if not services:
        return []
    guesses = model.scenario.guesses or list_guesses(model.scenario, ())
    return [guess for guess in guesses if guess.kind == kind and guess.subject in services]


def find_lost_entry_nodes(
    model: Model, disruptions: Sequence[Disruption]
) -> Iterator[UnwrittenKey]:
    """Yield the load balancer's health check, if requests failed at an entry node that was lost."""
    scenario = model.scenario
    balancer = scenario.outside.load_balancer
    has_external_load = any(load.from_ == "outside" for load in scenario.workloads.values())
    if not has_external_load or balancer.vrrp or "healthcheck" in balancer.model_fields_set:
        return
    entry_nodes = set(model.entry_nodes())
    if len(entry_nodes) < 2:  # There is no other node to choose.
        return
    for each in disruptions:
        lost = (cause for cause in each.event.causes if cause.code == CauseCode.UNDETECTED_NODE)
        if sum(cause.share or 0 for cause in lost if cause.where in entry_nodes) >= MIN_CAUSE_SHARE:
            yield UnwrittenKey(("outside", "load_balancer", "healthcheck"))
            return


def find_pools_to_crashed_tasks(
    model: Model, disruptions: Sequence[Disruption]
) -> Iterator[UnwrittenKey]:
    """Yield the assumed pools whose connections to a crashed task each tie up a worker for good."""
    crashed = {name for each in disruptions for name in each.crashed}
    for call in model.graph.calls:
        policy = call.spec.connection
        is_assumed = policy.is_pool_assumed and "min_size" not in policy.model_fields_set
        waits_forever = call.spec.wait and not call.spec.timeout and not policy.is_channel
        if is_assumed and waits_forever and not crashed.isdisjoint(call.callees):
            yield UnwrittenKey((*call.path, "connection", "min_size"), call.source)


def find_unnamed_clients_of_sets(
    model: Model, disruptions: Sequence[Disruption]
) -> Iterator[UnwrittenKey]:
    """Yield the calls without a library that had to leave a crashed member of a replica set."""
    crashed = {name for each in disruptions for name in each.crashed}
    for call in model.graph.calls:
        access = plan_member_access(model.scenario, call.source, call.spec)
        is_named = call.spec.client or call.spec.connection.member
        if access is None or is_named or access.choice not in _OTHER_MEMBER_CHOICES:
            continue
        if not crashed.isdisjoint(call.callees):
            values = access.choice, _OTHER_MEMBER_CHOICES[access.choice]
            yield UnwrittenKey((*call.path, "connection", "member"), call.source, values)


def find_calls_to_lost_caches(model: Model, lost: Collection[str]) -> Iterator[UnwrittenKey]:
    """Yield the calls to a lost cache, if it is a guess that their requests fail with them."""
    guessed = {each.path[:-1] for each in model.scenario.assumptions if each.is_fallback}
    for call in model.graph.calls:
        if call.path in guessed and any(name in lost for name in call.callees):
            yield UnwrittenKey((*call.path, "optional"), call.spec.to.short_label)


def find_hot_spot_callers(model: Model) -> Iterator[UnwrittenKey]:
    """Yield the calls without a `client` whose kept connections reach only a few tasks."""
    for spot in list_hot_spots(model):
        if spot.may_fade:
            continue
        for path, call in list_callers_of(model.scenario, spot.service):
            if not isinstance(call, CallSpec) or call.client or call.discovery is not None:
                continue
            if call.connection.max_kept_connections and not call.connection.is_channel:
                yield UnwrittenKey((*path, "connection", "max_age"), str(path[1]))


def find_alignable_entry_nodes(
    model: Model, checks: Sequence[ThresholdResult]
) -> Iterator[UnwrittenKey]:
    """Yield the load balancer's algorithm, if strict turns could use up the slack of a latency."""
    balancer = model.outside.load_balancer
    slacks_s = [
        x.limit - x.value for x in checks if x.kind == "latency" and x.value and x.unit == "s"
    ]
    if "algorithm" in balancer.model_fields_set or not slacks_s:
        return
    in_turns = balancer.model_copy(update={"algorithm": "round-robin"})
    outside = model.outside.model_copy(update={"load_balancer": in_turns})
    flow = find_aligned_entry(replace(model, outside=outside))
    if flow and estimate_burst_wait_s(model, flow) > min(slacks_s):
        yield UnwrittenKey(("outside", "load_balancer", "algorithm"))


def could_even_balancing_help(model: Model, load_factor: float) -> bool:
    """Return whether the resources suffice for clearly more than this multiple of the load."""
    return compute_demand(model).max_load_factor >= MIN_EFFECT_RATIO * load_factor


def find_idle_hosts(metrics: RunMetrics) -> Iterator[UnwrittenKey]:
    """Yield the host profiles, if the delays of idle hosts make up much of a workload's latency."""
    shares = {name: measure_idle_delay_share(each) for name, each in metrics.workloads.items()}
    workload = max(shares, key=shares.__getitem__, default=None)
    if workload is None or shares[workload] < MIN_CAUSE_SHARE:
        return
    for name, group in metrics.model.scenario.nodes.items():
        if "profile" not in group.model_fields_set:
            yield UnwrittenKey(("nodes", name, "profile"), workload)


def measure_idle_delay_share(workload: WorkloadMetrics) -> float:
    """Return the share of the median latency that is spent waking up hosts."""
    times_s = {
        name: each.value or 0.0 for name, each in workload.attribution.get("p50", {}).items()
    }
    total_s = sum(times_s.values())
    if not total_s:
        return 0.0
    return sum(times_s.get(stage, 0.0) for stage in IDLE_DELAY_STAGES) / total_s
