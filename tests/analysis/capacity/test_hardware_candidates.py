"""CPUs, memory, workers and links as possible bottlenecks: their utilization and their relief."""

from __future__ import annotations

import pytest

from netsim.analysis.capacity import bottlenecks
from netsim.analysis.capacity.bottlenecks import cpu, health_checks, links, memory, workers
from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate
from netsim.analysis.capacity.bottlenecks.imbalance import (
    find_node_hot_spot,
    measure_excessive_task_share,
)
from tests.analysis.capacity.trials import (
    connect,
    describe,
    get_relief,
    make_candidate,
    make_endpoints,
    make_task,
    make_trial,
    make_web,
    use_cpus,
    use_workers,
)
from tests.results.made_up import S, make_failure, make_model, make_resource, near

LIMITED = (
    "replicas: 2, work: {cpu: 4ms, workers: 30}, memory: {base: 100MB, per_request: 10MB}, "
    "resources: {limits: {cpus: 0.8, memory: 500MB}}"
)
ONE_NODE = "{node: {role: manager, cores: 2}}"
FOUR_CORES = "{node: {role: manager, cores: 4, nic: {rx_queues: 1, offloads: [gro]}}}"


def test_every_finder_is_in_use() -> None:
    modules = [each for each in vars(bottlenecks).values() if isinstance(each, type(cpu))]
    finders = {
        function
        for module in modules
        for name, function in vars(module).items()
        if name.startswith("find_")
        and function.__annotations__["return"] == "Iterator[BottleneckCandidate]"
    }

    assert finders == set(bottlenecks.BOTTLENECK_FINDERS)


def test_cpu_of_a_group_is_that_of_its_busiest_node() -> None:
    trial = make_trial(make_model(), *use_cpus("node-1", 0.2, 0.4), *use_cpus("node-2", 0.9, 0.7))

    (found,) = cpu.find_node_cpu_bottlenecks(trial)

    relief = {"nodes.node.cores": 16, "nodes.node.nic.rx_queues": 2}
    assert describe([found]) == [("cpu", "node", 0.8, relief)]
    assert (found.node, found.description.params["group"]) == ("node-2", None)


def test_busy_hyperthreads_have_less_room_than_their_idle_time_suggests() -> None:
    model = make_model(nodes="{node: {role: manager, cores: 2, smt: 0.6}}")

    (found,) = cpu.find_node_cpu_bottlenecks(make_trial(model, *use_cpus("node-1", 0.5, 0.5)))

    # At a load of x, p1 = x * p0, and p2 = p1 * r / (1 - r) with r = x / 1.2. Half of the threads
    # are busy if p2 = p0, so x * x = 1.2 - x.
    assert found.utilization == pytest.approx((5.8**0.5 - 1) / 2 / 1.2, rel=1e-3)


def test_virtual_machines_are_limited_by_their_hypervisor() -> None:
    model = make_model(hypervisors="{host: {cores: 3, nodes: [node-1, node-2]}}")

    found = cpu.find_node_cpu_bottlenecks(make_trial(model, *use_cpus("host", 0.5, 0.6, 0.7)))

    assert describe(found) == [("cpu", "host", 0.6, {"hypervisors.host.cores": 24})]


def test_burstable_node_is_measured_against_its_baseline() -> None:
    model = make_model(nodes="{node: {role: manager, cores: 2, cpu_baseline: 0.2}}")

    (found,) = cpu.find_cpu_credit_bottlenecks(make_trial(model, *use_cpus("node-1", 0.2, 0.4)))

    assert describe([found]) == [("cpu_credits", "node", 1.5, {"nodes.node.cpu_baseline": 1})]
    assert found.is_utilization_analytical_estimate


@pytest.mark.parametrize(("limit", "blamed"), [(0.4, "web"), (0.6, "batch")])
def test_background_threads_are_blamed_if_they_need_more_than_the_requests(
    limit: float, blamed: str
) -> None:
    batch = f"batch: {{work: {{background_threads: 3}}, resources: {{limits: {{cpus: {limit}}}}}}}"
    trial = make_trial(
        make_web("work: {cpu: 1ms}", batch, nodes=ONE_NODE),
        *use_cpus("node-1", 0.5, 0.5),
        use_workers("web.1", 200, 1),
        endpoints=make_endpoints(web=[make_task(20_000, 0.5)], batch=[make_task(0, limit)]),
    )

    (found,) = cpu.find_node_cpu_bottlenecks(trial)

    params = found.description.params
    assert (found.top_service, found.to_part().service) == ("web", blamed)
    assert (params["service"], params["is_background"]) == (blamed, blamed == "batch")


@pytest.mark.parametrize(
    ("rates", "used_cpus", "utilization"),
    [
        ((100, 100), 0.1, 0.5),  # 100/s * 4 ms / 0.8 CPUs.
        ((50, 800), 0.1, 3.98),  # The busier rate, less two standard errors of 2/s.
        ((100, 100), 0.7, 0.75),  # The measurement, less 0.1 CPUs for waking up.
    ],
)
def test_cpu_limit_is_as_busy_as_its_busiest_task(
    rates: tuple[int, int], used_cpus: float, utilization: float
) -> None:
    task = make_task(1, used_cpus, cpu_limit=0.8, wakeup_cpu_ps=10 * S)
    pools = (use_workers(f"web.{slot}", rps, 1) for slot, rps in enumerate(rates, 1))
    trial = make_trial(make_web(LIMITED), *pools, endpoints=make_endpoints(web=[task, task]))

    found = cpu.find_cpu_limit_bottlenecks(trial)

    relief = {"services.web.resources.limits.cpus": None}
    assert describe(found) == [("cpu_limit", "web", utilization, relief)]


def test_background_threads_count_toward_a_cpu_limit() -> None:
    model = make_web("work: {cpu: 4ms, background_threads: 1}, resources: {limits: {cpus: 2}}")
    endpoints = make_endpoints(web=[make_task()])

    (found,) = cpu.find_cpu_limit_bottlenecks(
        make_trial(model, use_workers("web.1", 100, 1), endpoints=endpoints)
    )

    assert (found.utilization, found.size) == near(((0.4 + 1) / 2, 2))


@pytest.mark.parametrize(
    ("periods", "rps", "is_throttling"), [(9, 50, False), (11, 50, True), (11, 0, False)]
)
def test_cpu_limit_throttles_requests_from_one_period_in_a_hundred(
    periods: int, rps: int, *, is_throttling: bool
) -> None:
    task = make_task(cpu_limit=0.8, cpu_periods=1000, throttled_periods=periods)
    endpoints = make_endpoints(web=[task, task])
    trial = make_trial(make_web(LIMITED), use_workers("web.1", rps, 1), endpoints=endpoints)

    assert [x.is_throttling for x in cpu.find_cpu_limit_bottlenecks(trial)] == [is_throttling]


@pytest.mark.parametrize(("busy", "peak"), [(4, 4 + 4.5 * 2), (25, 30)])
def test_memory_holds_the_peak_of_the_requests_but_no_more_than_the_workers(
    busy: int, peak: float
) -> None:
    pools = use_workers("web.1", 100, 2, 30), use_workers("web.2", 100, busy, 30)

    found = memory.find_memory_limit_bottlenecks(make_trial(make_web(LIMITED), *pools))

    relief = {"services.web.resources.limits.memory": None}
    assert describe(found) == [("memory", "web", (100 + 10 * peak) / 500, relief)]


def test_workers_and_threads_are_as_busy_as_those_of_the_busiest_task() -> None:
    trial = make_trial(
        make_web("replicas: 2, work: {cpu: 1ms, workers: 200, threads: 4}"),
        use_workers("web.1", 100, 40, 200),
        use_workers("web.2", 100, 120, 200),
        make_resource("web.1/threads", "threads", 0.7, 4),
        make_resource("web.2/threads", "threads", 0.3, 4),
    )

    found = *workers.find_worker_pool_bottlenecks(trial), *workers.find_thread_bottlenecks(trial)

    more_workers = {"services.web.work.workers": 1600}
    assert describe(found) == [
        ("workers", "web", 0.6, more_workers),
        ("threads", "web", 0.7, more_workers | {"services.web.work.threads": 32}),
    ]


@pytest.mark.parametrize(("scale", "threads", "count"), [(1.01, 4, 14), (2.5, 8, 27)])
def test_further_processes_bring_their_workers(scale: float, threads: int, count: int) -> None:
    scenario = make_web("work: {workers: 10, threads: 3}").scenario

    values = workers.scale_processes(scenario, "web", scale)

    assert {path[-1]: x for path, x in values.items()} == {"threads": threads, "workers": count}


def test_only_a_backlog_that_dropped_a_syn_is_a_candidate() -> None:
    full = make_trial(make_model(), connections=connect(backlog_full=3))
    lossy = make_trial(make_model(), connections=connect(packet_lost=3))

    relief = {"services.web.work.backlog": 65_535}
    assert describe(workers.find_listen_backlog_bottlenecks(full)) == [
        ("backlog", "web", 1, relief)
    ]
    assert not any(workers.find_listen_backlog_bottlenecks(lossy))


def test_health_check_ranks_by_the_share_of_its_checks_that_timed_out() -> None:
    tasks = [
        make_task(health_checks=30, timed_out_checks=12, unhealthy_count=1),
        make_task(health_checks=50),
    ]
    model = make_web("replicas: 2, healthcheck: {timeout: 2s}")

    found = health_checks.find_health_check_bottlenecks(
        make_trial(model, endpoints=make_endpoints(web=tasks))
    )

    relief = {"services.web.healthcheck.disable": True}
    assert describe(found) == [("health_check", "web", 0.15, relief)]


@pytest.mark.parametrize("is_inbound", [False, True])
def test_link_of_a_group_is_its_busiest_in_either_direction(*, is_inbound: bool) -> None:
    model = make_model(nodes="{node: {role: manager, count: 2, nic: {rate: 1Gbit, pps: 9000/s}}}")
    (port,) = model.nodes["node-2"].switch_port_names_per_link
    trial = make_trial(
        model,
        make_resource("node-1/eth0.tx", "nic_tx", 0.2),
        make_resource("node-2/eth0.tx", "nic_tx", 0.3 if is_inbound else 0.6),
        make_resource(port, "switch", 0.6 if is_inbound else 0.3),
    )

    (found,) = links.find_node_link_bottlenecks(trial)

    relief = {"nodes.node.nic.rate": 8e9, "nodes.node.nic.pps": None}
    assert describe([found]) == [("link", "node", 0.6, relief)]
    assert (found.node, found.resource) == ("node-2", port if is_inbound else "node-2/eth0.tx")
    assert not any(links.find_fabric_link_bottlenecks(trial))


def test_links_between_switches_belong_to_the_fabric() -> None:
    model = make_model(
        nodes="{node: {role: manager, count: 2, labels: {rack: a}}}",
        fabric="{leaf_spine: {uplink: 5Gbit}}",
    )

    found = links.find_fabric_link_bottlenecks(
        make_trial(model, make_resource("switch/a-spine1", "switch", 0.4))
    )

    relief = {"fabric.leaf_spine.uplink": 40e9}
    assert describe(found) == [("link", "fabric", 0.4, relief)]


@pytest.mark.parametrize(
    ("utilization", "drops", "is_candidate"), [(0.8, 5, True), (0.95, 5, False), (0.8, 0, False)]
)
def test_small_switch_buffer_is_a_candidate_if_a_link_with_room_drops_packets(
    utilization: float, drops: int, *, is_candidate: bool
) -> None:
    port = make_resource("switch/node-1", "switch", utilization, drops=drops)

    found = links.find_buffer_bottlenecks(make_trial(make_model(fabric="{buffer: 64KiB}"), port))

    expected = ("buffer", "fabric", 0.5, {"fabric.buffer": 12 * 2**20})
    assert describe(found) == [expected] * is_candidate


def test_socket_that_overflows_gets_a_larger_buffer() -> None:
    model = make_web("work: {receive_buffer: 2MiB}")

    found = links.find_buffer_bottlenecks(
        make_trial(model, failures=[make_failure("receive_queue", 1, 2)])
    )

    relief = {"services.web.work.receive_buffer": 16 * 2**20}
    assert describe(found) == [("buffer", "web", 0.5, relief)]


def test_burstable_nic_is_measured_against_its_baseline() -> None:
    nic = "{burst: {baseline: 8Mbit, credit: 1GB}}"
    model = make_model(nodes=f"{{node: {{role: manager, count: 2, nic: {nic}}}}}")
    queues = (
        make_resource(f"{node}/eth0.tx", "nic_tx", 0.1, bytes_sent=size, burst_credit_left_bytes=9)
        for node, size in (("node-1", 50 * 10**6), ("node-2", 150 * 10**6))
    )

    (found,) = links.find_cloud_baseline_rate_bottlenecks(make_trial(model, *queues))

    # 150 MB in 100 s are 12 Mbit/s.
    assert describe([found]) == [("burst_credit", "node", 1.5, {"nodes.node.nic.burst": None})]
    assert (found.node, found.is_utilization_analytical_estimate) == ("node-2", True)


@pytest.mark.parametrize(
    ("cpus", "task_cpus", "queue", "drops", "utilizations"),
    [
        ((0.8, 0.1, 0.1, 0.1), 0.3, 0.5, 0, [0.8]),
        ((0.8, 0.3, 0.3, 0.3), 0.3, 0.5, 0, []),  # The other CPUs are busy too.
        ((0.8, 0.1, 0.1, 0.1), 0.8, 0.5, 0, []),  # A thread keeps that CPU busy.
        ((0.95, 0.9, 0.9, 0.9), 2.7, 0.92, 0, [0.92]),
        ((0.1, 0.1, 0.1, 0.1), 0.3, 0.1, 7, [1]),
    ],
)
def test_receive_queue_is_a_candidate_if_it_overflows_or_fills_one_cpu(
    cpus: tuple[float, ...], task_cpus: float, queue: float, drops: int, utilizations: list[float]
) -> None:
    trial = make_trial(
        make_web(nodes=FOUR_CORES),
        *use_cpus("node-1", *cpus),
        make_resource("node-1/eth0.rx0", "nic_rx", queue, drops=drops),
        endpoints=make_endpoints(web=[make_task(1, task_cpus)]),
    )

    found = links.find_receive_queue_bottlenecks(trial)

    nic = {"rx_queues": 4, "offloads": ("gro", "rps"), "ring": 65_536}
    relief = {f"nodes.node.nic.{key}": value for key, value in nic.items()}
    assert describe(found) == [("receive_queue", "node", each, relief) for each in utilizations]


@pytest.mark.parametrize(
    ("ipvs", "requests", "share"),
    [
        # A fair share of 100 requests may reach 1.3 * 100 + 3 * 10.
        ("{}", (159, 41), None),
        ("{}", (39, 161), 0.805),
        ("{scheduler: wrr, weights: cores}", (1600, 400), None),
        ("{scheduler: wrr, weights: cores}", (1200, 800), 0.4),
    ],
)
def test_share_of_a_task_is_excessive_only_beyond_chance_and_its_weight(
    ipvs: str, requests: tuple[int, int], share: float | None
) -> None:
    endpoints = make_endpoints(web=map(make_task, requests))
    nodes = "{a: {role: manager, cores: 8}, b: {cores: 2}}"
    trial = make_trial(make_web(f"replicas: 2, ipvs: {ipvs}", nodes=nodes), endpoints=endpoints)

    assert measure_excessive_task_share(trial, "web") == share


@pytest.mark.parametrize(("other_cpus", "is_hot"), [(0.3, True), (0.9, False)])
def test_node_is_a_hot_spot_if_uneven_requests_explain_a_fifth_of_its_cpu_time(
    other_cpus: float, *, is_hot: bool
) -> None:
    """Its task of web needs 0.3 CPUs more than the mean of 0.5, of a total of 1.1 or 1.7."""
    trial = make_trial(
        make_web("replicas: 2", "api: {replicas: 2}"),
        *use_cpus("node-1", 0.6, 0.6),
        endpoints=make_endpoints(
            web=[make_task(8000, 0.8), make_task(2000, 0.2)], api=[make_task(500, other_cpus)] * 2
        ),
    )

    (found,) = cpu.find_node_cpu_bottlenecks(trial)

    assert find_node_hot_spot(trial, "node") == ((["web"], near(1.6)) if is_hot else None)
    assert (list(found.services), found.top_service) == ((["web"], "web") if is_hot else ([], None))


def test_joined_limits_of_one_replica_count_as_one() -> None:
    parts = [
        make_candidate("cpu_limit", 0.9, size=2),
        make_candidate("workers", 0.8, size=30),
        make_candidate("workers", 0.7, "db", size=5),
    ]

    joined = BottleneckCandidate.join(parts)

    web, db = joined.list_limits()
    assert (joined.cause_code, joined.utilization, db) == ("cpu_limit", 0.9, parts[2])
    assert web.description.params == {"service": "web", "cpus": 2, "threads": None, "workers": 30}
    assert joined.description.code == "bottleneck.together"
    assert BottleneckCandidate.join(parts[:2]).description == web.description
    assert list(get_relief(joined)) == ["cpu_limit.web", "workers.web", "workers.db"]


def test_same_resource_is_found_again_or_else_one_of_its_kind() -> None:
    first, second, third = (make_candidate("cpu", node=f"node-{n}") for n in (1, 2, 3))
    others = [make_candidate("link", node="node-2"), first, second]

    assert second.find_candidate_for_same_resource(others) is second
    assert third.find_candidate_for_same_resource(others) is first
    assert make_candidate("cpu", owner="db").find_candidate_for_same_resource(others) is None
