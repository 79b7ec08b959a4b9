"""Tests for the startup and the drain of a task's process.

The stop behaviors are those in tests/data/stop_behavior. Startup times follow from CPU time divided
by the share of a CPU that a task gets.
"""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.core.time_units import PS_PER_S
from netsim.results.schema.failovers import FailoverMetrics
from tests.helpers import load_scenario_text

SCALE_UP_YAML = """netsim: 1
duration: 300s
nodes: {box: {role: manager, cores: 2}}
services: {app: {replicas: 0, image: {startup_cpu: 25s}, healthcheck: {interval: 1s, retries: 999}}}
operations: [{at: 1s, scale: {app: 10}}]
"""
#: Each of the two tasks has five requests in progress on average.
UPDATE_YAML = """netsim: 1
duration: 45s
warmup: 2s
outside: {rtt: 1ms}
nodes: {box: {role: manager, cores: 4}}
services:
  app: {replicas: 2, ports: ["80:80"], image: {name: app}, work: {io_wait: 500ms}}
load: {users: {from: outside, to: "app:80", rate: {constant: 20/s}, connection: {pool: 20}}}
operations: [{at: 2s, update: {app: {force: true}}}]
"""


def simulate_event(text: str, folder: Path, **settings: object) -> FailoverMetrics:
    overrides = {f"services.app.{key.replace('__', '.')}": v for key, v in settings.items()}
    result = netsim.run(load_scenario_text(text, folder, overrides), runs=1, effort="verdict")
    return result.failovers[0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replicas", "cpus", "expected_s"), [(1, 2, 25), (10, 2, 10 * 25 / 2), (1, 0.1, 25 / 0.1)]
)
def test_startup_shares_the_node_under_its_limit(
    replicas: int, cpus: float, expected_s: float, tmp_path: Path
) -> None:
    text = SCALE_UP_YAML.replace("app: 10", f"app: {replicas}")

    event = simulate_event(text, tmp_path, resources__limits__cpus=cpus)

    # Starting the containers and the next health check take the rest.
    assert event.replaced_s.value == pytest.approx(expected_s + 2, abs=2)


@pytest.mark.slow
def test_health_check_kills_jvms_that_start_together(tmp_path: Path) -> None:
    text = SCALE_UP_YAML.replace("startup_cpu", "startup_time")

    event = simulate_event(text, tmp_path, software="jvm", healthcheck="{interval: 30s}")

    assert event.outcome == "not_recovered"
    assert event.causes[0].code == "unhealthy"


def test_startup_under_load_is_throttled_by_the_limit(tmp_path: Path) -> None:
    event = simulate_event(
        UPDATE_YAML.replace("45s", "20s").replace(
            "force: true", "image: {name: v2, startup_cpu: 1s}"
        ),
        tmp_path,
        replicas=1,
        image__shutdown_time="1s",
        resources__limits__cpus=0.1,
    )

    readiness = next(phase for phase in event.phases if phase.kind == "readiness")
    assert readiness.end_s - readiness.start_s == pytest.approx(1 / 0.1, rel=0.1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("shutdown_time", "kept", "is_cut"),
    [("1s", "none", False), ("1h", "none", False), ("1s", "idle", False), ("1s", "busy", True),
     ("0s", "none", True), ("null", "none", True)],
)  # fmt: skip
def test_update_cuts_requests_unless_busy_connections_are_closed(
    shutdown_time: str, kept: str, tmp_path: Path, *, is_cut: bool
) -> None:
    event = simulate_event(
        UPDATE_YAML, tmp_path, image__shutdown_time=shutdown_time, image__keeps_connections=kept
    )

    assert (event.failed_requests > 0) == is_cut


@pytest.mark.slow
def test_process_that_keeps_idle_connections_is_killed(tmp_path: Path) -> None:
    text = UPDATE_YAML.replace("constant: 20/s", "constant: 1/s").replace("pool: 20", "pool: 100")
    durations_s = [
        simulate_event(
            text, tmp_path, replicas=1, image__shutdown_time="1s", image__keeps_connections=kept
        ).replaced_s.value
        for kept in ("none", "idle")
    ]

    assert durations_s[1] - durations_s[0] == pytest.approx(10 - 1, abs=0.5)


@pytest.mark.slow
@pytest.mark.parametrize(("drops", "failed"), [("true", 5), ("false", 0)])
def test_synchronous_worker_resets_queued_requests(drops: str, failed: int, tmp_path: Path) -> None:
    """As measured for gunicorn, one of six requests is finished and five are reset."""
    text = UPDATE_YAML.replace("rate: {constant: 20/s}", "users: 6").replace("pool: 20", "pool: 6")

    event = simulate_event(
        text,
        tmp_path,
        replicas=1,
        update_config__order="start-first",
        work__workers=1,
        image__shutdown_time="5s",
        image__drops_queued_requests=drops,
    )

    assert event.failed_requests == failed


@pytest.mark.slow
@pytest.mark.parametrize("share", [1.0, 0.25])
def test_requests_wait_once_a_starting_task_listens(share: float, tmp_path: Path) -> None:
    text = UPDATE_YAML.replace("{pool: 20}", "new").replace("20/s", "10/s")

    event = simulate_event(
        text,
        tmp_path,
        replicas=1,
        update_config__order="start-first",
        image__startup_time="12s",
        image__listens_after=share,
    )

    # For up to two seconds, the old task still takes half of the connections.
    assert 10 * (12 * share - 1.5) <= event.failed_requests <= 10 * 12 * share


def test_broken_release_is_rolled_back_without_errors(tmp_path: Path) -> None:
    event = simulate_event(
        UPDATE_YAML.replace("45s", "20s").replace(
            "force: true", "image: {name: v2, fails_after: 3s}"
        ),
        tmp_path,
        healthcheck="{interval: 5s}",
        update_config="{order: start-first, failure_action: rollback}",
    )

    assert event.rolled_back
    assert event.failed_requests == 0


def test_unknown_program_of_a_stack_has_an_assumed_startup(tmp_path: Path) -> None:
    (tmp_path / "stack.yml").write_text("services: {app: {image: acme/app, ports: ['80:80']}}")

    result = netsim.run(tmp_path / "stack.yml", runs=1, effort="verdict")

    assert netsim.load(tmp_path / "stack.yml").services["app"].image.startup_cpu >= PS_PER_S
    assert "services.app.image.startup_cpu" in [each.path for each in result.summary.assumptions]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("gunicorn a:b", (True, "none", True)),
        ("gunicorn --preload --threads 4 a:b", (False, "none", False)),
        ("gunicorn -k gevent --keep-alive 75 a:b", (True, "idle", False)),
    ],
)
def test_gunicorn_options_select_the_measured_behavior(
    command: str, expected: tuple[bool, str, bool], tmp_path: Path
) -> None:
    (tmp_path / "stack.yml").write_text(f"services: {{app: {{image: python, command: {command}}}}}")

    image = netsim.load(tmp_path / "stack.yml").services["app"].image

    assert (
        image.listens_after < 1,
        image.keeps_connections,
        image.drops_queued_requests,
    ) == expected
