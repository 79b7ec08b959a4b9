"""When the round robins of several nodes send their connections to the same few tasks."""

from __future__ import annotations

from netsim.network.limits.alignment import (
    find_aligned_entry,
    list_hot_spots,
    reuses_tracked_ports,
)
from tests.network.limits.edges import build, find, managers, row

IN_TURNS = "outside: {load_balancer: {algorithm: round-robin}}\n"


def mesh(nodes: int, replicas: int, connection: str, keys: str = "") -> str:
    return f"""{managers(nodes)}{IN_TURNS}networks: {{net: {{}}}}
services: {{web: {{replicas: {replicas}, networks: [net], ports: ['80:80', '81:81'], {keys}}}}}
load:
  users: {{from: outside, to: 'web:80', rate: 100/s, connection: {connection}}}
"""


def test_client_takes_up_to_nine_ports_for_each_connection() -> None:
    assert not reuses_tracked_ports(2, 2 * 120 * 9)
    assert reuses_tracked_ports(2, 2 * 120 * 9 - 1)


def test_entry_is_aligned_if_more_than_four_nodes_take_strict_turns() -> None:
    text = mesh(5, 5, "new")
    aligned = (
        text,
        mesh(5, 5, "{pool: 9, max_age: 1s}"),
        text.replace("outside: {", "outside: {clients: 4, "),
    )
    others = (
        mesh(4, 5, "new"),
        mesh(5, 4, "new"),
        mesh(5, 5, "{pool: 9}"),
        mesh(5, 5, "new", "ipvs: {scheduler: lc}"),
        text.replace(IN_TURNS, ""),
        # Above 26.1/s, a client comes back to tracked ports.
        text.replace("outside: {", "outside: {clients: 3, "),
        text + "  more: {from: outside, to: 'web:81', rate: 1/s}",
    )

    assert {find_aligned_entry(build(each)).key_path for each in aligned} == {("load", "users")}
    assert [find_aligned_entry(build(each)) for each in others] == [None] * len(others)


def list_spots(text: str) -> list[tuple[object, ...]]:
    """Return the nodes, connections, connection rate, fading and reached tasks of each hot spot."""
    return [(*spot[2:], spot.reached) for spot in list_hot_spots(build(text))]


def test_hot_spot_is_a_service_of_whose_tasks_less_than_half_are_reached() -> None:
    assert list_spots(mesh(4, 5, "{pool: 7}")) == [(4, 7, 0, False, 2)]
    assert list_spots(mesh(2, 3, "{pool: 2}")) == [(2, 2, 0, False, 1)]
    assert not list_spots(mesh(4, 4, "{pool: 7}"))
    assert not list_spots(mesh(4, 5, "{pool: 9}"))
    assert not list_spots(mesh(2, 9, "{pool: 3}"))  # Three connections reach two tasks anyway.
    assert not list_spots(mesh(4, 5, "new"))
    assert not list_spots(mesh(4, 5, "{pool: 7}", "ipvs: {scheduler: lc}"))


def test_hot_spot_can_fade_if_connections_are_replaced() -> None:
    second = "  more: {from: outside, to: 'web:80', rate: 1/s, connection: {pool: 5, max_age: 1s}}"

    (spot,) = list_hot_spots(build(mesh(4, 5, "{pool: 3, requests: 50}") + second))

    assert (spot.service, spot.flow.key_path) == ("web", ("load", "more"))
    assert spot[2:] == (4, 3 + 5, 2 + 5, True)
    assert list_spots(mesh(4, 5, "{pool: 8, max_age: 2s}")) == [(4, 8, 4, True, 2)]
    assert list_spots(mesh(4, 5, "{pool: 8, idle: 2s}")) == [(4, 8, 0, True, 2)]


def test_alignment_is_reported_if_there_are_enough_connections_for_all_tasks() -> None:
    text = mesh(4, 5, "{pool: 5, requests: 50}")
    inside = mesh(4, 5, "{pool: 8}").replace("from: outside, to: 'web:80'", "from: app, to: web")
    inside = inside.replace("services: {", "services: {app: {mode: global, networks: [net]}, ")

    (limit,), (fading,), (kept,) = (
        find(each, "aligned-round-robin") for each in (text, text.replace(IN_TURNS, ""), inside)
    )

    assert row(limit) == ("users -> web", 5, None, "risk", "load.users")
    assert (limit.detail.params["nodes"], limit.detail.params["reached"]) == (4, 2)
    assert [each.detail.params["lasts"] for each in (limit, fading, kept)] == [True, False, True]
    assert [each.fix.params["is_mesh"] for each in (limit, kept)] == [True, False]
    assert not find(mesh(4, 5, "{pool: 4, requests: 50}"), "aligned-round-robin")
    assert not find(mesh(4, 5, "{pool: 5}"), "aligned-round-robin")
