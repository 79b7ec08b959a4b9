"""How callers take addresses, give up and try again, and what connections meet at limits that programs have.

Sources: RFC 6724 rule 9 as glibc has it; nginx's max_fails and HAProxy's retries; maxConcurrent in moby's resolver; moby#35135; the kernel's
"conntrack: ignore overly delayed tcp packets" (6.1).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import SECOND_PS, load_scenario_text

TEXT = """
netsim: 1
duration: 12s
warmup: 0s
nodes: {m: {role: manager, count: 4, profile: zero.yaml}}
outside: {rtt: 10ms}
networks: {net: {attachable: true}}
services:
  app: {replicas: 3, networks: [net], work: {io_wait: 300ms}, placement: {constraints: [node.hostname != m-1]}}
  proxy: {networks: [net], ports: [{published: 80, target: 80, mode: host}], placement: {constraints: [node.hostname == m-1]}, calls: [{to: CALL}]}
load: {users: {from: outside, to: "proxy:80", rate: {constant: 10/s}, timeout: 30s}}
"""
GONE, ENDED = CommandKind.SANDBOX_REMOVED, CommandKind.TASK_EXITED


def set_up(text: str, folder: Path, changes: Sequence[DataPlaneCommand] = ()) -> DataPlane:
    scenario = load_scenario_text(text, folder)
    found = DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))
    found.apply(changes)
    return found


def asked(
    call: str, folder: Path, what: CommandKind, at_s: float = 4
) -> tuple[RequestLog, Counter[str]]:
    """What users get whose proxy calls three tasks so, one of which goes away."""
    plane = set_up(
        TEXT.replace("CALL", call),
        folder,
        [DataPlaneCommand(what, "app.1", round(at_s * SECOND_PS))],
    )
    log = run_to_completion(plane).workloads["users"].log
    return log, Counter(REQUEST_OUTCOMES[fate] for fate in log.outcome if fate)


def test_an_address_where_a_request_failed_is_left_out(tmp_path: Path) -> None:
    nginx = "tasks.app, discovery: once, timeout: 2s, retries: {try_all_backends: true, retry_on: no-response}, passive_check: {fail_timeout: 3s}"
    log, failed = asked(nginx, tmp_path, GONE)
    assert not failed
    late = log.start_ps[log.finish_ps - log.start_ps > SECOND_PS] / SECOND_PS
    first = late[late < 8]
    assert len(first) == pytest.approx(
        20 / 3 + 1, abs=1.1
    )  # a third of 2 s, and what was in service
    assert first.max() < 6.1
    assert np.all(late[len(first) :] > 10.8)


def test_an_address_where_none_came_about_is_asked_again(tmp_path: Path) -> None:
    haproxy = "tasks.app, discovery: once, retries: {max: 3, backoff: 1s, exponential: false, retry_on: no-connection, same_backend: true}"
    log, failed = asked(haproxy, tmp_path, ENDED)
    assert failed["reset"] == 1
    assert failed["refused"] == pytest.approx(80 / 3, abs=1)
    took = (log.finish_ps - log.start_ps)[
        log.outcome == REQUEST_OUTCOMES.index("refused")
    ] / SECOND_PS
    assert took == pytest.approx(3.02, abs=0.03)


def test_a_dial_has_a_time_of_its_own(tmp_path: Path) -> None:
    log, failed = asked("tasks.app, connect_timeout: 3s, connection: new", tmp_path, GONE)
    assert failed["timeout"] == pytest.approx(80 / 3, abs=8)
    took = (log.finish_ps - log.start_ps)[
        log.outcome == REQUEST_OUTCOMES.index("timeout")
    ] / SECOND_PS
    assert np.median(took) == pytest.approx(3.01, abs=0.02)


def tasks_asked(takes: str, folder: Path) -> Counter[str]:
    plane = set_up(
        TEXT.replace("CALL", f"tasks.app, connection: new, dns: {{address_selection: {takes}}}"),
        folder,
    )
    run_to_completion(plane)
    return Counter(
        {task: plane.get_worker_counters(task)[0] for task in ("app.1", "app.2", "app.3")}
    )


def test_glibc_takes_the_address_most_like_its_own(tmp_path: Path) -> None:
    assert min(tasks_asked("any", tmp_path).values()) > 20
    nearest = tasks_asked("nearest", tmp_path)
    model = build_model(load_scenario_text(TEXT.replace("CALL", "app"), tmp_path))
    number = {
        name: int.from_bytes(map(int, task.addresses["net"].split(".")))
        for name, task in model.tasks.items()
    }
    apart = {name: (number[name] ^ number["proxy.1"]).bit_length() for name in nearest}
    best = {name for name, bits in apart.items() if bits == min(apart.values())}
    assert {name for name, count in nearest.items() if count} == best


def test_one_more_connection_than_a_server_takes_gets_an_error(tmp_path: Path) -> None:
    text = TEXT.replace("CALL", "app, connection: new").replace(
        "{io_wait: 300ms}", "{io_wait: 1s, connections: 2}"
    )
    log = run_to_completion(set_up(text, tmp_path)).workloads["users"].log
    done = np.sum(log.outcome == 0) / 12
    assert done == pytest.approx(
        3 * 2 / 1.2, rel=0.1
    )  # each task takes two of the four that come to it in 1.2 s
    assert set(log.outcome) == {0, REQUEST_OUTCOMES.index("refused")}


def test_a_socket_that_was_there_before_the_service_never_reaches_it(tmp_path: Path) -> None:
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
    record = simulate_with_control_plane(
        DataPlane, scenario, build_model(scenario), 1, 0, keep_requests=True
    )
    assert set(record.workloads["before"].log.outcome) == {REQUEST_OUTCOMES.index("no_backend")}
    assert set(record.workloads["behind"].log.outcome) == {0}


def test_names_outside_wait_for_their_turn(tmp_path: Path) -> None:
    """Of 1,024 queries for one container, each of a second: 1,500 requests a second get 1,024 connections a second."""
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
    log = run_to_completion(set_up(text, tmp_path)).workloads["fetch"].log
    took = (log.finish_ps - log.start_ps) / SECOND_PS
    assert took[0] == pytest.approx(3, abs=0.02)  # the name, the handshake, the answer
    assert took[-1] == pytest.approx(
        3 + 951 / 1500, abs=0.15
    )  # the 2,999th begins 2 s after the 951st


def test_old_kernels_reset_what_comes_late(tmp_path: Path) -> None:
    (tmp_path / "k.yaml").write_text("name: k\nbase: zero\nkernel: {version: VERSION}\n")
    text = """
netsim: 1
duration: 4s
warmup: 0s
nodes: {box: {role: manager, profile: k.yaml}}
outside: {reorder: 0.2%, rtt: 10ms}
containers: {job: {node: box-1}}
load: {fetch: {from: job, to: outside, rate: {constant: 10/s}, response_size: 300kB}}
"""
    reset = {}
    for version in ("5.15", "6.1"):
        (tmp_path / "k.yaml").write_text(f"name: k\nbase: zero\nkernel: {{version: {version}}}\n")
        log = run_to_completion(set_up(text, tmp_path)).workloads["fetch"].log
        reset[version] = np.mean(log.outcome == REQUEST_OUTCOMES.index("reset"))
    packets = 300_000 / 1460
    assert reset["5.15"] == pytest.approx(1 - 0.998**packets, abs=0.2)
    assert reset["6.1"] == 0


def test_a_circle_of_calls_that_nobody_waits_for_ends(tmp_path: Path) -> None:
    text = TEXT.replace("CALL", "app, wait: false").replace(
        "{io_wait: 300ms}", "{io_wait: 1ms}, calls: [{to: proxy, wait: false}]"
    )
    plane = set_up(text.replace("duration: 12s", "duration: 2s"), tmp_path)
    log = run_to_completion(plane).workloads["users"].log
    assert not log.outcome.any()
    assert sum(plane.get_worker_counters(f"app.{k}")[0] for k in (1, 2, 3)) == len(
        log.outcome
    )  # services are two: a call of each request
