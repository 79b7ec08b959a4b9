"""Tests clients' address selection, timeouts and retries, and limits in servers and the kernel.

Sources: RFC 6724 rule 9 as implemented by glibc, nginx's max_fails, HAProxy's retries,
maxConcurrent in moby's resolver, moby#35135, and the Linux 6.1 commit "conntrack: ignore overly
delayed tcp packets".
"""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.run import simulate
from tests.helpers import SECOND_PS, load_scenario_text
from tests.simulation.dataplane.planes import build_plane, run_to_completion

SCENARIO = """
netsim: 1
duration: 12s
warmup: 0s
nodes: {m: {role: manager, count: 4, profile: zero.yaml}}
outside: {rtt: 10ms}
networks: {net: {attachable: true}}
services:
  app: {replicas: 3, networks: [net], work: {io_wait: 300ms},
    placement: {constraints: [node.hostname != m-1]}}
  proxy: {networks: [net], ports: [{published: 80, target: 80, mode: host}],
    placement: {constraints: [node.hostname == m-1]}, calls: [{to: CALL}]}
load: {users: {from: outside, to: "proxy:80", rate: {constant: 10/s}, timeout: 30s}}
"""


def run_with_backend_failure(
    call: str, folder: Path, kind: CommandKind, at_s: float = 4
) -> tuple[RequestLog, Counter[str]]:
    """Apply a command to one of the proxy's three backends, and return the log and the failures."""
    plane = build_plane(
        SCENARIO.replace("CALL", call),
        folder,
        [DataPlaneCommand(kind, "app.1", round(at_s * SECOND_PS))],
    )
    log = run_to_completion(plane).workloads["users"].log
    return log, Counter(REQUEST_OUTCOMES[outcome] for outcome in log.outcome if outcome)


def test_passive_health_check_skips_failed_backend(tmp_path: Path) -> None:
    nginx = (
        "tasks.app, discovery: once, timeout: 2s, passive_check: {fail_timeout: 3s}, "
        "retries: {try_all_backends: true, retry_on: no-response}"
    )
    log, failed = run_with_backend_failure(nginx, tmp_path, CommandKind.SANDBOX_REMOVED)
    assert not failed
    slow_starts_s = log.start_ps[log.finish_ps - log.start_ps > SECOND_PS] / SECOND_PS
    first_wave_s = slow_starts_s[slow_starts_s < 8]
    # A third of the requests during the 2 s timeout, plus the one that was in service.
    assert len(first_wave_s) == pytest.approx(20 / 3 + 1, abs=1.1)
    assert first_wave_s.max() < 6.1
    # The last of them fails after 2 s, and the backend is then skipped for 3 s.
    assert np.all(slow_starts_s[len(first_wave_s) :] > first_wave_s.max() + 2 + 3 - 0.01)


def test_retries_on_same_backend_fail_after_all_backoffs(tmp_path: Path) -> None:
    haproxy = (
        "tasks.app, discovery: once, retries: {max: 3, backoff: 1s, exponential: false, "
        "retry_on: no-connection, same_backend: true}"
    )
    log, failed = run_with_backend_failure(haproxy, tmp_path, CommandKind.TASK_EXITED)
    assert failed["reset"] == 1
    assert failed["refused"] == pytest.approx(80 / 3, abs=1)
    latencies_s = (log.finish_ps - log.start_ps)[
        log.outcome == REQUEST_OUTCOMES.index("refused")
    ] / SECOND_PS
    assert latencies_s == pytest.approx(3.02, abs=0.03)


def test_connect_timeout_ends_attempt_to_unreachable_backend(tmp_path: Path) -> None:
    log, failed = run_with_backend_failure(
        "tasks.app, connect_timeout: 3s, connection: new", tmp_path, CommandKind.SANDBOX_REMOVED
    )
    assert failed["timeout"] == pytest.approx(80 / 3, abs=8)
    latencies_s = (log.finish_ps - log.start_ps)[
        log.outcome == REQUEST_OUTCOMES.index("timeout")
    ] / SECOND_PS
    assert np.median(latencies_s) == pytest.approx(3.01, abs=0.02)


def count_requests_by_task(address_selection: str, folder: Path) -> Counter[str]:
    call = f"tasks.app, connection: new, dns: {{address_selection: {address_selection}}}"
    plane = build_plane(SCENARIO.replace("CALL", call), folder)
    run_to_completion(plane)
    return Counter(
        {task: plane.get_worker_counters(task)[0] for task in ("app.1", "app.2", "app.3")}
    )


def test_glibc_selects_address_with_longest_common_prefix(tmp_path: Path) -> None:
    assert min(count_requests_by_task("any", tmp_path).values()) > 20
    nearest = count_requests_by_task("nearest", tmp_path)
    model = build_model(load_scenario_text(SCENARIO.replace("CALL", "app"), tmp_path))
    addresses = {
        name: int.from_bytes(map(int, task.addresses["net"].split(".")))
        for name, task in model.tasks.items()
    }
    differing_bits = {
        name: (addresses[name] ^ addresses["proxy.1"]).bit_length() for name in nearest
    }
    best = {name for name, bits in differing_bits.items() if bits == min(differing_bits.values())}
    assert {name for name, count in nearest.items() if count} == best


def test_connections_above_server_limit_are_refused(tmp_path: Path) -> None:
    text = SCENARIO.replace("CALL", "app, connection: new").replace(
        "{io_wait: 300ms}", "{io_wait: 1s, connections: 2}"
    )
    log = run_to_completion(build_plane(text, tmp_path)).workloads["users"].log
    completed_per_s = np.sum(log.outcome == 0) / 12
    # Each task accepts two of the four connections that it gets in 1.2 s.
    assert completed_per_s == pytest.approx(3 * 2 / 1.2, rel=0.1)
    assert set(log.outcome) == {0, REQUEST_OUTCOMES.index("refused")}


def test_udp_flow_that_predates_service_never_reaches_it(tmp_path: Path) -> None:
    text = """
netsim: 1
duration: 12s
warmup: 1s
nodes: {box: {role: manager, profile: zero.yaml}}
outside: {clients: 2}
networks: {logs: {}}
services: {collector: {replicas: 0, networks: [logs], ports: ["514:514/udp"]}}
load:
  before: {from: outside, to: "collector:514", rate: {constant: 5/s}, datagram: 300B}
  behind: {from: outside, to: "collector:514", rate: {constant: 5/s}, datagram: 300B, start: 9s}
operations: [{at: 3s, scale: {collector: 1}}]
"""
    scenario = load_scenario_text(text, tmp_path)
    record = simulate(scenario, build_model(scenario), 1, 0, keep_requests=True)
    assert set(record.workloads["before"].log.outcome) == {REQUEST_OUTCOMES.index("no_backend")}
    assert set(record.workloads["behind"].log.outcome) == {0}


@pytest.mark.slow
def test_external_lookups_queue_above_1024_concurrent_queries(tmp_path: Path) -> None:
    """Each query takes 1 s, so only 1,024 of 1,500 requests per second get an address."""
    text = """
netsim: 1
duration: 2s
warmup: 0s
nodes: {box: {role: manager, cores: 64, profile: zero.yaml}}
outside: {rtt: 1s}
networks: {jobs: {}}
services: {crawler: {networks: [jobs]}}
load: {fetch: {from: crawler, to: outside, rate: {constant: 1500/s}, connection: new}}
"""
    log = run_to_completion(build_plane(text, tmp_path)).workloads["fetch"].log
    latencies_s = (log.finish_ps - log.start_ps) / SECOND_PS
    # The lookup, the handshake and the request take one round trip each.
    assert latencies_s[0] == pytest.approx(3, abs=0.02)
    # Query 2,999 starts 2 s after query 951.
    assert latencies_s[-1] == pytest.approx(3 + 951 / 1500, abs=0.15)


def test_late_packets_reset_connections_only_before_linux_6_1(tmp_path: Path) -> None:
    text = """
netsim: 1
duration: 4s
warmup: 0s
nodes: {box: {role: manager, profile: k.yaml}}
outside: {reorder: 0.2%, rtt: 10ms}
containers: {job: {node: box-1}}
load: {fetch: {from: job, to: outside, rate: {constant: 10/s}, response_size: 300kB}}
"""
    reset_fraction = {}
    for version in ("5.15", "6.1"):
        (tmp_path / "k.yaml").write_text(f"name: k\nbase: zero\nkernel: {{version: {version}}}\n")
        log = run_to_completion(build_plane(text, tmp_path)).workloads["fetch"].log
        reset_fraction[version] = np.mean(log.outcome == REQUEST_OUTCOMES.index("reset"))
    packets = 300_000 / 1460
    assert reset_fraction["5.15"] == pytest.approx(1 - 0.998**packets, abs=0.2)
    assert reset_fraction["6.1"] == 0
