"""Tests of bridge gateway modes, against measurements on Docker Engine 20.10.24 and 28.5.2."""

from __future__ import annotations

from functools import cache

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.drivers.bridge import GATEWAY_MODE_OPTION, MASQUERADE_OPTION
from netsim.network.model.entities import Model
from netsim.network.path.blockages import list_traffic_blockages
from netsim.network.path.reachability import (
    UnreachableError,
    determine_how_target_is_reached,
    uses_node_address,
)
from netsim.network.path.trace import trace
from netsim.scenario.target_names import parse_target

SCENARIO = """
netsim: 1
swarm: {engine: "%s"}
nodes: {n: {role: manager}}
networks:
  other: {driver: bridge}
  tested: {driver: bridge, options: {com.docker.network.bridge.%s}}
containers:
  neighbor: {node: n-1, networks: [other]}
  server: {node: n-1, networks: [tested], ports: ["8080:80"]}
  hidden: {node: n-1, networks: [tested]}
"""
ROUTED, UNPROTECTED = "gateway_mode_ipv4: routed", "gateway_mode_ipv4: nat-unprotected"
NO_MASQUERADE = "enable_ip_masquerade: false"
CONNECTIONS = (
    ("server", "outside"),
    ("outside", "n-1:8080"),
    ("n-1", "localhost:8080"),
    ("neighbor", "n-1:8080"),
    ("outside", "hidden"),
    ("neighbor", "server"),
    ("neighbor", "hidden"),
)


@cache
def build(engine: str, option: str) -> Model:
    return build_model(loads(SCENARIO % (engine, option)))


def connect(model: Model, source: str, target: str) -> str:
    try:
        return (
            determine_how_target_is_reached(
                model, source, parse_target(model.scenario, target)
            ).failure
            or "ok"
        )
    except UnreachableError:
        return "timeout"


@pytest.mark.parametrize(
    ("engine", "option", "expected"),
    [
        ("28.5", ROUTED, "ok refused refused refused timeout ok timeout"),
        ("28.5", UNPROTECTED, "ok ok ok ok ok timeout timeout"),
        ("28.5", NO_MASQUERADE, "timeout ok ok ok timeout timeout timeout"),
        ("20.10", NO_MASQUERADE, "ok ok ok ok timeout timeout timeout"),
        # These two follow from the release notes.
        ("27.5", ROUTED, "ok refused refused refused timeout timeout timeout"),
        ("26.1", ROUTED, "ok ok ok ok timeout timeout timeout"),
    ],
)
def test_connections_end_as_on_the_real_engine(engine: str, option: str, expected: str) -> None:
    model = build(engine, option)

    assert [connect(model, *pair) for pair in CONNECTIONS] == expected.split()


@pytest.mark.parametrize(
    ("option", "source", "target", "translations"),
    [(UNPROTECTED, "outside", "hidden", []), (ROUTED, "neighbor", "server", ["nat.snat"])],
)
def test_trace_to_a_container_address_has_no_dnat(
    option: str, source: str, target: str, translations: list[str]
) -> None:
    stages = [row["stage"] for row in trace(build("28.5", option), source, target)["request"]]

    assert [stage for stage in stages if stage.startswith("nat.")] == translations


def test_trace_refuses_a_path_on_which_connections_fail() -> None:
    with pytest.raises(UnreachableError):
        trace(build("28.5", ROUTED), "outside", "n-1:8080")


@pytest.mark.parametrize(
    ("networks", "gateway"),
    [
        ("[a, z]", "a"),
        ("[a, z-dual]", "z-dual"),
        ("{a: {gw_priority: 1000}, z-dual: {}}", "z-dual"),
        ("{a: {}, z-dual: {gw_priority: -1}}", "z-dual"),
    ],
)
def test_dual_stack_network_provides_the_default_route(networks: str, gateway: str) -> None:
    text = f"""
    netsim: 1
    nodes: {{n: {{role: manager}}}}
    networks:
      a: {{driver: bridge}}
      z: {{driver: bridge}}
      z-dual: {{driver: bridge, ipv6: true}}
    containers: {{c: {{node: n-1, networks: {networks}}}}}
    """

    assert build_model(loads(text)).tasks["c"].gateway_network == gateway


def test_gateway_mode_that_the_engine_lacks_is_dropped_without_the_other_options() -> None:
    both = f"{ROUTED}, com.docker.network.bridge.{NO_MASQUERADE}"

    assert list(build("26.1", both).networks["tested"].spec.options) == [MASQUERADE_OPTION]


@pytest.mark.parametrize(
    ("option", "source", "target", "repaired"),
    [
        (NO_MASQUERADE, "server", "outside", "routed"),
        (ROUTED, "outside", "n-1:8080", "nat"),
    ],
)
def test_blocked_bridge_is_repaired_by_another_gateway_mode(
    option: str, source: str, target: str, repaired: str
) -> None:
    load = f"load: {{x: {{from: {source}, to: '{target}', rate: 1/s}}}}"

    (blockage,) = list_traffic_blockages(build_model(loads(SCENARIO % ("28.5", option) + load)))

    assert blockage.key_path == ("networks", "tested", "options")
    assert blockage.repairs[0].values[blockage.key_path][GATEWAY_MODE_OPTION] == repaired


def test_external_load_needs_no_published_port_on_an_unprotected_bridge() -> None:
    load = "load: {x: {from: outside, to: hidden, rate: 1/s}}"

    model = build_model(loads(SCENARIO % ("28.5", UNPROTECTED) + load))

    reach = determine_how_target_is_reached(
        model, "outside", parse_target(model.scenario, "hidden")
    )
    assert (reach.uses_container_address, uses_node_address(model, reach)) == (True, False)


def test_driver_option_isolates_the_containers_of_a_bridge() -> None:
    outcomes = [
        connect(build("28.5", f"enable_icc: {x}"), "hidden", "server") for x in ("true", "false")
    ]

    assert outcomes == ["ok", "timeout"]
