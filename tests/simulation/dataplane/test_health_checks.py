"""Health checks are work: they use CPU time, wait for workers and can time out under load."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.run import SimulationRun
from tests.simulation.dataplane.scripts import MS_PS, at, run_script

CONSTANTS = load_swarm_constants()
EXEC_S = CONSTANTS.check_work_ps / PS_PER_S
CHECK = "interval: 2s, timeout: 1s, retries: 3"
#: One request holds the only worker from about 1 s until after the end of the run.
BLOCKED = "work: {cpu: 1ms, io_wait: 10m, workers: 1}"


def create_run(service: str, rate: str = "1/s", rest: str = "", **options: object) -> SimulationRun:
    scenario = loads(
        "netsim: 1\nduration: 60s\nwarmup: 0s\nnodes: {box: {role: manager, cores: 8}}\n"
        f'services: {{web: {{ports: ["80:80"], image: {{shutdown_time: 1s}}, {service}}}}}\n'
        f'load: {{users: {{from: outside, to: "web:80", rate: {{constant: {rate}}}}}}}\n{rest}'
    )
    return SimulationRun(build_model(scenario), 1, 0, **options)  # type: ignore[arg-type]


def list_unhealthy_times_s(record: RunRecord) -> list[float]:
    return [float(str(row["t_s"])) for row in record.timeline if row["what"] == "unhealthy"]


def test_each_check_costs_an_exec_and_does_not_wake_the_control_plane() -> None:
    check = "healthcheck: {interval: 1s, cpu: 30ms}"
    record = create_run(f"replicas: 2, work: {{cpu: 0ms}}, {check}", "0.001/s").run()
    web = record.endpoints["web"]
    checks = web.sum_over_tasks("health_checks")
    # The interval counts from the end of the previous check.
    assert checks == pytest.approx(2 * 60 / (1 + EXEC_S + 0.03), abs=2)
    # One check for each task may be unfinished.
    busy_s = sum(each.busy_ps for each in record.resources.values() if each.kind == "cpu")
    assert busy_s / PS_PER_S == pytest.approx(checks * (EXEC_S + 0.03), rel=0.02)
    own_s = CONSTANTS.check_container_fraction * EXEC_S + 0.03
    assert web.sum_over_tasks("cpu_ps") / PS_PER_S == pytest.approx(checks * own_s, rel=0.02)
    assert web.sum_over_tasks("requests") == 0
    assert not record.timeline


def test_blocked_worker_kills_each_task_after_its_retries() -> None:
    record = create_run(f"{BLOCKED}, healthcheck: {{{CHECK}}}").run()
    first_s, *later_s = list_unhealthy_times_s(record)
    # The first check after the request comes within one period. Three timeouts and the two
    # intervals between them follow.
    assert 1 + 3 + 4 <= first_s <= 1 + 3 + 4 + 2 + 4 * EXEC_S
    assert len(later_s) >= 1  # The data plane also checks the replacement.
    assert record.services["web"]["restarts"] in (len(later_s), len(later_s) + 1)
    assert record.endpoints["web"].tasks["web.1"].timed_out_checks == 3


@pytest.mark.sample(every=3)
@pytest.mark.parametrize("setting", ["test: pgrep app", "disable: true", "calls_service: false"])
def test_check_that_does_not_call_the_service_ignores_its_queue(setting: str) -> None:
    record = create_run(f"{BLOCKED}, healthcheck: {{{CHECK}, {setting}}}").run()
    assert record.endpoints["web"].sum_over_tasks("timed_out_checks") == 0


def test_a_success_resets_the_failing_streak() -> None:
    """Every 10 s, a request blocks the worker for 4.5 s, which is too short for three timeouts."""
    work = "work: {cpu: 1ms, io_wait: 4.5s, workers: 1}"
    record = create_run(f"{work}, healthcheck: {{{CHECK}}}", "0.1/s").run()
    assert record.endpoints["web"].sum_over_tasks("timed_out_checks") > 3
    assert list_unhealthy_times_s(record) == []


@pytest.mark.slow
@pytest.mark.parametrize(("cpus", "is_killed"), [(0.1, True), (0.5, False)])
def test_cpu_limit_delays_a_check(cpus: float, *, is_killed: bool) -> None:
    """A check of 200 ms needs 2 s with a tenth of a CPU, and 0.4 s with half of one."""
    limit = f"resources: {{limits: {{cpus: {cpus}}}}}"
    record = create_run(f"{limit}, healthcheck: {{{CHECK}, cpu: 200ms, test: 'true'}}").run()
    assert bool(list_unhealthy_times_s(record)) == is_killed


@pytest.mark.slow
@pytest.mark.parametrize(("threads", "is_killed"), [(1, True), (2, False)])
def test_busy_event_loop_delays_a_check(threads: int, *, is_killed: bool) -> None:
    work = f"work: {{cpu: 20s, threads: {threads}}}"
    record = create_run(f"{work}, healthcheck: {{{CHECK}}}", "0.04/s").run()
    assert bool(list_unhealthy_times_s(record)) == is_killed


@pytest.mark.slow
def test_no_check_runs_while_dockerd_is_down() -> None:
    rest = "faults: [{at: 10s, kill_daemon: box-1}]"
    record = create_run("healthcheck: {interval: 1s}", rest=rest).run()
    assert record.endpoints["web"].sum_over_tasks("health_checks") in (9, 10)


@pytest.mark.slow
def test_pausing_the_run_and_creating_the_swarm_early_change_nothing() -> None:
    service = f"{BLOCKED}, healthcheck: {{{CHECK}}}"
    expected = create_run(service).run()
    run = create_run(service)
    _ = run.swarm
    for step in range(1, 80):
        run.env.run(0.7 * step)
    record = run.run()
    assert record.timeline == expected.timeline
    assert record.endpoints == expected.endpoints


@pytest.mark.full
@pytest.mark.parametrize("engine", ["checked", "reference"])
def test_all_engines_agree_while_tasks_are_killed(engine: str) -> None:
    work = "work: {cpu: 300ms, workers: 2}, resources: {limits: {cpus: 0.2}}"
    service = f"replicas: 2, {work}, healthcheck: {{{CHECK}}}"
    expected = create_run(service, "2/s").run()
    record = create_run(service, "2/s", engine=engine).run()
    assert len(list_unhealthy_times_s(expected)) >= 2
    assert (record.timeline, record.endpoints) == (expected.timeline, expected.endpoints)


@pytest.mark.parametrize(
    ("keys", "work", "own_ms"),
    [
        ("calls_service: true", "5ms", 1),
        ("calls_service: true", "400us", 0.4),
        ("calls_service: true, cpu: 30ms", "5ms", 30),
        ("calls_service: false", "5ms", 0),
        ("calls_service: false, cpu: 30ms", "5ms", 30),
    ],
)
def test_cpu_time_of_a_check_in_its_task(keys: str, work: str, own_ms: float) -> None:
    api = f"work: {{cpu: {work}}}, healthcheck: {{interval: 1500ms, {keys}}}"

    record = run_script("", api, [9000], [at(0, CommandKind.HEALTH_CHECKS_STARTED)])

    task = record.endpoints["api"].tasks["api.1"]
    command_ps = CONSTANTS.check_container_fraction * CONSTANTS.check_work_ps
    assert task.health_checks == 2
    # Waking a thread takes a few microseconds.
    assert (task.cpu_ps / 2 - command_ps) / MS_PS == pytest.approx(own_ms, abs=0.05)
