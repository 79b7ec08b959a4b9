"""What the ports, names and commands of a service say about its purpose."""

from __future__ import annotations

import pytest

from netsim.importers.stack.conventions import (
    has_finished,
    is_one_shot,
    is_singleton,
    list_web_ports,
)
from tests.importers.stack.helpers import parse_services


def restart(condition: str, deploy: str = "") -> str:
    return f"deploy: {{restart_policy: {{condition: {condition}}}, {deploy}}}"


def test_web_ports_are_ordered_by_how_likely_users_call_them() -> None:
    ports = ["8000", "7000:7000", "3000:3000", "8080:8081", "9000:80", "443:8443", "80:8000"]
    others = ["81:81/udp", "2200:22", "25:25", "5432:5432", "9100:9100", "1935:1935", "389:389"]
    service = parse_services(f"web: {{image: a, ports: {ports + others}}}").services["web"]
    assert [x.published for x in list_web_ports(service)] == [80, 443, 9000, 8080, 3000, 7000, None]


@pytest.mark.parametrize(
    ("name", "settings", "runs_once", "is_finished"),
    [
        ("a", "deploy: {mode: global-job}", True, False),
        ("a", "restart: 'no'", False, False),  # Swarm ignores it.
        ("a", "command: alembic upgrade head", True, False),
        ("a", f"command: alembic upgrade head, {restart('none')}", True, True),
        ("a", f"command: alembic upgrade head, {restart('on-failure')}", True, False),
        ("a", "command: sh -c './manage migrate && ./serve'", False, False),
        ("seed", restart("on-failure"), True, True),
        ("seed", restart("any"), True, False),
        ("seed", restart("none", "replicas: 2"), True, False),
        ("seed", f"ports: ['80:80'], {restart('none')}", False, False),
        ("seed-shop-api", restart("on-failure"), False, False),
    ],
)
def test_setup_step_has_finished_only_if_nothing_restarts_it(
    name: str, settings: str, *, runs_once: bool, is_finished: bool
) -> None:
    service = parse_services(f"{name}: {{image: a, {settings}}}").services[name]
    assert (is_one_shot(service), has_finished(service)) == (runs_once, is_finished)


def test_name_can_show_that_a_second_copy_would_repeat_the_work() -> None:
    names = ["cron", "scheduler", "slackbot", "poller", "indexer", "migrate", "robot", "sync-api"]
    stack = parse_services(*(f"{name}: {{image: a}}" for name in names))
    assert [name for name, each in stack.services.items() if is_singleton(each)] == names[:6]
