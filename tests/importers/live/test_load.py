"""Tests of the load and the response times that made-up logs and load tests give to a stack."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest

from netsim.importers.live.backends import Destination, divide_requests
from netsim.importers.live.load import apply_traffic
from netsim.importers.live.routes import format_shares
from netsim.importers.live.waits import ResponseTimes
from netsim.importers.logs.saturation import LoadLevel
from netsim.importers.logs.traffic import RequestGroup, Traffic
from netsim.importers.stack.draft import ScenarioDraft
from netsim.importers.stack.importer import import_parsed_stack
from netsim.scenario.measurement_fit import MeasurementFit
from tests.importers.live.made_up import build_traffic, to_ms
from tests.importers.stack.helpers import parse_services

WEB = "web: {image: a, ports: ['80:80']}"


def apply(traffic: Traffic, *services: str, load: float | None = None) -> Any:
    """Return the draft of a stack with some traffic, without fitting its waits."""
    imported = import_parsed_stack(parse_services(*services), load=load or 20)
    apply_traffic(imported, traffic, load, lambda _: MeasurementFit())
    return imported.draft


def group(requests: int, time_s: float = 0.03) -> RequestGroup:
    return RequestGroup(requests, np.full(requests, time_s))


def test_log_gives_the_size_the_reuse_and_the_times_of_a_workload() -> None:
    busiest = {"": group(2000, 7)}
    traffic = build_traffic([20] * 100, response_bytes=900, connections=250, busiest=busiest)

    draft = apply(traffic, WEB)

    users = draft.load["users"]
    assert (users["response_size"], users["connection"]["requests"]) == ("900B", 8)
    assert "new_share" not in users["connection"]
    assert users["measured"] == {"rate": "20/s"} | dict.fromkeys(
        ("mean", "p50", "p90", "p99"), "7s"
    )
    assert (users["timeout"], draft.duration_s) == ("14s", 25)  # A run needs 500 requests.
    assert draft.services["web"]["work"]["io_wait"] == "0s"
    assert ("services", "web", "work", "io_wait") in [each.path for each in draft.assumptions]
    assert "users" in draft.rate_comments
    assert not draft.outside


def test_measured_rate_leaves_out_dropped_and_rejected_requests() -> None:
    traffic = build_traffic([16] * 100, dropped=400, rejected=100)

    assert apply(traffic, WEB).load["users"]["measured"] == {"rate": "15/s"}


@pytest.mark.parametrize(("load", "is_assumed"), [(None, True), (20, False)])
def test_uncertain_rate_is_an_assumption_unless_the_user_gives_one(
    load: float | None, *, is_assumed: bool
) -> None:
    draft = apply(build_traffic([20] * 100, rate_caveat="a ramp"), WEB, load=load)

    assert any(each.path[0] == "load" for each in draft.assumptions) == is_assumed


def test_busiest_service_is_the_bottleneck_of_a_saturated_test() -> None:
    """At 200 req/s, 4 CPUs allow 20 ms, 3 CPUs 15 ms and 2.5 CPUs 12.5 ms. Each has 10 ms."""
    limit = "deploy: {resources: {limits: {cpus: '%s'}}}"
    levels = [
        LoadLevel(rps, {"mean": time_s, "p50": time_s}, users)
        for rps, time_s, users in ((50, 0.04, 2), (200, 0.5, 100))
    ]

    draft = apply(
        build_traffic([20] * 100, levels=levels, is_client_side=True),
        "web: {image: a, ports: ['80:80'], environment: [A_HOST=api, B_HOST=shop, C_HOST=big]}",
        f"api: {{image: a, {limit % 3}}}",
        f"shop: {{image: a, {limit % 2.5}}}",
        "big: {image: a, deploy: {replicas: 5}}",
    )

    cpu = {each.path[1]: each for each in draft.assumptions if "cpu" in each.path}
    # The others are at most half busy. The capacity may be 0.9 to 2 times that of the test.
    assert {k: [to_ms(v) for v in (x.low, x.value, x.high)] for k, x in cpu.items()} == {
        "web": [10] * 3,
        "api": [7.5] * 3,
        "shop": [6.25, 12.5, 13.9],
        "big": [10] * 3,
    }
    assert [name for name, each in cpu.items() if each.is_fitted] == ["shop"]
    assert draft.services["shop"]["work"]["cpu"] == {"exponential": {"mean": cpu["shop"].value}}
    measured = {"rate": "50/s", "capacity": "200/s", "mean": "40ms", "p50": "40ms"}
    assert (draft.load["users"]["measured"], draft.outside) == (measured, {"rtt": "100us"})


def test_entry_points_share_the_rate_and_the_capacity_of_a_test() -> None:
    levels = [LoadLevel(rps, {"mean": s, "p50": s}) for rps, s in ((50, 0.04), (200, 0.5))]
    traffic = build_traffic([20] * 100, levels=levels, is_client_side=True)

    draft = apply(traffic, WEB, "api: {image: a, ports: ['81:80']}")

    measured = [(x["measured"]["rate"], x["measured"]["capacity"]) for x in draft.load.values()]
    assert measured == [("25/s", "100/s")] * 2


@pytest.mark.parametrize(
    ("named", "are_hosts", "shares"),
    [
        ({"shop": 60, "blog": 30, "docs": 10}, False, ["60%", "30%", "10%"]),
        ({"shop": 60, "unknown": 40}, False, ["60%", "20%", "20%"]),
        ({"shop": 60, "blog": 15}, False, ["60%", "15%", "0%", "25%"]),  # The proxy answers those.
        ({"shop": 60, "blog": 15}, True, ["80%", "20%", "0%"]),
    ],
)
def test_backends_in_a_log_give_the_shares_of_the_routes(
    named: dict[str, int], shares: list[str], *, are_hosts: bool
) -> None:
    names = "shop", "blog", "docs"
    routes: Any = {f"/{name}": {"calls": [{"to": name}]} for name in names}
    load = {"users": {"from": "outside", "to": "lb:80", "rate": "20/s"}}
    draft = ScenarioDraft({}, {"lb": {"routes": routes}}, load=load)
    busiest = {name: group(count) for name, count in {"": 100, **named}.items()}
    traffic = build_traffic([100], busiest=busiest, are_backends_hosts=are_hosts)
    places = [Destination("users", f"/{name}", (name,), (name,)) for name in names]

    divide_requests(draft, traffic, places, {name: name for name in names})

    assert [each["share"] for each in routes.values()] == shares
    assert [bool(each["calls"]) for each in routes.values()] == [True, True, True, False][
        : len(shares)
    ]


def test_each_backend_of_a_proxy_has_its_own_response_times() -> None:
    router = "deploy: {labels: ['traefik.http.routers.%s.rule=Host(`a`)']}"
    busiest = {"": group(80), "shop": group(60, 0.02), "blog": group(20, 0.07)}

    draft = apply(
        build_traffic([20] * 4, busiest=busiest),
        "lb: {image: traefik, ports: ['80:80']}",
        *(f"{name}: {{image: a, {router % name}}}" for name in ("shop", "blog")),
    )

    routes = draft.load["users"]["measured"]["routes"]
    assert {name: each["p50"] for name, each in routes.items()} == {
        "/shop": "20ms",
        "/blog": "70ms",
    }
    waiting = [name for name, each in draft.services.items() if "io_wait" in each["work"]]
    assert waiting == ["shop", "blog"]


def test_largest_share_takes_the_remainder_of_the_rounding() -> None:
    assert format_shares({"a": 1, "b": 4, "c": 1}) == {"a": "16.67%", "b": "66.66%", "c": "16.67%"}


def test_slowest_request_does_not_set_the_mean_and_few_have_no_p99() -> None:
    times = ResponseTimes.of_requests(np.array([0.02] * 25 + [0.04] * 25 + [9.0]))

    assert times.latency_s == pytest.approx({"mean": 1.54 / 51, "p50": 0.04, "p90": 0.04})
    # The mean is below 80% of the median, so there are two kinds of requests.
    assert times.classes["/(slow)"] == pytest.approx((26 / 51, 0.04))


def test_mean_far_above_the_median_shows_a_fast_and_a_slow_kind() -> None:
    times = ResponseTimes.of_summary({"mean": 0.1, "p50": 0.02, "p90": 0.42, "p99": 0.9})

    # 0.8 * 20 ms + 0.2 * 420 ms = 100 ms.
    assert times.classes == {
        "/(fast)": pytest.approx((0.8, 0.02)),
        "/(slow)": pytest.approx((0.2, 0.42)),
    }
