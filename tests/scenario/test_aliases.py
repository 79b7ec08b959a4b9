"""Network aliases resolve to real names."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from tests.helpers import simulate_data_plane
from tests.scenario.helpers import (
    collect_codes_and_paths,
    collect_problems,
)

TEXT = """netsim: 1
duration: 300ms
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 2}}
networks: {shop: {attachable: true}, back: {attachable: true}}
services:
  web: {replicas: 2, networks: [shop, back], calls: [{to: "CALLED:5432", connection: new}]}
  db: {replicas: 2, networks: {back: {aliases: [database, db.internal]}}, work: {cpu: 100us}}
containers:
  box: {node: m-1, networks: {shop: {aliases: [cache], gw_priority: 1}}}
load:
  in: {from: box, to: web, rate: {constant: 200/s}}
  out: {from: web, to: BOX, rate: {constant: 100/s}}
"""


def make_text(callee: str = "database", load_target: str = "cache") -> str:
    """Return the scenario with the given targets for web's call and for the workload `out`."""
    return TEXT.replace("CALLED", callee).replace("BOX", load_target)


@pytest.mark.parametrize(
    ("callee", "resolved"),
    [
        ("database", "db:5432"),
        ("db.internal", "db:5432"),
        ("tasks.database", "tasks.db:5432"),
        ("db", "db:5432"),
    ],
)
def test_alias_resolves_to_real_name(callee: str, resolved: str) -> None:
    scenario = loads(make_text(callee))

    assert str(scenario.services["web"].calls[0].to) == resolved
    assert str(scenario.load["out"].to) == "box"


@pytest.mark.slow
def test_requests_by_alias_finish_at_same_times_as_by_name() -> None:
    scenarios = loads(make_text("database", "cache")), loads(make_text("db", "box"))

    logs = [
        simulate_data_plane(scenario, build_model(scenario), 1, 0, keep_requests=True).workloads
        for scenario in scenarios
    ]

    for name in ("in", "out"):
        by_alias = logs[0][name].log
        by_name = logs[1][name].log
        assert len(by_alias.finish_ps)
        assert np.array_equal(by_alias.finish_ps, by_name.finish_ps)
        assert not by_alias.outcome.any()


def test_alias_on_network_that_caller_lacks_is_unknown() -> None:
    text = make_text().replace("to: web, rate", "to: database, rate")

    assert collect_codes_and_paths(text) == [("UNKNOWN_TARGET", "load.in.to")]


def test_alias_on_only_some_shared_networks_is_unsupported() -> None:
    text = make_text().replace("networks: {back: {aliases", "networks: {shop: {}, back: {aliases")

    assert collect_codes_and_paths(text) == [("UNSUPPORTED", "services.web.calls[0].to")]


def test_alias_equal_to_name_of_other_endpoint_stands_for_both() -> None:
    text = make_text("db", "box").replace("{shop: {aliases: [cache]", "{back: {aliases: [db]")

    assert tuple(map(str, loads(text).services["web"].calls[0].to.members)) == (
        "db:5432",
        "box:5432",
    )


def test_alias_problems_are_reported_together_with_others() -> None:
    text = make_text("databases").replace("[cache]", "[outside]") + "faults: [{at: 1ms, crash: x}]"

    assert collect_codes_and_paths(text) == [
        ("UNKNOWN_SERVICE", "services.web.calls[0].to"),
        ("BAD_VALUE", "containers.box.networks.shop.aliases[0]"),
        ("UNKNOWN_TARGET", "load.out.to"),
        ("UNKNOWN_NODE", "faults[0].crash"),
    ]


@pytest.mark.parametrize(
    ("aliases", "code"),
    [("database", "WRONG_TYPE"), ("[1]", "BAD_NAME"), ("[a b]", "BAD_NAME"), ("['']", "BAD_NAME")],
)
def test_aliases_must_be_list_of_names(aliases: str, code: str) -> None:
    (problem,) = collect_problems(make_text().replace("[database, db.internal]", aliases))

    assert problem.code == code
    assert problem.path.startswith("services.db.networks.back.aliases")


def test_alias_on_built_in_network_is_rejected() -> None:
    text = make_text().replace("{shop: {aliases: [cache]", "{bridge: {aliases: [cache]")

    assert ("BAD_VALUE", "containers.box.networks.bridge.aliases[0]") in collect_codes_and_paths(
        text
    )


@pytest.mark.parametrize(
    ("service", "networks"), [("db", "[back]"), ("web", "{back: {aliases: [x]}}")]
)
def test_network_update_that_involves_aliases_is_unsupported(service: str, networks: str) -> None:
    operations = f"operations: [{{at: 100ms, update: {{{service}: {{networks: {networks}}}}}}}]"

    problems = collect_codes_and_paths(make_text() + operations)

    assert ("UNSUPPORTED", f"operations[0].update.{service}.networks") in problems


def test_alias_of_connect_operation_is_resolved() -> None:
    base = make_text("database", "box").replace(
        "{shop: {aliases: [cache], gw_priority: 1}}", "[shop]"
    )
    scenario = loads(
        f"{base}  late: {{from: db, to: helper, rate: {{constant: 10/s}}}}\n"
        "operations: [{at: 100ms, connect: {box: {back: {aliases: [helper]}}}}]\n"
    )
    assert str(scenario.load["late"].to) == "box"


@pytest.mark.parametrize(("network", "owners"), [("back", ("db", "box")), ("shop", ("db",))])
def test_alias_of_two_endpoints_is_reported_with_those_on_the_first_network(
    network: str, owners: tuple[str, ...]
) -> None:
    """The resolver searches `back` before `shop`."""
    text = make_text("database", "box").replace("to: web, rate", "to: outside, rate")
    text = text.replace("{shop: {aliases: [cache]", f"{{{network}: {{aliases: [database]")

    (shared,) = (each.detail.params for each in loads(text).findings if each.code == "shared-name")

    assert (shared["owners"], (*shared["owners"], *shared["others"])) == (owners, ("db", "box"))


def test_alias_must_not_be_the_name_of_an_external_service() -> None:
    problems = collect_codes_and_paths(make_text() + "external: {cache: {}}")

    assert ("NAME_CLASH", "containers.box.networks.shop.aliases[0]") in problems
