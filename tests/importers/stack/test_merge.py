"""Several files of one stack, by the rules of `cli/compose/loader/merge.go` in docker/cli."""

from __future__ import annotations

from typing import Any

import pytest
import yaml

from netsim.importers.stack.loader import Stack, parse_stack


def parse_files(*services: str) -> Stack:
    return parse_stack([(f"{n}.yml", f"services: {{{x}}}") for n, x in enumerate(services)], {})


def merge(base: str, override: str) -> dict[str, Any]:
    return parse_files(f"web: {{{base}}}", f"web: {{{override}}}").services["web"].node.to_python()


@pytest.mark.parametrize(
    ("base", "override", "merged"),
    [
        ("user: a, tty: true, hostname: a", "user: '', tty: false, hostname: b",
         "{user: a, tty: true, hostname: b}"),
        ("command: [a], entrypoint: [b], dns: [c]", "command: [x], entrypoint: [y], dns: [z]",
         "{command: [x], entrypoint: [y], dns: [c, z]}"),
        ("deploy: {replicas: 2, restart_policy: {max_attempts: 3}, update_config: {delay: 4s}}",
         "deploy: {replicas: 0, restart_policy: {max_attempts: 0}, update_config: {delay: 0s}}",
         "deploy: {replicas: 0, restart_policy: {max_attempts: 0}, update_config: {delay: 4s}}"),
        ("labels: {a: x, b: x}, environment: {A: x}", "labels: {a: ''}, environment: {A: '0'}",
         "{labels: {a: '', b: x}, environment: {A: '0'}}"),
        ("logging: {driver: a, options: {b: c}}", "logging: {driver: x}", "logging: {driver: x}"),
        ("logging: {driver: a, options: {b: c}}", "logging: {driver: a, options: {d: e}}",
         "logging: {driver: a, options: {b: c, d: e}}"),
    ],
)  # fmt: skip
def test_later_file_wins_unless_its_value_is_empty(base: str, override: str, merged: str) -> None:
    assert merge(base, override) == yaml.safe_load(merged)


def test_ports_are_matched_by_their_published_number_and_mounts_by_their_target() -> None:
    web = merge(
        "ports: ['443:43', '80:81'], volumes: ['one:/a', 'two:/b']",
        "ports: ['80:82', '1000:83'], volumes: ['new:/a']",
    )
    assert [(x["published"], x["target"]) for x in web["ports"]] == [
        (80, 82),
        (443, 43),
        (1000, 83),
    ]
    assert [(x["source"], x["target"]) for x in web["volumes"]] == [("new", "/a"), ("two", "/b")]


def test_later_file_adds_services_and_drops_duplicate_ports_of_those_that_it_names() -> None:
    stack = parse_files("web: {ports: ['53:53', '53:53/udp']}", "web: {user: a}, db: {image: b}")
    assert list(stack.services) == ["db", "web"]
    assert [each.protocol for each in stack.services["web"].ports] == ["udp"]
