"""The load on resources, nodes, zones and network devices, on made-up counters."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from netsim.core.stats.intervals import Estimate
from netsim.network.demand import compute_demand
from netsim.network.model.cpu_load import CpuLoad
from netsim.network.model.entities import Model, PlacedService
from netsim.results.metrics.bottleneck import find_bottleneck
from netsim.results.metrics.burst_credit import compute_nic_burst_credit_metrics
from netsim.results.metrics.failure_domains import compute_failure_domain_metrics
from netsim.results.metrics.network import compute_network_metrics
from netsim.results.metrics.node_groups import compute_node_group_metrics, explain_busiest_nodes
from netsim.results.metrics.placement import measure_final_placement, measure_imbalance
from netsim.results.metrics.resources import Fullest, ResourceStatistics, list_resource_names
from netsim.results.metrics.samples import collect_per_run_values_by_metric
from netsim.results.records.network import (
    BackendCounters,
    DeviceTotals,
    NetworkRecord,
    TableCounters,
)
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import EndpointRecord, ResourceRecord, RunRecord, TaskRecord
from netsim.results.schema.base import ResultModel
from netsim.results.schema.resources import Bottleneck, NodeMetrics
from tests.results.made_up import (
    S,
    get_ends,
    make_busy_run,
    make_event,
    make_metrics,
    make_model,
    make_resource,
    make_run,
    near,
    to_ps,
)

RACKS = {
    "nodes": (
        "{node: {role: manager, count: 4, cores: 2, labels: {rack: [a, a, b, b], site: [x, x,"
        " y, y]}}}"
    ),
    "services": "{web: {replicas: 4, ports: ['80:80']}, agent: {mode: global}}",
    "fabric": (
        "{leaf_spine: {label: rack, spines: 2, uplink: 1Gbit}, wan: {label: site,"
        " latency: 1ms, rate: 1Gbit}}"
    ),
}


def measure(*runs: Sequence[ResourceRecord], **fields: Any) -> ResourceStatistics:
    return ResourceStatistics([make_run(None, *each, **fields) for each in runs])


def make_pools(jobs: int, **utilizations: Any) -> list[ResourceRecord]:
    return [make_resource(name, "workers", x, waits=jobs) for name, x in utilizations.items()]


def test_table_returns_the_records_that_it_was_made_from() -> None:
    records = {
        "a": ResourceRecord(
            "a", "cpu", "n", 1, 2, 3, 4, {0: 1, 7: 3}, 5, 6, 7, 8, 9, 10, 11, 12, [1, 1]
        ),
        "b": ResourceRecord("b", "nic_tx", "n", 1, 30, wait_histogram={9: 1}),
        "c": ResourceRecord(
            "c", "cpu", "n", 1, 400, wait_histogram={2: 5}, busy_by_slice_ps=[0, 400]
        ),
    }

    table = ResourceTable.from_records(records)

    assert dict(table) == records
    assert dict(table.without({"b"})) == {x: records[x] for x in "ac"}
    assert table.without({"d"}) is table is ResourceTable.from_records(table)
    assert table.sum_cpu_busy_ps() == {"n": 402}


def test_node_has_the_total_of_its_cpus() -> None:
    def make_cpu(name: str, utilization: float, waits: dict[int, int]) -> ResourceRecord:
        return make_resource(
            name,
            "cpu",
            utilization,
            waits=sum(waits.values()),
            wait_sum_ps=S,
            wait_histogram=waits,
            drops=1,
        )

    cpus = [
        make_cpu("n/cpu0", 0.8, {0: 97, 100: 2}),
        make_cpu("n/cpu1", 0.2, {50: 101}),
        make_cpu("m/cpu0", 0.1, {120: 100}),
    ]

    found = measure(cpus, cpus)

    total = found["n/cpu"]
    assert list(found) == ["n/cpu0", "n/cpu", "n/cpu1", "m/cpu", "m/cpu0"]
    assert (total.kind, total.node, total.utilization.value, total.drops) == (
        "node_cpu",
        "n",
        0.5,
        4,
    )
    assert (total.wait_s["mean"].value, total.wait_s["p99"].value) == (0.01, 50 / S)
    assert [found[x].wait_s["p99"].value for x in ("n/cpu0", "m/cpu0")] == [None, 120 / S]
    assert (
        found.count_drops("n/cpu"),
        found.count_drops("gone"),
        found.get_utilization("gone"),
    ) == (4, 0, 0)
    assert found.build_resources_csv_columns()["wait_s_p99"] == [
        None,
        50 / S,
        50 / S,
        120 / S,
        120 / S,
    ]


def test_resource_is_idle_in_runs_that_lack_it_and_never_above_full() -> None:
    late = make_resource("b", "threads", 1.2, node="n", waits=2, wait_sum_ps=S, drops=3)

    found = measure(make_pools(0, a=0.1), [late, *make_pools(0, a=0.3)])

    assert found.get_per_run_metric_values("b") == {
        "utilization": [0, 1],
        "wait_s.mean": [None, 0.5],
        "drops": [0, 3],
    }
    assert get_ends(found["b"].utilization) == (0.5, 0, 1)
    assert (found.get_kind("b"), found["b"].node, found.list_by_kind("threads"), len(found)) == (
        "threads",
        "n",
        ["b"],
        2,
    )
    assert [(path, count) for path, _, count in found.group_missing_estimates_by_reason()] == [
        ("wait_s.mean", 1),
        ("wait_s.p99", 1),
    ]


def test_single_run_has_a_utilization_interval_from_twenty_batches() -> None:
    """Twenty values that are 0.1 from their mean give a half-width of 0.1 * t(19) / sqrt(19)."""
    untimed = make_resource("b", "workers", 0.5, busy_by_slice_ps=[])

    found = measure([make_resource("a", "workers", [0.4, 0.6] * 10, servers=4), untimed])

    assert get_ends(found["a"].utilization) == near((0.5, 0.5 - 0.0480173, 0.5 + 0.0480173))
    assert get_ends(found["b"].utilization) == (0.5, None, None)
    brief = ResourceStatistics(
        [make_run(None, *make_pools(0, a=x)) for x in (0.2, 0.4)], brief=True
    )
    assert get_ends(brief["a"].utilization) == (near(0.3), None, None)


def test_limits_of_tasks_that_serve_requests_are_resources() -> None:
    tasks = {
        "a": TaskRecord(1, 25 * S, 0.5, 0.3),
        "b": TaskRecord(1, 90 * S, 0.5, 1.5),
        "idle": TaskRecord(0, 25 * S, 0.5, 0.3),
        "free": TaskRecord(1, 25 * S, None, 0),
        "gone": TaskRecord(1, S, 1, 1),
    }
    workers = [make_resource(f"{x}/workers", "workers", 0, node="n") for x in tasks if x != "gone"]

    found = measure(workers, endpoints={"web": EndpointRecord(0, {}, tasks)})

    assert {x: found.get_utilization(x) for x in found.list_by_kind("cpu_limit", "pool")} == {
        "a/cpu_limit": 0.5,
        "a/pool": 0.3,
        "b/cpu_limit": 1,
        "b/pool": 1,
    }
    assert (found["a/pool"].node, found["a/pool"].drops) == ("n", 0)


def test_busiest_resource_is_found_in_each_run_and_period() -> None:
    found = measure(make_pools(0, a=[0.8, 0.2], b=0.3), make_pools(0, a=0.1, b=0.7))

    busiest = found.measure_busiest(["a", "b", "gone"])

    assert (busiest.name, busiest.samples, busiest.mean, busiest.tied) == (
        "b",
        [0.5, 0.7],
        0.6,
        ("a", "b"),
    )
    assert found.measure_busiest(["a"], [(0, 50 * S)] * 2).samples == near([0.8, 0.1])
    assert found.measure_busiest(["a"], [(48 * S + 1, 52 * S - 1)] * 2).samples == near([0.5, 0.1])
    assert found.measure_busiest(["a"]).tied == ()
    assert found.measure_busiest(["gone"]) == ("gone", [0, 0], Estimate(), ())


def test_whole_run_includes_the_work_of_an_incomplete_last_slice() -> None:
    pool = make_resource("a", "workers", 0.5, busy_by_slice_ps=[10 * S, 40 * S])
    found = measure([pool], slice_ps=60 * S)

    assert found.measure_busiest(["a"], [(0, 100 * S)]).samples == near([0.5])
    assert found.measure_busiest(["a"], [(0, 60 * S)]).samples == near([10 / 60])


def test_fullest_resource_of_a_run_needs_enough_jobs_to_be_more_than_chance() -> None:
    def find(jobs: int, second: Any = 0.6, since_s: int = 0) -> Fullest:
        found = measure(make_pools(jobs, a=0.62, b=0.58), make_pools(jobs, a=0.57, b=second))
        return found.find_fullest(["a", "b"], since_s * S, 100 * S)

    assert find(2500) == ("a", [0.62, 0.6], [0, 0])
    assert find(249).samples == [0.62, 0.57]
    assert find(498, since_s=50).samples == near([0.62, 0.57])
    # Choosing in one half and measuring in the other gives (0.57 + 0.5) / 2 for b.
    assert find(250).samples == near([0.62, 0.6])
    assert find(250, [0.7, 0.5]).samples == near([0.62, 0.57])
    assert find(2499, [0.65, 0.55]).samples == near([0.62, (0.6 + (0.57 + 0.55) / 2) / 2])
    assert measure([]).find_fullest([], 0, S) is None


def test_hot_spot_exceeds_the_other_runs_by_three_deviations() -> None:
    """The work of 200 jobs varies by a tenth."""

    def find(usual: float) -> Fullest:
        runs = [make_pools(200, steady=0.9, hot=x) for x in (usual, usual, 1)]
        return measure(*runs).find_fullest(["steady", "hot"], 0, 100 * S)

    assert find(0.69) == ("hot", [0.9, 0.9, 1], [0, 0, 1])
    assert find(0.71) == ("steady", [0.9] * 3, [0] * 3)


def test_saturated_hardware_is_the_bottleneck_and_not_the_pool_before_it() -> None:
    def find(cpu: float, *periods_ps: tuple[int, int], **sections: str) -> Bottleneck:
        resources = measure(
            [make_resource("node-1/cpu0", "cpu", cpu), *make_pools(0, pool=cpu + 0.01)]
        )
        return find_bottleneck(make_model(**sections), resources, periods_ps)

    with_smt = find(0.98, nodes="{node: {role: manager, count: 2, cores: 2, smt: 0.6}}")

    assert [find(0.97).resource, find(0.98).resource] == ["pool", "node-1/cpu"]
    assert (
        find(0.24).headroom.value,
        find(0.24).period_s,
        find(0.24, (5 * S, 35 * S)).period_s,
    ) == (3, None, 30)
    assert 0 < with_smt.headroom.value < find(0.98).headroom.value


def test_headroom_has_no_interval_if_the_resource_may_be_idle() -> None:
    found = find_bottleneck(make_model(), measure(make_pools(0, a=0.1), make_pools(0, a=0.3)))

    assert get_ends(found.headroom) == (4, None, None)


def test_model_names_its_resources() -> None:
    services = (
        "{web: {ports: ['80:80'], work: {threads: 2}, resources: {limits: {cpus: 1}}}, api: {}}"
    )

    names = set(list_resource_names(make_model(services=services)))

    assert {x for x in names if x.startswith(("web", "api", "node-1/cpu"))} == {
        *(f"web.1/{x}" for x in ("workers", "pool", "cpu_limit", "threads")),
        "api.1/workers",
        "api.1/pool",
        *(f"node-1/cpu{x}" for x in ("", 0, 1)),
    }


def test_samples_are_kept_for_the_busiest_resources_with_seven_digits() -> None:
    busy = [
        make_resource("node-1/cpu0", "cpu", 1 / 3),
        make_resource("switch/node-1", "switch", 0.2),
        *make_pools(0, a=0.15, b=0.1),
    ]

    samples = collect_per_run_values_by_metric(make_metrics(make_busy_run(*busy)), max_resources=4)

    assert {x: y for x, y in samples.items() if "workloads" not in x and "wait" not in x} == {
        "nodes.node-1.cpu": [0.3333333],
        "nodes.node-1.nic_rx": [0.2],
        "resources.a.utilization": [0.15],
    }


def test_failure_domains_have_their_cpus_tasks_and_busiest_link() -> None:
    links = {"switch/a.up1": 0.1, "switch/a.down2": 0.3, "switch/x.wan": 0.7}
    run = make_busy_run(
        make_resource("node-1/cpu0", "cpu", 0.8),
        *(make_resource(x, "switch", y) for x, y in links.items()),
    )
    metrics = make_metrics(run, **RACKS)

    domains = compute_failure_domain_metrics(metrics.model, metrics.resources, [run])

    assert [
        (
            x.kind,
            x.name,
            x.tasks,
            x.cpu.value,
            x.link,
            x.link_utilization and x.link_utilization.value,
        )
        for x in domains
    ] == [
        ("site", "x", 4, 0.2, "switch/x.wan", 0.7),
        ("site", "y", 4, 0, None, None),
        ("rack", "a", 4, 0.2, "switch/a.down2", 0.3),
        ("rack", "b", 4, 0, None, None),
    ]
    assert [
        (x.label, x.zone, x.tasks, x.cpu)
        for x in compute_node_group_metrics(metrics.model, metrics.nodes)
    ] == [("site", "x", 4, 0.4), ("site", "y", 4, 0)]
    assert compute_failure_domain_metrics(make_model(), metrics.resources, [run]) == []


def test_burst_credit_lasts_as_long_as_its_use_suggests() -> None:
    model = make_model(
        nodes="{node: {role: manager, count: 2, nic: {burst: {baseline: 8Mbit, credit: 1GB}}}}"
    )
    links = [
        make_resource(
            "node-1/eth0.tx", "nic_tx", 0, bytes_sent=3 * 10**8, burst_credit_left_bytes=75 * 10**7
        ),
        make_resource(
            "node-2/eth0.tx", "nic_tx", 0, burst_credit_left_bytes=0, credit_exhausted_at_ps=40 * S
        ),
        make_resource("switch/node-1", "switch", 0, burst_credit_left_bytes=10**9),
    ]

    nics = compute_nic_burst_credit_metrics(model, [make_run(None, *links, simulated_ps=110 * S)])

    found = {
        x.resource: (
            x.exhausted_runs,
            x.exhausted_at_s.value,
            x.lasts_s.value,
            x.baseline_ratio.value,
            x.runs_out,
        )
        for x in nics
        if x.node
    }
    assert list(found.items()) == [
        ("node-2/eth0.tx", (1, 40, None, 0, True)),
        ("node-1/eth0.tx", (0, None, 440, 3, True)),
        ("switch/node-1", (0, None, None, 0, False)),
    ]


def test_network_counters_become_rates() -> None:
    network = NetworkRecord(
        link_packets={"node-1/eth0.tx": 700},
        link_users={"node-1/eth0.tx": [("web", "response", "", 250)]},
        zone_bytes={(None, "a"): 50},
        devices={
            ("vxlan", "net", "outbound"): DeviceTotals([100, 0], [200, 0], [30 * S, 0]),
            ("vxlan", "net", "inbound"): DeviceTotals([400, 0], [500, 0], [60 * S, 0]),
            ("nat.snat", "", "outbound"): DeviceTotals([0, 300], [0, 1], [0, 0]),
            ("nat.dnat", "", "inbound"): DeviceTotals([0, 600], [0, 1], [0, 0]),
            ("ipvs", "a", "inbound"): DeviceTotals([0, 100], [0, 1000], [0, 0]),
            ("ipvs", "b", "outbound"): DeviceTotals([0, 200], [0, 1000], [0, 0]),
        },
        tables={"node-1": TableCounters(0, 0, 0, 0), "node-2": TableCounters(11, 12, 13, 1400)},
        backends={"web": BackendCounters(["web.1"], ["node-1"], [900], [50])},
    )
    busy = [
        make_resource(
            "node-1/eth0.tx", "nic_tx", [0.2, 0.6], bytes_sent=1000, waits=4, wait_sum_ps=S, drops=5
        ),
        make_resource("node-1/cpu0", "cpu", 0.3),
        make_resource("node-1/cpu1", "cpu", 0.1),
        make_resource("node-1/eth0.rx0", "nic_rx", 0.1, drops=1),
        make_resource("node-1/eth0.rx1", "nic_rx", 0.25, drops=2),
    ]

    found = compute_network_metrics(make_metrics(make_busy_run(*busy, network=network)))

    def list_values(*parts: ResultModel) -> list[tuple[Any, ...]]:
        return [tuple(dict(each).values()) for each in parts]

    link, idle, *_ = found.links
    assert (link.link, link.owner, link.direction, link.number) == (
        "node-1/eth0.tx",
        "node-1",
        "out",
        1,
    )
    assert (link.rate_bps, link.packets_per_s, link.utilization, link.wait_s, link.drops) == (
        80,
        7,
        0.4,
        0.25,
        5,
    )
    assert (idle.rate_bps, idle.packets_per_s, idle.utilization, idle.wait_s, idle.drops) == (
        0,
        None,
        0,
        0,
        0,
    )
    assert list_values(*link.traffic, *found.zone_traffic) == [
        ("web", "response", "", 0.25),
        (None, "a", 4),
    ]
    assert list_values(*found.tunnels) == [("node-1", "vxlan", "net", 16, 40, 1, 4, 0.3, 0.6)]
    assert list_values(found.nat[1].model_copy(update={"conntrack_max": 0})) == [
        ("node-2", 3, 6, 11, 0, 12, 13)
    ]
    assert list_values(*found.ipvs) == [("node-1", 0, 0, 0), ("node-2", 160, 3, 14)]
    assert list_values(*found.hosts) == [
        ("node-1", "node", "", 0.2, 0.25, 3),
        ("node-2", "node", "", 0, 0, 0),
    ]
    assert list_values(found.backends["web"]) == [(["web.1"], ["node-1"], [9], [0.5], [0])]
    assert found.times_s == list(range(2, 100, 4))
    assert found.utilization_over_time == {
        "node-1/cpu": near([0.2] * 25),
        "node-1/eth0.tx": near([0.2] * 12 + [0.4] + [0.6] * 12),
        "node-1/eth0.rx1": near([0.25] * 25),
    }


def test_network_shows_the_run_that_is_typical_of_the_bottleneck() -> None:
    def choose(*runs: RunRecord) -> tuple[Any, ...]:
        found = compute_network_metrics(make_metrics(*runs))
        return found.run, found.bottleneck_utilization

    def run(a: float, b: float = 0) -> RunRecord:
        return make_busy_run(*make_pools(0, a=a, b=b))

    def drop(full: int, no_port: int) -> RunRecord:
        return make_busy_run(
            network=NetworkRecord(
                {}, {}, {}, {}, {"node-1": TableCounters(0, full, no_port, 0)}, {}
            )
        )

    assert choose(run(0.2), run(0.9), run(0.5)) == (3, 0.5)
    assert choose(run(0.2), run(0.8), run(0.5, 0.6)) == (2, 0.8)
    assert choose(drop(4, 0), drop(3, 2), drop(0, 4)) == (2, None)


def explain(model: Model, *cpus: float, half_width: float = 0) -> list[dict[str, Any]]:
    """Return the remarks on the nodes, given the utilization of each."""
    placed = [task.node.name for task in model.tasks.values()]
    nodes = {
        name: NodeMetrics.model_construct(
            cpu=Estimate(cpu, cpu - half_width, cpu + half_width), tasks=placed.count(name)
        )
        for name, cpu in zip(model.nodes, cpus, strict=True)
    }
    return [each.params for each in explain_busiest_nodes(model, nodes)]


def test_zone_stands_out_from_15_percent_above_the_others() -> None:
    model = make_model(**RACKS)

    assert explain(model, 0.58, 0.58, 0.5, 0.5) == [
        {
            "group": "node",
            "label": "site",
            "zone": "x",
            "share": 0.58,
            "other_share": 0.5,
            "reason": "work",
            "nodes": 2,
            "group_nodes": 4,
            "tasks": 2,
            "other_tasks": 2,
        }
    ]
    assert explain(model, 0.57, 0.57, 0.5, 0.5) == explain(model, 0.19, 0.19, 0, 0) == []
    assert explain(model, 0, 0, 0.2, 0.2)[0]["zone"] == "y"
    assert (
        explain(model, 0.6, 0.6, 0.6, 0)
        == explain(model, 0.6, 0.6, 0.5, 0.5, half_width=0.11)
        == []
    )


def test_small_zone_is_busy_because_tasks_are_spread_over_zones() -> None:
    nodes = "{node: {role: manager, count: 5, labels: {zone: [a, a, b, b, b]}}}"
    services = (
        "{web: {replicas: 12, ports: ['80:80'],"
        " placement: {preferences: [{spread: node.labels.zone}]}}}"
    )
    pinned = (
        "{web: {replicas: 5, ports: ['80:80']}, db: {replicas: 2,"
        " placement: {constraints: [node.labels.zone == a]}}}"
    )
    wan = "{wan: {label: zone, latency: 1ms, rate: 1Gbit}}"

    (spread,) = explain(make_model(nodes=nodes, services=services), 0.6, 0.6, 0.4, 0.4, 0.4)
    (crowded,) = explain(
        make_model(nodes=nodes, services=pinned, fabric=wan), 0.6, 0.6, 0.4, 0.4, 0.4
    )

    assert [spread[x] for x in ("reason", "tasks", "other_tasks", "group_nodes")] == [
        "spread",
        3,
        2,
        5,
    ]
    assert crowded["reason"] == "tasks"


def test_group_stands_out_from_half_above_the_others() -> None:
    def find(*cpus: float, services: str = "") -> list[tuple[Any, ...]]:
        model = make_model(
            nodes="{big: {role: manager, count: 2, cores: 8}, small: {count: 2, cores: 2}}",
            services=f"{{web: {{mode: global, ports: ['80:80']}}, {services}}}",
        )
        return [(x["group"], x["reason"], x["services"]) for x in explain(model, *cpus)]

    assert find(0.5, 0.5, 0.75, 0.75) == [("small", "cores", ())]
    assert find(0.75, 0.75, 0.5, 0.5) == [("big", "work", ())]
    assert find(0.5, 0.5, 0.74, 0.74) == find(0.75, 0, 0.75, 0.75) == []
    assert find(
        0.5, 0.5, 0.8, 0.8, services="db: {placement: {constraints: [node.role == worker]}}"
    ) == [("small", "constraints", ("db",))]


def test_final_placement_is_reported_if_an_available_node_stays_empty() -> None:
    model = make_model(**RACKS)

    def find(*numbers: int, kind: str = "crash", down: tuple[str, ...] = ()) -> Any:
        placed = {"web": tuple(f"node-{x}" for x in numbers), "agent": tuple(model.nodes)}
        final = {x: PlacedService(model.scenario.services[x], nodes) for x, nodes in placed.items()}
        run = make_run(
            failovers=[make_event(20, kind=kind)], final_services=final, unavailable_nodes=down
        )
        return measure_final_placement(model, run)

    found = find(1, 2, 2, 2)

    assert (found.emptied_nodes, set(found.emptied_zones)) == (
        ("node-3", "node-4"),
        {"rack=b", "site=y"},
    )
    assert (found.max_tasks_before, found.max_tasks_after, found.busiest_node) == (1, 3, "node-2")
    assert found.services_on_one_node == {}
    assert found.utilization_after > found.utilization_before > 0
    assert find(2, 2, 2, 2).services_on_one_node == {"web": "node-2"}
    assert find(1, 2, 3, 3).emptied_zones == ()
    assert find(1, 2, 2, 2, down=("node-3",)).emptied_nodes == ("node-4",)
    assert [
        find(1, 2, 3, 4),
        find(1, 2, 2),
        find(1, 2, 2, 2, kind="update"),
        find(1, 2, 3, 3, down=("node-4",)),
    ] == [None] * 4


def test_part_of_a_run_is_measured_for_each_server() -> None:
    found = measure([make_resource("a", "workers", [0.5, 1.5], servers=4)])

    assert [found.measure_busiest("a", [(x * S, (x + 50) * S)]).samples for x in (0, 50)] == [
        [0.5],
        [1],
    ]


def test_nics_whose_credit_runs_out_sooner_come_first() -> None:
    model = make_model(
        nodes="{node: {role: manager, count: 2, nic: {burst: {baseline: 8Mbit, credit: 1GB}}}}"
    )
    times_s = {"node-1/eth0.tx": 0.5, "node-2/eth0.tx": 0.25, "switch/node-2": 0}
    links = [
        make_resource(x, "nic_tx", 0, burst_credit_left_bytes=0, credit_exhausted_at_ps=to_ps(y))
        for x, y in times_s.items()
    ]

    nics = compute_nic_burst_credit_metrics(model, [make_run(None, *links)] * 2)

    assert [each.resource for each in nics[:3]] == list(times_s)[::-1]
    assert [get_ends(nics[0].remaining_bytes), get_ends(nics[0].baseline_ratio)] == [(0, 0, 0)] * 2


def test_hypervisor_is_a_failure_domain_with_its_own_cpus() -> None:
    run = make_busy_run(
        make_resource("host/cpu0", "cpu", 0.8), make_resource("switch/host", "switch", 0.3)
    )
    metrics = make_metrics(
        run, hypervisors="{host: {cores: 8, nodes: [node-*], nic: {rate: 1Gbit}}}"
    )

    (found,) = compute_failure_domain_metrics(metrics.model, metrics.resources, [run])

    assert (found.kind, found.nodes, found.cpu.value, found.link) == (
        "hypervisor",
        ["node-1", "node-2"],
        0.1,
        "switch/host",
    )
    assert [each.conntrack_peak for each in metrics.nodes.values()] == [0, 0]


def test_service_that_was_never_spread_is_not_said_to_share_a_node() -> None:
    model = make_model(services="{web: {ports: ['80:80']}, api: {replicas: 2}}")
    load = CpuLoad(model.scenario, model.nodes, compute_demand(model).cpus)

    shared = measure_imbalance(model, load, dict.fromkeys(("web", "api"), ("node-2", "node-2")))
    empty = measure_imbalance(model, load, {"web": (), "api": ()})

    assert shared.services_on_one_node == {"api": "node-2"}
    assert (empty.max_tasks_after, empty.emptied_nodes) == (0, ("node-1", "node-2"))


def test_first_spine_is_an_uplink_of_its_rack_too() -> None:
    run = make_busy_run(
        make_resource("switch/b.up1", "switch", 0.1), make_resource("switch/b.up3", "switch", 0.9)
    )
    metrics = make_metrics(run, **RACKS)

    assert (
        compute_failure_domain_metrics(metrics.model, metrics.resources, [run])[-1].link
        == "switch/b.up1"
    )


def test_zone_of_the_usual_size_is_not_busy_because_of_the_spread() -> None:
    model = make_model(
        nodes="{node: {role: manager, count: 6, labels: {zone: [a, a, b, b, c, c]}}}",
        services=(
            "{web: {replicas: 7, ports: ['80:80'],"
            " placement: {preferences: [{spread: node.labels.zone}]}}}"
        ),
    )
    zones = [task.node.labels["zone"] for task in model.tasks.values()]

    (found,) = explain(model, *(0.2 * zones.count(x.labels["zone"]) for x in model.nodes.values()))

    assert (found["reason"], found["tasks"], found["other_tasks"]) == ("tasks", 1.5, 1)


def test_waits_in_only_one_run_leave_the_p99_without_an_interval() -> None:
    used = make_resource("a", "workers", 0.5, waits=100, wait_histogram={5: 100})

    def list_missing(*runs: list[ResourceRecord]) -> list[tuple[Any, ...]]:
        return [
            (path, x.value)
            for path, x, _ in measure(*runs).group_missing_estimates_by_reason()
            if "p99" in path
        ]

    assert [list_missing([used], make_pools(0, a=0)), list_missing([used], [used])] == [
        [("wait_s.p99", 5 / S)],
        [],
    ]
