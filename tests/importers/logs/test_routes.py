"""The routes and backends of a log, from made-up totals."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from netsim.importers.live.backends import Destination, _find_destination
from netsim.importers.live.routes import OTHER_ROUTES_NAME, find_distinct_routes


def test_rare_routes_take_the_time_that_the_mean_of_all_requests_leaves() -> None:
    def route(share: float, time_s: float) -> dict[str, object]:
        return {"share": share, "latency": {"p50": time_s, "mean": time_s}}

    routes = {"/fast": route(0.5, 0.01), "/slow": route(0.3, 0.1)}
    mean_s = 0.5 * 0.01 + 0.3 * 0.1 + 0.2 * 0.04
    traffic = SimpleNamespace(routes=routes, requests=1000, latency_s={"mean": mean_s})

    other = find_distinct_routes(traffic, backend_cpu_s=0.001)[OTHER_ROUTES_NAME]

    assert (other.share, other.weight) == pytest.approx((0.2, 0.04 / mean_s))


@pytest.mark.parametrize(
    ("backend", "service"),
    [("shop_web@swarm", "web"), ("web_shop", "shop"), ("be_admin-web", "admin-web"), ("x", None)],
)
def test_backend_is_the_last_and_longest_service_in_its_name(
    backend: str, service: str | None
) -> None:
    destinations = {
        x: Destination("users", f"/{x}", (x,), (x,)) for x in ("shop", "web", "admin-web")
    }

    assert _find_destination(backend, list(destinations.values()), {}) == destinations.get(service)
