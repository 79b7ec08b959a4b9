"""The differences between Docker Engine releases that are relevant to a scenario."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.limits.open_files import check_open_files
from netsim.report.messages import render
from netsim.results.docker_releases import (
    describe_docker_setup,
    list_bugs_fixed_in_later_releases,
    list_docker_release_assumptions,
    list_release_differences,
)
from netsim.results.schema.setup import DockerSetup
from netsim.scenario.engine_versions import load_engine_behaviors

SWARM = """
netsim: 1
nodes: {m: {count: 3, role: manager}, w: {count: 2}}
networks: {app: {}}
services:
  traefik: {networks: [app], ports: ["80:80"]}
  web: {replicas: 2, networks: [app], healthcheck: {start_period: 30s}}
load: {users: {from: outside, to: "traefik:80", rate: 10/s, connection: {pool: 3000}}}
"""
LINK_DOWN = SWARM + "faults: [{at: 5s, link_down: w-1, for: 8s}]"
DRAIN = SWARM + "operations: [{at: 5s, drain: w-1}]"
#: Go programs, such as Traefik, raise their own limit on open files.
GO_PROXY = LINK_DOWN.replace("traefik: {", "traefik: {image: 'traefik:v3', ")
EMPTY = "netsim: 1\nnodes: {m: {count: 3, role: manager}}\n"


def describe(text: str, release: str) -> DockerSetup:
    """Return the Docker section of a scenario that runs on one release."""
    return describe_docker_setup(build_model(loads(text, "s", {"swarm.engine": release})))


def list_changed_features(text: str, before: str, after: str) -> list[str]:
    """Return the scenario feature behind each reported difference between two releases."""
    feature_by_subject = {
        item.subject: item.relevant_to for item in load_engine_behaviors().values()
    }
    differences = list_release_differences(describe(text, before), describe(text, after))
    return [feature_by_subject[x.params["subject"]] for x in differences if "subject" in x.params]


@pytest.mark.parametrize(
    ("text", "features"),
    [
        (LINK_DOWN, ["tools that ask dockerd", "health checks with a start period", "connections"]),
        (EMPTY + "services: {web: {}}", ["starts"]),
        (
            EMPTY + "networks: {app: {}}\nservices: {web: {replicas: 3, networks: [app]}}",
            ["nodes that join", "starts"],
        ),
    ],
    ids=["proxy", "one service", "overlay"],
)
def test_upgrade_lists_the_most_important_relevant_differences(
    text: str, features: list[str]
) -> None:
    assert list_changed_features(text, "20.10", "29.7") == features


def test_same_release_has_no_differences() -> None:
    assert list_changed_features(LINK_DOWN, "29.7", "29.7") == []


def test_upgrade_to_the_next_release_lists_the_gossip_fix_first() -> None:
    assert list_changed_features(LINK_DOWN, "29.7", "next")[0] == "unreachable nodes"


def test_open_file_limit_is_irrelevant_to_a_program_that_raises_it() -> None:
    assert "connections" not in list_changed_features(GO_PROXY, "20.10", "29.7")


def test_upgrade_to_an_unknown_release_is_not_called_harmless() -> None:
    (note,) = list_release_differences(describe(EMPTY, "29.10"), describe(EMPTY, "99.0"))

    assert (note.code, note.params["release"]) == ("docker_release.newer", "99.0")


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("29.10", "29.9", ["docker_release.added_defects"]),
        ("29.9", "29.10", ["docker_release.fixed_defects"]),
        (None, "29.10", ["docker_release.fixed_defects"]),
        (None, "29.9", []),
    ],
)
def test_change_of_release_lists_rare_defects(
    old: str | None, new: str, expected: list[str]
) -> None:
    """The default release has this defect too, although `run` does not report it."""
    text = EMPTY + "networks: {app: {}}\nservices: {web: {replicas: 3, networks: [app]}}"
    before = describe(text, old) if old else describe_docker_setup(build_model(loads(text)))

    notes = list_release_differences(before, describe(text, new))

    codes = [x.code for x in notes if "engine-reused-addresses" in x.params.get("codes", ())]
    assert codes == expected


def test_upgrade_without_relevant_differences_says_so() -> None:
    (note,) = list_release_differences(describe(EMPTY, "29.7"), describe(EMPTY, "29.10"))

    assert note.code == "docker_release.no_difference"


@pytest.mark.parametrize(
    ("text", "release", "fixed_in"),
    [
        pytest.param(LINK_DOWN, "29.7", ["29.8"], id="link down 29.7"),
        pytest.param(LINK_DOWN, "20.10", ["29.8", "29.6"], id="link down 20.10"),
        pytest.param(LINK_DOWN, "29.10", [], id="link down 29.10"),
        pytest.param(LINK_DOWN, "next", [], id="link down next"),
        pytest.param(DRAIN, "29.1.2", ["29.1.5", "29.6"], id="drain 29.1.2"),
        pytest.param(DRAIN, "29.7", [], id="drain 29.7"),
    ],
)
def test_relevant_defect_names_the_release_that_fixes_it(
    text: str, release: str, fixed_in: list[str]
) -> None:
    assert [
        fix.params["fixed_in"] for fix in list_bugs_fixed_in_later_releases(describe(text, release))
    ] == fixed_in


def test_assumptions_name_each_release_and_those_that_were_not_measured() -> None:
    scenario = loads(SWARM, "s", {"swarm.engine": "29.7", "nodes.w.engine": "27.3"})

    releases, unmeasured = list_docker_release_assumptions(scenario)

    assert "29.7 (m) and 27.3 (w)" in render(releases)
    assert unmeasured.params["releases"] == ("27.3",)


@pytest.mark.parametrize(
    ("text", "release", "expected"),
    [(SWARM, "20.10", []), (SWARM, "29.7", [(1024, "risk")]), (GO_PROXY, "29.7", [])],
    ids=["old release", "new release", "Go program"],
)
def test_3000_connections_risk_the_open_file_limit_of_new_releases(
    text: str, release: str, expected: list[tuple[int, str]]
) -> None:
    limits = check_open_files(build_model(loads(text, "s", {"swarm.engine": release})))

    assert [(limit.max, limit.status) for limit in limits] == expected
