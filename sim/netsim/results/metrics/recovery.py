"""What became of faults and operations over all replications: one outcome and cause, and what an expectation has to know of
what never happened."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from netsim.core.cause import Cause, why
from netsim.core.old_formatting import duration, quantity
from netsim.core.stats.intervals import Estimate, get_quantile_index
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.latency import compute_mean_latency_ps
from netsim.results.records.run_record import RecoveryOutcome, RunRecord, WorkloadRecord
from netsim.results.thresholds.verdict import OVER_REPLICATIONS, Judged
from netsim.scenario.thresholds import Threshold

#: The worst first; that it was under way as a run ended counts only if no other replication tells more.
ORDER = ("not_recovered", "degraded", "recovered", None)
#: With fewer answers than this share of what was answered before, once all tasks run again, users are not served as before ...
SERVED = 0.95
#: ... if chance does not explain it: numbers of requests are spread like Poisson's, and this many standard deviations are none.
DEVIATIONS = 3.0

#: Who waits so long as the run ends, and so many times as long as others in the mean, waits for something that is gone.
PATIENCE_PS, MEANS = 10 * PS_PER_S, 10


def merged(each: Sequence[RecoveryOutcome]) -> dict[str, object]:
    """``outcome`` and ``cause`` of a row of ``failovers``: the worst outcome of a replication, with the cause that most of
    these have; in how many others something else stood in the way is told with it."""
    if not each:
        return {"outcome": None, "cause": None}
    state = min((one.state for one in each), key=ORDER.index)
    causes = Counter(one.cause for one in each if one.state == state and one.cause is not None)
    if not causes:
        return {"outcome": state, "cause": None}
    kinds = Counter[tuple[str, str]]()
    for cause, count in causes.items():
        kinds[cause.code, cause.where] += count
    (kind, count), *others = kinds.most_common()
    first = {(cause.code, cause.where): cause.text for cause, _ in reversed(causes.most_common())}
    text = first[kind]
    if count < len(each):
        text = f"in {count} of {len(each)} replications {text}"
    for other, times in others:
        text += f"; in {times}: {why(first[other])}"
    return {"outcome": state, "cause": Cause(*kind, text).to_dict()}


def forsaken(workload: WorkloadRecord, first: int, end: int | None) -> int:
    """Requests from the slices [first, end) that nobody will answer, though the run ended before their clients gave up: they wait for long,
    and most of those who asked later have their answer."""
    asked, waiting = workload.fates.sum(axis=1), workload.fates[:, -1]
    answered = np.flatnonzero(2 * waiting < asked)
    patience_ps = max(PATIENCE_PS, MEANS * (compute_mean_latency_ps(workload) or 0.0))
    last = min(
        int(answered[-1]) if len(answered) else 0,
        len(asked) - math.ceil(patience_ps / workload.slice_ps),
    )
    return int(waiting[first : max(0, last if end is None else min(end, last))].sum())


def lost(record: RunRecord, k: int) -> float:
    """Requests of one replication that were lost to its event number ``k``: those that failed from it to the next event, or after
    the last one, less what would have failed at the rate before the first of all; and those that wait for ever."""
    times = [round(float(row["at_s"] or 0) * PS_PER_S) for row in record.failovers]
    later = [at for at in times[k + 1 :] if at > times[k]]
    total = 0.0
    for workload in record.workloads.values():
        width, ended = workload.slice_ps, workload.ended[:, :2]
        before = ended[: max(0, min(times)) // width].sum(axis=0)
        usual = before[1] / max(1, before.sum())
        first, end = times[k] // width, min(later) // width if later else None
        here = ended[first:end].sum(axis=0)
        # What ends after the measured period began in it, and no later event is to blame.
        after = 0 if later else int(workload.fates[:, 1:-1].sum() - ended[:, 1].sum())
        total += max(0.0, here[1] + after - usual * (here.sum() + after)) + forsaken(
            workload, first, end
        )
    return total


def count_requests_and_responses(
    record: RunRecord, since_s: float = 0.0, until_s: float | None = None
) -> tuple[int, int]:
    """Requests in a part of the measured period, with those that wait since before it for what is still there, and answers."""
    asked = answers = 0
    for workload in record.workloads.values():
        first = math.ceil(since_s * PS_PER_S / workload.slice_ps)
        end = (
            len(workload.fates) if until_s is None else int(until_s * PS_PER_S / workload.slice_ps)
        )
        asked += int(workload.fates[first:end].sum() + workload.fates[:first, -1].sum()) - forsaken(
            workload, 0, first
        )
        answers += int(workload.ended[first:end, 0].sum())
    return asked, answers


def is_underserved(asked: int, answers: int, usual: float = 1.0) -> bool:
    """Whether users are not served though nothing is under way; ``usual``: the share that is answered without any event."""
    missing = usual * asked - answers
    return missing > max((1 - SERVED) * asked, DEVIATIONS * math.sqrt(asked))


def became(record: RunRecord, k: int) -> RecoveryOutcome:
    """What became of event number ``k`` of a replication. A swarm whose tasks all run again has not recovered while its users are
    not served: that is seen in the second half of the time up to the next event, when nobody waits for what is gone any more."""
    outcome, recovered_s = record.outcomes[k], record.failovers[k].get("recovered_s")
    if outcome.state != "recovered" or recovered_s is None:
        return outcome
    times = [float(row["at_s"] or 0) for row in record.failovers]
    since = times[k] + float(recovered_s)
    until = min(
        (at for at in times[k + 1 :] if at > times[k]), default=record.duration_ps / PS_PER_S
    )
    before, served_before = count_requests_and_responses(record, 0.0, min(times))
    asked, answers = count_requests_and_responses(record, (since + until) / 2, until)
    if since >= until or not is_underserved(
        asked, answers, min(1.0, served_before / before) if before else 1.0
    ):
        return outcome
    text = f"all tasks run again, but only {quantity(answers / asked, 'share')} of the requests are answered"
    where = str(record.failovers[k]["fault"]).rpartition(" ")[2]
    return replace(outcome, state="degraded", cause=Cause("unserved", where, text))


class Miss(NamedTuple):
    """A number of the failover clock that never came in a replication. ``watched_s``: how long after the event the run went on;
    ``at_s``: when that was; ``cause``: why, if it is known; ``stands``: whether it would never have come either."""

    event: str
    at_s: float
    watched_s: float
    cause: Cause | None
    stands: bool


def misses(record: RunRecord, number: str) -> list[Miss]:
    """Of all events of a replication."""
    end_s = record.duration_ps / PS_PER_S
    return [
        Miss(
            str(row["fault"]),
            float(row["at_s"] or 0),
            end_s - float(row["at_s"] or 0),
            outcome.cause,
            outcome.stands,
        )
        for row, outcome in zip(record.failovers, record.outcomes, strict=False)
        if number in outcome.missed
    ]


def judge_missed(expectation: Threshold, each: Sequence[Sequence[Miss]]) -> Judged | None:
    """The verdict on a number of the failover clock that did not come in more replications than its quantile passes over; None if
    it came often enough to be judged by. ``each``: the events of each replication after which it did not.

    It fails where the time limit was over as the run ended, or where nothing would have brought it any more. Else it might
    have come in time, and a longer run tells.
    """
    place = get_quantile_index(OVER_REPLICATIONS[expectation.detail], len(each)) if each else 0
    if sum(not missed for missed in each) > place:
        return None
    never = [
        [miss for miss in missed if miss.stands or miss.watched_s >= expectation.limit]
        for missed in each
    ]
    times = sum(bool(missed) for missed in never)
    if len(each) - times > place:
        last = max((miss for missed in each for miss in missed), key=lambda miss: miss.at_s)
        reason = (
            f"the run ended {duration(last.watched_s)} after {last.event}; "
            f"a duration of {duration(last.at_s + expectation.limit)} would tell"
        )
        return Judged(expectation, Estimate(reason=reason), "inconclusive", reason=reason)
    causes = Counter(
        miss.cause.text for missed in never for miss in missed if miss.cause is not None
    )
    first = next(missed[0] for missed in never if missed)
    why_not = f"not within the {duration(first.watched_s)} after {first.event}"
    reason = f"never: {causes.most_common(1)[0][0] if causes else why_not}"
    if times < len(each):
        reason += f" (in {times} of {len(each)} replications)"
    return Judged(expectation, Estimate(reason=reason), "fail", reason=reason)
