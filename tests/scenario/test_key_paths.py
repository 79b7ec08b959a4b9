"""Overrides reach values by key path, and wrong paths get a suggestion."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.scenario import Scenario
from netsim.scenario.overrides import Overrides
from tests.scenario.helpers import (
    collect_codes_and_paths,
    collect_problems,
)

TEXT = """
netsim: 1
nodes:
  manager: {role: manager}
  worker: {count: 2, labels: {zone: [a, b]}}
networks: {shop: {options: {com.docker.network.driver.mtu: 1400}}}
services:
  web: {image: nginx, networks: [shop], ports: ["8080:80"]}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 100/s}}
faults: [{at: 5s, crash: worker-1}]
"""


def load_with(**overrides: Any) -> Scenario:
    """Load the scenario with the given fields of `Overrides`."""
    return loads(TEXT, overrides=Overrides(**overrides))


def test_python_values_are_accepted_like_yaml_strings(tmp_path: Path) -> None:
    (tmp_path / "f.yaml").write_text(TEXT)
    values = {
        "services.web.replicas": np.int64(8),
        "duration": "20s",
        "services.web.ports": ["8080:80", {"published": 9090, "target": 90}],
        "nodes.worker.live_restore": True,
        "load.users.rate": {"constant": "3/s"},
    }
    scenario = netsim.load(tmp_path / "f.yaml", values)
    web = scenario.services["web"]
    arrivals = scenario.load["users"].rate
    assert (web.replicas, len(web.ports), scenario.nodes["worker"].live_restore) == (8, 2, True)
    assert arrivals is not None
    assert arrivals.points == ((0, 3.0),)
    assert (
        scenario.sha256
        == netsim.load(tmp_path / "f.yaml", values | {"services.web.replicas": "8"}).sha256
    )


def test_set_accepts_schema_keys_that_file_omits() -> None:
    values = {
        "services.web.resources.limits.cpus": 0.5,
        "outside.load_balancer.nodes": ["worker-1"],
        "operations": [],
    }
    scenario = load_with(set=values)
    assert scenario.services["web"].resources.limits.cpus == 0.5
    assert scenario.outside.load_balancer.nodes == ("worker-1",)


def test_paths_can_contain_dotted_keys_and_list_indices() -> None:
    scenario = load_with(
        set={"networks.shop.options.com.docker.network.driver.mtu": 1300, "faults[0].at": "7s"}
    )
    assert scenario.networks["shop"].options == {"com.docker.network.driver.mtu": 1300}
    assert scenario.faults[0].at == 7 * 10**12


def test_null_removes_keys_and_list_items() -> None:
    scenario = load_with(set={"load.users": None, "faults[0]": "null", "nodes.worker.count": None})
    assert (scenario.load, scenario.faults, scenario.nodes["worker"].count) == ({}, (), 1)


def test_add_is_applied_before_set_and_load_factor() -> None:
    values = {"from": "outside", "to": "web:8080", "users": 3}
    scenario = load_with(
        add={
            "load.more": values,
            "faults[1]": {"at": "9s", "crash": "worker-2"},
            "nodes.manager.labels.zone": "c",
        },
        set={"load.more.users": 4},
        load=2,
    )
    assert (scenario.load["more"].users, len(scenario.faults)) == (8, 2)
    assert scenario.nodes["manager"].labels == {"zone": ("c",)}


def test_override_changes_only_one_user_of_yaml_alias() -> None:
    text = TEXT.replace("services:", "services:\n  a: {work: &w {cpu: 1ms}}\n  b: {work: *w}")

    scenario = loads(text, overrides={"services.b.work.workers": 3})

    assert scenario.services["b"].work.workers == 3
    assert scenario.services["a"] == loads(text).services["a"]


def test_override_changes_hash() -> None:
    assert load_with(set={"nodes.worker.count": 3}).sha256 != load_with().sha256


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "code", "suggestion"),
    [
        ("services.wbe.replicas", "BAD_PATH", "services.web.replicas"),
        ("service.web.replicas", "UNKNOWN_KEY", "services.web.replicas"),
        ("web.replicas", "UNKNOWN_KEY", "services.web.replicas"),
        ("services.web.resource.limits.cpu", "UNKNOWN_KEY", "services.web.resources.limits.cpus"),
        ("nodes.manager.labels.zone", "BAD_PATH", "nodes.worker.labels.zone"),
        ("nodes.worker.cpus", "UNKNOWN_KEY", "nodes.worker.cores"),
    ],
)
def test_wrong_path_suggests_closest_one(path: str, code: str, suggestion: str) -> None:
    (problem,) = collect_problems(TEXT, {path: 3})

    assert (problem.file, problem.code, problem.path) == (f"--set {path}", code, path)
    assert suggestion in str(problem.help)


def test_all_invalid_overrides_are_reported_together() -> None:
    overrides = Overrides(
        set={
            "services.wbe.replicas": 3,
            "duration": "",
            "seed": -1,
            "faults[4].at": "1s",
            "name": {1, 2},
        },
        add={"services.web": {}, "load.users.color": "red"},
    )

    assert collect_codes_and_paths(TEXT, overrides) == [
        ("WRONG_TYPE", "name"),
        ("BAD_PATH", "services.web"),
        ("BAD_PATH", "services.wbe.replicas"),
        ("BAD_PATH", "duration"),
        ("BAD_PATH", "faults[4].at"),
        ("OUT_OF_RANGE", "seed"),
        ("UNKNOWN_KEY", "load.users.color"),
    ]
