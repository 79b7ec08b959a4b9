"""Tests of how values are read, and of the rules that refuse them."""

from __future__ import annotations

import math

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.distributions import Distribution
from tests.scenario.helpers import collect_problems, load_services, write_scenario

SERVICES = "web: {calls: [{to: db}]}", "db: {}"


def test_quantiles_follow_from_the_parameters_of_a_distribution() -> None:
    lognormal = Distribution("lognormal", 1000, 2)
    percentiles = Distribution.from_percentiles({"p50": 100, "p90": 400})

    # The median of a lognormal distribution is its mean divided by sqrt(1 + cv^2).
    assert lognormal.get_quantile(0.5) == pytest.approx(1000 / math.sqrt(5))
    assert [percentiles.get_quantile(x) for x in (0.5, 0.9)] == pytest.approx([100, 400])


def test_mean_rate_covers_a_profile_that_outlasts_the_run() -> None:
    rate = (
        load_services("web: {}", load="rate: {poisson: [[0s, 2/s], [40s, 10/s]]}")
        .load["users"]
        .rate
    )

    assert [rate.compute_mean_per_s(s * 10**12) for s in (10, 80)] == [6, 8]


def test_standing_faults_and_events_of_the_warmup_are_part_of_the_system() -> None:
    scenario = load_services(
        "web: {}",
        rest="warmup: 5s\noperations: [{at: -1s, scale: {web: 2}}, {at: 1s, scale: {web: 3}}]\n"
        "faults: [{at: 0s, block: node-1, traffic: vxlan}, {at: 0s, crash: node-2}, "
        "{at: 0s, for: 2s, block: node-3, traffic: vxlan}]",
    )

    kept = scenario.with_only_warmup_events()

    assert [each.at / 1e12 for each in (*kept.faults, *kept.operations)] == [-5, -1]


@pytest.mark.parametrize(
    ("owner", "is_reported"), [("services.db.", True), ("services.web.", False), ("", False)]
)
def test_ignore_rule_applies_to_its_service_or_to_all(owner: str, *, is_reported: bool) -> None:
    added = {f"{owner}x-netsim": {"ignore": ["kernel-setting"]}}
    text = write_scenario("web: {resources: {limits: {pids: 9}}}", "db: {}")

    findings = loads(text, overrides=Overrides(add=added)).not_modeled

    assert [each.code for each in findings] == ["kernel-setting"] * is_reported


def test_ignore_rule_with_an_unknown_code_is_reported() -> None:
    scenario = load_services("web: {}", rest="x-netsim: {ignore: [no-such-code]}")

    assert [each.code for each in scenario.findings] == ["invalid-ignore"]


@pytest.mark.parametrize(
    ("path", "value", "code"),
    [
        ("services.web.routes", "{/a: {share: 50%}, /b: {share: 40%}}", "BAD_VALUE"),
        ("services.web.calls[0].discovery", "once", "BAD_VALUE"),
        ("services.web.calls[0].to", "db:65536", "BAD_VALUE"),
        ("services.web.calls[0].connection", "{reuse_interval: 1s}", "BAD_VALUE"),
        ("services.web.ports", "['80:80', '80:81']", "PORT_CLASH"),
        ("services.web.ipvs", "{scheduler: wrr, weights: {other: 2}}", "UNKNOWN_NODE"),
        ("services.web.ipvs", "{scheduler: wrr, weights: {node: 0}}", "BAD_VALUE"),
        ("services.web.resources.limits.cpus", "0", "OUT_OF_RANGE"),
        ("just_updated", "[other]", "UNKNOWN_SERVICE"),
        ("faults", "[{at: -1h, crash: node-1}]", "OUT_OF_RANGE"),
        ("faults", "[{at: 1s, block: node-1}]", "MISSING"),
        ("faults", "[{at: 1s, restart_vpn: node-1}]", "BAD_VALUE"),
        ("faults", "[{at: 1s, link_down: node-1, cable: 1}]", "OUT_OF_RANGE"),
        ("faults", "[{at: 1s, random: web}]", "MISSING"),
        ("faults", "[{at: 1s, random: other, mtbf: 1h, mttr: 1m}]", "UNKNOWN_TARGET"),
        ("replica_sets", "{node-1: {members: [db], failover: 1s}}", "NAME_CLASH"),
        (
            "replica_sets",
            "{a: {members: [db], failover: 1s}, b: {members: [db], failover: 1s}}",
            "BAD_VALUE",
        ),
    ],
)
def test_setting_that_cannot_work_is_refused(path: str, value: str, code: str) -> None:
    problems = collect_problems(write_scenario(*SERVICES), {path: value})

    assert [each.code for each in problems] == [code]
