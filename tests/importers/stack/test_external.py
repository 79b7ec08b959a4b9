"""The import of databases, caches and APIs outside the swarm."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import netsim
from netsim.importers.stack.external import find_external_addresses
from netsim.importers.stack.loader import parse_stack
from tests.importers.stack.helpers import parse_services

STACK = """
services:
  web:
    image: example/shop
    ports: ["80:80"]
    environment: ['SETTING']
    deploy: {labels: ['traefik.http.routers.web.rule=Host(`api.shop.org`)']}
  redis: {image: redis}
"""
CASES = [
    ("DATABASE_URL=postgres://admin:hunter2@shop.eu.rds.amazonaws.com/shop", "database"),
    ("STORE=mongodb+srv://admin:x@hunter2.y@cluster0.mongodb.net", "database"),
    ("SPRING_DATASOURCE_URL=jdbc:mysql://10.0.3.7/shop?password=hunter2", "database"),
    ("DB_HOST=${DB_HOST}", "database"),
    ("SESSIONS=rediss://:hunter2@eu1.upstash.io:6379", "cache"),
    ("STRIPE_URL=https://api.stripe.com/v1?key=hunter2", "api"),
    ("SOLR_URL=https://solr.example.org", "search"),
    ("REDIS_URL=redis://tasks.redis", None),
    ("REDIS_URL=${REDIS_URL}", None),
    ("DB_HOST=127.0.0.1", None),
    ("DB_PASSWORD=x@hunter2.y", None),
    ("DATABASE_URL=sqlite://shop.db", None),
    ("SHOP_API_URL=https://api.shop.org", None),
    ("NEXT_PUBLIC_MAPS_API_URL=https://api.mapbox.com", None),
    ("HOMEPAGE=https://example.org", None),
]


@pytest.mark.parametrize(("setting", "kind"), CASES)
def test_setting_shows_the_kind_of_an_outside_service(setting: str, kind: str | None) -> None:
    stack = parse_stack([("stack.yml", STACK.replace("SETTING", setting))], {})
    found = find_external_addresses(stack, stack.services["web"])
    assert [each.kind for each in found] == ([kind] if kind else [])


def test_service_without_a_gateway_calls_nothing_outside() -> None:
    web = "web: {image: a, environment: [DB_HOST=sql.example.org]}"
    stack = parse_services(web, rest="networks: {default: {internal: true}}")
    assert find_external_addresses(stack, stack.services["web"]) == []


@pytest.mark.sample(every=len(CASES))
@pytest.mark.parametrize(("setting", "kind"), CASES)
def test_outside_address_becomes_an_assumed_service(
    tmp_path: Path, setting: str, kind: str | None
) -> None:
    (stack := tmp_path / "stack.yml").write_text(STACK.replace("SETTING", setting))

    imported = netsim.import_stack(stack)
    (path := tmp_path / "scenario.yaml").write_text(imported.to_yaml(str(tmp_path))[0])
    scenario = netsim.load(path)

    names = [f"external-{kind}"] if kind else []
    assert [x.to.name for x in scenario.services["web"].calls if x.to.name != "redis"] == names
    assert [each.path[1] for each in scenario.assumptions if each.path[0] == "external"] == names
    assert "hunter2" not in path.read_text() + json.dumps(imported.to_dict())


def test_service_has_one_store_of_each_kind_and_every_api() -> None:
    variables = [
        "DB_HOST=one.example.org",
        "REPLICA_DB_HOST=two.example.org",
        "PAY_API_URL=https://pay.example.org",
        "MAPS_API_URL=https://maps.example.org",
        "OWN_API_URL=http://own.example.org",
    ]
    stack = parse_services(
        f"web: {{image: a, ports: ['80:80'], environment: {variables}}}",
        "own: {image: a, networks: {default: {aliases: [own.example.org]}}}",
        rest="networks: {default: {internal: true}}",  # A published port gives it a gateway.
    )
    found = find_external_addresses(stack, stack.services["web"])
    assert [each.host.partition(".")[0] for each in found] == ["one", "pay", "maps"]
