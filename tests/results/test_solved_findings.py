"""A finding in a stack file ends for each service whose setting an option has corrected."""

from pathlib import Path

import pytest

import netsim
from netsim.report.messages import render

STACK = """services:
  web: {image: shop/web, ports: ["80:80"], environment: {API_URL: "http://api"}}
  api: {image: shop/api, environment: {DB_HOST: db, CART_URL: "http://cart"}}
  cart: {image: shop/cart, deploy: {replicas: 2}}
  db: {image: "postgres:17", deploy: {update_config: {order: start-first}}}
"""


@pytest.mark.parametrize(
    ("code", "name", "key", "value", "remains"),
    [
        ("single-replica", "web", "replicas", 3, False),
        ("single-replica", "web", "replicas", 1, True),
        ("update-downtime", "web", "replicas", 3, False),
        ("update-downtime", "web", "update_config.order", "start-first", False),
        ("update-overlap", "db", "update_config.order", "stop-first", False),
        ("missing-healthcheck", "cart", "healthcheck", "{interval: 5s}", False),
    ],
)
def test_option_solves_a_finding_only_for_its_service(
    tmp_path: Path, code, name, key, value, remains
) -> None:
    (file := tmp_path / "stack.yml").write_text(STACK)

    def find(overrides):
        found = [x for x in netsim.check(file, overrides).findings if x.code == code]
        return {name for x in found for name in x.subjects}, " ".join(
            render(x.detail) for x in found
        )

    (before, _), (after, text) = find({}), find({f"services.{name}.{key}": value})

    assert name in before
    assert after == (before if remains else before - {name})
    assert (name in text) == remains
