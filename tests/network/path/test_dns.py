"""Tests of DNS lookups, against RFC 1035 and the source of Docker's embedded server."""

from __future__ import annotations

from dataclasses import replace

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.network.path.dns import compute_dns_lookup_cost, load_dns_constants, plan_dns_lookup
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.network.path.trace import trace
from netsim.scenario.schema.targets import Target

SCENARIO = """
netsim: 1
nodes: {m: {role: manager, count: 2}}
outside: {rtt: 30ms}
networks: {net: {attachable: true}, br: {driver: bridge}}
services:
  web: {replicas: 3, networks: [net], ports: [{published: 8080, target: 80}]}
  rr: {replicas: 40, networks: [net], endpoint_mode: dnsrr}
  none: {replicas: 0, networks: [net]}
containers:
  box: {node: m-1, networks: [net]}
  brick: {node: m-1, networks: [br]}
  old: {node: m-1, networks: [bridge]}
  older: {node: m-1, networks: [bridge], links: [old]}
"""


@pytest.fixture(scope="module")
def model() -> Model:
    return build_model(loads(SCENARIO))


@pytest.mark.parametrize(
    ("name", "records"), [("db", 30), ("tasks.web", 30), ("x" * 15, 29), ("a" * 60, 27)]
)
def test_udp_response_holds_the_records_that_fit_in_512_bytes(name: str, records: int) -> None:
    # The header has 12 bytes, the question 6 plus the name, and each A record 16.
    assert 12 + len(name) + 6 + 16 * records <= 512 < 12 + len(name) + 6 + 16 * (records + 1)
    assert load_dns_constants().max_udp_records(name) == records


@pytest.mark.parametrize(
    ("src", "target", "uses_embedded_dns", "upstream_ms", "record_count"),
    [
        ("box", "web", True, 0, 1),
        ("box", "web:80", True, 0, 1),
        ("box", "web.2", True, 0, 1),
        ("box", "tasks.web", True, 0, 3),
        ("box", "rr", True, 0, 40),
        ("box", "rr.3", True, 0, 1),
        ("box", "none", True, 30, 0),
        ("box", "outside", True, 30, 1),
        ("brick", "outside", True, 30, 1),
        ("old", "outside", False, 30, 1),
        ("m-1", "outside", False, 30, 1),
    ],
)
def test_lookup_uses_the_resolver_that_knows_the_name(
    model: Model,
    src: str,
    target: str,
    upstream_ms: int,
    record_count: int,
    *,
    uses_embedded_dns: bool,
) -> None:
    lookup = plan_dns_lookup(
        model,
        determine_how_target_is_reached(model, src, Target.parse(target)),
        src,
        Target.parse(target),
    )

    assert lookup.uses_embedded_dns == uses_embedded_dns
    assert lookup.record_count == record_count
    assert compute_dns_lookup_cost(model, lookup).upstream_ps == upstream_ms * 10**9


@pytest.mark.parametrize(
    ("src", "target"), [("outside", "web:8080"), ("older", "old"), ("box", "box"), ("box", "m-2")]
)
def test_addresses_and_legacy_links_need_no_lookup(model: Model, src: str, target: str) -> None:
    assert (
        plan_dns_lookup(
            model,
            determine_how_target_is_reached(model, src, Target.parse(target)),
            src,
            Target.parse(target),
        )
        is None
    )


def test_tasks_prefix_resolves_to_task_addresses_instead_of_the_vip(model: Model) -> None:
    by_name = determine_how_target_is_reached(model, "box", Target.parse("web"))
    by_tasks = determine_how_target_is_reached(model, "box", Target.parse("tasks.web"))
    assert (by_name.kind, by_name.balancer) == ("vip", "ipvs")
    assert (by_tasks.kind, by_tasks.balancer) == ("direct", None)
    assert sorted(by_tasks.candidates) == ["web.1", "web.2", "web.3"]
    with pytest.raises(UnreachableError, match="tasks.box"):
        determine_how_target_is_reached(model, "box", Target.parse("tasks.box"))


def test_truncated_response_is_repeated_over_tcp(model: Model) -> None:
    lookup = plan_dns_lookup(
        model,
        determine_how_target_is_reached(model, "box", Target.parse("rr")),
        "box",
        Target.parse("rr"),
    )
    assert lookup is not None
    assert lookup.max_udp_records == 30
    cost = model.nodes["m-1"].profile.cost
    complete, truncated = (
        compute_dns_lookup_cost(model, replace(lookup, record_count=n)) for n in (30, 31)
    )
    assert (complete.client_query_cpu_ps, complete.tcp_retry_cpu_ps) == (
        cost("dns.query").fixed_ps,
        0,
    )
    assert (
        complete.dockerd_answer_cpu_ps
        == cost("dns.answer").fixed_ps + 30 * cost("dns.answer").per_packet_ps
    )
    assert complete.wake_ps == 2 * cost("core.wake").fixed_ps
    assert (truncated.client_query_cpu_ps, truncated.tcp_retry_cpu_ps) == (
        2 * complete.client_query_cpu_ps,
        cost("dns.tcp").fixed_ps,
    )
    assert truncated.dockerd_answer_cpu_ps == 2 * (
        complete.dockerd_answer_cpu_ps + cost("dns.answer").per_packet_ps
    )
    assert truncated.wake_ps == 2 * complete.wake_ps


def test_trace_lists_the_lookup_but_excludes_it_from_the_total(model: Model) -> None:
    traced = trace(model, "box", "rr")
    assert [line["stage"] for line in traced["lookup"]] == [
        "dns.query",
        "dns.tcp",
        "dns.answer",
        "core.wake",
    ]
    assert trace(model, "outside", "web:8080")["lookup"] == []
    assert traced["total_ns"] == round(sum(s["ns"] for s in traced["request"] + traced["reply"]), 3)
