"""Tests of which changes are safe for a service's data."""

from __future__ import annotations

import pytest

from netsim.scenario import safety
from tests.scenario.helpers import load_services

RULES = {
    "data": safety.has_data,
    "copies": safety.can_add_copies,
    "moves": safety.can_move,
    "two-writers": safety.has_two_writers,
    "leaves-data": lambda scenario, _: safety.can_leave_data_behind(scenario),
}
START_FIRST = "update_config: {order: start-first}"


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        (START_FIRST, "copies moves"),
        ("singleton: true", "moves"),
        ("ports: [{target: 81, published: 81, mode: host}]", "copies"),
        ("storage: shared", "copies moves"),
        ("storage: certificates", ""),
        ("storage: local", "data leaves-data"),
        (f"image: redis, storage: local, {START_FIRST}", ""),
        ("image: postgres, storage: none", "moves"),
        ("image: postgres, mode: global", "data"),
        ("image: postgres, placement: {constraints: [node.hostname == node-1]}", "data"),
        (f"image: postgres, {START_FIRST}", "data leaves-data"),
        (f"image: postgres, storage: local, {START_FIRST}", "data leaves-data two-writers"),
        (f"image: postgres, storage: shared, {START_FIRST}", "data moves two-writers"),
        (f"image: postgres, storage: replicated, {START_FIRST}", "data leaves-data"),
        (f"image: redis, storage: shared, {START_FIRST}", "moves"),
        ("image: postgres, storage: shared", "data moves"),
    ],
)
def test_software_and_storage_decide_what_is_safe(keys: str, expected: str) -> None:
    scenario = load_services("web: {}", f"db: {{{keys}}}")

    assert {name for name, rule in RULES.items() if rule(scenario, "db")} == set(expected.split())


def test_name_alone_does_not_show_where_a_service_keeps_data() -> None:
    services = "web: {}", "db: {}", "postgres: {storage: shared}", "a: {image: postgres}"
    scenario = load_services(*services)

    found = [safety.find_known_storage(scenario, name) for name in scenario.services]

    assert found == ["none", None, "shared", "local"]


def test_fix_for_stored_data_depends_on_its_kind() -> None:
    kinds = "certificates", "local", "shared"
    scenario = load_services("web: {}", *(f"{kind}: {{storage: {kind}}}" for kind in kinds))

    fixes = [safety.suggest_fix_for_stored_data(scenario, kind) for kind in kinds]

    codes = ["stack_fix.share_certificates", "stack_fix.replicate_data", None]
    assert [each and each.code for each in fixes] == codes


def test_member_of_a_replica_set_has_its_data_to_itself() -> None:
    keys = f"{{image: postgres, storage: local, {START_FIRST}}}"
    scenario = load_services(
        "web: {}",
        *(f"{name}: {keys}" for name in "abc"),
        rest="replica_sets: {db: {members: [a, b], failover: 5s}}",
    )

    assert [safety.has_two_writers(scenario, name) for name in "ac"] == [False, True]
