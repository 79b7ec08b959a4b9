"""Tests for workers that come and go, against gunicorn 27.0.1, uvicorn 0.58.0 and PHP-FPM 8.4.27.

Each real figure is one trial on a busy host, so a tolerance of a quarter allows for its noise.
"""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from tests.helpers import load_scenario_text

SCENARIO_YAML = """netsim: 1
duration: 30s
nodes: {box: {role: manager, cores: 4}}
outside: {rtt: 100us}
services:
  app: {ports: ["80:80"], image: {startup_time: 2s}, work: {io_wait: 20ms}}
load: {users: {from: outside, to: "app:80", rate: 100/s, timeout: 60s}}
"""


def run(folder: Path, software: str, options: str, **settings: object) -> netsim.Result:
    own = {"services.app.software": software, "services.app.software_options": options}
    own |= {key.replace("__", "."): str(value) for key, value in settings.items()}
    return netsim.run(load_scenario_text(SCENARIO_YAML, folder, own), runs=3, effort="verdict")


@pytest.mark.sample(every=3)
@pytest.mark.parametrize(
    ("options", "low_s", "high_s"),
    [
        ("max_requests: 200", 2.0 / 1.25, 2.0 * 1.25),
        ("max_requests: 200, max_requests_jitter: 20", 1.9 / 1.5, 1.9 * 1.25),
        ("max_requests: 200, preload: 'true'", 0.02, 0.1),
    ],
)
def test_recycled_worker_is_away_while_it_loads(
    options: str, low_s: float, high_s: float, tmp_path: Path
) -> None:
    users = run(tmp_path, "gunicorn", f"{{workers: 4, {options}}}").workload_metrics["users"]

    assert low_s < users.latency_s["p99"].value < high_s
    assert not users.failed


@pytest.mark.slow
def test_recycling_lowers_the_throughput(tmp_path: Path) -> None:
    options = "{workers: 4, max_requests: 200}"

    result = run(tmp_path, "gunicorn", options, load__users__rate="160/s")

    # Each worker serves 200 requests of 20 ms, and then loads for 2 s. Cycles end between samples.
    throughput_rps = result.workload_metrics["users"].throughput_per_s.value
    assert throughput_rps == pytest.approx(4 * 200 / (200 * 0.02 + 2), rel=0.07)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pm", "low_s", "high_s"), [("dynamic", 8.6 / 1.25, 8.6 * 1.5), ("static", 0.5, 0.8)]
)
def test_pool_grows_by_one_process_a_second(
    pm: str, low_s: float, high_s: float, tmp_path: Path
) -> None:
    result = run(
        tmp_path,
        "php-fpm",
        f"{{max_children: 50, pm: {pm}}}",
        duration="50s",
        services__app__work__io_wait="500ms",
        load__users__rate="{poisson: [[0s, 0.2/s], [5s, 0.2/s], [5.1s, 40/s]]}",
    )

    assert low_s <= result.workload_metrics["users"].latency_s["p99"].value < high_s


@pytest.mark.slow
@pytest.mark.parametrize(("workers", "exits"), [(1, True), (2, False)])
def test_limit_ends_a_task_whose_process_has_no_parent(
    *, workers: int, exits: bool, tmp_path: Path
) -> None:
    result = run(tmp_path, "uvicorn", f"{{workers: {workers}, max_requests: 500}}")

    assert bool(result.workload_metrics["users"].failed) == exits
    assert ("request_limit" in [each.code for each in result.summary.causes]) == exits


@pytest.mark.slow
def test_limit_is_a_risk_although_no_run_reaches_it(tmp_path: Path) -> None:
    result = run(tmp_path, "uvicorn", "{max_requests: 900000000}", duration="2s")

    assert result.status == "pass"
    assert "request-limit-exits" in [each.code for each in result.findings]
