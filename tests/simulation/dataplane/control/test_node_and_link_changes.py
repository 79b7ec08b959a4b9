"""Single requests before and after a reboot, a move of the VIP, or a change of a link."""

from __future__ import annotations

import pytest

from netsim.simulation.dataplane.commands import CommandKind, LinkState
from tests.simulation.dataplane.scripts import at, list_endings, run_script

KEPT_CONNECTION = {"load.users.connection": "{pool: 1}", "load.users.timeout": "50ms"}


def test_rebooted_entry_node_resets_its_old_connections_and_forwards_new_ones() -> None:
    reboot = [at(150, CommandKind.NODE_DOWN, "back-1"), at(250, CommandKind.NODE_UP, "back-1")]
    settings = KEPT_CONNECTION | {"outside.load_balancer.nodes": "[back-1]"}

    record = run_script("", "", [100, 300, 400], reboot, settings)

    assert list_endings(record) == [0, ("reset", 0), 0]


def test_floating_vip_resets_connections_when_it_moves_and_is_silent_without_a_node() -> None:
    owners = {0: "front-1", 150: "back-1", 350: ""}
    moves = [at(time_ms, CommandKind.FLOATING_VIP_MOVED, node) for time_ms, node in owners.items()]
    moves += [
        at(0, CommandKind.EXTERNAL_LB_REMOVE, "back-1"),
        at(150, CommandKind.EXTERNAL_LB_ADD, "back-1"),
        at(150, CommandKind.EXTERNAL_LB_REMOVE, "front-1"),
    ]
    settings = KEPT_CONNECTION | {"outside.load_balancer": "{vrrp: {}}"}

    record = run_script("", "", [100, 200, 300, 400], moves, settings)

    assert list_endings(record) == [0, ("reset", 0), 0, ("timeout", 50)]


def test_bond_loses_packets_on_an_unplugged_cable_until_it_uses_the_other() -> None:
    commands = [
        at(150, CommandKind.BOND_CABLE_STATE, "back-1", value=1, link=LinkState(up=False)),
        at(350, CommandKind.BOND_ACTIVE_CABLES, "back-1", value=0b10),
        at(450, CommandKind.BOND_CABLE_STATE, "back-1", value=1, link=LinkState()),
        at(450, CommandKind.BOND_ACTIVE_CABLES, "back-1", value=0b01),
    ]
    settings = {"nodes.back.nic": "{bond: {mode: active-backup}}"}

    record = run_script("{to: api, timeout: 50ms}", "", [100, 200, 400, 500], commands, settings)

    assert list_endings(record) == [0, ("timeout", 50), 0, 0]


def test_queued_packets_leave_at_the_new_rate_of_their_link() -> None:
    """Seven packets have 86 kbit with their headers, of which 10 have left after 100 ms."""
    commands = [
        at(
            150, CommandKind.LINK_STATE, "back-1", link=LinkState(rate_bps=10**5, direction="sends")
        ),
        at(
            300, CommandKind.LINK_STATE, "back-1", link=LinkState(rate_bps=10**6, direction="sends")
        ),
    ]

    record = run_script("{to: api, response_size: 9786B}", "", [100, 200], commands)

    assert list_endings(record) == [0, 180]


def test_flow_rate_limits_each_connection_by_itself() -> None:
    """Two flows of 8.8 Mbit take 220 ms, less at most 15 ms for the last GSO packet of each."""
    call = "{to: api, response_size: 1MB, count: 2, parallel: true}"

    record = run_script(call, "", [100], settings={"nodes.back.nic": "{flow_rate: 40Mbit}"})

    assert list_endings(record) == [pytest.approx(210, abs=10)]
