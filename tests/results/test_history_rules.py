"""Which work counts as unserved, when that is an outage, and which causes get the blame."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest

from netsim.core.messages import Message, message
from netsim.results.impact.causes import (
    Loss,
    find_cause_of_waiting,
    list_losses,
    measure_causes,
    rank_causes,
)
from netsim.results.impact.history import (
    History,
    compute_outage_s,
    ends_in_outage,
    list_mean_latency_per_interval_ps,
)
from netsim.results.records.failures import FailedRequests, Mechanism
from netsim.results.records.run_record import WorkloadRecord
from tests.results.made_up import (
    S,
    Sent,
    make_account,
    make_busy_run,
    make_cause,
    make_failure,
    make_outage,
    make_requests,
    make_run,
    near,
)


def count_unserved(*parts: Sent, **fields: Any) -> float:
    return History.from_record(make_requests(*parts, **fields)).unserved.sum()


def make_history(demand: float, *unserved: float) -> History:
    return History(S, None, np.full(len(unserved), demand), np.array(unserved, float))


def make_loss(code: str, total: float, where: str = "web", **fields: Any) -> Loss:
    return Loss(make_failure(code, 0, 0, where=where, **fields), total, np.array([total]), S)


def get_totals(losses: list[Loss]) -> dict[str, float]:
    return {each.failure.cause.code: each.total for each in losses}


def test_history_counts_requests_by_their_start() -> None:
    history = History.from_record(make_outage(20, 30, share=0.5))

    assert (history.bucket_ps, history.usual_latency_ps) == (S // 10, S // 1000)
    assert history.count_demand_and_unserved(0, None) == (20_000, 1000)
    assert history.count_demand_and_unserved(25 * S, 40 * S) == (3000, 500)
    assert history.count_demand_and_unserved(-5 * S, 21 * S) == (4200, 100)
    assert history.count_demand_and_unserved(-5 * S, -S) == (0, 0)


def test_outage_needs_over_one_percent_of_errors() -> None:
    history = make_history(100, 0, 1, 2, 3, 0, 50)

    assert history.list_outages_ps(0, 6 * S) == [(2 * S, 4 * S), (5 * S, 6 * S)]
    assert history.list_outages_ps(3 * S, 5 * S) == [(3 * S, 4 * S)]


def test_outage_exceeds_the_usual_errors_by_three_deviations() -> None:
    """At 20%, 400 requests have 80 +- 8 errors. Another 1% makes 108."""
    history = make_history(400, 80, 108, 109)

    assert history.list_outages_ps(0, 3 * S, usual_error_rate=0.2) == [(2 * S, 3 * S)]


def test_error_rates_need_windows_of_twenty_requests() -> None:
    assert make_history(10, 1, 0, 0, 0, 0).list_outages_ps(0, 5 * S) == [(0, 2 * S)]
    assert make_history(10, 0, 0, 0, 0, 1).list_outages_ps(0, 5 * S) == [(2 * S, 5 * S)]
    assert make_history(20, 1, 0, 0).list_outages_ps(0, 3 * S) == [(0, S)]
    assert make_history(19, 1, 0, 0, 0).list_outages_ps(0, 4 * S) == [(0, 2 * S)]


def test_outage_is_ongoing_only_in_the_last_bucket() -> None:
    earlier = make_outage(90, 99.9)

    assert compute_outage_s(earlier, 100 * S) == near(9.9)
    assert not ends_in_outage(earlier, 100 * S)
    assert ends_in_outage(make_outage(99.9, 100), 100 * S)


def test_usual_latency_comes_from_slices_with_twenty_requests_or_the_fullest() -> None:
    def list_means_s(*rates: int) -> list[float]:
        parts = [Sent(n, n + 1, rps, latency_s=n + 1.5) for n, rps in enumerate(rates)]
        means_ps = list_mean_latency_per_interval_ps(make_requests(*parts, duration_s=5))
        return [each / S for each in means_ps]

    assert list_means_s(19, 20, 30) == [2.5, 3.5]
    assert list_means_s(4, 5, 5) == [2.5, 3.5]
    assert list_means_s(0, 1) == [2.5]
    assert list_means_s() == []


def test_unfinished_request_hangs_after_ten_times_the_usual_latency() -> None:
    """The run ends at 110 s, so the requests of the first 90 s have waited for 20 s."""
    hung = Sent(80, 100, 10, "hung")

    assert count_unserved(Sent(0, 50, latency_s=2), hung) == 100
    assert count_unserved(Sent(0, 50), hung) == 200
    assert count_unserved(hung) == 0  # Without any response, they may be long transfers.


def test_all_unfinished_requests_hang_if_each_waited_for_twice_the_latency_and_30_s() -> None:
    slow = Sent(0, 50, latency_s=20)
    faster = Sent(0, 50, latency_s=12)

    assert count_unserved(slow, Sent(70, 71, 1, "hung")) == 1
    assert count_unserved(slow, Sent(70, 72, 1, "hung")) == 0
    assert count_unserved(faster, Sent(80, 81, 1, "hung")) == 1
    assert count_unserved(faster, Sent(81, 82, 1, "hung")) == 0


def test_late_response_is_unserved_unless_the_work_is_that_slow() -> None:
    late = Sent(20, 21, 7, latency_s=60)

    assert count_unserved(Sent(0, 10, latency_s=3), late) == 7
    assert count_unserved(Sent(0, 10, latency_s=3.1), late) == 0


def test_blocked_user_misses_what_an_active_user_sends() -> None:
    """Each of ten users sends 20 req/s from 10 s on."""
    hung = [Sent(10, 50), Sent(50, 51, 1, "hung"), Sent(50, 100, 180)]
    record = make_requests(*hung, users=10)

    def count_missed(latency_s: float) -> float:
        stalled = [Sent(50, 51, 1, latency_s=20), Sent(50, 70, 180), Sent(70, 100)]
        usual = [each._replace(latency_s=latency_s) for each in stalled[1:]]
        return count_unserved(Sent(10, 50, latency_s=latency_s), stalled[0], *usual, users=10)

    totals = History.from_record(record).count_demand_and_unserved(0, None)
    assert totals == pytest.approx((18_001, 1001), abs=0.1)
    assert count_unserved(*hung) == 1
    assert count_missed(1) == pytest.approx(400, abs=0.1)
    assert count_missed(1.1) == 0  # A wait of 10 s is merely slow.
    assert count_unserved(users=10) == 0


def test_account_is_spread_over_buckets() -> None:
    seconds = np.arange(11)

    history = History.from_account(make_account(30 * seconds, 3 * seconds))

    assert history.bucket_ps == S // 10
    assert history.demand.tolist() == near([3] * 100)
    assert history.unserved.tolist() == near([0.3] * 100)


def test_calls_hang_if_over_fifty_and_over_one_percent_stay_to_the_end() -> None:
    def count(started: int, *in_progress: int) -> float:
        account = make_account([0, started // 2, started], in_progress=in_progress)
        return History.from_account(account, max_in_progress=10).unserved.sum()

    assert count(1000, 0, 60, 60) == 0
    assert count(1000, 0, 200, 61) == near(51)
    assert count(10_000, 0, 110, 110) == 0
    assert count(10_000, 0, 111, 111) == near(101)


def test_failures_without_a_recorded_cause_are_unexplained() -> None:
    failures = [make_failure("cpu", 20, 26), make_failure("dns", 26, 30, workload="other")]
    run = make_run(make_outage(20, 30), failures=failures)

    assert get_totals(list_losses(run, "users")) == {"cpu": 1200, "unexplained": 800}
    assert get_totals(list_losses(run, "users", 25 * S, 28 * S)) == {"cpu": 200, "unexplained": 400}
    assert get_totals(list_losses(run, "users", -S, 21 * S)) == {"cpu": 200}
    assert list_losses(run, "users", -2 * S, -S) == []
    assert list_losses(make_busy_run(), "users") == []
    causes = measure_causes([run, run])
    assert [(x.code, x.where, x.share) for x in causes] == [
        ("cpu", "web", 0.6),
        ("unexplained", "users", 0.4),
    ]


def test_usual_errors_are_subtracted_by_cause() -> None:
    """A tenth of the requests always fail for one cause, which triples for the last 20 s."""
    users = make_requests(
        Sent(0, 80, 160), Sent(0, 80, 40, "dns"), Sent(80, 100, 120), Sent(80, 100, 80, "dns")
    )
    failures = [
        make_failure("dns", 0, 100, (2, 0, 0, 0)),
        make_failure("cpu", 0, 80, (2, 0, 0, 0)),
        make_failure("cpu", 80, 100, (6, 0, 0, 0)),
    ]

    losses = list_losses(make_run(users, failures=failures), "users", 80 * S, None, 80 * S)

    assert get_totals(losses) == {"cpu": 800}
    assert losses[0].by_bucket[799:801].tolist() == near([0, 4])


def test_rise_of_usual_errors_that_chance_explains_is_no_loss() -> None:
    """Errors double after 2 s. Twenty earlier ones show that, and five do not."""
    users = make_requests(
        Sent(0, 2, 190), Sent(0, 2, 10, "dns"), Sent(2, 100, 180), Sent(2, 100, 20, "dns")
    )
    failures = [make_failure("cpu", 0, 2, (1, 0, 0, 0)), make_failure("cpu", 2, 100, (2, 0, 0, 0))]
    few = [make_failure("cpu", 0, 0.5, (1, 0, 0, 0)), failures[1]]

    def total(recorded: list[FailedRequests], usual_s: float) -> float:
        usual_ps = round(usual_s * S)
        losses = list_losses(make_run(users, failures=recorded), "users", 2 * S, None, usual_ps)
        return get_totals(losses).get("cpu", 0)

    assert total(failures, usual_s=2) == pytest.approx(980, rel=0.01)
    assert total(few, usual_s=0.5) == 0


def test_hung_requests_and_blocked_users_count_toward_their_cause() -> None:
    users = make_requests(Sent(0, 50), Sent(50, 50.1, 20, "hung"), Sent(50, 100, 160), users=10)
    failures = [make_failure(code, 50, 50.1, (0, 1, 0, 0)) for code in ("cpu", "dns")]
    all_hung = make_requests(Sent(0, 10, 10, "hung"))
    late = make_requests(Sent(0, 10), Sent(20, 21, 10, latency_s=60))

    def total(record: WorkloadRecord, *recorded: FailedRequests) -> dict[str, float]:
        return get_totals(list_losses(make_run(record, failures=recorded), "users"))

    assert total(users, *failures) == pytest.approx({"cpu": 1001, "dns": 1001}, abs=0.2)
    assert total(all_hung, make_failure("cpu", 0, 10, (0, 1, 0, 0))) == {"cpu": 100}
    assert total(late, make_failure("cpu", 20, 21, (0, 0, 0, 1))) == {"cpu": 10}


def test_causes_at_nodes_are_merged_and_ranked() -> None:
    at_nodes = [make_loss("cpu", x, node, is_at_node=True) for x, node in ((20, "a"), (40, "b"))]
    services = [
        make_loss("workers", 10, "api"),
        make_loss("workers", 30, "db"),
        make_loss("dns", 50),
    ]

    causes = list(rank_causes([*services, *at_nodes]))

    assert [each.where for each in causes] == ["b", "web", "db", "api"]
    assert [each.share for each in causes] == near([60 / 150, 50 / 150, 30 / 150, 10 / 150])
    assert causes[0].message == message(
        "impact.other_nodes", cause=make_cause("cpu", "b").message, nodes=["a"]
    )
    assert causes[1].message == make_cause("dns").message


def test_zone_is_named_only_if_it_has_all_lost_nodes() -> None:
    def name(code: str, **zones: str) -> Message:
        losses = [make_loss(code, 1, node, is_at_node=True) for node in "ab"]
        (cause,) = rank_causes(losses, zones)
        return cause.message

    assert name("undetected_node", a="z=1", b="z=1") == message(
        "impact.undetected_node", node="z=1"
    )
    assert name("undetected_node", a="z=1", b="z=2").code == "impact.other_nodes"
    assert name("undetected_node").code == "impact.other_nodes"
    assert name("cpu", a="z=1", b="z=1").code == "impact.other_nodes"


def test_cause_mentions_what_affects_a_quarter_of_its_requests() -> None:
    text = message("impact.unexplained")

    def describe(count: int, code: str = "timeout", **fields: Any) -> str:
        other = make_loss(code, count, **fields)
        if "mechanism" in fields:
            cause = other.failure.cause.model_copy(update={"message": text})
            other = other._replace(failure=other.failure._replace(cause=cause))
        (cause,) = rank_causes([other, make_loss(code, 100 - count)])
        return cause.message.code

    plain = make_cause("timeout").message.code
    assert [describe(n, mechanism=Mechanism.SLOW_NETWORK) for n in (24, 25)] == [
        plain,
        "impact.both",
    ]
    assert [describe(n, is_backlog=True) for n in (24, 25)] == [plain, "impact.left_backlog"]
    assert [describe(n, queue=text) for n in (24, 25)] == [plain, "impact.tied_up"]
    assert describe(50, "cpu", queue=text) == plain
    behind_optional = [describe(n, "degraded_task", queue=text, is_optional=True) for n in (24, 25)]
    assert behind_optional == [plain, "impact.optional_call"]


def test_waiting_has_a_cause_if_half_of_the_requests_stalled_for_one() -> None:
    def find(count: int, *others: FailedRequests, at_s: int = 20) -> str | None:
        run = make_busy_run(failures=[*others, make_failure("dns", 10, 12, (9, 1, 2, 9))])
        cause = find_cause_of_waiting(run, "users", at_s * S, count)
        return cause and cause.code

    many = (10, 12, (0, 0, 4, 0))
    assert [find(120), find(121)] == ["dns", None]
    assert [find(60, at_s=11), find(61, at_s=11)] == ["dns", None]
    assert find(10, make_failure("mtu", *many)) == "mtu"
    assert find(10, make_failure("cpu", *many)) is None
    assert find(10, make_failure("mtu", *many, is_backlog=True)) is None
    assert find(10, make_failure("mtu", *many, workload="other")) == "dns"


def test_user_who_waits_for_a_stalled_request_counts_toward_its_cause() -> None:
    parts = [Sent(0, 50), Sent(50, 51, 1, latency_s=20), Sent(50, 70, 180), Sent(70, 100)]
    failure = make_failure("dns", 0, 0)._replace(counts={500: [0, 0, 1, 0], 700: [0, 0, -1, 0]})
    other = failure._replace(cause=make_cause("cpu"))
    run = make_run(make_requests(*parts, parts[1], users=20), failures=[failure, other])

    # Two of twenty users miss 20 s, in which a user sends about ten requests a second.
    assert get_totals(list_losses(run, "users")) == pytest.approx({"dns": 200, "cpu": 200}, abs=0.1)
