"""A pass holds for any likely deployment: its placement, its callers' choices, and a long life."""

from __future__ import annotations

import math
from collections import Counter
from itertools import product
from pathlib import Path
from statistics import fmean

import pytest
import yaml

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.demand.draws import (
    compute_collision_chance,
    find_busy_placement,
    find_exposed_placement,
    find_shared_task,
)
from netsim.network.model.entities import Model
from netsim.network.model.fabric import group_nodes_by_zone
from netsim.network.model.placement import list_confined_services
from netsim.scenario.schema.root import Scenario

DATA = Path(__file__).parents[2] / "data" / "draws"
SPREAD = {"services.store.placement.preferences": "[{spread: node.labels.zone}]"}
FORMS = [
    {},
    {"nodes.pool.labels.zone": "[a, a, a, a, b, b, b, b, c, c, c, c]"},
    {"nodes.pool.count": "13"},
]
#: In a third of the placements, a and b share one CPU, of which they need 1.2.
PAIR = """netsim: 1
duration: 20s
nodes: {node: {count: 2, role: manager, cores: 1}}
services:
  a: {ports: ["80:80"], work: {cpu: 30ms, workers: 16}, calls: [{to: b}]}
  b: {work: {cpu: 30ms, workers: 16}}
  idle: {}
  spare: {}
load: {users: {from: outside, to: "a:80", rate: 20/s, connection: new, timeout: 3s}}
thresholds: [users.latency.p95 < 1s]
"""
#: A task serves 50 req/s, and each of four channels sends a quarter of the load.
CHANNELS = """netsim: 1
duration: 10s
swarm: {engine: "29.10", firewall_backend: nftables}
nodes: {m: {count: 3, role: manager, cores: 4}, w: {count: 1, cores: 4}}
services:
  web: {replicas: 4, ports: ["80:80"], calls: [{to: api, connection: {streams: 100, max_age: 2m}}]}
  api: {replicas: 8, work: {io_wait: 20ms, workers: 1}}
load: {u: {from: outside, to: "web:80", rate: 80/s}}
"""


def read(name: str, overrides: dict[str, str] | None = None) -> Scenario:
    return loads((DATA / f"{name}.yaml").read_text(), overrides=overrides or {})


def build(text: str, **overrides: str) -> Model:
    return build_model(loads(text, overrides=overrides))


def test_collision_chance_is_a_close_lower_bound_of_an_enumeration() -> None:
    most = [max(Counter(each).values()) for each in product(range(8), repeat=4)]

    for count in (2, 3, 4):
        exact = fmean(each >= count for each in most)
        assert 0.8 < compute_collision_chance(count, 4, 8) / exact <= 1


def test_callers_that_resolve_once_may_all_get_the_same_task() -> None:
    shared = find_shared_task(build_model(read("resolve-once")))

    assert (shared.service, shared.meeting, shared.choices) == ("api", 3, 3)
    assert shared.chance == pytest.approx(1 / 9, rel=0.05)
    assert shared.utilization == pytest.approx(1.25, rel=0.02)


@pytest.mark.parametrize(
    "overrides",
    [
        {"services.web.calls[0].dns.once": "false"},
        {"services.api.endpoint_mode": "vip"},
        {"load.users.rate": "5/s"},
    ],
    ids=["new lookups", "round robin", "light load"],
)
def test_choices_that_average_out_or_cannot_matter_need_no_run(overrides: dict[str, str]) -> None:
    assert find_shared_task(build_model(read("resolve-once", overrides))) is None


@pytest.mark.parametrize(
    ("pool", "balancer", "meets"),
    [(2, "random", True), (2, "round-robin", False), (5, "random", False)],
)
def test_small_pool_that_enters_at_random_nodes_may_lead_to_one_task(
    pool: int, balancer: str, *, meets: bool
) -> None:
    text = f"""
    netsim: 1
    nodes: {{node: {{role: manager, count: 4}}}}
    outside: {{load_balancer: {{algorithm: {balancer}}}}}
    services: {{web: {{replicas: 3, ports: ["80:80"], work: {{io_wait: 400ms, workers: 1}}}}}}
    load: {{users: {{from: outside, to: "web:80", rate: 3/s, connection: {{pool: {pool}}}}}}}
    """

    shared = find_shared_task(build(text))

    assert (shared is not None) == meets
    if shared:
        assert (shared.caller, shared.meeting) == ("users", 2)
        assert shared.utilization == pytest.approx(3 * 0.4, rel=0.02)


def test_channels_keep_their_tasks_only_if_they_last_ten_seconds() -> None:
    assert find_shared_task(build(CHANNELS.replace("2m", "10s"))).meeting == 3
    assert find_shared_task(build(CHANNELS.replace("2m", "9s"))) is None


def test_busy_placement_is_repeated_by_its_number() -> None:
    busy = find_busy_placement(build(PAIR))
    repeated = build(PAIR, draw=str(busy.draw))

    assert busy.chance == pytest.approx(1 / 3, abs=0.1)  # Two standard errors.
    assert busy.utilization == pytest.approx(1.2, rel=0.03)
    assert repeated.placement["a"] == repeated.placement["b"]
    assert find_busy_placement(repeated) is None


def test_listed_placement_is_not_drawn() -> None:
    listed = "swarm: {tasks: {node-1: [a.1], node-2: [b.1]}}"

    assert find_busy_placement(build(PAIR + listed)) is None


@pytest.mark.parametrize("form", FORMS, ids=["as written", "renumbered", "one more node"])
def test_two_tasks_share_a_zone_in_the_worst_sample_only(form: dict[str, str]) -> None:
    model = build_model(read("one-placement", form))
    zones = group_nodes_by_zone(model)
    spread = build_model(read("one-placement", form | SPREAD))

    exposed = find_exposed_placement(model, zones, only_outages=True)

    assert not list_confined_services(model.placement, zones.values())
    assert (exposed.service, exposed.lost, exposed.tasks) == ("store", 2, 2)
    assert exposed.chance == pytest.approx(3 / 11, abs=0.1)
    assert find_exposed_placement(spread, zones, only_outages=True) is None


@pytest.mark.slow
def test_pass_of_the_typical_placement_is_not_enough() -> None:
    result = netsim.run(loads(PAIR), effort="verdict")

    own, sample = result.thresholds
    assert (own.status, sample.kind, sample.status) == ("pass", "draw", "fail")
    repeated = loads(PAIR, overrides={"draw": str(sample.reason.params["draw"])})
    assert netsim.run(repeated, effort="verdict").thresholds[0].status == "fail"


@pytest.mark.full
def test_max_load_holds_in_the_worst_sample() -> None:
    """There, one node has both tasks. The typical placement serves twice as much."""
    capacity = netsim.run(loads(PAIR), effort="quick", failure_matrix=False).summary.capacity

    assert 0.5 / 0.06 < capacity.rps.low < capacity.rps.value < 1 / 0.06


@pytest.mark.slow
def test_choice_that_five_runs_miss_fails_and_can_be_repeated() -> None:
    result = netsim.run(read("resolve-once"), seed=4, effort="verdict")

    own, sample = result.thresholds
    assert (own.status, sample.kind, sample.status) == ("pass", "draw", "fail")
    options = {"first_run": sample.reason.params["run"], "runs": 1, "effort": "verdict"}
    assert netsim.run(read("resolve-once"), seed=4, **options).status == "fail"


@pytest.mark.full
@pytest.mark.parametrize("name", ["resolve-once", "rare-errors"])
def test_rare_failure_passes_for_at_most_one_of_twenty_seeds(name: str) -> None:
    results = (netsim.run(read(name), seed=seed, effort="verdict") for seed in range(1, 21))

    assert sum(result.status == "pass" for result in results) <= 1


@pytest.mark.full
@pytest.mark.parametrize(("rate", "status"), [("80/s", "fail"), ("40/s", "pass")])
def test_collision_of_channels_fails_if_it_overloads_a_task(rate: str, status: str) -> None:
    scenario = loads(CHANNELS, overrides={"load.u.rate": rate, "duration": "60s"})

    assert netsim.run(scenario, effort="verdict").status == status


@pytest.mark.full
@pytest.mark.parametrize("form", FORMS, ids=["as written", "renumbered", "one more node"])
def test_lost_zone_fails_in_every_form_until_the_service_is_spread(form: dict[str, str]) -> None:
    result = netsim.run(read("one-placement", form), effort="verdict")

    assert (result.status, result.summary.failure_matrix[0].unlucky.service) == ("fail", "store")
    assert netsim.run(read("one-placement", form | SPREAD), effort="verdict").status == "pass"


@pytest.mark.slow
@pytest.mark.parametrize(("timeout", "status"), [("20s", "pass"), ("2s", "inconclusive")])
def test_too_few_requests_show_only_a_bound(timeout: str, status: str) -> None:
    scenario = read("rare-errors", {"load.users.timeout": timeout})

    result = netsim.run(scenario, runs=5, effort="verdict")

    check = result.thresholds[0]
    assert (check.value, check.status) == (0, status)
    assert check.high == pytest.approx(3 / result.workload_metrics["users"].sent)


@pytest.mark.slow
def test_error_limit_far_from_any_timeout_passes_with_its_bound() -> None:
    overrides = {"load.users.timeout": "20s", "thresholds": "[users.errors < 0.05%]"}

    result = netsim.run(read("rare-errors", overrides), effort="verdict")

    assert result.status == "pass"
    assert math.isclose(result.thresholds[0].high, 3 / result.workload_metrics["users"].sent)


@pytest.mark.slow
@pytest.mark.parametrize(("rps", "status"), [(85, "fail"), (60, "pass")])
def test_ports_are_judged_by_the_measured_connections(rps: int, status: str) -> None:
    """A separate model of these pools opens 42.5 connections per second at 85 req/s."""
    scenario = read("egress-go", {"load.users.rate": f"{rps}/s"})

    result = netsim.run(scenario, effort="verdict")

    (ports,) = (each for each in result.limits if each.id == "gateway-ports")
    assert result.status == status
    if status == "fail":
        assert ports.used == pytest.approx(42.5 * 120 / 4, rel=0.05)


@pytest.mark.parametrize("group", ["node", "batch"])
def test_node_that_is_always_busier_hides_no_placement(group: str) -> None:
    """The decoy needs 1.5 CPUs on a node that runs nothing else."""
    keys = yaml.safe_load(PAIR)
    keys["nodes"].setdefault(group, {"count": 0, "cores": 1})["count"] += 1
    host = f"{group}-{keys['nodes'][group]['count']}"
    for service in keys["services"].values():
        service["placement"] = {"constraints": [f"node.hostname != {host}"]}
    pin = {"constraints": [f"node.hostname == {host}"]}
    keys["services"]["decoy"] = {"ports": ["81:81"], "placement": pin, "work": {"cpu": "1s"}}
    keys["load"]["batch"] = {"from": "outside", "to": "decoy:81", "rate": "1.5/s"}

    busy = find_busy_placement(build_model(loads(yaml.safe_dump(keys))))

    assert busy.utilization == pytest.approx(1.2, rel=0.05)


@pytest.mark.slow
@pytest.mark.parametrize(("memory", "status"), [("4GiB", "fail"), ("6GiB", "pass")])
def test_service_that_finds_no_room_after_the_others_fails(memory: str, status: str) -> None:
    """With a first, each node has 1 GiB of it, and so only 3 GiB left for b."""
    values = {
        "nodes.node.memory": memory,
        "nodes.node.cores": "4",
        "services.a.replicas": "2",
        "services.a.resources.reservations.memory": "1GiB",
        "services.b.resources.reservations.memory": "3584MiB",
    }

    result = netsim.run(loads(PAIR, overrides=values), effort="verdict")

    assert result.status == status
    if status == "fail":
        (check,) = [each for each in result.thresholds if each.kind == "draw"]
        assert check.chance == pytest.approx(1 / 2, abs=0.15)
