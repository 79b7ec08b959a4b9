"""Tests that a finding appears once, with all its services."""

from __future__ import annotations

from pathlib import Path

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.report.messages import render
from tests.importers.stack.helpers import write_services


def test_finding_names_all_its_services(tmp_path: Path) -> None:
    names = ("one", "two", "three")
    policy = "deploy: {restart_policy: {max_attempts: 3}}"
    stack = write_services(tmp_path, *(f"{name}: {{image: a, {policy}}}" for name in names))

    (finding,) = (each for each in netsim.check(stack).findings if each.code == "restart-attempts")

    assert finding.subjects == names
    assert [each.line for each in finding.list_places()] == [2, 3, 4]
    assert all(name in render(finding.full_detail) for name in names)


def test_different_statements_keep_their_own_fixes(tmp_path: Path) -> None:
    stack = write_services(tmp_path, "a: {image: a, build: .}", "b: {image: a, expose: [80]}")

    (finding,) = (each for each in netsim.check(stack).findings if each.code == "ignored-setting")

    assert finding.full_remedy is not None
    assert finding.full_remedy.params["sentences"] == tuple(x.remedy for x in finding.list_places())


def test_one_point_of_failure_gives_one_finding() -> None:
    scenario = loads("""
netsim: 1
nodes: {node: {count: 3, role: manager}}
services:
  db: {image: postgres, placement: {constraints: [node.hostname == node-1]}}
  cache: {image: redis, placement: {constraints: [node.hostname == node-1]}}
""")

    (finding,) = netsim.check(scenario).findings

    assert finding.code == "single-point.placement"
    assert set(finding.subjects) == {"db", "cache"}
    assert ("single-point.service", "cache") in finding.keys


def test_equal_hypervisors_give_one_finding_that_names_them() -> None:
    scenario = loads("""
netsim: 1
nodes: {node: {count: 3, role: manager, cores: 4}}
hypervisors:
  a: {cores: 3, nodes: [node-1]}
  b: {cores: 3, nodes: [node-2]}
  c: {cores: 2, nodes: [node-3]}
""")

    findings = [x for x in netsim.check(scenario).findings if x.code == "hypervisor.cores"]

    assert [each.subjects for each in findings] == [("a", "b"), ("c",)]


def test_one_caller_with_equal_callees_gets_one_sentence() -> None:
    scenario = loads("""
netsim: 1
nodes: {node: {role: manager}}
x-call: &call {connection: {pool: 2, idle: 90s}}
services:
  proxy: {calls: [{<<: *call, to: a}, {<<: *call, to: b}, {<<: *call, to: c}]}
  a: &server {work: {keepalive_timeout: 5s}}
  b: *server
  c: *server
""")

    (finding,) = (each for each in netsim.check(scenario).findings if each.code == "idle-race")

    first, others = finding.full_detail.params["sentences"]
    assert (first.params["callee"], others.params["services"]) == ("a", ("b", "c"))
