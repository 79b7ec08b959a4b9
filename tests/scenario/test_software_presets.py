"""Habits of known programs: taken on by name or image, behind everything that the scenario says itself."""

from __future__ import annotations

import pytest

from netsim.analysis.loading import loads
from netsim.scenario import Scenario
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.software import list_presets
from netsim.scenario.software_presets import find_preset_for_image
from tests.helpers import ROOT, S
from tools.docs_software import render_page as page

TEXT = """
netsim: 1
nodes: {node: {role: manager, count: 2}}
networks: {net: {}}
services:
  proxy: {networks: [net], PROXY, calls: [{to: web}]}
  web: {networks: [net], work: {io_wait: 300ms}, WEB}
"""


def with_words(proxy: str = "mode: replicated", web: str = "mode: replicated") -> Scenario:
    return loads(TEXT.replace("PROXY", proxy).replace("WEB", web))


def test_by_name_and_by_image() -> None:
    for words in (
        "software: nginx",
        "image: 'registry.example.org:5000/library/nginx:1.27-alpine'",
    ):
        proxy = with_words(words).services["proxy"]
        [call] = proxy.calls
        assert (call.connection.kind, call.timeout, proxy.work.backlog) == ("new", 60 * S, 511)
        assert (
            proxy.image.shutdown_time == 10 * 0.3 * S
        )  # it finishes requests, which take 300 ms in the mean


@pytest.mark.parametrize(
    ("image", "program"),
    [
        ("mysql:8.4", "mariadb"),
        ("percona/percona-server:8.0", "mariadb"),
        ("bitnami/postgresql:16", "postgres"),
        ("timescale/timescaledb:latest-pg16", "postgres"),
        ("confluentinc/cp-kafka:7.7.0", "kafka"),
        ("httpd:2.4", "apache"),
        ("php:8.3-fpm-alpine", "php-fpm"),
        ("wordpress:6-php8.2-fpm", "php-fpm"),
        ("php:8.3-apache", None),
        ("wordpress:6", None),
        ("python:3.13-slim", "python"),
        ("nginxinc/nginx-unprivileged", "nginx"),
        ("mysql@sha256:0123", "mariadb"),
    ],
)
def test_images_as_they_are_called(image: str, program: str | None) -> None:
    assert find_preset_for_image(image) == program


def test_what_is_said_counts() -> None:
    scenario = with_words(
        "software: nginx, work: {backlog: 9}", "software: gunicorn, image: {shutdown_time: 1s}"
    )
    assert scenario.services["proxy"].work.backlog == 9
    assert scenario.services["web"].work.workers == 1
    assert scenario.services["web"].image.shutdown_time == S
    assert {one.party: one.said for one in scenario.habits} == {"proxy": True, "web": True}


def test_nothing_is_taken_on_without_a_known_name() -> None:
    for words in (
        "software: unknown, image: nginx",
        "image: my-nginx-of-sorts",
        "mode: replicated",
    ):
        assert not with_words(words).habits


def test_traefik_asks_tasks_that_managers_tell() -> None:
    [call] = with_words("image: 'traefik:v3.7'").services["proxy"].calls
    assert (call.to, call.discovery, call.connect_timeout) == ("tasks.web", 15 * S, 30 * S)
    assert call.timeout is None  # an answer may take as long as it likes


def test_lists_of_addresses_are_for_names_that_have_several() -> None:
    for web, to in (("mode: replicated", "web"), ("endpoint_mode: dnsrr", "tasks.web")):
        [call] = with_words("software: nginx", web).services["proxy"].calls
        assert call.to == to
        assert (call.discovery is not None) == (call.passive_check is not None) == (to != "web")
    for image, takes in (("node:20", "nearest"), ("node:20-alpine", "any")):
        [call] = with_words(f"image: '{image}'", "endpoint_mode: dnsrr").services["proxy"].calls
        assert call.dns.address_selection == takes


def test_the_page_is_that_of_the_data() -> None:
    assert len(list_presets()) >= 20
    assert (ROOT / "docs" / "software.md").read_text(encoding="utf-8") == page()


def test_an_unknown_program() -> None:
    with pytest.raises(ScenarioError, match="did you mean nginx"):
        with_words("software: ngnix")
