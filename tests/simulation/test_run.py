"""Other processes see the data plane live and do not disturb it."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.simulation.controlplane.agents.memory import OomKiller
from netsim.simulation.run import SimulationRun
from tests.helpers import load_scenario_text
from tests.run_summary import list_differences, summarize_run

QUIET_YAML = """netsim: 1
duration: 30s
warmup: 2s
nodes: {m: {role: manager, count: 3}, w: {count: 2}}
networks: {shop: {}}
services:
  web: {replicas: 4, networks: [shop], ports: ['8080:80'], work: {cpu: 2ms}}
load:
  users: {from: outside, to: 'web:8080', rate: {poisson: 40/s}, timeout: 1s, connection: new}
"""
VRRP_YAML = QUIET_YAML + "outside: {load_balancer: {nodes: [m-1, m-2], vrrp: {}}}\n"
CRASH_YAML = "faults: [{at: 10s, crash: m-2}]\n"


def build_run(source: str, folder: Path, **options) -> SimulationRun:
    model = build_model(load_scenario_text(source, folder))
    return SimulationRun(model, 1, 0, keep_requests=True, **options)


def finish(run: SimulationRun):
    summary = summarize_run(run.run())
    del summary[".timers"], summary[".commands"]  # They only measure the work.
    return summary


@pytest.mark.full
@pytest.mark.parametrize(
    "source", [QUIET_YAML, VRRP_YAML, QUIET_YAML + CRASH_YAML], ids=["quiet", "vrrp", "crash"]
)
def test_an_observer_finds_the_data_plane_at_its_own_time_and_changes_nothing(source, tmp_path):
    run = build_run(source, tmp_path)
    rng = np.random.default_rng(1)

    def observe(env):
        while True:
            yield env.timeout(rng.exponential(0.3))
            assert run.data_plane.now_ps == env.now_ps
            if env.now > 5:
                assert len(run.swarm.store.services["web"].running_tasks) >= 3

    run.env.process(observe(run.env))
    assert finish(run) == finish(build_run(source, tmp_path))


@pytest.mark.slow
def test_a_lagging_data_plane_pauses_less_often_and_changes_nothing(tmp_path):
    autoscale = "autoscale: {min: 2, max: 6, interval: 3s, target: {requests: 8/s}}, work:"
    source = QUIET_YAML.replace("work:", autoscale) + CRASH_YAML
    results = []
    pauses = []
    for may_lag in (False, True):
        pauses.append([])
        run = build_run(source, tmp_path, may_lag=may_lag, progress=pauses[-1].append)
        results.append((finish(run), run.record.services))
    assert results[0] == results[1]
    assert run.record.services["web"]["decisions"] > 0
    assert len(pauses[1]) < len(pauses[0]) / 2


@pytest.mark.slow
@pytest.mark.parametrize("retries", [1, 3])
def test_running_ahead_of_health_checks_misses_no_unhealthy_task(retries, tmp_path):
    """The tasks that remain after the crash are overloaded, so their checks time out."""
    check = f"{{interval: 1s, timeout: 300ms, retries: {retries}, test: curl localhost}}"
    work = f"healthcheck: {check}, work: {{io_wait: 90ms, workers: 1}}"
    source = QUIET_YAML.replace("work: {cpu: 2ms}", work) + CRASH_YAML
    results = []
    pauses = []
    for may_lag in (False, True):
        pauses.append([])
        run = build_run(source, tmp_path, may_lag=may_lag, progress=pauses[-1].append)
        results.append(finish(run))
    assert not list_differences(*results)
    assert any(task.unhealthy_count for task in run.record.endpoints["web"].tasks.values())
    assert len(pauses[1]) < len(pauses[0]) / 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("work", "is_killed"),
    [
        ("work: {io_wait: 300ms, workers: 5}", False),
        ("work: {io_wait: 300ms, workers: 6}", True),
        ("work: {workers: 5, blocking: true}, calls: [{to: db}]", False),
        ("work: {workers: 5, blocking: false}, calls: [{to: db}]", True),
    ],
)
def test_running_ahead_ends_only_for_a_memory_limit_within_reach(work, is_killed, tmp_path):
    """The sixth request in progress exceeds the limit."""
    memory = "memory: {base: 10MB, per_request: 10MB}, resources: {limits: {memory: 65MB}}"
    database = "  db: {networks: [shop], work: {io_wait: 300ms, workers: 100}}\nload:"
    source = QUIET_YAML.replace("work: {cpu: 2ms}", f"{memory}, {work}") + CRASH_YAML
    source = source.replace("load:", database).replace("30s", "15s")
    results = []
    pauses = []
    for may_lag in (False, True):
        pauses.append([])
        run = build_run(source, tmp_path, may_lag=may_lag, progress=pauses[-1].append)
        with patch.object(OomKiller, "_kill", autospec=True, side_effect=OomKiller._kill) as kills:
            results.append(finish(run))
        assert kills.called == is_killed
    assert not list_differences(*results)
    assert (len(pauses[1]) < len(pauses[0]) / 2) != is_killed


@pytest.mark.slow
def test_run_until_and_step_advance_the_packets(tmp_path):
    run = build_run(QUIET_YAML, tmp_path)
    run.env.run(until=10)
    arrivals = sum(run.data_plane.get_worker_counters(f"web.{k}")[0] for k in range(1, 5))
    assert arrivals == pytest.approx(12 * 40, abs=4 * 480**0.5)
    while run.env.now < 11:
        run.env.step()
        assert run.data_plane.now_ps == run.env.now_ps
    run.env.run()
    assert run.record.complete


@pytest.mark.slow
def test_a_swarm_that_is_created_late_has_the_state_of_one_that_always_ran(tmp_path):
    deadlines_ps = []
    for created_s in (-1.9, 17):
        run = build_run(QUIET_YAML, tmp_path)
        run.env.run(until=created_s)
        sessions = run.swarm.sessions.sessions
        run.env.run(until=25)
        deadlines_ps.append([session.heartbeat_deadline_ps for session in sessions])
    assert deadlines_ps[0] == deadlines_ps[1]
    assert min(deadlines_ps[0]) > run.env.now_ps


@pytest.mark.slow
@pytest.mark.parametrize("source", [QUIET_YAML, VRRP_YAML], ids=["plain", "vrrp"])
def test_a_fault_that_is_injected_during_the_run_equals_a_planned_one(source, tmp_path):
    planned = build_run(source + CRASH_YAML, tmp_path)
    run = build_run(source, tmp_path)
    run.env.run(until=10)
    run.env.process(run.fault_injector._inject(planned.scenario.faults[0]))
    differences = list_differences(finish(planned), finish(run))
    # The accounts are read more often around a fault that is known in advance.
    assert [line for line in differences if not line.startswith((".accounts.", ".timers"))] == []
    assert run.record.failovers[0]["node_down_s"] > 0


@pytest.mark.slow
@pytest.mark.parametrize("source", [QUIET_YAML, QUIET_YAML.partition("load:")[0] + CRASH_YAML])
def test_a_stopped_run_is_incomplete(source, tmp_path):
    run = build_run(source, tmp_path, progress=lambda now_ps: now_ps >= 3 * 10**12)
    assert not run.run().complete
    assert run.env.now == 3


def test_the_control_plane_sees_the_backlog_drain_after_the_measured_period(tmp_path):
    """Requests of 12 Mbit/s fill the queue of a 10 Mbit/s port by 0.2 s in every second."""
    source = """netsim: 1
duration: 2s
warmup: 0s
nodes: {m: {role: manager}, w: {nic: {rate: 10Mbit}}}
fabric: {buffer: 12MiB}
outside: {load_balancer: {nodes: [w-1]}}
services: {web: {ports: ['8080:80'], placement: {constraints: [node.role == worker]}}}
load:
  users: {from: outside, to: 'web:8080', rate: {constant: 150/s}, request_size: 10KB,
    connection: new}
"""
    run = build_run(source, tmp_path)
    run.env.run(until=2)
    assert run.swarm.underlay.queue_delay_ps.max() > 0.2 * 10**12
    run.run()
    assert run.swarm.underlay.queue_delay_ps.max() == 0
