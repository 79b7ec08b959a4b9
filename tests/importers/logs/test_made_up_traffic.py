"""What an import takes from made-up requests, before any wait is fitted by simulation."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import numpy as np
import pytest
import yaml

from netsim.importers.live.load import apply_traffic
from netsim.importers.live.routes import format_shares
from netsim.importers.live.service_times import compute_elapsed_s_under_cpu_limit
from netsim.importers.live.waits import ResponseTimes
from netsim.importers.logs.saturation import LoadLevel
from netsim.importers.logs.sources import read_traffic
from netsim.importers.logs.traffic import RequestGroup, Traffic
from netsim.importers.stack.importer import import_stack
from netsim.scenario.measurement_fit import MeasurementFit
from tests.importers.live.made_up import to_ms
from tests.importers.logs.test_load_tests import write_summary
from tests.importers.stack.helpers import write_services

WEB = "web: {image: example/web, ports: ['80:80'], deploy: {resources: {limits: {cpus: '1'}}}}"
TWO_SITES = (
    "proxy: {image: 'traefik:v3.5', ports: ['80:80'], command: [--providers.swarm]}",
    *(
        f"{name}: {{image: example/{name}, deploy: {{labels: "
        f"['traefik.http.routers.{name}.rule=PathPrefix(`/{name}`)', "
        f"traefik.http.services.{name}.loadbalancer.server.port=80]}}}}"
        for name in ("shop", "wiki")
    ),
)


def make_traffic(
    time_s: float = 0.05, backends: dict[str, int] | None = None, **fields: Any
) -> Any:
    """Return 20 req/s for 100 s, which all take the same time."""
    counts = {"": 2000} | (backends or {})
    groups = {name: RequestGroup(n, np.full(n, time_s)) for name, n in counts.items()}
    return Traffic(
        program="nginx",
        requests=2000,
        line_count=2000,
        unparsed_lines=0,
        errors=0,
        aborted=0,
        streams=0,
        counts=[20] * 100,
        latency_s=dict.fromkeys(("mean", "p50", "p90", "p99"), time_s),
        busiest=groups,
        **fields,
    )


def import_traffic(folder: Path, traffic: Traffic, *services: str, rps: float = 20) -> Any:
    imported = import_stack(write_services(folder, *services), load=rps)
    apply_traffic(imported, traffic, None, lambda _: MeasurementFit())
    return yaml.safe_load(imported.to_yaml()[0])


def test_rejected_requests_are_load_but_were_not_served(tmp_path: Path) -> None:
    traffic = make_traffic(rejected=500, response_bytes=1234.0)

    users = import_traffic(tmp_path, traffic, WEB)["load"]["users"]

    assert (users["rate"], users["response_size"]) == ("20/s", "1234B")
    assert (users["measured"]["rate"], users["measured"]["p50"]) == ("15/s", "50ms")


def test_connections_of_a_log_give_the_requests_of_each(tmp_path: Path) -> None:
    reused, new = (
        import_traffic(tmp_path, make_traffic(connections=count), WEB)["load"]["users"]
        for count in (250, 1900)
    )

    assert (reused["connection"]["requests"], new["connection"]) == (8, "new")


@pytest.mark.parametrize(("time_s", "timeout"), [(4, "10s"), (12, "24s")])
def test_timeout_is_at_least_twice_the_slowest_time(
    tmp_path: Path, time_s: float, timeout: str
) -> None:
    scenario = import_traffic(tmp_path, make_traffic(time_s), WEB)

    assert scenario["load"]["users"]["timeout"] == timeout


@pytest.mark.parametrize(
    ("backends", "shares"),
    [
        ({"shop": 1500, "wiki": 500}, {"/shop": "75%", "/wiki": "25%"}),
        ({"shop": 1200, "unknown": 800}, {"/shop": "60%", "/wiki": "40%"}),
        ({"shop": 1000, "wiki": 600}, {"/shop": "50%", "/wiki": "30%", "/(other)": "20%"}),
    ],
)
def test_each_route_gets_the_share_of_its_backend(
    tmp_path: Path, backends: dict[str, int], shares: dict[str, str]
) -> None:
    scenario = import_traffic(tmp_path, make_traffic(backends=backends), *TWO_SITES)

    routes = scenario["services"]["proxy"]["routes"]
    assert {name: route["share"] for name, route in routes.items()} == shares
    assert scenario["load"]["users"]["rate"] == "20/s"


def test_saturated_test_gives_the_cpu_time_that_fills_the_limit(tmp_path: Path) -> None:
    """Fifty users get 6.67 req/s, so each request takes 150 ms of the only CPU."""
    traffic = read_traffic([write_summary(tmp_path, 1, 700), write_summary(tmp_path, 50, 7500)])

    scenario = import_traffic(tmp_path, traffic, WEB, rps=5)

    measured = scenario["load"]["users"]["measured"]
    rates = [float(measured[key].removesuffix("/s")) for key in ("rate", "capacity")]
    assert rates == pytest.approx([1 / 0.7, 50 / 7.5], rel=0.01)
    assert scenario["services"]["web"]["work"]["cpu"] == {"exponential": {"mean": "150ms"}}


def test_summary_with_a_long_tail_is_a_mixture_that_keeps_its_mean() -> None:
    times = ResponseTimes.of_summary({"mean": 0.109, "p50": 0.01, "p90": 0.02, "p99": 1.0})

    assert np.ravel([*times.classes.values()]) == pytest.approx([0.9, 0.01, 0.1, 1.0])
    assert not ResponseTimes.of_summary({"mean": 0.012, "p50": 0.01, "p99": 0.05}).classes


def test_rounded_shares_add_up_to_all_requests() -> None:
    shares = format_shares({"a": 1, "b": 1, "c": 1})

    assert sorted(shares.values()) == ["33.33%", "33.33%", "33.34%"]


@pytest.mark.parametrize(
    ("work_s", "start_s", "elapsed_s"),
    [(0.02, 0.0, 0.02), (0.03, 0.0, 0.105), (0.06, 0.04, 0.17), (0.03, 0.09, 0.03)],
)
def test_quarter_of_a_cpu_works_for_25_ms_in_each_period(
    work_s: float, start_s: float, elapsed_s: float
) -> None:
    assert compute_elapsed_s_under_cpu_limit(work_s, start_s, 0.25) == pytest.approx(elapsed_s)


def test_each_entry_point_gets_the_rate_and_time_of_its_host(tmp_path: Path) -> None:
    traffic = make_traffic(backends={"shop.example": 1200}, are_backends_hosts=True)
    traffic.busiest["wiki.example"] = RequestGroup(400, np.full(400, 0.3))
    sites = [
        f"{name}: {{image: own/{name}, ports: ['{port}:80']}}"
        for port, name in enumerate(("shop", "wiki", "blog"), 8080)
    ]

    load = import_traffic(tmp_path, traffic, *sites)["load"].values()

    assert {x["to"]: (x["rate"], x["measured"]["rate"], x["measured"]["p50"]) for x in load} == {
        "shop:8080": ("15/s", "15/s", "50ms"),
        "wiki:8081": ("5/s", "5/s", "300ms"),
    }


def test_fast_and_slow_requests_share_the_cpu_time_in_proportion(tmp_path: Path) -> None:
    traffic = make_traffic()
    traffic.busiest[""] = RequestGroup(2000, np.repeat([0.01, 0.46], [1600, 400]))  # 100 ms.

    web = import_traffic(tmp_path, traffic, WEB)["services"]["web"]

    mean_ms, *class_ms = (
        to_ms(each["work"]["cpu"]["exponential"]["mean"]) for each in (web, *web["routes"].values())
    )
    assert [each["share"] for each in web["routes"].values()] == ["80%", "20%"]
    assert class_ms == pytest.approx([0.1 * mean_ms, 4.6 * mean_ms], rel=0.005)


def test_summary_whose_mean_is_below_its_median_has_some_instant_responses() -> None:
    times = ResponseTimes.of_summary({"mean": 0.0602, "p50": 0.1})

    assert np.ravel([*times.classes.values()]) == pytest.approx([0.4, 0.0005, 0.6, 0.1])


def test_uncertain_rate_of_a_load_test_is_an_assumption(tmp_path: Path) -> None:
    traffic = make_traffic(rate_caveat="it has a ramp", is_client_side=True, step_s=10)

    scenario = import_traffic(tmp_path, traffic, WEB, rps=2)

    assert {"load.users.rate", "outside.rtt"} <= scenario["assumed"].keys()
    assert scenario["duration"] == "250s"  # That gives 500 requests.


@pytest.mark.parametrize(("light_s", "is_cpu_bound"), [(0.091, True), (0.089, False)])
def test_cpu_is_the_bottleneck_only_if_light_responses_take_as_long(
    tmp_path: Path, light_s: float, *, is_cpu_bound: bool
) -> None:
    """One CPU serves 10 req/s with 100 ms each, and the rate may be 10% too high."""
    levels = [LoadLevel(rps, {"mean": s, "p50": s}) for rps, s in ((2, light_s), (10, 3))]

    scenario = import_traffic(tmp_path, make_traffic(levels=levels), WEB)

    cpu_ms = to_ms(scenario["services"]["web"]["work"]["cpu"]["exponential"]["mean"])
    assert (cpu_ms == 100) == is_cpu_bound
