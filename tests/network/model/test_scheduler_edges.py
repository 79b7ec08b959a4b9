"""The scheduler's filters, and what it does with deployments, lost nodes and new nodes."""

from __future__ import annotations

from collections import Counter
from unittest import mock

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.model import placement
from netsim.network.model.batches import place_batch
from netsim.network.model.cpu_load import CpuLoad, estimate_cpu_shares
from netsim.network.model.deployments import Deployment, Deployments, find_listed_tasks
from netsim.network.model.new_nodes import GrownSwarm, grow_swarm
from netsim.network.model.problems import ModelError
from netsim.network.model.ranking import TaskPlacementRanker, matches_constraint
from netsim.network.model.rescheduling import Rescheduler
from tests.network.limits.edges import build, managers

HOST_PORT = "ports: [{published: 80, target: 80, mode: host}]"
ONE_EACH = "placement: {max_replicas_per_node: 1}"


def test_constraints_ignore_case_and_treat_a_missing_label_as_empty() -> None:
    keys = "hostnames: [Alpha], labels: {disk: ssd}, engine_labels: {os: debian}"
    node = build(managers(1, keys)).nodes["m-1"]
    met = (
        "node.role == manager",
        "node.hostname == alpha",
        "node.labels.disk == SSD",
        "node.labels.os != debian",
        "engine.labels.os == debian",
        "node.platform.os == linux",
        "node.platform.arch == x86_64",
    )
    unmet = ("node.hostname == m-1", "node.role != manager", "node.platform.arch == amd64")

    assert [each for each in met + unmet if matches_constraint(node, each)] == list(met)


def test_error_counts_the_nodes_by_the_first_filter_that_they_fail() -> None:
    text = """services:
  big: {replicas: 0, resources: {reservations: {cpus: 4}}}
  web:
    replicas: 0
    resources: {reservations: {cpus: 1}}
    ports: [{published: 80, target: 80, mode: host}]
    placement: {max_replicas_per_node: 1, constraints: [node.labels.ok == y]}
"""
    model = build(managers(6, "labels: {ok: [n, n, n, y, y, y]}") + text)
    big, web = model.scenario.services.values()
    ranker = TaskPlacementRanker(model.nodes.values())
    ranker.add_tasks(model.nodes["m-2"], big, Counter())
    for name in ("m-4", "m-5"):
        ranker.reserve_resources(model.nodes[name], web, 1)

    error = ranker.explain_no_suitable_node(web, {"m-6": 1}, ready=lambda x: x.name != "m-1")

    assert error.removeprefix("no suitable node (").removesuffix(")").split("; ") == [
        "host-mode port already in use on 2 nodes",
        "1 node not available for new tasks",
        "insufficient resources on 1 node",
        "scheduling constraints not satisfied on 1 node",
        "max replicas per node limit exceed",
    ]
    assert ranker.explain_no_suitable_node(web, {}, []) == "no suitable node"
    ranker.reserve_resources(model.nodes["m-4"], web, -1)
    assert ranker.nodes_with_capacity(ranker.eligible_nodes(web), web, {}) == [
        model.nodes["m-4"],
        model.nodes["m-6"],
    ]
    ranker.set_role(0, "worker")
    assert [node.role for node in ranker.nodes[:2]] == ["worker", "manager"]


def place(keys: str, before: list[int], count: int, **options: object) -> list[int]:
    """Return the numbers of the nodes of a batch. Ties go to the first node."""
    labels = "labels: {zone: [a, a, a, b], rack: [p, p, q, r]}"
    model = build(f"{managers(4, labels)}services: {{web: {{replicas: 0, {keys}}}}}")
    spec = model.scenario.services["web"]
    ranker = TaskPlacementRanker(model.nodes.values())
    counts = Counter[str]()
    for node, tasks in zip(ranker.nodes, before, strict=True):
        ranker.add_tasks(node, spec, counts, tasks)
    return [node.index + 1 for node in place_batch(ranker, spec, counts, count, **options)]


def test_batch_avoids_nodes_that_are_unavailable_or_keep_failing() -> None:
    assert place("", [0] * 4, 6) == [1, 2, 3, 4, 1, 2]
    assert place("", [0] * 4, 3, unavailable={"m-1", "m-3"}) == [2, 4, 2]
    assert place("", [0, 5, 5, 5], 2, failures={"m-1": 1}) == [2, 3]
    assert place(ONE_EACH, [0, 1, 0, 1], 4) == [1, 3]
    assert place("placement: {max_replicas_per_node: 3}", [2, 0, 3, 3], 9) == [2, 2, 2, 1]


def test_preferences_spread_over_each_label_in_turn() -> None:
    zones = "placement: {preferences: [{spread: node.labels.zone}%s]%s}"

    assert place(zones % ("", ""), [0] * 4, 5) == [1, 4, 2, 4, 3]
    assert place(zones % ("", ""), [0, 0, 0, 2], 2) == [1, 2]
    assert place(zones % ("", ""), [1, 1, 0, 0], 2) == [4, 4]
    assert place(zones % ("", ""), [1, 1, 1, 0], 1) == [4]
    assert place(zones % ("", ""), [0, 0, 0, 1], 3) == [1, 4, 2]
    racks = zones % (", {spread: node.labels.rack}", "")
    assert sorted(place(racks, [0] * 4, 8)) == [1, 2, 3, 3, 4, 4, 4, 4]
    assert sorted(place(zones % ("", ", max_replicas_per_node: 2"), [0] * 4, 6)) == [
        1,
        1,
        2,
        3,
        4,
        4,
    ]


def test_only_the_remainder_of_the_branches_gets_an_extra_task() -> None:
    racks = "placement: {preferences: [{spread: node.labels.rack}]}"

    assert sorted(place(racks, [0] * 4, 4)) == [1, 2, 3, 4]
    assert sorted(place(racks, [0] * 4, 5)) == [1, 2, 3, 3, 4]


def list_problems(text: str) -> list[tuple[str, str]]:
    with pytest.raises(ModelError) as error:
        build(text)
    return [(each.path, each.message) for each in error.value.problems]


def test_task_that_fits_nowhere_is_an_error_with_the_schedulers_reason() -> None:
    text = """services:
  a: {replicas: 3, placement: {max_replicas_per_node: 1}}
  b: {mode: global, placement: {constraints: [node.labels.gpu == yes]}}
  c: {mode: global, resources: {reservations: {cpus: 5}}}
"""
    paths, messages = zip(*list_problems(managers(2) + text), strict=True)

    assert paths == ("services.a", "services.b.placement", "services.c")
    assert '"a.3"' in messages[0]
    assert "constraints not satisfied on 2 nodes" in messages[1]
    assert "insufficient resources on 1 node" in messages[2]


def test_listed_tasks_keep_their_slots_and_nodes() -> None:
    text = managers(3, "hostnames: [x, y, z]") + "services: {web: {replicas: 3}}\n"
    model = build(text + "swarm: {tasks: {x: [web.3, web.4], m-2: [], z: [web.1]}}")
    nodes = list(model.nodes.values())

    assert model.placement == {"web": ("m-3", "m-2", "m-1")}
    assert list(find_listed_tasks(model.scenario, nodes)) == [("web", 1), ("web", 3), ("web", 4)]
    assert find_listed_tasks(model.scenario, nodes[:2]) == {}


def test_deployments_are_equal_if_the_scheduler_sees_no_difference() -> None:
    def deployments(keys: str) -> Deployments:
        scenario = loads(f"netsim: 1\n{managers(2)}services: {{web: {{{keys}}}}}")
        return Deployments(scenario, nodes)

    nodes = build(managers(2)).nodes.values()

    assert deployments("") == deployments("work: {cpu: 1s}")
    assert deployments("") not in (deployments("replicas: 2"), deployments(HOST_PORT), None)
    # All samples may rank 400,000 nodes. Each ranks 2, and a task costs as much as 8.
    counts = (deployments(f"replicas: {n}").count_affordable_samples(21) for n in (1, 4999, 20_000))
    assert list(counts) == [21, 10, 3]
    assert deployments("replicas: 5000").count_affordable_samples(21) == 9


def choose(own: float, samples: list[float | None], own_errors: str = "") -> float:
    """Return the utilization of the chosen placement. None is a sample in which a task is left."""
    made = [Deployment({"peak": x}, {"web": "full"} if x is None else {}) for x in samples]
    deployments = mock.Mock(sample=made.__getitem__, count_affordable_samples=lambda _: len(made))
    load = mock.Mock(compute_peak=lambda nodes: nodes["peak"])
    preferred = Deployment({"peak": own}, dict.fromkeys(own_errors, "full"))
    return placement._find_typical(deployments, preferred, load).nodes["peak"]


def test_placement_is_typical_within_the_middle_third_of_the_samples() -> None:
    samples = [10, 20, 30, 40, 50, 60]

    assert [choose(own, samples) for own in (19.6, 19.7, 51, 51.1)] == [40, 19.7, 51, 40]
    assert choose(25, [10, 20, 30, None, None, None]) == 25
    assert choose(35, samples, own_errors="a") == 40
    assert choose(25, [10, 20, 30, 40, 50, 60, 70]) == 40
    assert choose(0, samples) == 0
    assert choose(5, [None, None]) == 5


def test_callers_are_placed_first_and_published_services_before_others() -> None:
    text = """services:
  a-idle: {}
  b-leaf: {}
  c-middle: {calls: [{to: b-leaf}]}
  d-caller: {calls: [{to: e-store}]}
  e-store: {}
  f-loaded: {}
  g-published: {ports: ['80:80'], calls: [{to: c-middle}, {to: h-cache}]}
  h-cache: {}
load: {jobs: {from: f-loaded, to: outside, rate: 1/s}}
"""
    nodes = build(managers(8) + text).placement

    assert "".join(name[0] for name in sorted(nodes, key=nodes.get)) == "gchbfdea"


def test_utilization_is_that_of_the_node_or_of_its_machine() -> None:
    text = """nodes:
  m: {role: manager, cores: 4, cpu_baseline: 0.5}
  vm: {count: 2, cores: 4}
  smt: {cores: 2, smt: 0.5}
hypervisors: {h: {cores: 2, nodes: [vm-*]}}
containers: {box: {node: m-1}}
"""
    model = build(text)
    load = CpuLoad(model.scenario, model.nodes, {"web": 3, "box": 0.5, "smt-1": 0.25, "outside": 9})
    tasks = {"web": ("m-1", "vm-1", "vm-2")}

    assert load.compute_utilizations(tasks) == {"m-1": 0.75, "vm-1": 1, "vm-2": 1, "smt-1": 0.25}
    assert (load.compute_peak(tasks), load.compute_peak({"web": ("m-1",)})) == (1, 1.75)


def test_cpu_shares_follow_the_rates_of_open_and_closed_workloads() -> None:
    text = """services:
  web: {ports: ['80:80'], work: {cpu: 10ms}, calls: [{to: db, count: 3}, {to: free}]}
  db: {work: {cpu: 20ms}}
  free: {}
  app: {ports: ['81:81'], work: {cpu: 100ms}}
load:
  open: {from: outside, to: 'web:80', rate: 10/s}
  closed: {from: outside, to: 'app:81', users: 6, think_time: 1900ms}
"""
    scenario = loads("netsim: 1\n" + managers(1) + text)

    assert estimate_cpu_shares(scenario) == {"app": 0.3, "db": 0.6, "web": 0.1}


def test_lost_tasks_move_if_they_fit_and_the_placement_stays() -> None:
    services = f"agent: {{mode: global}}, db: {{replicas: 3, {ONE_EACH}}}, web: {{replicas: 3}}"
    scheduler = Rescheduler(build(f"{managers(3)}services: {{{services}}}"))

    db, web = scheduler.lose(["m-1", "m-2"])

    assert (db.service, db.lost, db.targets, db.unplaced) == ("db", 2, (), 2)
    assert "2 nodes not available" in db.error
    assert (web, web.unplaced) == (("web", 2, ("m-3", "m-3"), ""), 0)
    each_once = {"agent": 1, "db": 1, "web": 1}
    assert scheduler.services_by_node == dict.fromkeys(("m-1", "m-2", "m-3"), each_once)
    drained = scheduler.drain_in_turn(["m-1", "m-2", "m-3"])
    assert sorted(drained["db"]) == ["m-1", "m-2", "m-3"]
    assert sorted(drained["web"]) == ["m-1", "m-1", "m-2"]
    assert scheduler.services_by_node["m-3"] == {"agent": 1, "db": 1}


def test_only_tasks_with_requirements_or_a_single_node_may_lack_room() -> None:
    pinned = "placement: {constraints: [node.hostname == m-1]}"
    cases = ("", f"mode: global, {HOST_PORT}", HOST_PORT, pinned)

    models = (build(f"{managers(2)}services: {{web: {{{keys}}}}}") for keys in cases)

    assert [Rescheduler(each).may_lack_room("m-1") for each in models] == [False, False, True, True]


def test_running_tasks_stay_when_nodes_join_unless_their_service_changes() -> None:
    text = "netsim: 1\n" + managers(1).replace("1", "%d") + "services: {web: {%s}}"
    before = loads(text % (1, "replicas: 4"))

    same, scaled, changed = (
        grow_swarm(before, loads(text % (3, keys)))
        for keys in ("replicas: 4", "replicas: 8", "replicas: 4, image: new")
    )

    assert (same.new_nodes, same.running) == (("m-2", "m-3"), {"web": ("m-1",) * 4})
    counts = [each.count_tasks_on_new_nodes("web") for each in (same, scaled, changed)]
    assert counts == [[0, 0], [3, 1], [1, 1]]
    assert [each.is_unbalanced("web") for each in (same, scaled, changed)] == [True, True, False]
    assert GrownSwarm(("b",), {"web": "a"}, {"web": "b"}).is_unbalanced("web")
    assert not GrownSwarm(("b",), {"web": "a"}, {"web": "a"}).is_unbalanced("web")
