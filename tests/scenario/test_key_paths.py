"""Paths of --set and --add: what they reach, what is new, and which was meant."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import numpy as np
import pytest

import netsim
from netsim.analysis.loading import loads
from netsim.scenario import Scenario, ScenarioError
from netsim.scenario.overrides import Overrides

TEXT = """
netsim: 1
nodes:
  manager: {role: manager}
  worker: {count: 2, labels: {zone: [a, b]}}
networks: {shop: {options: {com.docker.network.driver.mtu: 1400}}}
services:
  web: &web {image: nginx, networks: [shop], ports: ["8080:80"]}
  api: *web
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 100/s}}
faults: [{at: 5s, crash: worker-1}]
"""


def changed(**asked: Any) -> Scenario:
    return loads(TEXT.replace("api: *web", ""), "f", Overrides(**asked))


def told(**asked: Any) -> list[str]:
    with pytest.raises(ScenarioError) as error:
        changed(**asked)
    return str(error.value).split("\n")


def test_values_are_numbers_lists_and_mappings_as_well_as_texts(tmp_path: Path) -> None:
    (tmp_path / "f.yaml").write_text(TEXT.replace("api: *web", ""))
    more = {
        "services.web.replicas": np.int64(8),
        "duration": "20s",
        "services.web.ports": ["8080:80", {"published": 9090, "target": 90}],
        "nodes.worker.live_restore": True,
        "load.users.rate": {"constant": "3/s"},
    }
    found = netsim.load(tmp_path / "f.yaml", more)
    web, arrivals = found.services["web"], found.load["users"].rate
    assert (web.replicas, len(web.ports), found.nodes["worker"].live_restore) == (8, 2, True)
    assert arrivals is not None
    assert arrivals.points == ((0, 3.0),)
    assert (
        found.sha256
        == netsim.load(tmp_path / "f.yaml", more | {"services.web.replicas": "8"}).sha256
    )


def test_a_key_that_the_language_knows_need_not_be_in_the_file() -> None:
    more = {
        "services.web.resources.limits.cpus": 0.5,
        "outside.load_balancer.nodes": ["worker-1"],
        "operations": [],
    }
    found = changed(set=more)
    assert found.services["web"].resources.limits.cpus == 0.5
    assert found.outside.load_balancer.nodes == ("worker-1",)


def test_keys_with_dots_and_places_in_lists() -> None:
    found = changed(
        set={"networks.shop.options.com.docker.network.driver.mtu": 1300, "faults[0].at": "7s"}
    )
    assert found.networks["shop"].options == {"com.docker.network.driver.mtu": 1300}
    assert found.faults[0].at == 7 * 10**12


def test_null_takes_a_value_away() -> None:
    found = changed(set={"load.users": None, "faults[0]": "null", "nodes.worker.count": None})
    assert (found.load, found.faults, found.nodes["worker"].count) == ({}, (), 1)


def test_what_is_added_can_be_changed_at_once() -> None:
    more = {"from": "outside", "to": "web:8080", "users": 3}
    found = changed(
        add={
            "load.more": more,
            "faults[1]": {"at": "9s", "crash": "worker-2"},
            "nodes.manager.labels.zone": "c",
        },
        set={"load.more.users": 4},
        load=2,
    )
    assert (found.load["more"].users, len(found.faults)) == (8, 2)
    assert found.nodes["manager"].labels == {"zone": ("c",)}


def test_what_an_alias_shares_changes_in_one_place_only() -> None:
    text = TEXT.replace(
        'services:\n  web: &web {image: nginx, networks: [shop], ports: ["8080:80"]}\n  api: *web',
        'services:\n  web: {networks: [shop], ports: ["8080:80"], work: &w {cpu: 1ms}}\n'
        "  api: {networks: [shop], work: *w}",
    )
    found = loads(text, overrides={"services.api.work.workers": 3})
    assert found.services["api"].work.workers == 3
    assert found.services["web"] == loads(text).services["web"]


@pytest.mark.parametrize(
    ("path", "lines"),
    [
        (
            "services.wbe.replicas",
            [
                "BAD_PATH services.wbe.replicas: expected a name in services, got wbe",
                "did you mean services.web.replicas? --add services.wbe.replicas makes a new one",
            ],
        ),
        (
            "service.web.replicas",
            [
                "UNKNOWN_KEY service.web.replicas: expected a known key, got service",
                "did you mean services.web.replicas?",
            ],
        ),
        (
            "web.replicas",
            [
                "UNKNOWN_KEY web.replicas: expected a known key, got web",
                "did you mean services.web.replicas?",
            ],
        ),
        (
            "services.web.resource.limits.cpu",
            [
                "UNKNOWN_KEY services.web.resource.limits.cpu: expected a known key, got resource",
                "did you mean services.web.resources.limits.cpus?",
            ],
        ),
        (
            "nodes.manager.labels.zone",
            [
                "BAD_PATH nodes.manager.labels.zone: expected a name in nodes.manager.labels, got zone",
                "did you mean nodes.worker.labels.zone? --add nodes.manager.labels.zone makes a new one",
            ],
        ),
    ],
)
def test_the_nearest_path(path: str, lines: list[str]) -> None:
    assert told(set={path: 3}) == [f"--set {path}: {lines[0]}", f"  help: {lines[1]}"]


def test_all_problems_at_once() -> None:
    found = told(
        set={
            "services.wbe.replicas": 3,
            "duration": "",
            "seed": -1,
            "faults[4].at": "1s",
            "name": {1, 2},
        },
        add={"services.web": {}, "load.users.color": "red"},
    )
    assert [line for line in found if "help" not in line] == [
        "--set name: WRONG_TYPE name: expected a text, a number, true or false, a list or a mapping, got a set",
        "--add services.web: BAD_PATH services.web: expected a path that is not there yet, got one that is",
        "--set services.wbe.replicas: BAD_PATH services.wbe.replicas: expected a name in services, got wbe",
        "--set duration: BAD_PATH duration: expected a value, got nothing",
        "--set faults[4].at: BAD_PATH faults[4].at: expected an index of the list, got [4] in a list of 1",
        "--set seed:1:1: OUT_OF_RANGE seed: expected a whole number from 0 to 9223372036854775807, got -1",
        "--add load.users.color:1:1: UNKNOWN_KEY load.users.color: expected a known key, got color",
    ]
