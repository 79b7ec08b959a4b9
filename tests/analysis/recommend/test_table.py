"""The table of changes is complete, and each of its rows gives options that load."""

from __future__ import annotations

from importlib.resources import files
from pathlib import Path
from typing import get_args

import pytest
import yaml

from netsim.analysis.inputs.loading import load
from netsim.analysis.recommend.catalog import load_change_catalog
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.proposals import PROPOSALS_BY_DIAGNOSIS, PROPOSALS_BY_PLACE
from netsim.core.cause import CauseCode, Trait, load_cause_kinds
from netsim.core.data_files import load_data_table
from netsim.report.messages import render
from netsim.results.records.latency_components import LATENCY_COMPONENTS
from netsim.scenario.findings import load_finding_kinds
from tests.analysis.recommend.proposals import propose
from tests.analysis.recommend.small_swarm import list_changes, read_settings

FILE = Path(__file__).parent / "odd_settings.yaml"
KINDS = load_cause_kinds()
EXPLAINED = {code for code, kind in KINDS.items() if kind.proposals or kind.reason}
ROWS = [code.removeprefix("change.") for code, kind in load_change_catalog().items() if kind.scope]
BALANCERS = {"balancer_check": "{healthcheck: none}", "faster_vrrp": "{vrrp: {advert_int: 9s}}"}


def test_each_cause_has_a_proposal_or_a_reason() -> None:
    assert set(CauseCode) - EXPLAINED == set()


def test_no_cause_is_listed_twice() -> None:
    text = (files("netsim") / "data" / "causes.yaml").read_text(encoding="utf-8")

    assert len(yaml.compose(text).value) == len(KINDS)


def test_each_delay_leads_to_a_proposal_or_a_reason() -> None:
    delays = load_data_table("changes.yaml")["delays"]

    assert set(delays) <= set(LATENCY_COMPONENTS)
    assert {x for codes in delays.values() for x in codes} <= EXPLAINED


def test_rows_name_only_known_traits_and_findings() -> None:
    assert {x for kind in KINDS.values() for x in kind.traits} == set(get_args(Trait))
    assert {x for kind in KINDS.values() for x in kind.findings} <= set(load_finding_kinds())


def test_each_proposal_is_listed_and_has_one_definition() -> None:
    listed = {name for kind in KINDS.values() for name in kind.proposals}

    assert sorted(listed) == sorted([*PROPOSALS_BY_PLACE, *PROPOSALS_BY_DIAGNOSIS, *ROWS])


@pytest.mark.full
@pytest.mark.parametrize("name", ROWS)
def test_options_of_a_row_give_what_is_simulated_and_are_proposed_once(name: str) -> None:
    given = {"outside.load_balancer": BALANCERS[name]} if name in BALANCERS else {}
    given |= {"services.proxy.ports": "['80:80']"} if given else {}
    scenario = load(FILE, given)

    (change,) = propose(name, scenario, "")
    changed = change.apply_to(scenario)

    assert load(FILE, given | change.cli_overrides).model_dump() == changed.model_dump()
    assert all(map(render, (change.title, *change.list_notes())))
    assert propose(name, changed, "") == []


@pytest.mark.parametrize(
    ("name", "parts", "expected"),
    [
        (
            "usual_restart_delay",
            {"api": "restart_policy: {delay: 6s}"},
            {"api.restart_policy.delay": "5s"},
        ),
        ("usual_restart_delay", {"api": "restart_policy: {delay: 4s}"}, None),
        (
            "rarer_checks",
            {"api": "healthcheck: {interval: 4s}"},
            {"api.healthcheck.interval": "5s"},
        ),
        ("rarer_checks", {"api": "healthcheck: {interval: 6s}"}, None),
        ("max_age", {"call": "connection: {pool: 3}"}, {"web.calls[0].connection.max_age": "5s"}),
        ("max_age", {"call": "connection: {pool: 3}, discovery: 9s"}, None),
        ("max_age", {"call": "connection: new"}, None),
        (
            "least_connections",
            {"call": "discovery: 9s"},
            {"web.calls[0].algorithm": "least-connections"},
        ),
        ("least_connections", {}, None),
        ("reuse_time_wait", {}, {"web.sysctls.tcp_tw_reuse": 1}),
        (
            "receive_buffer",
            {"load": "{logs: {from: web, to: api, rate: 9/s, datagram: 90B}}"},
            {"api.work.receive_buffer": "8MiB"},
        ),
        ("receive_buffer", {}, None),
        ("ring", {"where": "app-1"}, {"nodes.app.nic.ring": 4096}),
        (
            "longer_connect_timeout",
            {"where": "web", "users": "rate: 9/s, connect_timeout: 9ms"},
            {"load.users.connect_timeout": "1s"},
        ),
        ("call_retries", {"where": "web"}, None),
    ],
)
def test_row_applies_in_its_scope_and_on_one_side_of_its_bound(
    name: str, parts: dict[str, str], expected: dict[str, object] | None
) -> None:
    changes = list_changes(name, **{"where": "api"} | parts)

    assert [read_settings(each) for each in changes] == ([expected] if expected else [])


def test_instruction_of_a_row_names_the_callers_callees_and_settings() -> None:
    (change,) = list_changes("call_retries", where="")

    assert change.title.params == {
        "names": ("web",),
        "callees": ("api",),
        "settings": ("retries: 2", "connect_timeout: 250ms"),
    }


def test_setting_that_docker_refuses_is_not_proposed() -> None:
    scenario = load(FILE, {"services.proxy.ports": "['80:80']"})

    assert propose("random_tasks", scenario, "proxy") == []


def test_change_is_invalid_if_its_options_would_not_load() -> None:
    balancer = {
        "outside.load_balancer": BALANCERS["faster_vrrp"],
        "services.proxy.ports": "['80:80']",
    }
    options = {"outside.load_balancer.algorithm": "round-robin"}

    change = ScenarioChange({}, options, ())

    assert (change.is_valid(load(FILE)), change.is_valid(load(FILE, balancer))) == (True, False)


def test_option_below_a_short_form_keeps_what_that_stands_for() -> None:
    given = {"outside.nat_gateway": "gcp"}
    scenario = load(FILE, given)

    (change,) = propose("gateway_ports", scenario, "")

    old, new = (x.outside.nat_gateway for x in (scenario, load(FILE, given | change.cli_overrides)))
    assert (new.port_count, new.idle_timeout) == (2 * old.port_count, old.idle_timeout)
