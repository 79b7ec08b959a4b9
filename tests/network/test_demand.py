"""Tests of the demand model against hand calculations and against simulated utilizations."""

import math
from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model, build_surviving_model
from netsim.network.demand import Demand, compute_demand
from netsim.network.demand.compute import compute_min_cpus
from netsim.network.demand.pools import estimate_closed_loop_rps
from netsim.network.demand.ranking import find_saturations
from netsim.network.devices.switch import BACKPLANE_RESOURCE_NAME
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
    "SMT": ({"node": "cores: 4, smt: 0.6", "web": "work: {cpu: 40ms}"}, "node-1/cpu", 60),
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
    "blocking queue": (
        QUEUE | {"more": "queues: {jobs: {at: broker, size: 5}}"},
        "db.1/workers",
        20,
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
            "web": "work: {io_wait: 1s, workers: 2, on_disconnect: cancel}",
            "load": "rate: 10/s, timeout: 2s",
        },
        QUEUE | {"more": "queues: {jobs: {at: broker, size: 5, overflow: drop}}"},
        QUEUE
        | {
            "web": "calls: [{publish: jobs, wait: false}]",
            "more": "queues: {jobs: {at: broker, size: 5}}",
        },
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


def compute_utilizations(keys: dict[str, str], **overrides: str) -> dict[str, float]:
    model = build_model(loads(TEMPLATE % (DEFAULTS | keys), overrides=overrides))
    return {each.name: each.utilization for each in compute_demand(model).resources}


@pytest.mark.parametrize(
    ("call", "kind", "expected"),
    [
        ("connection: {pool: 4}", "pool", 0.5 / 4),
        ("connection: {pool: 2, streams: 5, balance: round_robin}", "pool", 0.5 / (2 * 5 * 3)),
        ("connection: {pool: 4}, discovery: 5s", "pool", 0.5 / (4 * 3)),
        ("limit: {concurrency: 7}", "concurrency_limit", 0.5 / 7),
        ("limit: {concurrency: 7, per: backend}, discovery: 5s", "concurrency_limit", 0.5 / 21),
        ("rate_limit: {rate: 20/s}", "rate_limit", 5 / 20),
        # Behind the routing mesh, the sources are the four entry nodes.
        ("rate_limit: {rate: 20/s, per: source}", "rate_limit", 5 / (20 * 4)),
    ],
)
def test_each_caller_has_its_own_pool_and_limits(call: str, kind: str, expected: float) -> None:
    """Each of two callers makes 5 calls per second to three tasks, and 0.5 are in progress."""
    keys = {
        "node": "count: 4",
        "web": f"replicas: 2, calls: [{{to: tasks.db, {call}}}]",
        "db": "replicas: 3, work: {io_wait: 100ms}",
    }

    assert compute_utilizations(keys)[f"web.1/{kind}"] == pytest.approx(expected, rel=0.01)


def test_rate_limit_per_source_behind_a_host_port_applies_to_each_external_client() -> None:
    keys = {"web": "calls: [{to: db, rate_limit: {rate: 20/s, per: source}}]"}
    port = {"services.web.ports": "[{published: 80, target: 80, mode: host}]"}

    used = compute_utilizations(keys | {"more": "outside: {clients: 7}"}, **port)

    assert used["web.1/rate_limit"] == pytest.approx(10 / (20 * 7))


def test_senders_of_a_workload_split_its_pool_and_round_up() -> None:
    inside = "{from: web, to: db, rate: 10/s, connection: {pool: 4}}"

    used = compute_utilizations({"web": "replicas: 3"}, **{"load.users": inside})

    assert used["users/pool"] == pytest.approx(10 * 0.1 / (3 * 2), rel=0.01)


@pytest.mark.parametrize(("scheduler", "shares"), [("wrr", [3 / 5, 2 / 5]), ("rr", [0.5, 0.5])])
def test_only_a_weighted_scheduler_splits_the_load_by_weight(
    scheduler: str, shares: list[float]
) -> None:
    web = f"mode: global, {SLOW}, ipvs: {{scheduler: {scheduler}, weights: cores}}"

    used = compute_utilizations({"web": web}, nodes="{a: {role: manager, cores: 3}, b: {cores: 2}}")

    assert [2 * used[f"web.{k}/workers"] for k in (1, 2)] == pytest.approx(shares, rel=0.01)


def test_workloads_that_peak_at_different_times_count_at_the_busiest_moment() -> None:
    keys = {
        "web": "work: {io_wait: 20ms, workers: 2}",
        "load": "rate: {poisson: [[0s, 30/s], [10s, 0/s]]}",
        "more": '  late: {from: outside, to: "web:80", rate: {poisson: [[0s, 0/s], [10s, 20/s]]}}',
    }

    assert compute_utilizations(keys)["web.1/workers"] == pytest.approx(30 * 0.02 / 2, rel=0.01)


def test_bulk_transfer_has_no_request_rate() -> None:
    keys = {"more": '  copy: {from: outside, to: "web:80", bulk: 1GB}'}

    assert compute_demand(build_model(load(keys))).rps_by_workload == {"users": 10}


@pytest.mark.parametrize(("rate", "low", "high"), [(10, 0.9, 1), (1000, 0, 0.001)])
def test_wakeups_cost_cpu_time_at_light_load_but_not_at_saturation(
    rate: int, low: float, high: float
) -> None:
    """Two tasks are saturated at 1,000 req/s. At 10 req/s, nearly every request finds one idle."""

    def compute(wakeup: str) -> Demand:
        web = f"replicas: 2, work: {{cpu: 2ms, threads: 1, wakeup_cpu: {wakeup}}}"
        return compute_demand(build_model(load({"web": web, "load": f"rate: {rate}/s"})))

    cold, warm = compute("500us"), compute("0s")

    assert low <= (cold.cpus["web"] - warm.cpus["web"]) / (rate * 0.0005) <= high
    assert cold.max_load_factor == warm.max_load_factor


def test_backplane_carries_only_the_traffic_between_nodes() -> None:
    """A third of the callers share the node of db. Overlay frames are a tenth headers."""
    keys = {"node": "count: 3", "web": "mode: global", "more": "fabric: {rate: 100Mbit}"}
    inside = "{from: web, to: db, rate: 15/s, request_size: 100B, response_size: 100kB}"

    used = compute_utilizations(keys, **{"load.users": inside})

    assert used[BACKPLANE_RESOURCE_NAME] == pytest.approx(10 * 0.8 * 1.1 / 100, rel=0.02)


def test_guests_of_a_hypervisor_share_its_nic() -> None:
    """The estimate counts the headers of an overlay, which add a tenth, on every link."""
    keys = {
        "node": "count: 2",
        "load": "rate: 10/s, response_size: 100kB",
        "more": "hypervisors: {big: {cores: 8, nodes: [node-*], nic: {rate: 40Mbit}}}",
    }

    used = compute_utilizations(keys)

    assert used["big/eth0.tx"] == pytest.approx(8 * 1.1 / 40, rel=0.02)


@pytest.mark.parametrize(
    ("fault", "spines"),
    [
        ("switch_down: spine-1", 2),
        ("link_down: a/spine-1", 2),
        ("switch_down: spine-1, for: 1s", 3),
    ],
)
def test_survivors_use_only_the_spines_that_stay_up(fault: str, spines: int) -> None:
    text = f"""netsim: 1
nodes: {{node: {{role: manager, count: 2, labels: {{rack: [a, b]}}}}}}
fabric: {{leaf_spine: {{spines: 3}}}}
containers:
  client: {{node: node-1, networks: [host]}}
  server: {{node: node-2, networks: [host]}}
load: {{users: {{from: client, to: server, rate: 10/s, request_size: 100kB}}}}
faults: [{{at: 1s, {fault}}}]
"""
    model = build_model(loads(text))

    before, after = (
        {each.name: each.utilization for each in compute_demand(swarm).resources}["switch/a.up3"]
        for swarm in (model, build_surviving_model(model, {}))
    )

    assert after / before == pytest.approx(3 / spines)


@pytest.mark.parametrize(("users", "rps"), [(4, 4 / 1.14), (50, 20)])
def test_users_send_no_more_than_the_busiest_resource_serves(users: int, rps: float) -> None:
    model = build_model(load({"web": SLOW, "load": f"users: {users}, think_time: 1s"}))

    assert estimate_closed_loop_rps(model, "users") == pytest.approx(rps, rel=0.01)


def test_saturated_node_names_the_service_whose_tasks_together_use_most_of_it() -> None:
    web = "replicas: 3, work: {cpu: 30ms}, calls: [{to: db}]"
    model = build_model(load({"node": "cores: 2", "web": web, "db": "work: {cpu: 20ms}"}))

    saturation = find_saturations(model, model)["cpu", "node"]

    assert saturation == (pytest.approx(2 / (10 * 0.05), rel=0.01), "node-1/cpu", "web")


def test_links_between_switches_saturate_as_spine_and_wan() -> None:
    """The calls send 8.8 Mbit/s, with headers."""
    keys = {
        "node": "count: 2, labels: {rack: [a, b], site: [east, west]}",
        "web": "placement: {constraints: [node.labels.rack == a]}, "
        "calls: [{to: db, request_size: 100kB}]",
        "load": "rate: 10/s, response_size: 100B",
        "db": "placement: {constraints: [node.labels.rack == b]}",
        "more": "fabric: {leaf_spine: {spines: 2, uplink: 44Mbit}, "
        "wan: {rate: 44Mbit, latency: 1ms}}",
    }
    model = build_model(load(keys))

    found = find_saturations(model, model)

    assert [found["link", x].factor for x in ("wan", "spine")] == pytest.approx([5, 10], rel=0.03)


def test_choice_of_services_bounds_nothing_because_either_can_take_the_calls() -> None:
    keys = {"web": "calls: [{to: [db, spare]}]", "services": "spare: {}"}

    demand = compute_demand(build_model(load(keys)))

    assert not {each.name for each in demand.limiting} & {"db.1/workers"}


def test_cpu_time_before_a_cancellation_still_bounds_the_load() -> None:
    keys = {
        "web": "work: {cpu: 100ms, on_disconnect: cancel}",
        "load": "rate: 9/s, timeout: 2s",
    }

    assert get_max_rps(compute_demand(build_model(load(keys)))) == pytest.approx(8 / 0.1)


def test_burstable_nic_counts_with_its_baseline() -> None:
    nic = "nic: {rate: 1Gbit, burst: {baseline: 40Mbit, credit: 1GB}}"

    used = compute_utilizations({"node": nic, "load": "rate: 10/s, response_size: 100kB"})

    assert used["node-1/eth0.tx"] == pytest.approx(8 * 1.1 / 40, rel=0.02)


def test_wan_delay_counts_the_crossings_in_both_directions() -> None:
    """Both services have a third of their tasks at the far site, so 4 of 9 calls cross the WAN."""
    keys = {
        "node": "count: 3, labels: {site: [near, near, far]}",
        "web": "mode: global",
        "db": "mode: global",
        "more": "fabric: {wan: {rate: 1Gbit, latency: 45ms}}",
    }
    inside = {"load.users": "{from: web, to: db, rate: 10/s, connection: {pool: 9}}"}

    demand = compute_demand(build_model(loads(TEMPLATE % (DEFAULTS | keys), overrides=inside)))

    assert demand.response_time_s["users"] == pytest.approx(4 / 9 * 2 * 0.045, rel=0.02)


def test_response_time_weighs_each_route_by_its_share() -> None:
    keys = {"db": "routes: {/a: {share: 25%, work: {io_wait: 2s}}, /b: {work: {io_wait: 6s}}}"}
    inside = {"load.users": "{from: web, to: db, rate: 2/s}"}

    demand = compute_demand(build_model(loads(TEMPLATE % (DEFAULTS | keys), overrides=inside)))

    assert demand.response_time_s["users"] == pytest.approx(0.25 * 2 + 0.75 * 6, abs=0.01)


@pytest.mark.parametrize(
    ("call", "overflow", "worker_cpus"),
    [("", "block", 0.6), ("", "drop", 0), ("wait: false", "block", 0)],
)
def test_consumer_needs_cpus_only_for_the_messages_that_cannot_be_dropped(
    call: str, overflow: str, worker_cpus: float
) -> None:
    keys = {
        "web": f"work: {{cpu: 5ms}}, calls: [{{publish: jobs, {call}}}]",
        "services": "broker: {}\n  worker: {consume: jobs, work: {cpu: 20ms}}",
        "more": f"queues: {{jobs: {{at: broker, size: 9, overflow: {overflow}}}}}",
    }

    cpus = compute_min_cpus(load(keys), {"users": 30})

    assert (cpus["web"], cpus.get("worker", 0)) == pytest.approx((0.15, worker_cpus))


def test_tls_adds_a_round_trip_to_each_new_connection() -> None:
    far = "outside: {rtt: 800ms}"
    plain, secure = (
        compute_demand(build_model(load({"load": f"rate: 9/s, connection: {x}", "more": far})))
        for x in ("{requests: 1}", "{requests: 1, tls: true}")
    )

    extra_s = secure.response_time_s["users"] - plain.response_time_s["users"]

    assert extra_s == pytest.approx(0.8, abs=0.005)
