"""What another release of Docker Engine changes for a scenario is told unasked, the most important first."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from netsim.analysis.loading import loads
from netsim.analysis.sweep.spec import read
from netsim.network.build import build_model
from netsim.network.limits.open_files import check_open_files
from netsim.results import scenario_summary as setups
from netsim.results.docker_releases import mended_later, upgrade_lines

SWARM = """
netsim: 1
nodes: {m: {count: 3, role: manager}, w: {count: 2}}
networks: {app: {}}
services:
  traefik: {networks: [app], ports: ["80:80"]}
  web: {replicas: 2, networks: [app], healthcheck: {start_period: 30s}}
load: {users: {from: outside, to: "traefik:80", rate: 10/s, connection: {pool: 3000}}}
faults: [{at: 5s, link_down: w-1, for: 8s}]
"""


def said(engine: str, text: str = SWARM, **more: str) -> dict[str, Any]:
    scenario = loads(text, "s", {"swarm.engine": engine, **more})
    return setups.setup(scenario, build_model(scenario), "fast")


def test_the_differences_that_matter_are_named() -> None:
    assert upgrade_lines(said("29.7"), said("29.7")) == []
    lines = upgrade_lines(said("20.10"), said("29.7"))
    assert [line.partition(" (20.10: ")[0] for line in lines] == [
        "tools that ask dockerd (Traefik, Portainer, cAdvisor) have to speak API 1.40 or newer",
        "a new task with a health check and a start_period runs after its start_interval, 5 s unless it says otherwise",
        "a process in a container may open 1,024 files, unless it raises its own limit, up to 524,288",
    ]
    first = upgrade_lines(said("29.7"), said("next"))[0]
    assert first.startswith(
        "names of a node that was unreachable for some seconds are back everywhere within two seconds (29.7: "
    )


def test_what_a_later_release_mends_is_told() -> None:
    """Whether names of a node that was cut off heal by themselves hangs on the release (moby#53141)."""
    names = (
        "names of a node that was unreachable for some seconds stay away for up to a minute on some of the others; "
        "from the coming release on they are back everywhere within two seconds"
    )
    assert list(mended_later(said("29.7"))) == [f"with Docker 29.7 {names}"]
    assert list(mended_later(said("20.10"))) == [f"with Docker 20.10 {names}"]
    assert list(mended_later(said("next"))) == []
    drained = SWARM.replace(
        "faults: [{at: 5s, link_down: w-1, for: 8s}]", "operations: [{at: 5s, drain: w-1}]"
    )
    assert list(mended_later(said("29.1.2", drained))) == [
        "with Docker 29.1.2 connections through the mesh to a task that stops are cut at once, whatever its grace period; "
        "from Docker 29.1.5 on they go on until its process ends"
    ]
    assert list(mended_later(said("29.7", drained))) == []


def test_a_release_that_is_none_says_nothing() -> None:
    foreign = said("29.7")
    foreign["docker"]["releases"]["w"] = "=1+1"
    assert list(mended_later(foreign)) == [] == upgrade_lines(said("29.7"), foreign)


def test_a_program_that_raises_its_limit_of_open_files_is_not_concerned() -> None:
    image = {"services.traefik.image": "traefik:v3"}
    told = upgrade_lines(said("20.10", **image), said("29.7", **image))
    assert len(told) == 3
    assert not any("open 1,024 files" in line for line in told)


def test_what_does_not_concern_a_scenario_is_not_told() -> None:
    plain = "netsim: 1\nnodes: {m: {role: manager}}\n"
    told = upgrade_lines(said("20.10", plain), said("29.7", plain))
    assert told == ["nothing that is known to differ matters for this scenario"]
    (told,) = upgrade_lines(
        said("20.10", plain + "services: {web: {}}"), said("29.7", plain + "services: {web: {}}")
    )
    assert told.startswith("starting a container takes 0.16 s of a core")
    shop = plain.replace("{role: manager}", "{count: 3, role: manager}") + (
        "networks: {app: {}}\nservices: {web: {replicas: 3, networks: [app]}}\n"
    )
    joins, starts = upgrade_lines(said("20.10", shop), said("29.7", shop))
    assert joins.startswith(
        "a node that joins the swarm, or comes back, has the names of the others' tasks at once (20.10: may lack"
    )
    assert starts == told


def test_the_engine_is_an_assumption_and_so_is_what_nobody_measured() -> None:
    mixed = said("29.7", **{"nodes.w.engine": "27.3"})["assumptions"]
    assert "The nodes run Docker Engine 29.7 (m) and 27.3 (w)." in mixed
    assert any(
        line.startswith("Nobody has measured Docker Engine 27.3 for netsim") for line in mixed
    )
    assert "The nodes run Docker Engine 29.7." in said("29.7")["assumptions"]


@pytest.mark.parametrize("value", ["20.10", 20.10])
def test_a_release_without_quotes_keeps_its_last_zero(value: object, tmp_path: Path) -> None:
    """YAML has a number there, 20.1."""
    written = SWARM.replace("nodes:", "swarm: {engine: 20.10}\nnodes:").replace(
        "{count: 2}", "{count: 2, engine: 20.10}"
    )
    for scenario in (
        loads(written),
        loads(SWARM, "s", {"swarm.engine": value, "nodes.w.engine": value}),
    ):
        said = scenario.written()
        assert (said["swarm"]["engine"], said["nodes"]["w"]["engine"]) == ("20.10", "20.10")
        assert not any(word.endswith("20.1") for word in scenario.overrides.words())
    (tmp_path / "s.yaml").write_text(SWARM)
    (tmp_path / "sweep.yaml").write_text(
        "sweep: {scenario: s.yaml, vary: {swarm.engine: [20.10, 29.7]}}\n"
    )
    assert [point["swarm.engine"] for point in read(tmp_path / "sweep.yaml").points()] == [
        "20.10",
        "29.7",
    ]


def test_open_files_are_a_risk_since_the_units_name_no_limit() -> None:
    """One task holds the 3,000 connections of its clients."""
    for engine, expected in (("20.10", []), ("29.7", [("a task of traefik", 1024, "risk")])):
        found = check_open_files(build_model(loads(SWARM, "s", {"swarm.engine": engine})))
        assert [(limit.where, limit.max, limit.status) for limit in found] == expected
    image = {"swarm.engine": "29.7", "services.traefik.image": "docker.io/library/traefik:v3"}
    assert not list(
        check_open_files(build_model(loads(SWARM, "s", image)))
    )  # a program in Go raises its limit itself
