"""Workers of a task: a limit where somebody wrote one, and who of them is taken next."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Any

import pytest

import netsim
from netsim.analysis.loading import loads
from netsim.core.jit.interpreted import Interpreter
from netsim.network.build import build_model
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.handlers import cpu
from netsim.simulation.dataplane.handlers import server as service
from netsim.simulation.dataplane.handlers.opcodes import Opcode
from netsim.simulation.dataplane.memory import DataPlaneMemory
from netsim.simulation.dataplane.setup.topology import Topology

#: A proxy on two managers, before services whose workers are written.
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
  shoppers: {from: outside, to: "traefik:443", rate: {poisson: 800/s}, connection: {pool: 200, tls: true}, timeout: 3s}
"""

ONE_POOL = """netsim: 1
duration: 300ms
warmup: 0s
nodes: {m: {role: manager, cores: 2}}
outside: {rtt: 1ms}
networks: {net: {}}
services: {web: {networks: [net], ports: ["80:80"], work: {cpu: 0s, io_wait: {exponential: {mean: 10ms}}, workers: 3}}}
load: {users: {from: outside, to: "web:80", rate: {poisson: 200/s}, connection: {pool: 50}}}
"""


def test_a_limit_that_nobody_wrote_does_not_limit() -> None:
    """800/s that wait 22 ms for what is behind two proxies are 9 at each in the mean."""
    found = netsim.run(loads(SHOP)).to_dict()["workloads"]["shoppers"]
    assert found["errors"] == {}
    assert 0.050 < found["latency_s"]["p99"]["value"] < 0.065


def test_a_limit_that_somebody_wrote_does() -> None:
    scenario = loads(SHOP.replace("{cpu: 0.3ms}", "{cpu: 0.3ms, workers: 8}"))
    found = netsim.run(scenario).to_dict()["workloads"]["shoppers"]
    assert (
        found["latency_s"]["p50"]["value"] > 0.4
    )  # 8 in 22 ms are 360/s at each: a row grows before them


def test_the_last_one_that_was_free_is_taken_first_then_a_new_one() -> None:
    """So few threads are used, whose cores' caches are warm."""
    free: list[int] = []
    taken: list[int] = []

    def taking(written: Callable[..., int]) -> Callable[..., int]:
        def free_worker(run: Any, server: int) -> int:
            worker = written(run, server)
            expected = free.pop() if free else len(set(taken)) if len(set(taken)) < 3 else -1
            assert worker == expected
            taken.append(worker) if worker >= 0 else None
            return worker

        return free_worker

    def releasing(written: Callable[..., None]) -> Callable[..., None]:
        def release_worker(run: Any, server: int, worker: int) -> None:
            waiting = run.servers[server].waiting_attempts.head >= 0
            written(run, server, worker)
            if not waiting:
                free.append(worker)

        return release_worker

    scenario = loads(ONE_POOL)
    plain = Interpreter({service.take_idle_worker: taking, service.release_worker: releasing})
    run_to_completion(DataPlane(Topology(scenario, build_model(scenario), 1, 0), interpreter=plain))
    assert set(taken) == {0, 1, 2}
    assert len(taken) > 30


@pytest.mark.parametrize("workers", [1, 100_000])
def test_workers_that_nobody_needs_take_no_memory(workers: int) -> None:
    def cells(many: int) -> int:
        scenario = loads(SHOP.replace("workers: 8", f"workers: {many}"))
        return len(DataPlaneMemory(Topology(scenario, build_model(scenario), 1, 0)).cells)

    assert cells(workers) == cells(8)


#: A proxy and what it calls, both too slow: clients give up in the middle of their handshakes, whose answers still come, when a call
#: has their place already.
HASTE = """netsim: 1
duration: 1500ms
warmup: 0s
nodes: {m: {role: manager, cores: 1}}
outside: {rtt: 4ms}
networks: {net: {}}
services:
  proxy: {networks: [net], ports: ["443:443"], work: {cpu: 2ms, workers: 30}, calls: [{to: web, timeout: 40ms, retries: 1}]}
  web: {networks: [net], work: {cpu: 4ms, workers: 8}}
load:
  users: {from: outside, to: "proxy:443", rate: {poisson: 150/s}, connection: {pool: 100, tls: true, requests: 1}, timeout: 12ms}
"""


def test_a_late_answer_to_the_world_outside_costs_nobody_here_time() -> None:
    """Of all that speak TLS here, only tasks compute: what comes for a request that is over is not its successor's."""
    begun = Counter[int]()

    def watched(start_work: Callable[..., Any]) -> Callable[..., Any]:
        def start(run: Any, thread_id: int, cost: int, kind: int, *rest: int) -> Any:
            begun[kind] += 1
            return start_work(run, thread_id, cost, kind, *rest)

        return start

    scenario = loads(HASTE)
    plain = Interpreter({cpu.start_cpu_work: watched})
    record = run_to_completion(
        DataPlane(Topology(scenario, build_model(scenario), 1, 1), interpreter=plain)
    )
    assert record.workloads["users"].outcome_counts.sum() > 200
    assert begun[Opcode.SERVER_TLS_DONE] > 100
    assert begun[Opcode.CLIENT_TLS_DONE] == 0


def test_a_limit_holds_back_thousands_of_threads_at_once() -> None:
    """20,000 requests of 1 ms a second on 2 cores: all that wait wake as a period begins, and sleep together when its time is used up. Each has
    an event then, for which there was no room once."""
    text = """
netsim: 1
duration: 1s
warmup: 100ms
nodes: {m: {role: manager, cores: 4}}
services: {web: {ports: ["80:80"], work: {cpu: 1ms}, resources: {limits: {cpus: 2}}}}
load: {users: {from: outside, to: "web:80", rate: 20000/s}}
"""
    found = netsim.run(loads(text), runs=1, advice="none").to_dict()["workloads"]["users"]
    assert found["throughput_per_s"]["value"] == pytest.approx(2000, rel=0.1)
