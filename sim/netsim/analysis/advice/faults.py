"""What faults and operations cost, and what would have made them cost less: tried with the same fault and the same random numbers."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from netsim.analysis.advice.remedies import REMEDIES, call_time_outs, lists_of_tasks
from netsim.core.cause import Cause
from netsim.core.old_formatting import duration, quantity
from netsim.core.stats.intervals import Estimate, round_for_output
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import OUTSIDE
from netsim.results.event_labels import event_text
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.metrics.workloads import compute_workload_metrics
from netsim.scenario.problems import ScenarioError
from netsim.scenario.replace import replace_values

if TYPE_CHECKING:
    from netsim.analysis.advice.bottlenecks.base import Change
    from netsim.results.records.run_record import RunRecord
    from netsim.scenario.schema.root import Scenario

#: Simulates the replication of that number with all that happens in it; None if that was interrupted.
Replay = Callable[["Scenario", int], "RunRecord | None"]
Row = Mapping[str, Any]
#: Fewer lost requests than this share of all are no cause to change anything.
FEW = 0.01
#: A change is worth telling that saves this share of the lost requests.
SAVES = 0.5
#: So much may still be lost with time-outs on top: nothing can be served before all is whole again.
SAVES_ON_TOP = 0.75
#: What helps in the first replication is told of so many, if the run has them: how long a node's death goes unseen is chance.
REPLICATIONS = 3
#: Where none of n requests failed, up to so many in n may (95 %: the rule of three).
NONE_SEEN = 3.0
#: A remedy that makes the p99 so many times as long says so.
SLOWER = 1.5
#: So much longer is a run in which something is under way at the end.
MORE_PS = 60 * PS_PER_S
#: The worst first.
OUTCOMES = {
    "not_recovered": "never whole again",
    "degraded": "not as before",
    None: "not whole as the run ends",
    "recovered": "whole again",
}


class Trouble(NamedTuple):
    """Event number ``number`` of a run, and why it is felt."""

    number: int
    event: str
    cause: Cause


def troubles(rows: Sequence[Row], requests: float, scenario: Scenario) -> list[Trouble]:
    """Events after which the swarm was not whole again, or that cost many of the ``requests`` of one replication; each cause once."""
    by_cause: dict[str, Trouble] = {}
    lists = lists_of_tasks(scenario)
    for k, row in enumerate(rows):
        cause, gone_s = row.get("cause"), row["gossip_removed_s"]["value"]
        if row.get("outcome") in ("not_recovered", "degraded") and cause is not None:
            by_cause.setdefault(
                cause["text"],
                Trouble(k, event_text(row), Cause(cause["code"], cause["where"], cause["text"])),
            )
        elif row.get("lost", 0.0) > FEW * requests and lists:
            told = re.findall(r"[\w.-]+", str(row["fault"]))
            where = next((name for name in lists if name in told), next(iter(lists)))
            name, every_ps = lists[where]
            text = f"{name} asks tasks of {where} that are gone until it gets a new list of them, every {duration(every_ps / PS_PER_S)}"
            by_cause.setdefault(text, Trouble(k, event_text(row), Cause("old_list", where, text)))
        elif row.get("lost", 0.0) > FEW * requests and gone_s is not None:
            where = str(row["fault"]).rpartition(" ")[2]
            text = f"requests went to {where} until gossip dropped it, {duration(gone_s)} after it fell silent{_entered(scenario, where)}"
            by_cause.setdefault(
                text, Trouble(k, event_text(row), Cause("undetected_node", where, text))
            )
    return list(by_cause.values())


def _entered(scenario: Scenario, node: str) -> str:
    """What clients outside lose at a dead node by which they enter, until the check in front of the swarm gives it up."""
    entry = scenario.outside.load_balancer
    if (
        entry.vrrp is not None
        or (entry.nodes != "all" and node not in entry.nodes)
        or (node != "leader" and node.rpartition("-")[0] not in scenario.nodes)
        or not any(load.from_ == OUTSIDE for load in scenario.load.values())
    ):
        return ""
    if entry.healthcheck is None:
        return ", and others came in by it as long as it was gone"
    seen_s = entry.healthcheck.notices_ps / PS_PER_S
    return f", and others came in by it until the check in front of the swarm gave it up, after some {seen_s:.2g} s"


@dataclass(frozen=True, slots=True)
class Faulty:
    """A scenario with faults, and its first replications. ``workload``: whose latency and errors are told; ``replay`` simulates more."""

    scenario: Scenario
    records: Sequence[RunRecord]
    workload: str | None
    replay: Replay

    def mend(self, trouble: Trouble, most: int) -> tuple[dict[str, str], list[dict[str, Any]]]:
        """A row of ``causes`` of ``result.json``, and of ``advice`` the first of at most ``most`` changes that helps."""
        remedy = REMEDIES.get(trouble.cause.code)
        changes = [] if remedy is None else list(remedy(self.scenario, trouble.cause.where))
        for change in changes[:most]:
            mended = self._with(change, trouble)
            if mended is not None:
                effect, advice = mended
                return trouble.cause.to_dict() | {"effect": effect}, [advice]
        return trouble.cause.to_dict() | {"effect": ""}, []

    def _with(self, change: Change, trouble: Trouble) -> tuple[str, dict[str, Any]] | None:
        """What a change does, in words and as a row of ``advice``; None if it does not help, or cannot be."""
        before: Faulty | None = self
        after = self._changed(change)
        if after is not None and after.under_way(trouble.number):  # it needs longer than the run is
            before = self._as(
                self.scenario.model_copy(update={"duration": self.scenario.duration + MORE_PS})
            )
            after = None if before is None else before._changed(change)
        if before is None or after is None:
            return None
        looks = 1
        if trouble.cause.code == "old_list":  # how old it is when something happens is chance
            most = min(REPLICATIONS, len(self.records))
            before, after = before.repeated(most), after.repeated(most)
            looks = min(len(before.records), len(after.records))
        was, now = before.state(trouble.number, looks), after.state(trouble.number, looks)
        if not _helps(was, now):
            return None
        if (
            (now["lost"] or 0.0) >= SAVES * (was["lost"] or 0.0) > 0
        ):  # whole again, and still nobody is served
            for more in call_time_outs(after.scenario):
                both = after._changed(more)
                if (
                    both is not None
                    and (both.state(trouble.number)["lost"] or 0.0) < SAVES_ON_TOP * now["lost"]
                ):
                    change, after = change.plus(more), both
        most = min(REPLICATIONS, len(self.records))
        before, after = before.repeated(most), after.repeated(most)
        count = min(len(before.records), len(after.records))
        was, now = before.state(trouble.number, count), after.state(trouble.number, count)
        advice = {
            "set": dict(change.words),
            "text": f"{change.text}: after {trouble.event} {_words(now)} (now {_briefly(was)}){_slower(was, now)}",
            "before": was,
            "after": now,
            "price_per_h": round_for_output(after.scenario.price_per_h),
        }
        return f"with {change.text} {_words(now)}; without {_briefly(was)}", advice

    def _changed(self, change: Change) -> Faulty | None:
        return self._as(replace_values(self.scenario, change.values))

    def _as(self, scenario: Scenario) -> Faulty | None:
        """The first replication of another scenario; None if that cannot be set up, or was interrupted."""
        try:
            record = self.replay(scenario, 0)
        except ScenarioError:
            return None
        return None if record is None else replace(self, scenario=scenario, records=[record])

    def repeated(self, most: int) -> Faulty:
        """With so many replications, or fewer if that was interrupted."""
        records = list(self.records[:most])
        while len(records) < most:
            record = self.replay(self.scenario, len(records))
            if record is None:
                break
            records.append(record)
        return replace(self, records=records)

    def under_way(self, number: int) -> bool:
        """Whether an event's consequences were not over as the first replication ended."""
        outcomes = self.records[0].outcomes
        return number < len(outcomes) and outcomes[number].state is None

    def state(self, number: int, count: int = 1) -> dict[str, Any]:
        """What became of an event, and of the requests in the whole run, in the mean of the first ``count`` replications."""
        records = self.records[:count]
        rows = compute_failover_metrics(records)
        row: Row = rows[number] if number < len(rows) else {}
        name, load = self.workload, self.scenario.load
        numbers = (
            None
            if name is None
            else compute_workload_metrics(name, load[name], records, brief=True)
        )
        errors = Estimate() if numbers is None else numbers.error_rate.within(0, 1)
        if numbers is not None and errors.value == 0 and numbers.sent:
            errors = replace(errors, high=max(errors.high or 0.0, NONE_SEEN / numbers.sent))
        return {
            "p99_s": None if numbers is None else round_for_output(numbers.latency_s["p99"].value),
            "errors": round_for_output(errors.value),
            "errors_low": round_for_output(errors.low),
            "errors_high": round_for_output(errors.high),
            "factor": None,
            "outcome": row.get("outcome"),
            "recovered_s": row["recovered_s"]["value"] if row else None,
            "lost": row.get("lost"),
            "duration_s": self.scenario.duration / PS_PER_S,
        }


def _helps(was: Row, now: Row) -> bool:
    order = list(OUTCOMES)
    if (
        was["outcome"] != now["outcome"] and now["outcome"] is not None
    ):  # where a run ends too early nobody knows
        return order.index(now["outcome"]) > order.index(was["outcome"])
    key = "errors" if None in (was["lost"], now["lost"]) else "lost"
    return (now[key] or 0.0) < (1 - SAVES) * (was[key] or 0.0)


def _words(state: Row) -> str:
    """``whole again after 19 s, 6 % of the requests fail in 45 s``."""
    text = OUTCOMES[state["outcome"]]
    if state["outcome"] == "recovered" and state["recovered_s"] is not None:
        text += f" after {duration(state['recovered_s'])}"
    if state["errors"] is None:
        return text
    return f"{text}, {quantity(state['errors'], 'share')} of the requests fail in {duration(state['duration_s'])}"


def _briefly(state: Row) -> str:
    """The same beside it: ``after 19 s, 6 %``."""
    text = OUTCOMES[state["outcome"]].removesuffix(" whole again")
    if state["outcome"] == "recovered" and state["recovered_s"] is not None:
        text = f"after {duration(state['recovered_s'])}"
    return text if state["errors"] is None else f"{text}, {quantity(state['errors'], 'share')}"


def _slower(was: Row, now: Row) -> str:
    """``, but p99 2.4 s (now 510 ms)``: who asks again waits longer."""
    if not was["p99_s"] or (now["p99_s"] or 0.0) < SLOWER * was["p99_s"]:
        return ""
    return f", but p99 {duration(now['p99_s'])} (now {duration(was['p99_s'])})"
