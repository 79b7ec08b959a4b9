"""Kinds of services of which public stack files got a false statement."""

from __future__ import annotations

import pytest

from netsim.importers.stack.importer import import_parsed_stack
from tests.importers.stack.helpers import read_services_with_files

FILES = {"routes/kong.yml": "a: 1", "dump.sh": "pg_dump shop\nfind /dumps -name a -delete\n"}
BROKER = "image: 'rabbitmq:4', volumes: ['data:/var/lib/rabbitmq']"
DUMP = "command: sh -c 'while true; do /dump.sh; done', volumes: ['./dump.sh:/dump.sh:ro']"


@pytest.mark.parametrize(
    ("settings", "present", "absent"),
    [
        (BROKER, "data-under-hostname", "local-data"),
        (f"{BROKER}, hostname: a", "local-data", "data-under-hostname"),
        ("image: a, environment: {DB_HOST: localhost}", "loopback-store", None),
        ("image: a, environment: {DB_HOST: '${DB:-localhost}'}", None, "loopback-store"),
        ("image: kong, volumes: ['./routes:/kong/a']", "relative-bind-mount", "local-volume"),
        ("image: kong, ports: ['8001:8001']", "exposed-port", None),
        ("image: kong, ports: ['80:8000']", None, "exposed-port"),
        ("image: sosedoff/pgweb, ports: ['8081:8081']", "exposed-port", None),
        ("image: 'redis:7', volumes: ['data:/var/redis']", "wrong-data-mount", "local-volume"),
        (f"image: 'postgres:17', {DUMP}", None, "no-data-volume"),
        ("image: zabbix/zabbix-agent2, ports: ['10050:10050']", None, "single-replica"),
    ],
)
def test_finding(tmp_path, settings, present, absent):
    services = f"s: {{{settings}}}", "web: {image: a, ports: ['81:80']}", "db: {image: postgres}"
    stack = read_services_with_files(tmp_path, FILES, *services, rest="volumes: {data: }")

    imported = import_parsed_stack(stack)

    codes = {each.code for each in imported.findings if "s" in each.subjects}
    assert present in (None, *codes)
    assert absent not in codes


def test_store_at_localhost_gets_no_guessed_call(tmp_path):
    web = "web: {image: a, environment: {DB_HOST: localhost}, depends_on: [db]}"
    stack = read_services_with_files(tmp_path, {}, web, "db: {image: postgres}")

    assert not import_parsed_stack(stack).service_calls
