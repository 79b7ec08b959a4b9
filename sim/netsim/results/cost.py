"""The monthly cost of a swarm: its nodes, and its traffic at the mean load.

The traffic is calculated from the flows, with evenly balanced tasks, so that variants have a cost
without a run. It is that of requests and responses with their IP headers.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise

from netsim.core.grouping import sum_by_key
from netsim.core.prices import HOURS_PER_MONTH, Price, sum_prices
from netsim.network.build import build_model
from netsim.network.demand.pools import estimate_closed_loop_rps
from netsim.network.devices import VxlanTunnel
from netsim.network.flows import Flow, list_flows, share_by_node
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.network.model.mtu_checks import INTERNET_MTU_BYTES
from netsim.network.path_builder import TCP_IP_HEADER_BYTES
from netsim.results.schema.summary import MonthlyCost, TrafficCost
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario


def compute_monthly_cost(model: Model, factors: Mapping[str, float] | None = None) -> MonthlyCost:
    """Return the cost of the nodes and of each call. `factors` multiply the workloads' rates."""
    prices = model.scenario.traffic_prices.by_kind
    nodes = model.scenario.price
    volumes = sum_by_key(_iter_monthly_bytes(model, factors or {})) if prices else {}
    calls = [
        TrafficCost(
            caller=caller,
            callee=callee,
            kind=kind,
            gb=size / 1e9,
            cost=size / 1e9 * prices[kind].per_gb,
        )
        for (caller, callee, kind), size in volumes.items()
        if kind in prices and size >= 1
    ]
    currencies = [each.currency for each in prices.values() if each.currency]
    if nodes and nodes.currency:
        currencies.insert(0, nodes.currency)
    return MonthlyCost(
        nodes=nodes.per_h * HOURS_PER_MONTH if nodes else None,
        traffic=sum(each.cost for each in calls) if prices else None,
        currency=currencies[0] if currencies else None,
        calls=tuple(sorted(calls, key=lambda each: -each.cost)),
    )


def estimate_price(scenario: Scenario, factors: Mapping[str, float] | None = None) -> Price | None:
    """Return the hourly price of a variant's nodes and traffic, or None if it is unknown."""
    prices = scenario.traffic_prices.by_kind
    if not scenario.price or not prices:
        return scenario.price
    try:
        traffic = compute_monthly_cost(build_model(scenario), factors).traffic or 0.0
    except ScenarioError:
        return None
    currency = max(each.currency or "" for each in prices.values()) or None
    return sum_prices([(1, scenario.price), (1, Price(traffic / HOURS_PER_MONTH, currency))])


def _iter_monthly_bytes(
    model: Model, factors: Mapping[str, float]
) -> Iterator[tuple[tuple[str, str, str], float]]:
    """Yield amounts of traffic, each with its caller, callee and key in `traffic_prices`."""
    scenario = model.scenario
    rates = {
        name: load.rate.compute_mean_per_s(scenario.duration)
        if load.rate
        else estimate_closed_loop_rps(model, name)
        for name, load in scenario.load.items()
        if load.bulk is None
    }
    rates = {name: rps * factors.get(name, 1) for name, rps in rates.items()}
    for flow in list_flows(model):
        count = flow.compute_rps(rates) * 3600 * HOURS_PER_MONTH
        callee = flow.member.target.name
        for kind, size in _iter_request_bytes(model, flow, callee):
            yield (str(flow.key_path[1]), callee, kind), count * size


def _iter_request_bytes(model: Model, flow: Flow, callee: str) -> Iterator[tuple[str, float]]:
    """Yield the mean bytes of each kind of traffic that one request and its response cause."""
    plain = [_add_headers(size, TCP_IP_HEADER_BYTES) for size in flow.message_bytes]
    for senders, receivers in pairwise(flow.stops):
        if OUTSIDE_ENDPOINT in senders:
            yield "outbound", sum(plain[1:])
        elif OUTSIDE_ENDPOINT not in receivers:
            near = _share_by_zone(model, senders)
            far = _share_by_zone(model, receivers)
            share = sum(x * y for a, x in near.items() for b, y in far.items() if a != b)
            network = model.networks[flow.reachability.network]
            is_tunneled = network.driver.can_fragment(network.spec)
            header_bytes = TCP_IP_HEADER_BYTES + VxlanTunnel.header_bytes * is_tunneled
            yield (
                "between_zones",
                share * sum(_add_headers(x, header_bytes) for x in flow.message_bytes),
            )
        elif model.scenario.is_on_internet(callee):
            yield "outbound", plain[0]
            yield "nat_gateway", sum(plain) if model.outside.nat_gateway else 0


def _add_headers(size_bytes: int, header_bytes: int) -> int:
    return size_bytes + header_bytes * max(1, -(-size_bytes // (INTERNET_MTU_BYTES - header_bytes)))


def _share_by_zone(model: Model, names: Sequence[str]) -> dict[str | None, float]:
    """Return the share of these tasks or nodes at each site, or else with each label `zone`."""
    label = model.fabric.wan.label if model.fabric.wan else "zone"
    shares = share_by_node(model, names)
    return sum_by_key((model.nodes[node].labels.get(label), x) for node, x in shares.items())
