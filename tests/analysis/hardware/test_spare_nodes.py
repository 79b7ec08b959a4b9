"""The calculated nodes that could go, where the answer can be worked out by hand."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.report.presentation.sizing import describe_sizing
from netsim.results.schema.sizing import GroupSizing, Shortage, Sizing

SCENARIO = """netsim: 1
duration: 4s
warmup: 500ms
nodes:
  manager: {count: %(managers)d, role: manager, availability: drain%(labels)s}
  worker: {count: 12, cores: 2%(labels)s}
services:
  web: {replicas: 24, ports: ["80:80"], work: {cpu: %(cpu)s, workers: 20}, %(web)s}
  %(other)s
load: {users: {from: outside, to: "web:80", rate: {constant: 100/s}, connection: new}}
thresholds: [%(threshold)s]
"""
DEFAULTS = {
    "managers": 3,
    "labels": "",
    "cpu": "1ms",
    "web": "",
    "other": "",
    "threshold": "users.errors < 1%",
}
ZONES = ", labels: {zone: [a, b, c]}"
RESERVED = "resources: {reservations: {cpus: 0.5}, limits: {cpus: 1}}"


def run(**settings: object) -> netsim.Result:
    return netsim.run(loads(SCENARIO % (DEFAULTS | settings)), runs=1, effort="verdict")


def size(**settings: object) -> Sizing:
    sizing = run(**settings).summary.sizing
    assert sizing is not None
    return sizing


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "tolerance", "needed"),
    [
        ({}, "node", 6 + 1),  # 24 tasks of 0.5 CPUs fill 6 nodes.
        ({"labels": ZONES}, "zone", 9),  # Two zones of three must have them.
        ({"managers": 1}, "none", 6),
    ],
)
def test_reservations_must_fit_after_the_worst_failure(
    settings: dict[str, object], tolerance: str, needed: int
) -> None:
    result = run(web=RESERVED, **settings)

    sizing = result.summary.sizing
    assert (sizing.tolerance, sizing.groups["worker"].shortage.kind) == (tolerance, "placement")
    assert result.summary.spare_nodes == {"manager": 0, "worker": 12 - needed}
    assert (result.services["web"].cpu_reserved, result.services["web"].cpu_limit) == (12, 24)


@pytest.mark.slow
def test_threshold_on_cpu_sets_the_count() -> None:
    # 4 CPUs are busy. At up to 60%, they need 3.3 nodes of two, and one more may be down.
    workers = size(cpu="40ms", threshold="nodes.worker.cpu < 60%").groups["worker"]

    assert (workers.needed, workers.shortage.kind) == (5, "cpu")


@pytest.mark.slow
def test_tight_latency_threshold_needs_more_nodes_than_a_loose_one() -> None:
    tight, loose = (
        size(cpu="40ms", threshold=f"users.latency.p99 < {limit}").groups["worker"]
        for limit in ("150ms", "5s")
    )

    assert tight.shortage.kind == "latency"
    assert tight.needed > loose.needed == 4


@pytest.mark.slow
def test_pinned_service_is_accepted_in_the_command() -> None:
    result = run(other="db: {placement: {constraints: [node.hostname == worker-12]}}")

    assert result.summary.spare_nodes["worker"] == 10
    assert describe_sizing(result).commands == [
        "netsim plan FILE --min-nodes worker --n-plus 1 --accept db"
    ]


@pytest.mark.slow
def test_nothing_could_go_while_a_threshold_fails() -> None:
    summary = run(threshold="users.latency.p99 < 1ms").summary

    assert (summary.sizing, summary.spare_nodes) == (None, {})


@pytest.mark.full
@pytest.mark.parametrize(("count", "result"), [(9, "recovers"), (8, "fewer_replicas")])
def test_simulated_loss_of_a_zone_agrees_with_the_reservations(count: int, result: str) -> None:
    settings = {"web": RESERVED, "labels": ZONES}
    scenario = loads(SCENARIO % (DEFAULTS | settings), overrides={"nodes.worker.count": count})

    row = netsim.run(scenario, effort="quick").summary.failure_matrix[0]

    assert (row.kind, row.method, row.result) == ("zone", "simulated", result)


@pytest.mark.slow
@pytest.mark.parametrize("availability", ["drain", "active"])
def test_busy_workers_do_not_explain_the_managers(availability: str) -> None:
    # Each task keeps 0.92 CPUs busy, so two of them fill 92% of a worker.
    text = SCENARIO % (DEFAULTS | {"cpu": "220ms"})
    overrides = {"nodes.manager.availability": availability, "nodes.manager.cores": 16}

    sizing = netsim.run(loads(text, overrides=overrides), runs=1, effort="verdict").summary.sizing

    managers, workers = sizing.groups["manager"], sizing.groups["worker"]
    assert (workers.is_short, workers.shortage.subject) == (True, "worker")
    assert (managers.needed, managers.shortage.kind) == (3, "quorum")


@pytest.mark.slow
def test_simulated_crashes_overrule_a_calculated_shortage() -> None:
    result = netsim.run(loads(SCENARIO % DEFAULTS), runs=1, effort="verdict", events=["node=*"])
    sizing = result.summary.sizing
    shortage = Shortage(kind="cpu", subject="worker")
    short = GroupSizing(count=12, needed=12, cpu=1.03, shortage=shortage, is_short=True)
    summary = result.summary.with_sizing(sizing.model_copy(update={"groups": {"worker": short}}))

    def describe(**update: object) -> tuple[str, str]:
        changed = result.model_copy(update={"summary": summary.model_copy(update=update)})
        row = describe_sizing(changed).rows[0]
        return row.needed, row.cpu

    assert describe(failure_matrix=()) == ("too few now", "103%")
    assert describe() == ("12", "-")


@pytest.mark.slow
def test_managers_without_tasks_can_go_while_the_workers_are_busy() -> None:
    sizing = size(cpu="200ms", managers=5)

    assert sizing.groups["worker"].is_short
    assert sizing.spare_nodes == {"manager": 2, "worker": 0}


PRICED = """
netsim: 1
duration: 10s
nodes:
  manager: {role: manager, count: 3, availability: drain}
  edge: {count: 2, labels: {tier: edge}}
  worker: {count: 6, labels: {tier: app}, price: 50 EUR/month}
outside: {load_balancer: {nodes: edge, healthcheck: {interval: %s}}}
services:
  web:
    replicas: 12
    ports: ["80:80"]
    placement: {constraints: [node.labels.tier == app]}
    work: {cpu: 1ms}
load: {users: {from: outside, to: "web:80", rate: 50/s, connection: new, timeout: 1s}}
"""


@pytest.mark.slow
@pytest.mark.sample("20s-worker")
@pytest.mark.parametrize(("interval", "confirmed"), [("20s", "worker"), ("200ms", None)])
def test_saving_is_proposed_only_if_the_worst_failure_gets_no_worse(interval, confirmed) -> None:
    """With a slow load balancer, the crash of an edge node costs more than that of any worker."""
    result = netsim.run(loads(PRICED % interval), effort="quick")

    assert result.summary.spare_nodes["worker"] == 4
    assert result.summary.sizing.confirmed == confirmed
    assert bool(describe_sizing(result).saving) == bool(confirmed)


@pytest.mark.slow
def test_swarm_that_starts_without_any_task_gets_an_answer() -> None:
    values = {"services.web.replicas": "0", "operations": "[{at: 1s, scale: {web: 1}}]"}

    result = netsim.run(loads(SCENARIO % DEFAULTS, overrides=values), runs=1, effort="verdict")

    assert result.workload_metrics["users"].failed > 0
    assert result.status == "fail"
