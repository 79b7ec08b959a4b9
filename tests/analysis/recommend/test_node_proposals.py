"""The proposals that add nodes and replicas, or that move tasks."""

from __future__ import annotations

import math
from typing import Any

import pytest

from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.experiment.maintenance import estimate_replacement_s
from netsim.analysis.recommend.change import (
    adapt_to_autoscalers,
    change_node_count,
    change_replicas,
    propose_larger_machine,
)
from netsim.analysis.recommend.proposals import propose_by_name, propose_together
from netsim.analysis.recommend.proposals.forced_update import (
    estimate_forced_update_ps,
    find_settling_time_ps,
)
from netsim.network.build import build_model
from netsim.network.model.entities import PlacedService
from netsim.results.metrics.run_metrics import compute_run_metrics
from tests.analysis.recommend.small_swarm import (
    CRASH,
    HOST_PORT,
    ON_WORKERS,
    explain,
    list_values,
    make_swarm,
    propose,
    read_settings,
)
from tests.results.made_up import S, make_busy_run, make_event, make_resource

#: The CPUs of a worker, most of which `web` uses.
BUSY_NODE: dict[str, Any] = {"where": "app", "limit": {"node": "app-1", "top_service": "web"}}
SCALED = "[{at: 9s, scale: {web: 6}}, {at: 2s, scale: {web: 4}}, {at: 12s, scale: {api: 3}}]"


@pytest.mark.parametrize(
    ("cores", "scale", "expected"),
    [(8, 1.25, [10]), (6, 2.1, [14]), (16, 4, [64]), (16, 4.1, []), (64, 1.5, [96]), (64, 1.6, [])],
)
def test_cores_grow_to_an_even_size_that_is_sold(
    cores: int, scale: float, expected: list[int]
) -> None:
    assert list_values("cores", scale=scale, app=f"cores: {cores}", **BUSY_NODE) == expected


def test_hypervisor_gets_the_cores_instead_of_its_nodes() -> None:
    hosts = "{host: {cores: 6, nodes: [app-*]}}"

    settings, shown = explain("cores", where="host", scale=2.5, hypervisors=hosts)

    assert (settings, shown["old"], shown["new"]) == ({"hypervisors.host.cores": 16}, 6, 16)


@pytest.mark.parametrize(
    ("web", "size", "expected"),
    [("", "4xlarge", []), ("storage: local", "large", []), ("storage: local", "4xlarge", [32])],
)
def test_machine_gets_custom_cores_only_without_a_larger_type_or_more_replicas(
    web: str, size: str, expected: list[int]
) -> None:
    assert list_values("cores", web, app=f"machine: aws/c5.{size}", **BUSY_NODE) == expected


def test_machine_grows_with_the_demand() -> None:
    """Two cores must become six, which the type with eight has."""
    settings, shown = explain("machine", scale=3, app="machine: aws/c5.large", **BUSY_NODE)

    assert (settings, shown["cores"]) == ({"nodes.app.machine": "aws/c5.2xlarge"}, 8)


def test_machine_stays_if_the_group_overrides_its_cores() -> None:
    scenario = make_swarm(app="machine: aws/c5.large, cores: 3")

    assert not list(propose_larger_machine(scenario, "app", 8))


@pytest.mark.parametrize(
    ("web", "scale", "expected"),
    [
        ("replicas: 2", 0.9, [{"web.replicas": 3}]),
        ("replicas: 2", 2, [{"web.replicas": 4}]),
        ("replicas: 2", 2.6, [{"web.replicas": 4}, {"nodes.app.count": 6, "web.replicas": 6}]),
        ("replicas: 8", 1.6, [{"nodes.app.count": 7, "web.replicas": 14}]),
        ("mode: global", 1.5, [{"nodes.app.count": 6}]),
        ("placement: {constraints: [node.role == worker, node.hostname == app-1]}", 2, []),
        ("placement: {constraints: [node.hostname != app-4]}", 2, [{"web.replicas": 2}]),
    ],
)
def test_scaling_out_uses_the_idle_nodes_before_new_ones(
    web: str, scale: float, expected: list[dict[str, int]]
) -> None:
    assert propose("scale_out", web, scale=scale, **BUSY_NODE) == expected


@pytest.mark.parametrize(
    ("proposal", "scale", "replicas"),
    [("replicas", 0.9, 7), ("replicas", 2.5, 15), ("scale_out", 2, 12), ("spare_replicas", 2, 9)],
)
def test_scaled_service_gets_its_replicas_in_the_last_operation(
    proposal: str, scale: float, replicas: int
) -> None:
    changes = propose(proposal, scale=scale, operations=SCALED, limit=BUSY_NODE["limit"])

    assert changes == [{"operations[0].scale.web": replicas}]


@pytest.mark.parametrize("resources", ["limits: {memory: 1G}", "reservations: {memory: 1G}"])
def test_replicas_with_memory_get_nodes_in_proportion(resources: str) -> None:
    """Eight tasks use four nodes, so fourteen use seven."""
    web = f"replicas: 8, {ON_WORKERS}, resources: {{{resources}}}"

    assert propose("replicas", web, scale=1.75)[1] == {"nodes.app.count": 7, "web.replicas": 14}


@pytest.mark.parametrize("web", ["mode: global", "replicas: 4, storage: local"])
def test_spare_replicas_need_a_replicated_service_without_data(web: str) -> None:
    assert not propose("spare_replicas", web)


@pytest.mark.parametrize(
    ("cpus", "cores", "expected"),
    [(0.3, 8, ["1", "2"]), (0.75, 8, ["1.5", "3"]), (0.75, 2, ["1.5", "2"]), (2, 2, [])],
)
def test_limit_that_throttles_bursts_gets_whole_cpus_up_to_those_of_a_node(
    cpus: float, cores: int, expected: list[str]
) -> None:
    web = f"{ON_WORKERS}, resources: {{limits: {{cpus: {cpus}}}}}"
    cause = {"throttles_bursts": True, "limit": {}, "app": f"cores: {cores}"}

    assert list_values("cpu_limit", web, **cause) == expected
    assert not propose("replicas", web, **cause)


def test_background_threads_are_limited_to_what_the_requests_leave() -> None:
    """100 req/s of 15 ms need 1.5 / 0.7 of the eight cores, and two tasks share the rest."""
    web = f"{ON_WORKERS}, work: {{cpu: 15ms}}"
    api = f"replicas: 2, {ON_WORKERS}, work: {{background_threads: 8}}"
    run = make_busy_run(make_resource("web.1/workers", "workers", 0.5, waits=10_000))
    limit = {"node": "app-1", "background_service": "api"}

    settings, _ = explain("add_cpu_limit", web, api=api, app="cores: 8", limit=limit, run=run)

    assert settings == {"api.resources.limits.cpus": "2.92"}


def test_background_threads_keep_their_reservation() -> None:
    web = "work: {cpu: 1ms, background_threads: 2}, resources: {reservations: {cpus: 2}}"

    assert not propose("cpu_reservation", web)


def test_memory_limit_grows_with_the_demand() -> None:
    web = "resources: {limits: {memory: 200MiB}}"

    assert list_values("memory_limit", web, scale=1.25) == ["250MiB"]


def test_workers_that_are_processes_come_after_replicas_and_with_memory() -> None:
    web = "software: gunicorn, work: {workers: 4}, resources: {limits: {memory: 200MiB}}"

    first, *_, last = propose("workers", web, scale=3)

    assert first == {"web.replicas": 3}
    assert last == {"web.work.workers": 12, "web.resources.limits.memory": "600MiB"}


def test_memory_of_processes_grows_by_the_same_factor() -> None:
    web = "work: {threads: 2}, resources: {limits: {memory: 200MiB}}"

    (change,) = propose("processes", web, scale=3)

    assert (change["web.work.threads"], change["web.resources.limits.memory"]) == (6, "600MiB")


def test_limits_that_are_reached_together_are_raised_together() -> None:
    scenario = make_swarm("replicas: 2, work: {threads: 1}", api="work: {workers: 6}")
    causes = [
        Diagnosis(scenario, "cpu_limit", "web", scale=3.5),
        Diagnosis(scenario, "threads", "web", scale=1.5),
        Diagnosis(scenario, "workers", "api", scale=2.5),
    ]

    *settings, together = propose_together(causes)

    assert {each.cost for each in settings} <= {"free"}
    assert read_settings(together) == {"web.replicas": 7, "api.work.workers": 15}


@pytest.mark.parametrize(("managers", "counts"), [(1, [3, 5, 7]), (4, [5, 7]), (7, [])])
def test_managers_stay_odd_and_at_most_seven(managers: int, counts: list[int]) -> None:
    scenario = make_swarm(nodes=f"{{app: {{count: 5}}, m: {{role: manager, count: {managers}}}}}")

    changes = propose_by_name("managers", Diagnosis(scenario, "no_majority"))

    assert list(map(read_settings, changes)) == [{"nodes.m.count": new} for new in counts]


def test_seven_managers_get_no_more() -> None:
    scenario = make_swarm(nodes="{app: {count: 5}, m: {role: manager, count: 7}}")

    assert not list(propose_by_name("managers", Diagnosis(scenario, "no_majority")))


def test_managers_are_not_added_if_operations_promote_nodes() -> None:
    assert not propose("managers", operations="[{at: 1s, promote: app-1}]")


def test_another_node_comes_alone_and_then_with_a_replica_of_each_stateless_service() -> None:
    changes = propose("nodes", "replicas: 3", api="replicas: 2, storage: local", faults=CRASH)

    assert changes == [{"nodes.app.count": 5}, {"nodes.app.count": 5, "web.replicas": 4}]


def test_another_node_is_not_proposed_for_the_crash_of_local_data() -> None:
    assert not propose("nodes", "storage: local", faults=CRASH)
    assert list_values("nodes", "storage: local") == [5, 9]  # One node, or as many as there are.


@pytest.mark.parametrize(
    ("web", "code", "is_removed"),
    [("replicas: 1", "single_replica", False), ("mode: global", "no_suitable_node", True)],
)
def test_constraint_goes_if_a_task_has_no_node_but_not_for_a_single_replica(
    web: str, code: str, *, is_removed: bool
) -> None:
    web += ", placement: {constraints: [node.hostname != app-1]}"

    assert list_values("remove_constraints", web, code=code) == [[]] * is_removed


@pytest.mark.parametrize(
    ("call", "workers", "is_moved"), [("", 3, True), ("", 2, False), ("discovery: 5s", 3, False)]
)
def test_service_leaves_the_managers_for_half_as_many_cores_again_unless_it_is_a_proxy(
    call: str, workers: int, *, is_moved: bool
) -> None:
    web = "placement: {constraints: [node.role == manager, node.hostname != app-9]}"
    nodes = f"{{m: {{role: manager, cores: 4}}, app: {{count: {workers}, cores: 2}}}}"

    values = list_values(
        "to_workers", web, call=call, nodes=nodes, limit={"node": "m-1", "top_service": "web"}
    )

    assert values == [["node.hostname != app-9", "node.role == worker"]] * is_moved


def test_service_that_changes_its_site_keeps_the_constraints_that_fit_there() -> None:
    nodes = "{near: {role: manager, labels: {site: near}}, far: {labels: {site: far}}}"
    web = "storage: local, placement: {constraints: [node.labels.site == near]}"
    api = "placement: {constraints: [node.labels.site == far, node.hostname != other]}"
    parts = {"nodes": nodes, "fabric": "{wan: {latency: 50ms, rate: 1Gbit}}", "where": "api"}

    assert propose("same_site", web, api=api, **parts) == [
        {"api.placement.constraints": ["node.hostname != other", "node.labels.site == near"]}
    ]
    assert not propose("same_site", web, api=api.replace("far", "near"), **parts)


@pytest.mark.parametrize(
    ("zones", "faults", "is_spread"),
    [("a, a, a, b", CRASH, True), ("a, a, b, b", CRASH, False), ("a, a, a, b", "[]", False)],
)
def test_service_is_spread_if_a_zone_has_most_of_its_tasks(
    zones: str, faults: str, *, is_spread: bool
) -> None:
    app = f"count: 4, labels: {{zone: [{zones}]}}"

    values = list_values("spread", f"replicas: 4, {ON_WORKERS}", app=app, faults=faults)

    assert values == [[{"spread": "node.labels.zone"}]] * is_spread


@pytest.mark.parametrize(("zones", "expected"), [("a, b, b, b", [[]]), ("a, a, b, b", [])])
def test_spread_is_removed_if_it_crowds_a_node(zones: str, expected: list[object]) -> None:
    """The only node of a zone gets 6 of the 12 tasks."""
    placement = "constraints: [node.role == worker], preferences: [{spread: node.labels.zone}]"
    web = f"replicas: 12, placement: {{{placement}}}"
    app = f"count: 4, labels: {{zone: [{zones}]}}"

    assert list_values("no_spread", web, app=app, **BUSY_NODE) == expected


def test_entry_nodes_grow_to_their_group_and_then_to_those_with_a_task() -> None:
    parts = {"web": "mode: global", "outside": "{load_balancer: {nodes: [app-1]}}"}

    assert list_values("entry_nodes", where="app-1", **parts) == [["app"], ["app", "manager"]]
    assert not propose("entry_nodes", where="app-2", **parts)


@pytest.mark.parametrize(
    ("algorithm", "expected"),
    [("first", ["random"]), ("source-hash", ["random"]), ("round-robin", [])],
)
def test_balancer_that_prefers_some_nodes_becomes_random(
    algorithm: str, expected: list[str]
) -> None:
    outside = f"{{load_balancer: {{algorithm: {algorithm}}}}}"

    assert list_values("balancer_algorithm", outside=outside) == expected


@pytest.mark.parametrize(
    ("web", "scale", "expected"),
    [
        (f"mode: global, {ON_WORKERS}", 1.1, [6]),
        (f"mode: global, {ON_WORKERS}", 2.1, [9]),
        (f"replicas: 4, {ON_WORKERS}", 2, []),
        ("mode: global", 2, []),
    ],
)
def test_only_nodes_of_a_global_edge_service_share_a_full_link(
    web: str, scale: float, expected: list[int]
) -> None:
    assert list_values("edge_nodes", web, "app-1", scale=scale, port=HOST_PORT) == expected


def test_forced_update_follows_the_last_event_and_takes_its_batches_in_turn() -> None:
    """The node is back 12.5 s after 31 s, and 5 s are allowed. Five tasks need three batches."""
    web = f"replicas: 5, {ON_WORKERS}, update_config: {{parallelism: 2, delay: 7s}}"
    parts = {
        "faults": "[{at: 31s, crash: app-1, for: 9s}]",
        "operations": "[{at: 1s, scale: {api: 2}}]",
    }
    scenario = make_swarm(web, **parts)
    spec = scenario.services["web"]
    final = {"web": PlacedService(spec, ("app-2", "app-2", "app-3", "app-3", "app-4"))}
    event = make_event(31, 4, target="app-1", node_back_s=12.5)
    run = make_busy_run(failovers=[event], final_services=final)
    metrics = compute_run_metrics(build_model(scenario), [run])

    ((earlier, update),) = list_values("forced_update", web, run=run, **parts)

    assert (earlier["at"], update) == ("1s", {"at": "49s", "update": {"web": {"force": True}}})
    assert find_settling_time_ps(metrics) == 49 * S
    batch_s = estimate_replacement_s(spec) + 7
    assert estimate_forced_update_ps(metrics) == math.ceil(1.5 * 3 * batch_s) * S


def test_new_node_joins_a_group_on_which_the_service_may_run() -> None:
    web = "placement: {constraints: [node.role == manager]}"

    assert propose("nodes", web, faults=CRASH) == [{"nodes.manager.count": 3}]
    assert not propose("nodes", "placement: {constraints: [node.labels.gpu == yes]}")


def test_forced_update_waits_for_the_end_of_a_long_fault() -> None:
    model = build_model(make_swarm(faults="[{at: 31s, crash: app-1, for: 40s}]"))

    assert find_settling_time_ps(compute_run_metrics(model, [make_busy_run()])) == (71 + 5) * S


def test_hostname_goes_before_a_narrower_label_and_that_before_a_wider_one() -> None:
    pins = ["node.labels.zone == a", "node.labels.disk == ssd", "node.hostname != app-4"]
    app = "count: 4, labels: {zone: [a, a, a, b], disk: [ssd, hdd, hdd, hdd]}"
    web = f"placement: {{constraints: [{', '.join(pins)}]}}"

    values = list_values("remove_constraints", web, code="no_suitable_node", app=app)

    assert values == [pins[:2], pins[:1], []]


def test_only_a_replicated_service_on_a_busy_manager_moves_to_the_workers() -> None:
    on_manager = {"node": "manager-1", "top_service": "web"}
    nodes = "{manager: {role: manager, cores: 2}, app: {count: 4, cores: 2}}"

    assert propose("to_workers", nodes=nodes, limit=on_manager)
    assert not propose("to_workers", "mode: global", nodes=nodes, limit=on_manager)
    assert not propose("to_workers", nodes=nodes, **BUSY_NODE)


def test_end_of_a_call_that_leaves_fewer_peers_behind_changes_its_site() -> None:
    """If web moved, it would leave its users and a cache. The api leaves only its database."""
    near, far = (f"placement: {{constraints: [node.labels.site == {x}]}}" for x in ("near", "far"))
    services = f"""{{web: {{ports: ['80:80'], {near}, calls: [{{to: api}}, {{to: cache}}]}},
        api: {{{far}, calls: [{{to: db}}]}}, cache: {{{near}}}, db: {{{far}}}}}"""
    nodes = "{near: {role: manager, labels: {site: near}}, far: {labels: {site: far}}}"
    fabric = "{wan: {latency: 50ms, rate: 1Gbit}}"

    changes = propose("same_site", where="api", services=services, nodes=nodes, fabric=fabric)

    assert changes == [{"api.placement.constraints": ["node.labels.site == near"]}]


def test_purchase_with_autoscaled_replicas_keeps_its_parts_for_the_search_to_shrink() -> None:
    scenario = make_swarm("replicas: 2, autoscale: {target: {requests: 15/s}, min: 2, max: 4}")
    both = change_node_count(scenario, "app", 8).combine(change_replicas("web", 2, 8))

    nodes, replicas = adapt_to_autoscalers(both, scenario).split()

    assert list(nodes.cli_overrides) == ["nodes.app.count"]
    assert replicas.cli_overrides["services.web.autoscale.min"] == "8"
