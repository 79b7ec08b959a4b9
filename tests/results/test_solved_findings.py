"""A finding in a stack file ends for each service whose setting an option has corrected."""

import json
from pathlib import Path

import pytest

from tests.cli.helpers import invoke

STACK = """services:
  web: {image: shop/web, ports: ["80:80"], environment: {API_URL: "http://api"}}
  api: {image: shop/api, environment: {DB_HOST: db, CART_URL: "http://cart", P: "http://pay"}}
  cart: {image: shop/cart, deploy: {replicas: 2}}
  pay: {image: shop/pay, deploy: {replicas: 2}}
  db: {image: "postgres:17", deploy: {update_config: {order: start-first}}}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "prefix"), [("stack.yml", ""), ("shop=stack.yml other=other.yml", "shop_")]
)
@pytest.mark.parametrize(
    ("code", "name", "setting", "remains"),
    [
        ("single-replica", "web", "replicas=3", False),
        ("single-replica", "web", "replicas=1", True),
        ("update-downtime", "web", "replicas=3", False),
        ("update-downtime", "web", "update_config.order=start-first", False),
        ("update-overlap", "db", "update_config.order=stop-first", False),
        ("missing-healthcheck", "cart", "healthcheck.interval=5s", False),
    ],
)
def test_option_solves_a_finding_only_for_its_service(
    tmp_path: Path, monkeypatch, files, prefix, code, name, setting, remains
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("stack.yml").write_text(STACK)
    Path("other.yml").write_text("services: {site: {image: nginx, deploy: {replicas: 2}}}")

    def find(option):
        result = invoke(f"check {files} --format json {option}")
        assert result.exit_code == 0
        found = [x for x in json.loads(result.stdout)["findings"] if x["code"] == code]
        texts = " ".join(f"{x['text']} {x['fix']}" for x in found)
        return {each for x in found for each in x["subjects"]}, texts

    (before, _), (after, text) = find(""), find(f"--set services.{prefix}{name}.{setting}")

    assert prefix + name in before
    assert after == (before if remains else before - {prefix + name})
    assert (name in text) == remains
