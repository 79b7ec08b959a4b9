"""Tests a task's worker limit, the order in which workers are reused, and overload."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.jit.interpreted import Interpreter
from netsim.network.build import build_model
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.handlers.application.servers import workers
from netsim.simulation.dataplane.handlers.cpu import threads
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import Operation
from tests.simulation.dataplane.planes import run_to_completion

pytestmark = pytest.mark.slow

#: A proxy on two managers, in front of services with explicit worker limits.
SHOP = """
netsim: 1
duration: 6s
warmup: 1s
runs: 1
nodes:
  manager: {role: manager, count: 2, cores: 4}
  worker: {count: 4, cores: 8}
networks: {frontend: {driver: overlay}, backend: {driver: overlay}}
services:
  traefik:
    mode: global
    ports: ["443:443"]
    networks: [frontend]
    placement: {constraints: [node.role == manager]}
    work: {cpu: 0.3ms}
    calls: [{to: web}]
  web:
    networks: [frontend, backend]
    replicas: 4
    resources: {limits: {cpus: "2"}}
    work: {cpu: 8ms, workers: 8}
    calls: [{to: api, count: 2}]
  api:
    networks: [frontend, backend]
    replicas: 4
    work: {cpu: 5ms, workers: 8}
    calls: [{to: redis, count: 2}, {to: db}]
  db: {networks: [backend], work: {cpu: 1ms, workers: 8}}
  redis: {networks: [backend], work: {cpu: 0.05ms, workers: 8}}
load:
  shoppers: {from: outside, to: "traefik:443", rate: {poisson: 800/s},
    connection: {pool: 200, tls: true}, timeout: 3s}
"""

ONE_POOL = """netsim: 1
duration: 300ms
warmup: 0s
nodes: {m: {role: manager, cores: 2}}
outside: {rtt: 1ms}
networks: {net: {}}
services: {web: {networks: [net], ports: ["80:80"],
  work: {cpu: 0s, io_wait: {exponential: {mean: 10ms}}, workers: 3}}}
load: {users: {from: outside, to: "web:80", rate: {poisson: 200/s}, connection: {pool: 50}}}
"""


def test_default_worker_count_does_not_cause_queueing() -> None:
    """At 800 req/s and 22 ms in the backends, each of two proxies holds 9 requests on average."""
    scenario = loads(SHOP)
    result = netsim.run(scenario)
    workload = result.to_dict()["workloads"]["shoppers"]
    assert workload["errors"] == {}
    assert workload["latency_s"]["p99"]["value"] < 0.065
    proxy = scenario.load["shoppers"].to.name
    assert result.all_resources[f"{proxy}.1/workers"].wait_s["mean"].value == 0


def test_explicit_worker_limit_causes_queueing() -> None:
    scenario = loads(SHOP.replace("{cpu: 0.3ms}", "{cpu: 0.3ms, workers: 8}"))
    workload = netsim.run(scenario).to_dict()["workloads"]["shoppers"]
    # Eight workers that are each held for 22 ms limit a proxy to 360 req/s, so a queue builds up.
    assert workload["latency_s"]["p50"]["value"] > 0.4


def test_most_recently_released_worker_is_reused_first() -> None:
    """Reusing workers in LIFO order keeps the number of threads low and their caches warm."""
    idle: list[int] = []
    taken: list[int] = []

    def wrap_take(original: Callable[..., int]) -> Callable[..., int]:
        def take_idle_worker(run: Any, server_id: int) -> int:
            worker_id = original(run, server_id)
            expected = idle.pop() if idle else len(set(taken)) if len(set(taken)) < 3 else -1
            assert worker_id == expected
            if worker_id >= 0:
                taken.append(worker_id)
            return worker_id

        return take_idle_worker

    def wrap_release(original: Callable[..., None]) -> Callable[..., None]:
        def release_worker(run: Any, server_id: int, worker_id: int) -> None:
            has_waiting_attempt = run.servers[server_id].waiting_attempts.head >= 0
            original(run, server_id, worker_id)
            if not has_waiting_attempt:
                idle.append(worker_id)

        return release_worker

    scenario = loads(ONE_POOL)
    interpreter = Interpreter(
        {workers.take_idle_worker: wrap_take, workers.release_worker: wrap_release}
    )
    run_to_completion(
        DataPlane(Topology(scenario, build_model(scenario), 1, 0), interpreter=interpreter)
    )
    assert set(taken) == {0, 1, 2}
    assert len(taken) > 30


@pytest.mark.parametrize("workers", [1, 100_000])
def test_unused_workers_take_no_memory(workers: int) -> None:
    def count_memory_cells(worker_count: int) -> int:
        scenario = loads(SHOP.replace("workers: 8", f"workers: {worker_count}"))
        return len(DataPlaneMemory(Topology(scenario, build_model(scenario), 1, 0)).cells)

    assert count_memory_cells(workers) == count_memory_cells(8)


#: Clients time out during their TLS handshakes. The replies arrive after the proxy's own calls have
#: reused the rows of those attempts.
OVERLOADED_TLS_PROXY = """netsim: 1
duration: 1500ms
warmup: 0s
nodes: {m: {role: manager, cores: 1}}
outside: {rtt: 4ms}
networks: {net: {}}
services:
  proxy: {networks: [net], ports: ["443:443"], work: {cpu: 2ms, workers: 30},
    calls: [{to: web, timeout: 40ms, retries: 1}]}
  web: {networks: [net], work: {cpu: 4ms, workers: 8}}
load:
  users: {from: outside, to: "proxy:443", rate: {poisson: 150/s},
    connection: {pool: 100, tls: true, requests: 1}, timeout: 12ms}
"""


@pytest.mark.full
def test_late_tls_reply_to_external_client_uses_no_cpu_time() -> None:
    """Only external clients start TLS here, so no task may do client-side TLS work."""
    started_by_opcode = Counter[int]()

    def wrap_start(start_work: Callable[..., Any]) -> Callable[..., Any]:
        def start(run: Any, thread_id: int, cost_ps: int, done: Operation) -> Any:
            started_by_opcode[done[0]] += 1
            return start_work(run, thread_id, cost_ps, done)

        return start

    scenario = loads(OVERLOADED_TLS_PROXY)
    interpreter = Interpreter({threads.start_cpu_work: wrap_start})
    record = run_to_completion(
        DataPlane(Topology(scenario, build_model(scenario), 1, 1), interpreter=interpreter)
    )
    assert record.workloads["users"].outcome_counts_by_start_slice.sum() > 200
    assert started_by_opcode[Event.send_server_hello.opcode] > 100
    assert started_by_opcode[Event.finish_tls_handshake.opcode] == 0


@pytest.mark.full
def test_cpu_limit_throttles_thousands_of_threads_at_once() -> None:
    """All waiting threads wake when a CFS period starts, and the event pool must hold them all."""
    text = """
netsim: 1
duration: 1s
warmup: 100ms
nodes: {m: {role: manager, cores: 4}}
services: {web: {ports: ["80:80"], work: {cpu: 1ms}, resources: {limits: {cpus: 2}}}}
load: {users: {from: outside, to: "web:80", rate: 20000/s}}
"""
    result = netsim.run(loads(text), runs=1, effort="verdict").to_dict()
    assert result["services"]["web"]["cpu"]["value"] == pytest.approx(2, rel=0.001)
    # A worker whose time slice ends in mid-request waits behind thousands until after the run.
    assert 2000 * 2 / 3 < result["workloads"]["users"]["throughput_per_s"]["value"] < 2000
