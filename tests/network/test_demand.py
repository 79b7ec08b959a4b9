"""Tests of the demand model against hand calculations and against simulated utilizations."""

import math
from pathlib import Path

import pytest

import netsim
from netsim.analysis.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.demand import Demand, compute_demand
from netsim.scenario.load_factor import scale_scenario_load
from tests.analysis.experiments import hold
from tools.examples import EXAMPLE_FILES

TEMPLATE = """netsim: 1
nodes: {node: {role: manager, %(node)s}}
services:
  web: {ports: ["80:80"], %(web)s}
  db: {%(db)s}
  %(services)s
load:
  users: {from: outside, to: "web:80", %(load)s}
%(more)s
"""
SLOW = "work: {io_wait: 100ms, workers: 2}"
DEFAULTS = {
    "node": "cores: 8",
    "web": "",
    "db": SLOW,
    "services": "",
    "load": "rate: 10/s",
    "more": "",
}
QUEUE = {
    "web": "calls: [{publish: jobs}]",
    "services": "broker: {}\n  worker: {consume: jobs, calls: [{to: db}]}",
    "more": "queues: {jobs: {at: broker}}",
}
WIDE_DB = {"db": "work: {io_wait: 100ms}"}
POOLED = "{to: db, connection: {pool: 4}}"
#: 262,144 conntrack entries, each held for 120 s.
CONNTRACK_RPS = 262_144 / 120
#: The keys, the resource that limits the load, and the limit in req/s.
EXACT = {
    "workers": ({"web": "work: {io_wait: 20ms, workers: 1}"}, "web.1/workers", 50),
    "cores": ({"web": "work: {cpu: 100ms}"}, "node-1/cpu", 80),
    "threads": ({"web": "replicas: 2, work: {cpu: 50ms, threads: 1}"}, "web.1/threads", 40),
    "CPU limit": (
        {"web": "work: {cpu: 10ms}, resources: {limits: {cpus: 0.5}}"},
        "web.1/cpu_limit",
        50,
    ),
    "two services on a node": (
        {"web": "work: {cpu: 60ms}, calls: [{to: db}]", "db": "work: {cpu: 40ms}"},
        "node-1/cpu",
        80,
    ),
    "routes": (
        {"web": SLOW + ", routes: {/a: {share: 75%, work: {io_wait: 20ms}}, /b: {}}"},
        "web.1/workers",
        50,
    ),
    "share and count": ({"web": "calls: [{to: db, share: 10%, count: 4}]"}, "db.1/workers", 50),
    "sequential calls": (
        WIDE_DB | {"web": "work: {workers: 6}, calls: [{to: db, count: 3}]"},
        "web.1/workers",
        20,
    ),
    "parallel calls": (
        WIDE_DB | {"web": "work: {workers: 6}, calls: [{to: db, count: 3, parallel: true}]"},
        "web.1/workers",
        60,
    ),
    "non-blocking": (
        {"web": "work: {workers: 1, blocking: false}, calls: [{to: db}]"},
        "db.1/workers",
        20,
    ),
    "shared pool": (WIDE_DB | {"web": f"calls: [{POOLED}, {POOLED}]"}, "web.1/pool", 20),
    "asynchronous call": (
        {"web": "work: {workers: 1}, calls: [{to: db, wait: false}]"},
        "db.1/workers",
        20,
    ),
    "behind a queue": (QUEUE, "db.1/workers", 20),
    "slow requests": ({"web": "work: {io_wait: 10s, workers: 8000}"}, "web.1/workers", 800),
    "closed loop": (
        {"web": "work: {io_wait: 20ms, workers: 4}", "load": "users: 50, think_time: 1s"},
        "web.1/workers",
        200,
    ),
    "burstable": (
        {"node": "cores: 2, cpu_baseline: 20%", "web": "work: {cpu: 10ms}"},
        "node-1/cpu_credits",
        40,
    ),
    "conntrack": ({}, "node-1/conntrack", CONNTRACK_RPS),
}


def load(keys: dict[str, str]) -> netsim.Scenario:
    return loads(TEMPLATE % (DEFAULTS | keys))


def get_max_rps(demand: Demand) -> float:
    return demand.max_load_factor * demand.rps_by_workload["users"]


@pytest.mark.parametrize(("keys", "resource", "rps"), EXACT.values(), ids=EXACT)
def test_bound_is_exact_for_one_bottleneck(keys: dict[str, str], resource: str, rps: float) -> None:
    demand = compute_demand(build_model(load(keys)))

    assert get_max_rps(demand) == pytest.approx(rps)
    assert demand.limiting[0].name == demand.resources[0].name == resource
    # The expected value adds the kernel's work, which is far below 1% of these service times.
    assert demand.resources[0].utilization == pytest.approx(1 / demand.max_load_factor, rel=0.01)


def test_proxy_that_cancels_requests_does_not_hide_the_bound_behind_it() -> None:
    def compute(software: str) -> float:
        keys = {"web": f"{software}calls: [{{to: db}}]", "load": "rate: 10/s, timeout: 2s"}
        return compute_demand(build_model(load(keys))).max_load_factor

    assert compute("software: traefik, ") == pytest.approx(compute(""))


@pytest.mark.parametrize(
    "keys",
    [
        {"web": "calls: [{to: db, optional: true, timeout: 50ms}]"},
        {"web": "calls: [{to: db, wait: false, timeout: 50ms}]"},
        {
            "web": "work: {io_wait: 1s, workers: 2, cancel_on_disconnect: true}",
            "load": "rate: 10/s, timeout: 2s",
        },
        QUEUE | {"more": "queues: {jobs: {at: broker, size: 5, overflow: drop}}"},
        QUEUE | {"services": QUEUE["services"] + "\n  other: {consume: jobs}"},
    ],
)
def test_avoidable_work_is_expected_but_bounds_nothing(keys: dict[str, str]) -> None:
    demand = compute_demand(build_model(load(keys)))

    assert demand.resources[0].kind == "workers"
    assert get_max_rps(demand) == pytest.approx(CONNTRACK_RPS)


def test_bound_lets_a_balancer_avoid_the_busier_node() -> None:
    keys = {"node": "count: 2, cores: 1", "web": "replicas: 3, work: {cpu: 30ms}"}

    demand = compute_demand(build_model(load(keys)))

    assert demand.resources[0].utilization == pytest.approx(10 * 0.03 * 2 / 3, rel=0.01)
    assert get_max_rps(demand) == pytest.approx(2 / 0.03)


def test_closed_loop_rate_includes_the_response_time() -> None:
    demand = compute_demand(build_model(load({"web": SLOW, "load": "users: 8, think_time: 260ms"})))

    # Connecting and asking take one round trip of 20 ms each.
    assert demand.response_time_s["users"] == pytest.approx(0.14, rel=0.01)
    assert demand.rps_by_workload["users"] == pytest.approx(8 / 0.4, rel=0.01)


def test_swarm_without_requests_has_no_bound() -> None:
    demand = compute_demand(build_model(netsim.load(EXAMPLE_FILES["websockets"])))

    assert demand.max_load_factor == math.inf


@pytest.mark.slow
@pytest.mark.parametrize(
    "keys",
    [
        *(EXACT[name][0] for name in ("threads", "CPU limit", "parallel calls", "shared pool")),
        {"node": "cores: 4, smt: 0.6", "web": "work: {cpu: 40ms}"},
        {
            "node": "nic: {rate: 10Mbit}",
            "load": "rate: 10/s, response_size: 20kB, connection: {pool: 24}",
        },
    ],
)
def test_saturated_throughput_is_just_below_the_bound(keys: dict[str, str]) -> None:
    users = (DEFAULTS | keys)["load"].replace("rate: 10/s", "users: 24")
    scenario = load(keys | {"load": users})

    served = netsim.run(scenario, runs=1).workload_metrics["users"].throughput_per_s.value

    # Requests that straddle the ends of the run can add 1%. Headers and ACKs take up to 5%.
    assert 0.95 < served / get_max_rps(compute_demand(build_model(scenario))) < 1.01


@pytest.mark.slow
@pytest.mark.parametrize(("mode", "addresses"), [("vip", 1), ("dnsrr", 3)])
def test_each_destination_address_has_its_own_ports(
    tmp_path: Path, mode: str, addresses: int
) -> None:
    profile = tmp_path / "ports.yaml"
    profile.write_text(
        "name: few\nbase: stock\nkernel: {ip_local_port_first: 60000, ip_local_port_last: 60599}"
    )
    keys = {
        "node": f"profile: {profile}",
        "web": "calls: [{to: db, connection: new}]",
        "db": f"replicas: 3, endpoint_mode: {mode}",
    }
    scenario = load(keys | {"more": "duration: 150s"})

    factor = compute_demand(build_model(scenario)).max_load_factor
    below, above = (
        netsim.run(scale_scenario_load(scenario, x * factor), runs=1) for x in (0.8, 1.2)
    )

    assert 10 * factor == pytest.approx(addresses * 600 / 60)
    assert (below.status, below.workload_metrics["users"].failed) == ("pass", 0)
    assert above.workload_metrics["users"].failed > 0


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["web-shop", "two-sites", "single-host-bridge", "keepalived", "quickstart"]
)
def test_expected_utilization_matches_the_simulation(name: str) -> None:
    scenario = hold(netsim.load(EXAMPLE_FILES[name])).loaded
    scenario = scenario.model_copy(update={"duration": 15 * PS_PER_S, "thresholds": ()})
    expected = compute_demand(build_model(scenario)).resources

    measured = netsim.run(scenario, runs=1).resource_metrics

    # In the quick start, workers and connections are also held while requests queue for the CPU.
    for kind in ("cpu", "nic_tx", "switch", *(() if name == "quickstart" else ("workers", "pool"))):
        rows = [each for each in expected if each.kind == kind and each.name in measured]
        total = sum(measured[each.name].utilization.value for each in rows)
        # 3,000 requests leave up to 5% of noise, and the model omits ACKs and short waits.
        # Ports to nodes also carry the clients' ACKs, but not the responses that they belong to.
        error = 0.15 if kind == "switch" else 0.1
        assert sum(each.utilization for each in rows) == pytest.approx(total, rel=error), kind


def test_call_waits_for_the_wan_only_as_often_as_it_crosses_it() -> None:
    """Half of the calls go to the other site, which is 20 ms away in each direction."""
    text = """netsim: 1
nodes: {node: {role: manager, count: 2, labels: {site: [near, far]}}}
fabric: {wan: {rate: 1Gbit, latency: 20ms}}
services:
  web: {placement: {constraints: [node.labels.site == near]}}
  db: {replicas: 2}
load: {users: {from: web, to: db, rate: 10/s, connection: {pool: 10}}}
"""

    demand = compute_demand(build_model(loads(text)))

    assert demand.response_time_s["users"] == pytest.approx(0.02, rel=0.05)
