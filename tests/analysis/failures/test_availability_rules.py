"""What each kind of event adds to the unavailability, on made-up runs."""

from __future__ import annotations

import math
from dataclasses import replace

import pytest

from netsim.analysis.failures.availability import compute_availability
from netsim.analysis.failures.series import CaseSeries
from netsim.core.messages import message
from netsim.results.schema.availability import Availability
from netsim.results.schema.failure_matrix import PlacementSample
from netsim.results.schema.outcome import Outcome
from netsim.results.thresholds.verdict import build_condition_verdict
from netsim.scenario.schema.availability import AvailabilitySpec
from tests.analysis.failures.scenarios import PINNED_DB
from tests.analysis.failures.scripted_matrix import (
    Errors,
    add_runs,
    find_series,
    predict_utilization,
    screen,
)
from tests.results import made_up
from tests.results.made_up import USERS, near

# No request reaches admin.
SWARM = PINNED_DB | {
    "nodes.worker.boot_time": "50s",
    "outside.load_balancer.healthcheck": "{interval: 4s}",
    "external": "{pay: {}}",
    "services.db.calls": "[{to: pay, timeout: 200ms}]",
    "services.admin": "{placement: {constraints: [node.hostname == worker-1]}}",
}
RATES = {
    "node": {"mtbf": "999400s", "mttr": "600s"},
    "external": {"mtbf": "1992800s", "mttr": "7200s"},
    "update": {"every": "100000s"},
}
LASTING = Errors(80, 0.25, Outcome.NO_RECOVERY)


def get(target: str) -> CaseSeries:
    return find_series(screen(SWARM), target)


def weigh(*cases: CaseSeries, **rates: dict[str, str]) -> Availability:
    return compute_availability(cases, AvailabilitySpec.model_validate(RATES | rates))["users"]


@pytest.mark.parametrize(
    ("target", "errors", "downtime_s", "per_s", "lasts"),
    [
        pytest.param("worker-2", Errors(3, 0.5), 1.5, 2e-6, False, id="two equal workers"),
        pytest.param("leader", Errors(4), 4, 1e-6, False, id="one of three managers leads"),
        pytest.param("manager-1", Errors(4), 4, 2e-6, False, id="two follow"),
        pytest.param("worker-1", LASTING, (600 + 50 + 7) / 4, 1e-6, True, id="boot and start"),
        pytest.param("pay", Errors(30, 0.4), 0.4 * 7200, 5e-7, True, id="external outage"),
        pytest.param("web", LASTING, 100_000 / 4, 1e-5, True, id="until the next update"),
    ],
)
def test_event_costs_its_downtime_at_its_rate(
    target: str, errors: Errors, downtime_s: float, per_s: float, *, lasts: bool
) -> None:
    found = weigh(add_runs(get(target), errors))

    (event,) = found.events
    assert (event.downtime_s, event.per_year) == near((downtime_s, per_s * 365 * 86_400))
    assert (event.unavailability, 1 - found.value) == near((per_s * downtime_s,) * 2)
    assert (event.lasts_until_repair, found.caveat) == (lasts, None)


def test_outage_after_an_update_ends_with_its_repair() -> None:
    found = weigh(add_runs(get("web"), LASTING), update={"every": "7d", "mttr": "1000s"})

    assert found.events[0].downtime_s == near(250)


def test_events_add_up_worst_first_and_their_errors_add_in_quadrature() -> None:
    cases = [add_runs(get("worker-2"), Errors(3)), add_runs(get("web"), Errors(2))]
    alone = [weigh(each) for each in cases]

    found = weigh(*cases, get("all"))

    assert [each.target for each in found.events] == ["web", "worker-2"]
    assert 1 - found.value == near(2e-5 + 6e-6)
    assert found.value - found.low == near(math.hypot(*(x.value - x.low for x in alone)))
    assert found.high - found.value == near(math.hypot(*(x.high - x.value for x in alone)))
    assert found.kinds_without_rate == ("drain",)


def test_usual_errors_lower_the_availability() -> None:
    series = add_runs(get("web"), Errors(2))
    metrics = made_up.make_metrics(made_up.make_run(made_up.make_outage(0, 100, 0.02)))
    series.no_fault = replace(series.no_fault, metrics=metrics)

    found = weigh(series)

    assert (found.usual_error_rate, 1 - found.value) == near((0.02, 0.02 + 2e-5))


def test_range_of_a_lasting_outage_spans_the_shares_of_its_runs() -> None:
    series = add_runs(get("worker-1"), LASTING, LASTING._replace(share=0.75))
    failed = series.row.failed

    found = weigh(series)

    rest_s = 657 - 80
    downtimes_s = [failed.low / 200 + rest_s / 4, 657 / 2, failed.high / 200 + rest_s * 3 / 4]
    assert [1e6 * (1 - x) for x in (found.high, found.value, found.low)] == near(downtimes_s)


def test_event_without_a_run_leaves_only_an_upper_bound() -> None:
    found = weigh(add_runs(get("web"), Errors(2)), get("worker-2"))

    assert (found.value, found.low, found.caveat.code) == (None, 0, "matrix.no_figure")
    assert 1 - 2e-5 < found.high < 1


def test_service_that_must_start_again_counts_without_a_run() -> None:
    """Db needs 45 s to start, of which a request can wait for one."""
    matrix = screen(SWARM | {"services.db.image": "{startup_time: 45s}"})

    found = weigh(find_series(matrix, "db"))

    assert [event.downtime_s for event in found.events] == near([44])
    assert (found.value, found.low) == (None, 0)


def test_approximate_row_counts_like_one_at_the_full_load() -> None:
    light, full = (weigh(add_runs(get("web"), Errors(2), load_share=x)) for x in (0.1, 1))

    assert (light.value, light.missing) == (full.value, ())


def test_update_of_a_service_without_requests_costs_nothing() -> None:
    found = weigh(get("admin"))

    assert (found.value, found.low, found.high, found.caveat) == (1, 1, 1, None)


def test_placement_sample_does_not_count() -> None:
    crash = get("worker-2")
    sample = PlacementSample(draw=3, chance=0.05, service="web", lost=2, tasks=3)
    row = crash.case.description.model_copy(update={"unlucky": sample})
    crash.case = replace(crash.case, description=row)

    assert weigh(get("admin"), crash).value == 1


def test_unfinished_run_may_hide_an_outage_until_the_repair() -> None:
    series = add_runs(get("worker-2"), Errors(3))
    series.runs[0].record.cut_short_by = "bound"

    found = weigh(add_runs(get("admin"), Errors()), series)

    assert (1 - found.value, 1 - found.low) == near((2e-6 * 3, 2e-6 * 650))
    assert found.caveat.code == "matrix.unfinished"


@pytest.mark.parametrize(
    ("resource", "caveat"),
    [
        ("db/workers", "matrix.may_be_overloaded"),
        ("worker-3/cpu", "matrix.may_be_overloaded"),
        ("admin/workers", None),
    ],
)
def test_nearly_full_resource_is_a_caveat_if_requests_wait_for_it(
    resource: str, caveat: str | None
) -> None:
    found = weigh(add_runs(predict_utilization(get("worker-2"), 0.95, resource), Errors(3)))

    assert (found.caveat and found.caveat.code) == caveat
    assert (1 - found.low == near(2e-6 * 650)) == bool(caveat)


def test_growing_backlog_ends_with_every_request_failing() -> None:
    text = message("implicit.healthy")
    backlog = build_condition_verdict("backlog", "users.sustained", text, text, place=USERS)

    (event,) = weigh(add_runs(get("worker-2"), Errors(3), after=[backlog])).events

    assert (event.downtime_s, event.lasts_until_repair) == (near(3 + 650 - 80), True)


@pytest.mark.parametrize(("check", "downtime_s"), [("{}", 0.4), ("none", 0.005 * 630)])
def test_few_errors_last_if_the_load_balancer_never_finds_the_dead_node(
    check: str, downtime_s: float
) -> None:
    matrix = screen(SWARM if check == "{}" else {"outside.load_balancer.healthcheck": check})

    (event,) = weigh(add_runs(find_series(matrix, "manager-1"), Errors(80, 0.005))).events

    assert event.downtime_s == near(downtime_s)


def test_lost_service_counts_in_full_if_its_requests_are_too_rare_to_show_that() -> None:
    """One request fails in the run, which stands for 5 s at 0.2 req/s."""
    matrix = screen(PINNED_DB | {"load.users.rate": "0.2/s"})
    errors = Errors(0.1, 0.05, Outcome.FEWER_REPLICAS)

    (event,) = weigh(add_runs(find_series(matrix, "worker-1"), errors)).events

    assert (event.downtime_s, event.lasts_until_repair) == (near(5 + 600 + 30 + 7 - 80), True)


def test_availability_is_never_negative() -> None:
    """A crash every 20 s costs (10 + 50 + 7) s."""
    series = add_runs(get("worker-1"), LASTING._replace(share=1))

    found = weigh(series, node={"mtbf": "10s", "mttr": "10s"})

    assert (found.value, found.low, found.high) == (0, 0, 0)


def test_update_that_fails_requests_counts_although_none_reaches_its_service() -> None:
    found = weigh(add_runs(get("admin"), Errors(4)))

    assert 1 - found.value == near(4e-5)


def test_update_without_a_run_is_unknown_only_if_requests_reach_its_service() -> None:
    assert [weigh(get(x)).value for x in ("web", "pay", "admin")] == [None, None, 1]


def test_event_with_too_few_requests_leaves_the_availability_unknown() -> None:
    series = find_series(screen({"services.web.calls[0].share": "0.2%"}, only_updates=True), "db")

    found = weigh(add_runs(series, Errors()))

    assert (found.value, found.low, found.caveat.code) == (None, 0, "matrix.untested")


def test_external_outage_lasts_at_the_error_rate_of_its_middle_third() -> None:
    """Of the simulated 30 s, requests fail in the first 15."""
    (event,) = weigh(add_runs(get("pay"), Errors(15))).events

    assert event.downtime_s == near(15 + 0.5 * (7200 - 30))


def test_call_that_waits_for_too_long_may_hide_a_complete_external_outage() -> None:
    matrix = screen(
        SWARM
        | {"services.db.calls": "[{to: pay, timeout: 1h}]", "services.db.work.workers": "99999"}
    )

    found = weigh(add_runs(find_series(matrix, "pay"), Errors(30, 0.4)))

    assert (found.caveat.code, 1 - found.low) == ("matrix.endless_wait", near(5e-7 * 7200))


def test_workload_waits_for_its_services_their_nodes_and_the_fabric() -> None:
    may_wait_for = get("web").screener.may_wait_for
    resources = ("db/workers", "worker-2/cpu", "uplink", "admin/workers")

    assert [may_wait_for("users", x) for x in resources] == [True, True, True, False]
