"""The settings of the real system that a recommendation names."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

import netsim
from netsim.report.presentation.real_settings import list_real_settings
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.replace import iter_values_along_key_path
from tests.helpers import load_scenario_text

PLAIN = """netsim: 1
nodes: {box: {role: manager}}
services: {web: {}}
"""


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("replicas", "3"),
        ("endpoint_mode", "dnsrr"),
        ("placement.max_replicas_per_node", "2"),
        ("resources.limits.memory", "256MiB"),
        ("restart_policy.delay", "1s"),
        ("update_config.order", "start-first"),
        ("healthcheck.interval", "5s"),
        ("stop_grace_period", "3s"),
    ],
)
def test_named_key_of_a_stack_file_has_the_same_effect(
    key: str, value: str, tmp_path: Path
) -> None:
    overrides = {f"services.web.{key}": value}
    (setting,) = list_real_settings(overrides)
    name, stack_key, text = setting.split(": ")
    service = yaml.safe_load(text)
    for part in reversed(stack_key.split(".")):
        service = {part: service}
    service["image"] = "example/web"
    service.setdefault("healthcheck", {})["test"] = "true"
    (tmp_path / "stack.yml").write_text(yaml.safe_dump({"services": {name: service}}))

    scenarios = netsim.load(tmp_path / "stack.yml"), load_scenario_text(PLAIN, tmp_path, overrides)

    path = parse_key_path(f"services.web.{key}")
    imported, changed = (list(iter_values_along_key_path(x, path))[-1] for x in scenarios)
    assert imported == changed
