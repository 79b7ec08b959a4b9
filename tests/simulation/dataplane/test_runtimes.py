"""Thread limits, pools that open connections on demand, cancellation, and kinds of calls."""

from __future__ import annotations

import math
from pathlib import Path

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.simulation.run import simulate
from tests.helpers import load_scenario_text, simulate_with_log

MS_PS = 10**9
#: The network takes no CPU time and about 0.1 ms, so that queueing theory applies.
TEMPLATE = """netsim: 1
duration: {seconds}s
warmup: 1s
outside: {{rtt: 10us}}
nodes: {{host: {{role: manager, cores: 8, profile: zero.yaml}}}}
services:
  web: {{ports: ["80:80"], {web}}}
  a: {{{a}}}
  b: {{{b}}}
load:
  users: {{from: outside, to: "web:80", connection: {{pool: 500}}, {users}}}
"""
#: Uses every feature at once, under overload, while tasks exit and a node slows down and crashes.
EVERYTHING = """netsim: 1
duration: 3s
warmup: 0s
nodes: {boss: {role: manager, cores: 2}, worker: {count: 2, cores: 3}}
services:
  web:
    replicas: 2
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    restart_policy: {delay: 100ms}
    resources: {limits: {cpus: 0.3}}
    work: {cpu: {exponential: {mean: 15ms}}, io_wait: 20ms, threads: 2, on_disconnect: cancel}
    calls:
      - share: 50%
        calls:
          - {to: db, parallel: true, count: 2, connection: {pool: 3, max_idle: 1, tls: true}}
          - {to: db, parallel: true, optional: true, timeout: 20ms}
  db: {work: {cpu: 3ms, threads: 1, connect_cpu: 5ms}, restart_policy: {delay: 100ms}}
load:
  users: {from: outside, to: "web:80", rate: 45/s, connection: new, timeout: 300ms}
faults:
  - {at: 0.88s, kill_task: web.1}
  - {at: 1.2s, kill_task: db.1}
  - {at: 1.58s, steal: worker-2, share: 50%, for: 0.5s}
  - {at: 2.38s, crash: worker-2}
"""


def run(folder: Path, seconds: int = 100, **parts: str) -> RunRecord:
    text = TEMPLATE.format(seconds=seconds, **{"a": "", "b": ""} | parts)
    return simulate_with_log(load_scenario_text(text, folder))


def get_latencies_ms(record: RunRecord) -> np.ndarray:
    log = record.workloads["users"].log
    return (log.finish_ps - log.start_ps)[log.outcome == 0] / MS_PS


def count(record: RunRecord, service: str, counter: str) -> int:
    return record.endpoints[service].sum_over_tasks(counter)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("work", "rate", "wait_ms"),
    [
        # Pollaczek-Khinchine for M/D/1. Threads that shared one core would wait twice as long.
        ("cpu: 10ms, threads: 1", 60, 7.5),
        ("cpu: 10ms, threads: 1, workers: 3", 60, 7.5),
        # Erlang C for M/M/2 at a utilization of 0.6.
        ("cpu: {exponential: {mean: 10ms}}, threads: 2", 120, 5.625),
    ],
)
def test_threads_are_the_servers_of_a_fifo_queue(
    work: str, rate: int, wait_ms: float, tmp_path: Path
) -> None:
    record = run(tmp_path, 200, web=f"work: {{{work}}}", users=f"rate: {rate}/s")

    assert get_latencies_ms(record).mean() - 10 == pytest.approx(wait_ms, rel=0.12)
    threads = record.resources["web.1/threads"]
    assert threads.busy_ps / threads.servers / record.duration_ps == pytest.approx(0.6, rel=0.03)


@pytest.mark.slow
def test_event_loop_writes_a_response_without_queueing_again(tmp_path: Path) -> None:
    text = TEMPLATE.format(
        seconds=200, web="work: {cpu: 10ms, threads: 1}", a="", b="", users="rate: 60/s"
    )

    record = simulate_with_log(load_scenario_text(text.replace("zero.yaml", "stock"), tmp_path))

    splits = record.workloads["users"].log.split
    assert np.mean([s.get("queue:threads", 0) for s in splits]) / MS_PS == pytest.approx(7.5, 0.12)
    assert min(min(split.values()) for split in splits if split) >= 0


def test_waiting_for_io_does_not_occupy_a_thread(tmp_path: Path) -> None:
    web = "work: {cpu: 10ms, io_wait: 100ms, threads: 1}"

    record = run(tmp_path, 20, web=web, users="users: 50, think_time: 0s")

    assert len(get_latencies_ms(record)) / 20 == pytest.approx(100, rel=0.02)


def test_pool_opens_only_as_many_connections_as_are_used_at_once(tmp_path: Path) -> None:
    record = run(
        tmp_path,
        10,
        web="calls: [{to: a, connection: {pool: 100}}]",
        a="work: {io_wait: 50ms, connections: 3}",
        users="users: 3, think_time: 0s",
    )

    assert len(get_latencies_ms(record)) == pytest.approx(3 * 10 / 0.05, rel=0.02)
    assert count(record, "a", "accepted_connections") == 0  # All were opened in the warm-up.


@pytest.mark.slow
@pytest.mark.parametrize("max_idle", [0, 1, 3])
def test_connection_churn_follows_the_markov_chain(max_idle: int, tmp_path: Path) -> None:
    """The state is the number of busy and of idle connections, and 4 are busy on average."""
    states = [(busy, idle) for busy in range(25) for idle in range(max_idle + 1)]
    rates = np.zeros((len(states), len(states)))
    for row, (busy, idle) in enumerate(states):
        if busy < 24:
            rates[row, states.index((busy + 1, max(0, idle - 1)))] = 4
        if busy:
            rates[row, states.index((busy - 1, min(max_idle, idle + 1)))] = busy
    balance = (rates - np.diag(rates.sum(axis=1))).T
    balance[0] = 1
    probabilities = np.linalg.solve(balance, np.eye(len(states))[0])
    expected = probabilities[[idle == 0 for _, idle in states]].sum()

    record = run(
        tmp_path,
        web=f"calls: [{{to: a, connection: {{pool: 100, max_idle: {max_idle}}}}}]",
        a="work: {io_wait: {exponential: {mean: 40ms}}, connect_cpu: 100us}",
        users="rate: 100/s",
    )

    accepted = count(record, "a", "accepted_connections")
    assert accepted / count(record, "a", "requests") == pytest.approx(expected, rel=0.06)
    assert count(record, "a", "cpu_ps") == pytest.approx(accepted * MS_PS / 10, rel=0.01)


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("work", "busy_ms"),
    [("cpu: 200ms", 50), ("io_wait: 200ms", 45), ("cpu: 40ms, io_wait: 160ms", 45)],
)
def test_worker_is_freed_early_only_if_it_cancels(work: str, busy_ms: int, tmp_path: Path) -> None:
    for reaction, expected_ms, calls in ("cancel", busy_ms, 0), ("finish", 200, 10):
        record = run(
            tmp_path,
            10,
            web=f"work: {{{work}, on_disconnect: {reaction}}}, calls: [{{to: a}}]",
            users="rate: {constant: 1/s}, timeout: 45ms",
        )

        busy_ps = record.resources["web.1/workers"].busy_ps
        assert busy_ps / 10 / MS_PS == pytest.approx(expected_ms, abs=1)
        assert count(record, "a", "requests") == calls


@pytest.mark.parametrize(("parallel", "latency_ms"), [("false", 110), ("true", 50)])
def test_failed_optional_call_costs_its_timeout_and_the_request_goes_on(
    parallel: str, latency_ms: int, tmp_path: Path
) -> None:
    optional = f"{{to: a, optional: true, timeout: 50ms, count: 2, parallel: {parallel}}}"

    record = run(
        tmp_path,
        10,
        web=f"calls: [{optional}, {{to: b, parallel: {parallel}}}]",
        a="work: {io_wait: 100ms}",
        b="work: {io_wait: 10ms}",
        users="rate: {constant: 5/s}",
    )

    assert get_latencies_ms(record) == pytest.approx([latency_ms] * 50, abs=1)
    assert count(record, "web", "fallbacks") == 100


@pytest.mark.parametrize(
    ("calls", "fractions"),
    [
        ("{share: 25%, calls: [{to: a}, {to: b}]}", [0.75, 0, 0, 0.25]),
        ("{share: 50%, calls: [{to: a, share: 50%}, {to: b}]}", [0.5, 0, 0.25, 0.25]),
        ("{share: 50%, calls: [{to: a}, {share: 40%, calls: [{to: b}]}]}", [0.5, 0.3, 0, 0.2]),
        ("{share: 50%, calls: [{to: a}]}, {share: 50%, calls: [{to: b}]}", [0.25] * 4),
    ],
)
@pytest.mark.sample(every=2)
def test_calls_of_a_group_happen_together(
    calls: str, fractions: list[float], tmp_path: Path
) -> None:
    """The latency tells which calls a request made: none, a, b or both."""
    record = run(
        tmp_path,
        4,
        web=f"routes: {{/page: {{calls: [{calls}]}}}}",
        a="work: {io_wait: 10ms}",
        b="work: {io_wait: 20ms}",
        users="rate: 400/s",
    )

    made = np.bincount((get_latencies_ms(record) // 10).astype(int), minlength=4)
    # Three standard errors for 1,600 requests.
    assert made / made.sum() == pytest.approx(fractions, abs=0.0375)
    assert [n == 0 for n in made] == [fraction == 0 for fraction in fractions]


@pytest.mark.full
@pytest.mark.parametrize("seed", range(3))
def test_all_features_together_pass_the_checked_build(seed: int, tmp_path: Path) -> None:
    scenario = load_scenario_text(EVERYTHING, tmp_path)

    fast, checked = (
        simulate(scenario, build_model(scenario), seed, 0, engine=engine)
        for engine in ("fast", "checked")
    )

    assert fast.events == checked.events
    assert count(fast, "web", "throttled_periods") > 0
    for name in fast.resources:
        if name.endswith("/threads"):
            assert fast.resources[name].in_progress >= 0
            assert fast.resources[name].busy_ps == checked.resources[name].busy_ps


@pytest.mark.slow
@pytest.mark.parametrize("rps", [10, 400])
def test_wakeup_cost_follows_the_idle_time_before_a_request(rps: int) -> None:
    """With Poisson arrivals, a request finds the task idle with probability 1 - utilization.

    The idle time is then exponential, and the cost grows linearly over its first 6 ms.
    """
    scenario = loads(f"""
netsim: 1
duration: {4000 // rps}s
nodes: {{a: {{role: manager, cores: 2}}}}
services:
  app: {{ports: ["80:80"], work: {{cpu: 1ms, wakeup_cpu: 2ms, threads: 1}}}}
load: {{users: {{from: outside, to: "app:80", rate: {rps}/s, connection: {{pool: 50}}}}}}
""")
    app = netsim.run(scenario, runs=1, effort="verdict").services["app"]

    cold = (1 - math.exp(-rps * 0.006)) / (rps * 0.006)
    # cost = 1 ms + 2 ms * cold * (1 - rps * cost), apart from about 1% for the sockets.
    expected_s = (0.001 + 0.002 * cold) / (1 + 0.002 * cold * rps)
    assert app.cpu.value / app.rps.value == pytest.approx(expected_s, rel=0.04)
