"""Small simulated results of every kind that a report must handle. Each is simulated once."""

from __future__ import annotations

from functools import cache

from netsim.analysis.inputs.loading import loads
from netsim.analysis.run import run
from netsim.results.result import ResultData
from tests.answers import share

_CLUSTER = """
netsim: 1
name: shop
duration: 6s
warmup: 1s
runs: 2
nodes:
  manager: {role: manager, cores: 2, price: 0.05/h}
  worker: {count: 3, cores: 1, price: 0.1/h}
networks: {shop: {driver: overlay}}
services:
  web:
    replicas: 3
    networks: [shop]
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 8ms}}, workers: 4}
    calls: [{to: db}]
  db:
    networks: [shop]
    placement: {constraints: [node.role == manager]}
    work: {cpu: 1ms}
"""
_LOAD = 'load: {users: {from: outside, to: "web:80", rate: {poisson: 250/s}, timeout: 1s}}\n'
_THRESHOLDS = "thresholds: [users.latency.p99 < 300ms, users.errors < 1%]\n"
_CRASH = "faults: [{at: 2s, crash: worker-1}]\n"

#: The scenario and the effort of each kind of result.
_SCENARIOS = {
    "steady": (_CLUSTER + _LOAD + _THRESHOLDS, "quick"),
    "fault": (_CLUSTER + _LOAD + _THRESHOLDS + _CRASH, "verdict"),
    "verdict_only": (_CLUSTER + _LOAD, "verdict"),
    "no_load": (_CLUSTER.replace("duration: 6s", "duration: 40s") + _CRASH, "verdict"),
    "no_responses": (_CLUSTER.replace("cpu: 1ms", "io_wait: 1h") + _LOAD, "quick"),
    "bulk": (_CLUSTER + "load: {backup: {from: web, to: db, bulk: 2MiB}}\n", "verdict"),
    "udp": (
        _CLUSTER + "load: {metrics: {from: web, to: db, datagram: 300B, rate: {poisson: 99/s}}}\n",
        "verdict",
    ),
    "busy": (_CLUSTER + _LOAD + "thresholds: [bottleneck.utilization < 80%]\n", "quick"),
    "large": (
        _CLUSTER.replace("count: 3", "count: 999").replace("runs: 2", "runs: 1")
        + _LOAD
        + "swarm: {default_addr_pool_mask_length: 20}\n",
        "verdict",
    ),
}
QUICK_KINDS = [kind for kind in _SCENARIOS if kind not in ("busy", "large")]


@cache
def simulate(kind: str) -> ResultData:
    """Return the result of one of `QUICK_KINDS`, or of "large", which has 1,000 nodes."""
    text, effort = _SCENARIOS[kind]
    return share(f"shop-{kind}", lambda: run(loads(text, "shop.yaml"), effort=effort))
