"""What an import concludes from real logs, whose clients and servers had known rates and delays.

The logs are from HAProxy 3.2.26, nginx 1.31.1 and Traefik 3.7.15. `rate-limited` and `two-sites`
are hosts from one log, whose requests were numbered again so that they have no gaps.
"""

from __future__ import annotations

import gzip
import re
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import yaml

import netsim
from netsim.analysis.inputs.measured_fit import remove_client_latency
from netsim.cli.main import main
from netsim.importers.live.waits import ResponseTimes
from netsim.importers.logs.formats import LogReadError
from netsim.importers.logs.periods import find_busiest_period
from netsim.importers.logs.sources import read_traffic
from netsim.scenario.overrides import Overrides
from tests.helpers import REPO_ROOT
from tools.consistency import round_trip

FILES = REPO_ROOT / "tests" / "data" / "proxy_logs"
WEB_CPU = {"services.web.work.cpu": "{exponential: {mean: 1ms}}"}


def read_text(name: str) -> str:
    return gzip.decompress((FILES / f"{name}.log.gz").read_bytes()).decode()


def import_log(folder: Path, stack: str, log: str) -> Path:
    (folder / "stack.yml").write_text((FILES / stack).read_text())
    (folder / "access.log").write_text(log)
    out = folder / "scenario.yaml"
    options = ["--nodes", "3x4", "--requests", str(folder / "access.log"), "-o", str(out), "-q"]
    assert main(["import", str(folder / "stack.yml"), *options]) == 0
    return out


def run(file: Path, values: dict[str, Any], load: float = 1) -> Any:
    scenario = remove_client_latency(netsim.load(file, Overrides(values, load=load)))
    return netsim.run(scenario, effort="verdict", runs=1)


def test_burst_is_the_load_and_health_checks_lower_only_the_mean() -> None:
    rates = read_traffic(FILES / "burst.log.gz").compute_rates()

    assert rates == pytest.approx((40, 15, 604 / 91, 40), rel=0.02)


def test_logs_of_replicas_add_up_and_a_repeated_file_counts_once() -> None:
    files = [FILES / f"edge-{number}.log.gz" for number in (1, 2, 1)]

    assert read_traffic(files).compute_rates().sustained_rps == pytest.approx(20, rel=0.02)


def test_time_between_two_logs_is_not_idle_time(tmp_path: Path) -> None:
    (tmp_path / "later.log").write_text(read_text("edge-1").replace("02/Jan", "09/Jan"))

    traffic = read_traffic([tmp_path / "later.log", FILES / "edge-1.log.gz"])

    assert traffic.compute_rates().mean_rps == pytest.approx(10, rel=0.05)


@pytest.mark.slow
def test_log_and_load_test_are_not_added_up() -> None:
    with pytest.raises(LogReadError, match="one kind"):
        read_traffic([FILES / "edge-1.log.gz", FILES.parent / "requests" / "k6-points.json"])


def test_all_unreadable_files_are_named() -> None:
    with pytest.raises(LogReadError, match=r"(?s)a\.log.*b\.log"):
        read_traffic([FILES / "a.log", FILES / "b.log"])


@pytest.mark.slow
def test_rejected_requests_are_load_but_have_no_latency_or_size() -> None:
    traffic = read_traffic(FILES / "rate-limited.log.gz")

    assert (traffic.requests, traffic.rejected, traffic.response_bytes) == (300, 195, 500)
    assert traffic.latency_s["p50"] > 0.3


def test_traefik_log_in_local_time_is_detected() -> None:
    assert read_traffic(FILES / "local-time.log.gz").duration_s == pytest.approx(10, rel=0.02)


def test_haproxy_log_that_is_written_early_has_no_sizes(tmp_path: Path) -> None:
    early = re.sub(r"/(\d+) 200 (\d+)", r"/+\1 200 +\2", read_text("edge-1"))
    (tmp_path / "early.log").write_text(early)

    traffic = read_traffic(tmp_path / "early.log")

    assert (traffic.requests, traffic.response_bytes) == (100, None)


@pytest.mark.parametrize("rps", [0.5, 20, 500])
def test_chance_does_not_make_a_busy_period(rps: float) -> None:
    samples = np.random.default_rng(1).poisson(rps, (20, 600)).astype(float)

    assert not any(find_busiest_period(counts, 1) for counts in samples)


def test_busiest_period_does_not_span_the_pause_between_two_bursts() -> None:
    counts = np.random.default_rng(1).poisson([*[100] * 30, *[2] * 200, *[100] * 30]).astype(float)

    first, end = find_busiest_period(counts, 1)

    assert counts[first:end].mean() == pytest.approx(100, rel=0.05)


def test_few_slow_requests_among_fast_ones_keep_their_time() -> None:
    times = ResponseTimes.of_requests(np.array([0.002] * 80 + [0.5] * 20))

    assert np.ravel([*times.classes.values()]) == pytest.approx([0.8, 0.002, 0.2, 0.5])


@pytest.mark.slow
@pytest.mark.parametrize("cpu_ms", [1, pytest.param(80, marks=pytest.mark.full)])
def test_logged_time_holds_a_worker_whatever_the_cpu_time(tmp_path: Path, cpu_ms: int) -> None:
    """The four real workers waited for 200 ms, and served 19.2 req/s at most."""
    file = import_log(tmp_path, "gunicorn.yml", read_text("slow-app"))
    cpu = {"services.web.work.cpu": f"{{exponential: {{mean: {cpu_ms}ms}}}}"}

    logged, overloaded = run(file, cpu), run(file, cpu | {"duration": "5s"}, load=8)

    assert logged.workload_metrics["users"].latency_s["p50"].value == pytest.approx(0.204, rel=0.05)
    assert (logged.status, overloaded.status) == ("pass", "fail")
    served = overloaded.workload_metrics["users"].throughput_per_s
    assert served.value == pytest.approx(19.2, rel=0.1)


@pytest.mark.slow
def test_scenario_that_contradicts_its_log_passes_at_no_load(tmp_path: Path) -> None:
    file = import_log(tmp_path, "gunicorn.yml", read_text("slow-app"))

    result = run(file, WEB_CPU | {"services.web.work.io_wait": "0s"}, load=8)

    assert result.status == "inconclusive"
    assert [each.kind for each in result.thresholds if each.status != "pass"] == ["calibration"]


@pytest.mark.full
def test_more_replicas_change_the_system_and_not_the_fitted_wait(tmp_path: Path) -> None:
    file = import_log(tmp_path, "gunicorn.yml", read_text("slow-app"))

    one, nine = (netsim.load(file, WEB_CPU | {"services.web.replicas": n}) for n in (1, 9))

    assert one.services["web"].work.io_wait == nine.services["web"].work.io_wait


@pytest.mark.slow
@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    ("name", "shares"),
    [
        ("shop@file", {"/shop": "20%", "/wiki": "80%"}),
        ("wiki_shop@swarm", {"/shop": "20%", "/wiki": "80%"}),
        ("store@swarm", {"/shop": "20%", "/wiki": "80%"}),  # The only one that is left.
        ("", {"/shop": "0%", "/wiki": "80%", "/(other)": "20%"}),
    ],
)
def test_each_backend_gets_its_logged_share(
    tmp_path: Path, name: str, shares: dict[str, str]
) -> None:
    file = import_log(tmp_path, "two-sites.yml", read_text("two-sites").replace("shop@file", name))

    routes = yaml.safe_load(file.read_text())["services"]["traefik"]["routes"]

    assert {route: settings["share"] for route, settings in routes.items()} == shares


@pytest.mark.slow
def test_split_is_listed_as_assumed_if_the_log_names_no_backend(tmp_path: Path) -> None:
    file = import_log(tmp_path, "two-sites.yml", read_text("burst"))

    paths = [each.path for each in netsim.load(file).assumptions]

    assert ("services", "traefik", "routes", "/wiki", "share") in paths


@pytest.mark.full
@pytest.mark.parametrize("seed", range(1, 7))
def test_import_reproduces_the_simulation_that_wrote_its_log(seed: int, tmp_path: Path) -> None:
    score = round_trip.score_stack(round_trip.generate_logged_stack(seed), tmp_path)

    assert score.is_reproduced
    assert score.at_overload != "pass"


def test_two_very_different_times_are_too_few_for_two_classes() -> None:
    times = ResponseTimes.of_requests(np.array([0.01, 0.5]))

    assert times is not None
    assert times.classes == {}
