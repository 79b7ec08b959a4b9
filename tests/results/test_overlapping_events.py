"""A failed request belongs to the event that caused it. Each event alone is the reference."""

from __future__ import annotations

import random
from functools import cache

import pytest

import netsim
from netsim.analysis.inputs.loading import load, loads
from netsim.network.build import build_model
from netsim.results.metrics.failovers import (
    collect_longest_recovery_step_times_s,
    compute_failover_metrics,
)
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario
from netsim.simulation.run import SimulationRun
from tests.helpers import REPO_ROOT

pytestmark = pytest.mark.slow

SWARM = """netsim: 1
duration: 60s
warmup: 1s
runs: 1
nodes: {manager: {role: manager}, worker: {count: 4}}
swarm:
  tasks: {manager-1: [], worker-1: [web.1, db.1], worker-2: [web.2], worker-3: [web.3, idle.1],
    worker-4: [idle.2]}
networks: {app: {attachable: true}}
services:
  web:
    replicas: 3
    networks: [app]
    image: {startup_time: 5s}
    placement: {constraints: [node.role == worker]}
    update_config: {delay: 3s}
  db: {networks: [app], image: {startup_time: 8s}, placement: {constraints: [node.role == worker]}}
  idle: {replicas: 2, networks: [app], placement: {constraints: [node.role == worker]}}
containers:
  client: {node: manager-1, networks: [app]}
load:
  pages: {from: client, to: web, rate: {constant: 10/s}, timeout: 1s, connection: new}
  queries: {from: client, to: db, rate: {constant: 10/s}, timeout: 1s, connection: new}
"""
HARMFUL = (
    "update: {web: {image: {name: 'web:2', startup_time: 5s}}}",
    "update: {db: {image: {name: 'db:2', startup_time: 8s}}}",
    "scale: {web: 6}",
    "drain: worker-1",
    "crash: worker-1",
    "crash: worker-2",
    "kill_task: db.1",
    "restart_daemon: worker-1",
    "kill_daemon: worker-1, for: 20s",
    "partition: [[worker-1]], for: 15s",
    "link_down: worker-2, for: 15s",
    "link: worker-1, loss: 30%, for: 20s",
    "block: worker-1, traffic: vxlan, for: 15s",
    "block: worker-1, traffic: gossip, for: 20s",
    "degrade_task: web.2, errors: 50%, for: 20s",
)
HARMLESS = (
    "update: {idle: {image: 'idle:2'}}",
    "scale: {idle: 4}",
    "drain: worker-4",
    "kill_task: idle.1",
    "crash: worker-4",
    "restart_daemon: worker-4",
    "block: worker-4, traffic: vxlan, for: 15s",
    "block: worker-4, traffic: control, for: 10s",
    "link: worker-4, delay: 1ms, for: 15s",
)
#: The second event adds nothing if both together fail at most this many times as many.
MAX_GROWTH = 1.05


def build(*events: tuple[float, str]) -> Scenario:
    items: dict[str, list[str]] = {"operations": [], "faults": []}
    for at_s, text in events:
        key = "operations" if text.startswith(("update", "scale", "drain")) else "faults"
        items[key].append(f"{{at: {at_s}s, {text}}}")
    return loads(SWARM, overrides={key: f"[{', '.join(each)}]" for key, each in items.items()})


@cache
def simulate(*events: tuple[float, str]) -> RunRecord:
    return SimulationRun(build_model(build(*events)), 1, 0, may_lag=True).run()


def count_failed(*events: tuple[float, str]) -> list[float]:
    return [each.failed_requests for each in compute_failover_metrics([simulate(*events)])]


@pytest.mark.sample(every=15)
@pytest.mark.parametrize("seed", range(30))
def test_a_harmless_event_gets_none_of_the_failures_of_another(seed: int) -> None:
    rng = random.Random(seed)
    harmful = (5, HARMFUL[seed % len(HARMFUL)])
    (alone,) = count_failed(harmful)
    assert alone > 10
    for text in rng.sample(HARMLESS, len(HARMLESS)):
        harmless = (5 + rng.choice([1, 3, 6]), text)
        first, second = count_failed(harmful, harmless)
        if count_failed(harmless) == [0] and first + second <= MAX_GROWTH * alone:
            assert second <= 0.05 * (first + second), (harmful, harmless)
            return
    pytest.fail("every second event added failures")


def test_events_at_the_same_time_each_get_their_own_failures() -> None:
    events = (5, "kill_task: db.1"), (5, "link_down: worker-2, for: 4s")
    alone = [count_failed(event)[0] for event in events]
    assert count_failed(*events) == pytest.approx(alone, rel=0.15)  # Round robins can shift.


def test_requests_that_run_into_a_crash_do_not_belong_to_an_earlier_hang() -> None:
    text = """
        netsim: 1
        duration: 6s
        nodes: {manager: {role: manager}, worker: {count: 2}}
        swarm: {tasks: {manager-1: [web.1], worker-1: [db.1], worker-2: []}}
        outside: {rtt: 200ms, load_balancer: {nodes: manager}}
        services:
          web: {ports: ["80:80"], calls: [{to: db, connection: new, timeout: 1s}]}
          db: {}
        load: {users: {from: outside, to: "web:80", rate: {constant: 40/s}, connection: new}}
        faults: [{at: 1s, for: 9s, pause_daemon: worker-2}, {at: 3s, crash: worker-1}]"""

    hang, crash = compute_failover_metrics([SimulationRun(build_model(loads(text)), 1, 0).run()])

    assert hang.failed_requests == 0 < crash.failed_requests


def test_a_threshold_on_the_outage_uses_the_figure_of_the_event() -> None:
    record = simulate((5, "kill_task: db.1"), (8, "drain: worker-4"))
    kill, drain = compute_failover_metrics([record])
    assert kill.outage_s.value == pytest.approx(5 + 8, abs=3)  # Restart delay and startup.
    assert drain.outage_s.value == drain.error_budget_min.value == 0
    assert collect_longest_recovery_step_times_s([record], "outage_s") == [kill.outage_s.value]


def test_an_outage_that_needs_two_events_names_both() -> None:
    scenario = build((2, "scale: {web: 1}"), (20, HARMFUL[0]))
    scaling, update = netsim.run(scenario, effort="verdict").failovers
    (joint,) = update.joint_failures
    assert (joint.fault, joint.at_s) == (scaling.fault, 2)
    assert joint.failed_requests > 0.9 * update.failed_requests > 0


@pytest.mark.full
def test_an_update_keeps_its_failures_when_a_node_crashes_meanwhile() -> None:
    """Alone, the update fails about 7,300 requests, and the crash about 800."""
    model = build_model(load(REPO_ROOT / "tests" / "data" / "causes" / "clinic.yaml"))
    update, crash = compute_failover_metrics([SimulationRun(model, 1, 0, may_lag=True).run()])
    assert update.failed_requests >= 0.8 * (update.failed_requests + crash.failed_requests)
    assert 400 < crash.failed_requests < 1600


@pytest.mark.slow
def test_drain_of_all_nodes_counts_the_failures_of_every_drain() -> None:
    text = """
        netsim: 1
        duration: 5s
        nodes: {node: {count: 3, role: manager}}
        services:
          web: {replicas: 3, ports: ["80:80"], calls: [{to: db}]}
          db: {image: {startup_time: 2s}}
        load: {users: {from: outside, to: "web:80", rate: 20/s}}"""

    result = netsim.run(loads(text), runs=1, effort="verdict", failure_matrix=True)

    (row,) = (each for each in result.summary.failure_matrix if each.kind == "drain")
    plain = netsim.run(loads(text, overrides=row.typical_run.set), runs=1, effort="verdict")
    assert len([each for each in plain.failovers if each.failed_requests]) > 1
    total = sum(each.failed_requests for each in plain.failovers)
    assert row.failed_requests.value == pytest.approx(total, rel=0.2)
