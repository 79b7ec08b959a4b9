"""Failed requests are attributed to what they really met, however their clients saw it."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.cause import Cause
from netsim.core.messages import message
from tests.helpers import REPO_ROOT, load_scenario_text
from tools.examples import EXAMPLE_FILES

CASES = REPO_ROOT / "tests" / "data" / "causes"
CHAIN = """netsim: 1
duration: 8s
warmup: 1s
runs: 1
nodes: {front: {role: manager}, back: {}}
outside: {load_balancer: {nodes: [front-1]}}
services:
  web:
    ports: ["80:80"]
    placement: {constraints: [node.role == manager]}
    work: {cpu: 100us, workers: 8}
    calls: [{to: db, connection: {pool: 8}}]
  db: {placement: {constraints: [node.role == worker]}, work: {cpu: 100us}}
load:
  users: {from: outside, to: "web:80", rate: 40/s, timeout: 1s, connection: new}
"""
CALL, DB = "services.web.calls[0]", "services.db"
CRASH = {"faults": "[{at: 2s, crash: back-1}]"}
LINK_DOWN = {"faults": "[{at: 2s, link_down: back-1}]", "duration": "4s"}


def run_chain(overrides: dict[str, Any], **options: Any) -> netsim.Result:
    return netsim.run(loads(CHAIN, overrides=overrides), effort="verdict", **options)


def get_shares(causes: tuple[Cause, ...]) -> dict[str, float]:
    shares = {f"{each.code} {each.where}": each.share for each in causes if each.share}
    assert sum(shares.values()) == pytest.approx(1)
    return shares


@pytest.mark.slow
@pytest.mark.parametrize(
    ("overrides", "expected"),
    [
        ({"services.web.work.io_wait": "300ms"}, "workers web"),
        ({f"{DB}.work.io_wait": "3s"}, "timeout db"),
        ({f"{DB}.work.io_wait": "50ms", f"{DB}.work.workers": 1}, "workers db"),
        ({f"{DB}.work.io_wait": "50ms", f"{CALL}.connection.pool": 1}, "client_pool web"),
        ({f"{DB}.work.cpu": "10ms", f"{DB}.resources.limits.cpus": 0.2}, "cpu_limit db"),
        (LINK_DOWN, "link_down back-1"),
        (LINK_DOWN | {f"{CALL}.timeout": "300ms", f"{CALL}.retries": 5}, "link_down back-1"),
        (LINK_DOWN | {f"{CALL}.limit": "{concurrency: 2}"}, "link_down back-1"),
    ],
)
def test_full_queue_is_blamed_on_what_holds_it(overrides: dict[str, Any], expected: str) -> None:
    assert get_shares(run_chain(overrides).summary.causes)[expected] > 0.95


@pytest.mark.slow
@pytest.mark.parametrize("is_optional", [True, False])
@pytest.mark.parametrize("fault", ["crash: back-1", "degrade_task: db.1, delay: 60s"])
def test_hang_of_an_optional_call_names_the_full_workers(fault: str, *, is_optional: bool) -> None:
    call = f"{{to: db, timeout: 500ms, optional: {is_optional}}}"
    overrides = {"services.web.calls": f"[{call}]", "faults": f"[{{at: 2s, {fault}}}]"}

    text = run_chain(overrides).failovers[0].cause.message

    assert (text.code == "impact.optional_call") == is_optional
    if is_optional:
        assert text.params["queue"] == message("impact.workers_of", service="web")


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    ("node", "overrides"),
    [
        ("front-1", {}),
        ("back-1", {}),
        ("back-1", {f"{CALL}.connection": "new"}),
        ("back-1", {"outside.load_balancer.nodes": "[back-1]", "services.web.calls": "[]"}),
    ],
    ids=["caller", "server", "server-of-new-connections", "entry-node"],
)
def test_timeouts_at_a_frozen_node_are_blamed_on_its_cpu(
    node: str, overrides: dict[str, Any]
) -> None:
    freeze = {"faults": f"[{{at: 2s, steal: {node}, share: 100%, for: 3s}}]"}

    (event,) = run_chain(overrides | freeze).failovers

    # A few requests fail in the burst that follows the freeze.
    assert get_shares(event.causes)[f"cpu {node}"] > 0.95
    assert event.cause.message.code == "impact.frozen"


@pytest.mark.slow
def test_lost_zone_is_named_instead_of_its_nodes() -> None:
    overrides = {
        "nodes.back": "{count: 4, labels: {zone: [a, b]}}",
        f"{DB}.replicas": 4,
        f"{CALL}.connection": "new",
        "services.web.work.workers": 500,
        "faults": "[{at: 2s, crash: zone=a}]",
    }

    (event,) = run_chain(overrides).failovers

    assert event.cause.message.params == {"node": "zone=a"}


def test_causes_that_differ_only_by_node_are_merged() -> None:
    overload = {
        "nodes.back": "{count: 3, cores: 1}",
        f"{DB}.replicas": 3,
        f"{DB}.work.cpu": "150ms",
    }

    cause = run_chain(
        overload | {f"{CALL}.connection": "new", "services.web.work.workers": 500}
    ).summary.causes[0]

    assert (cause.code, cause.share) == ("cpu", pytest.approx(1, abs=0.05))
    assert {cause.where, *cause.message.params["nodes"]} == {"back-1", "back-2", "back-3"}


def test_nodes_that_crash_together_are_one_cause() -> None:
    web = "{mode: global, ports: ['80:80']}"
    crash = {"nodes.back": "{count: 5, labels: {rack: a}}", "faults": "[{at: 2s, crash: rack=a}]"}

    (event,) = run_chain(crash | {"services": f"{{web: {web}}}", "outside": "{}"}).failovers

    assert (event.cause.code, event.cause.share) == ("undetected_node", pytest.approx(1, abs=0.05))


def test_cpu_shortage_names_the_stolen_share() -> None:
    steal = {"faults": "[{at: 2s, steal: back-1, share: 90%}]", "nodes.back.cores": 1}

    (event,) = run_chain(steal | {f"{DB}.work.cpu": "10ms"}).failovers

    assert (event.cause.code, event.cause.where) == ("cpu", "back-1")
    assert event.cause.message.params["fraction"] == 0.9


@pytest.mark.slow
@pytest.mark.parametrize(
    "steal", ["front-1, share: 30%", "back-1, share: 100%"], ids=["partial", "off-the-path"]
)
def test_slow_network_is_not_blamed_on_unrelated_steal(steal: str) -> None:
    distant = {"outside.rtt": "1500ms", "services.web.calls": "[]"}

    result = run_chain(distant | {"faults": f"[{{at: 2s, steal: {steal}}}]"})

    assert get_shares(result.summary.causes) == {"timeout web": 1}


@pytest.mark.full
def test_requests_that_never_finish_have_a_cause() -> None:
    result = run_chain(
        {f"{DB}.work.io_wait": "10h", "load.users.timeout": "null", "duration": "1s"}
    )

    assert get_shares(result.summary.causes) == {"timeout db": 1}


@pytest.mark.slow
def test_pending_task_refines_the_cause_and_the_sample_shows_the_chain() -> None:
    (event,) = run_chain(CRASH | {f"{CALL}.timeout": "100ms", "duration": "40s"}).failovers

    assert get_shares(event.causes) == {"no_suitable_node db": 1}
    assert event.cause == event.causes[0]
    outer, inner = event.sample_request.hops
    assert (outer.caller, outer.callee, inner.caller, inner.callee) == ("users", "web", "web", "db")
    assert outer.start_s < inner.start_s < inner.end_s < outer.end_s
    series = event.errors_by_cause
    assert sum(series.failed_per_s[0]) * series.step_s == pytest.approx(event.failed_requests)


@pytest.mark.slow
def test_pending_task_that_no_request_needs_is_not_a_cause() -> None:
    unused = {"services.web.calls": "[]", "outside.load_balancer.nodes": "all", "duration": "40s"}

    (event,) = run_chain(CRASH | unused).failovers

    assert get_shares(event.causes) == {"undetected_node back-1": 1}
    assert event.cause.message.code == "impact.external_balancer"
    assert (event.outcome_cause.code, event.outcome_cause.where) == ("no_suitable_node", "db")


@pytest.mark.slow
def test_errors_from_before_an_event_are_not_its_causes() -> None:
    limited = {
        f"{CALL}.rate_limit": "{rate: 20/s, burst: 2}",
        "load.users.rate": "{constant: 40/s}",
    }
    fault = {"faults": "[{at: 4s, degrade_task: db.1, errors: 100%}]"}

    result = run_chain(limited | fault)

    assert get_shares(result.failovers[0].causes)["degraded_task db"] > 0.95
    # The limit rejects half of the requests for 8 s, and the task fails the others for 4 s.
    assert get_shares(result.summary.causes)["rate_limit web"] == pytest.approx(2 / 3, abs=0.02)


@pytest.mark.full
@pytest.mark.parametrize(
    ("name", "rate", "expected", "key"),
    [
        ("rollout-connections", "50/s", "connections db", "services.db.work.connections"),
        ("nginx-old-address", "10/s", "stale_backends api", "services.nginx.calls[0].discovery"),
    ],
)
def test_reported_incident_gets_its_cause_and_a_fix(
    name: str, rate: str, expected: str, key: str
) -> None:
    scenario = netsim.load(CASES / f"{name}.yaml", {"load.users.rate": rate})

    result = netsim.run(scenario, runs=1, effort="quick", failure_matrix=False)

    assert get_shares(result.failovers[0].causes)[expected] > 0.95
    assert key in result.summary.recommendations[0].set


@pytest.mark.slow
def test_crash_of_a_proxy_node_does_not_blame_its_backends() -> None:
    crash = {"faults": "[{at: 10s, crash: manager-1}]", "duration": "40s"}
    scenario = netsim.load(CASES.parent / "slowdowns" / "market" / "swarm.yaml", crash)

    (event,) = netsim.run(scenario, runs=1, effort="verdict").failovers

    assert get_shares(event.causes) == {"undetected_node manager-1": 1}


@pytest.mark.slow
def test_cached_task_address_is_a_stale_backend() -> None:
    scenario = netsim.load(EXAMPLE_FILES["dnsrr-crash"])

    event = netsim.run(scenario, runs=2, effort="verdict").failovers[0]

    (stale,) = (each for each in event.causes if each.code == "stale_backends")
    assert (stale.where, stale.message.params["caller"]) == ("api", "keeps")


def test_partition_names_a_side_that_the_call_had_to_cross() -> None:
    overrides = {
        "nodes.back.count": 3,
        f"{DB}.placement.constraints": "[node.hostname == back-1]",
        "faults": "[{at: 2s, partition: [[back-2], [back-1], [front-1, back-3]]}]",
        "duration": "4s",
    }

    assert get_shares(run_chain(overrides).summary.causes) == {"partition back-1": 1}


@pytest.mark.slow
def test_registry_that_came_back_explains_only_the_outage_that_it_prolonged() -> None:
    overrides = {
        f"{DB}.image.shutdown_time": "1s",
        f"{CALL}.timeout": "100ms",
        "faults": "[{at: 1s, kill_task: db}, {at: 12s, for: 15s, registry_down: true}]",
        f"{DB}.update_config.failure_action": "continue",
        "operations": "[{at: 13s, update: {db: {image: {name: new, size: 1MB}}}}]",
        "duration": "45s",
    }

    events = sorted(run_chain(overrides).failovers, key=lambda each: each.at_s)

    assert get_shares(events[0].causes)["single_replica db"] > 0.9
    assert get_shares(events[-1].causes)["no_image db"] > 0.9


@pytest.mark.slow
@pytest.mark.parametrize(("io_wait", "code"), [("700ms", "workers"), ("1200ms", "timeout")])
def test_workers_are_blamed_if_more_of_them_would_meet_the_timeout(io_wait: str, code: str) -> None:
    text = """
netsim: 1
duration: 10s
nodes: {manager: {role: manager, cores: 2}}
services: {web: {ports: ["80:80"], work: {cpu: 1ms, io_wait: WAIT, workers: 1}}}
load: {users: {from: outside, to: "web:80", rate: 5/s, timeout: 1s, connection: new}}
"""
    result = netsim.run(loads(text.replace("WAIT", io_wait)), runs=1)

    assert result.summary.causes[0].code == code


@pytest.mark.parametrize(
    ("source", "target", "where", "code"),
    [
        ("box-1", "localhost", "box-1", "impact.proxy_ports"),
        ("other-1", "box-1", "client", "impact.ports"),
    ],
)
def test_exhausted_ports_are_blamed_on_their_owner(
    source: str, target: str, where: str, code: str, tmp_path: Path
) -> None:
    text = """
netsim: 1
duration: 4s
nodes: {box: {role: manager, profile: ports.yml}, other: {profile: ports.yml}}
containers: {redis: {node: box-1, ports: ["6379:6379"]}}
load: {client: {from: SOURCE, to: "TARGET:6379", rate: 100/s, connection: new, timeout: 1s}}
"""
    kernel = "{net.ipv4.ip_local_port_range: 40000 40099}"
    (tmp_path / "ports.yml").write_text(f"name: ports\nbase: stock\nkernel: {kernel}\n")
    text = text.replace("SOURCE", source).replace("TARGET", target)
    scenario = load_scenario_text(text, tmp_path)

    cause = netsim.run(scenario, runs=1, effort="verdict").summary.causes[0]

    assert (cause.code, cause.where, cause.message.code) == ("ports", where, code)


@pytest.mark.slow
def test_scaling_to_zero_explains_only_the_outage_until_the_next_scaling() -> None:
    overrides = {
        f"{DB}.image.shutdown_time": "100ms",
        f"{CALL}.timeout": "100ms",
        "operations": "[{at: 1s, scale: {db: 0}}, {at: 8s, scale: {db: 1}}]",
        "faults": "[{at: 15s, kill_task: db}]",
        "duration": "25s",
    }

    scaling, _, kill = run_chain(overrides).failovers

    assert get_shares(scaling.causes)["no_backend db"] > 0.9
    assert get_shares(kill.causes)["single_replica db"] > 0.9
