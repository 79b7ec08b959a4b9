"""A filtered log is not the load, and a transaction is not a request."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from netsim.importers.logs.sources import read_traffic
from netsim.importers.logs.traffic import Traffic
from tests.helpers import REPO_ROOT
from tests.importers.logs.test_made_up_traffic import import_traffic, make_traffic

#: Traefik 3.7.1 counted 795 requests at 36 req/s. Locust sent 20 req/s, in 10 timed flows a second.
FILES = REPO_ROOT / "tests/data/logs/partial"


def read_numbered(folder: Path, requests: list[tuple[int, int]]) -> Traffic:
    """Read a log in Traefik's common format, given the second and the number of each request."""
    lines = (
        f'10.0.0.1 - - [20/Dec/2026:07:35:{second:02} +0000] "GET / HTTP/1.1" 200 9 "-" "-" '
        f'{number} "web@file" "http://10.0.0.2:80" 5ms\n'
        for second, number in requests
    )
    (folder / "log").write_text("".join(lines))
    return read_traffic(folder / "log")


def test_log_of_errors_and_slow_requests_gives_the_rate_of_all() -> None:
    traffic = read_traffic(FILES / "errors-and-slow.log.gz")

    assert traffic.requests == 795
    assert traffic.compute_rates().mean_rps == pytest.approx(35.9, rel=0.05)
    assert (traffic.latency_s, traffic.routes, traffic.rate_caveat) == (None, {}, "")


@pytest.mark.parametrize(
    "requests",
    [
        [(n // 10, 90_000 + n) for n in range(200)],
        [(n // 10, 90_000 + n if n < 100 else n - 99) for n in range(200)],
        [(n // 10, n // 2 + 90_000 * (n % 2)) for n in range(200)],
    ],
    ids=["rotated", "restarted", "two replicas"],
)
def test_complete_log_has_no_gaps(tmp_path: Path, requests: list[tuple[int, int]]) -> None:
    traffic = read_numbered(tmp_path, requests)

    assert traffic.counts == [10] * 20
    assert traffic.latency_s


def test_sampled_log_keeps_the_course_of_the_load(tmp_path: Path) -> None:
    slow = [(second, 10 * second) for second in range(20)]
    fast = [(20 + second, 200 + 50 * second) for second in range(20)]

    counts = read_numbered(tmp_path, slow + fast).counts

    assert (counts[10], counts[30]) == pytest.approx((10, 50), abs=1)


@pytest.mark.parametrize(("option", "is_assumed"), [(" if=$failed", True), ("", False)])
def test_filter_in_the_stack_makes_the_load_an_assumption(
    tmp_path: Path, option: str, *, is_assumed: bool
) -> None:
    (tmp_path / "site.conf").write_text(
        f"server {{ listen 80; access_log /dev/stdout combined{option};"
        " location / { proxy_pass http://web:3000; } }"
    )
    volume = "./site.conf:/etc/nginx/conf.d/default.conf"
    proxy = f"proxy: {{image: nginx, ports: ['80:80'], volumes: ['{volume}']}}"

    scenario = import_traffic(tmp_path, make_traffic(), proxy, "web: {image: example/web}")

    (name,) = scenario["load"]
    assert (f"load.{name}.rate" in scenario["assumed"]) == is_assumed
    assert (scenario["load"][name]["measured"].keys() == {"rate"}) or not is_assumed


@pytest.mark.parametrize("names", [["stats"], ["stats_history"], ["stats", "stats_history"]])
def test_locust_transaction_is_no_request(tmp_path: Path, names: list[str]) -> None:
    for name in names:
        file = shutil.copy(FILES / f"shop_{name}.csv", tmp_path)

    traffic = read_traffic(file)

    assert (traffic.requests, traffic.response_bytes) == (300, 500)
    assert traffic.compute_rates().sustained_rps == pytest.approx(20, rel=0.07)
    assert traffic.latency_s
    assert traffic.latency_s["mean"] == pytest.approx((42.67 + 60.84) / 2000, rel=0.001)
    if "stats" in names:
        assert traffic.routes.keys() == {"/cart", "/item"}
        assert 0.065 < traffic.latency_s["p90"] < 0.099  # Between those of the two routes.


def test_locust_row_of_another_protocol_is_a_request(tmp_path: Path) -> None:
    text = (FILES / "shop_stats.csv").read_text().replace("TRANSACTION", "grpc")
    (tmp_path / "shop_stats.csv").write_text(text)

    assert read_traffic(tmp_path / "shop_stats.csv").requests == 450
