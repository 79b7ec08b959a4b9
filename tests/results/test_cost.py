"""The cost of traffic, compared with arithmetic."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.grouping import sum_by_key
from netsim.network.build import build_model
from netsim.results.cost import compute_monthly_cost, estimate_price
from tests.scenarios.shipped_runs import load_shipped

SCENARIO = """netsim: 1
duration: 10s
nodes: {node: {count: 2, role: manager, price: 100 USD/month, labels: {zone: [a, b]}}}
traffic_prices: {outbound: 1 USD/GB}
outside: {nat_gateway: aws}
services: {web: {replicas: 2, ports: ["80:80"], work: {cpu: 20ms}}}
load: {users: {from: outside, to: "web:80", rate: 100/s, request_size: 398B, response_size: 948B}}
"""
#: What 1 kB/s adds up to in 730 hours.
GB_PER_MONTH = 2.628


def test_three_zones_cost_their_payload_and_less_than_a_tenth_for_headers() -> None:
    cost = compute_monthly_cost(build_model(load_shipped("three-zones")))

    by_kind = sum_by_key((each.kind, each.cost) for each in cost.calls)

    # The responses in kB for one request. That of accounts has the default size.
    payloads = {
        "between_zones": 0.02 * 2 / 3 * (60 + 4 + 0.4 * 150 + 3 * 6),
        "outbound": 0.09 * 60,
        "nat_gateway": 0.045 * 0.4 * 150,
    }
    assert cost.nodes == pytest.approx(730 * (3 * 0.096 + 6 * 0.17 + 57 * 0.384))
    for kind, each in payloads.items():
        assert 1 < by_kind[kind] / (5000 * GB_PER_MONTH * each) < 1.1


@pytest.mark.parametrize(
    ("overrides", "kb_per_s"),
    [
        ({}, 100),
        ({"traffic_prices.outbound": "1000/TB"}, 100),
        ({"load.users.rate": "{poisson: [[0s, 0/s], [5s, 100/s]]}"}, 75),
        (
            {"traffic_prices": "{outbound: 0/GB, between_zones: 1/GB}"},
            100 / 2 * 1.55,
        ),  # The routing mesh.
    ],
)
def test_traffic_counts_at_the_mean_load(overrides: dict, kb_per_s: float) -> None:
    cost = compute_monthly_cost(build_model(loads(SCENARIO, overrides=overrides)))

    assert cost.traffic == pytest.approx(kb_per_s * GB_PER_MONTH)


def test_price_of_a_result_includes_traffic() -> None:
    result = netsim.run(loads(SCENARIO, overrides={"duration": "1s"}), runs=1, effort="verdict")

    assert result.summary.monthly_cost.nodes == pytest.approx(200)
    assert result.price.per_h * 730 == pytest.approx(200 + 100 * GB_PER_MONTH)


@pytest.mark.slow
def test_plan_prices_the_traffic_of_its_own_size(tmp_path: Path) -> None:
    scenario = tmp_path / "shop.yaml"
    scenario.write_text(SCENARIO.replace("/GB}", "/GB, between_zones: 1/GB}"))

    plan = netsim.plan(scenario, min_nodes="node", thresholds=["users.errors < 1%"])

    assert plan.price.current_per_h * 730 == pytest.approx(200 + 177.5 * GB_PER_MONTH)
    assert plan.price.per_h * 730 == pytest.approx(100 + 100 * GB_PER_MONTH)


@pytest.mark.parametrize(
    ("old", "new", "line"),
    [
        ("1 USD/GB", "1 EUR/GB", 4),
        ("/GB}", "/GB, nat_gateway: 1 EUR/GB}", 4),
        ("/GB", "/h", 4),
        (
            "zone: [a, b]}}}\ntraffic_prices: {outbound",
            "az: a}}}\ntraffic_prices: {between_zones",
            4,
        ),
        ("aws", "awz", 5),
        ("aws", "{ports: 1, ports_per_node: 1}", 5),
    ],
)
def test_bad_price_or_gateway_is_reported_with_its_line(old: str, new: str, line: int) -> None:
    with pytest.raises(netsim.ScenarioError) as error:
        loads(SCENARIO.replace(old, new))

    assert [each.line for each in error.value.problems] == [line]


@pytest.mark.full
def test_each_request_of_a_profile_bears_its_whole_traffic(tmp_path: Path) -> None:
    rate = "{poisson: [[0s, 0/s], [12h, 100/s], [24h, 0/s]]}"
    scenario = tmp_path / "shop.yaml"
    scenario.write_text(SCENARIO.replace("100/s", rate).replace("100 USD", "0 USD"))

    plan = netsim.plan(scenario, max_load="users")

    assert plan.price.per_million_requests == pytest.approx(1)  # 1 kB each, at 1 USD/GB.


def test_internet_traffic_without_a_gateway_pays_for_none_and_is_split_among_the_callees() -> None:
    """A request has 1,000 bytes with its headers, and the users' responses have too."""
    values = {
        "outside": "{}",
        "external": "{pay: {}, tax: {}}",
        "traffic_prices.nat_gateway": "5 USD/GB",
        "services.web.calls": "[{to: [pay, tax], request_size: 948B, discovery: once}]",
    }

    cost = compute_monthly_cost(build_model(loads(SCENARIO, overrides=values)))

    by_callee = {each.callee: each.cost / GB_PER_MONTH for each in cost.calls}
    assert by_callee == pytest.approx({"web": 100, "pay": 50, "tax": 50})


def test_price_of_a_variant_has_its_traffic_at_its_load() -> None:
    price = estimate_price(loads(SCENARIO), {"users": 3})

    assert (price.per_h * 730, price.currency) == (pytest.approx(200 + 300 * GB_PER_MONTH), "USD")


@pytest.mark.parametrize("price", ["100 USD/month", "1 USD/GB"])
def test_cost_has_the_currency_of_any_price_that_names_one(price: str) -> None:
    scenario = loads(SCENARIO.replace(price, price.replace(" USD", "")))

    assert compute_monthly_cost(build_model(scenario)).currency == "USD"
    assert estimate_price(scenario).currency == "USD"
