"""Known defects of Docker Engine releases reach `check`, `run` and `compare`."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.results.docker_releases import USAGE_CHECK_BY_DOCKER_FEATURE
from netsim.results.figures.failures import list_unsimulated_defects
from netsim.scenario.engine_defects import find_safe_upgrade, load_engine_defects
from netsim.scenario.engine_versions import (
    get_default_release,
    get_engine_behavior_value,
    get_newest_known_release,
    get_release_sort_key,
    load_engine_behaviors,
    parse_release,
)

TWO_NODES = """
netsim: 1
duration: 3s
warmup: 0s
runs: 2
nodes:
  first: {role: manager}
  second: {}
networks: {secret: {encrypted: true}}
services:
  a: {networks: [secret], placement: {constraints: [node.role == manager]}}
  b: {networks: [secret], placement: {constraints: [node.role == worker]}, work: {cpu: 1ms}}
load:
  calls: {from: a, to: b, rate: 10/s, timeout: 2s}
"""


def load_with_releases(first: str, second: str = "", **values: object) -> netsim.Scenario:
    releases = {"nodes.first.engine": f'"{first}"', "nodes.second.engine": f'"{second or first}"'}
    return loads(TWO_NODES, overrides=releases | values)


def list_defect_codes(scenario: netsim.Scenario) -> set[str]:
    return {each.code for each in netsim.check(scenario).findings if each.code.startswith("engine")}


def test_every_defect_has_a_known_condition_and_ordered_ranges() -> None:
    for defect in load_engine_defects():
        ends = [
            get_release_sort_key(parse_release(end)) for each in defect.affected for end in each
        ]

        assert defect.condition in USAGE_CHECK_BY_DOCKER_FEATURE
        assert ends == sorted(set(ends)), defect.code


# The pairs follow the release notes of 29.2.1.
@pytest.mark.sample(every=6)
@pytest.mark.parametrize(
    ("first", "second", "error_rate"),
    [
        ("29.1.3", "28.5.2", 1),
        ("29.2.0", "29.2.1", 1),
        ("28.2.2", "28.1.1", 1),
        ("29.1.3", "25.0.14", 0),
        ("29.1.3", "29.1.3", 0),
        ("29.2", "28.5.2", 0),
    ],
)
def test_encrypted_overlay_fails_only_between_incompatible_releases(
    first: str, second: str, error_rate: int
) -> None:
    result = netsim.run(load_with_releases(first, second))

    assert result.workload_metrics["calls"].error_rate.value == error_rate
    assert any(each.code == "engine_defect" for each in result.findings) == bool(error_rate)


def test_unencrypted_overlay_works_between_incompatible_releases() -> None:
    scenario = load_with_releases("29.1.3", "28.5.2", **{"networks.secret.encrypted": False})

    assert netsim.run(scenario).workload_metrics["calls"].failed == 0
    assert "engine_defect" not in list_defect_codes(scenario)


@pytest.mark.full
def test_recommendation_for_incompatible_releases_is_the_first_fixed_one() -> None:
    summary = netsim.run(load_with_releases("29.1.3", "28.5.2"), effort="quick").summary

    assert summary.capacity.cause.code == "engine_defect"
    assert set(summary.recommendations[0].set.values()) == {"29.2.1"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "ports", "is_reported"),
    [
        ("29.1.4", ["80:80"], True),
        ("29.1.4", [], False),
        ("29.1.5", ["80:80"], False),
        ("29.1", ["80:80"], False),
        ("29.0", ["80:80"], True),
        ("28.5.2", ["80:80"], False),
    ],
)
def test_defect_is_reported_for_its_releases_and_condition(
    release: str, ports: list[str], *, is_reported: bool
) -> None:
    codes = list_defect_codes(load_with_releases(release, **{"services.b.ports": ports}))

    assert ("engine-cuts-connections" in codes) is is_reported


def test_defects_of_the_default_release_are_reported_only_if_it_is_named() -> None:
    assert list_defect_codes(loads(TWO_NODES)) == set()
    assert list_defect_codes(load_with_releases(get_default_release()))


@pytest.mark.parametrize(
    ("release", "source", "target", "is_reported"),
    [
        ("29.7", "a", "first-1:80", False),
        ("29.8.0", "a", "first-1:80", True),
        ("29.9", "a", "first-1:80", True),
        ("29.10.0", "a", "first-1:80", False),
        ("29.8", "a", "second-1:80", False),
        ("29.8", "a", "b", False),
        ("29.8", "first-1", "first-1:80", False),
    ],
)
def test_own_node_defect_needs_a_task_that_calls_its_node(
    release: str, source: str, target: str, *, is_reported: bool
) -> None:
    values = {"services.b.ports": ["80:80"], "load.calls.from": source, "load.calls.to": target}

    codes = list_defect_codes(load_with_releases(release, **values))

    assert ("engine-own-node-port" in codes) is is_reported


@pytest.mark.slow
@pytest.mark.parametrize("release", ["28.5", "29.1", "29.10"])
def test_full_state_syncs_are_reported_from_29_0_until_29_10(release: str) -> None:
    codes = list_defect_codes(load_with_releases(release, **{"nodes.second.count": 100}))

    assert ("engine-full-state-syncs" in codes) is (release == "29.1")


@pytest.mark.parametrize("release", ["29.7", "29.8"])
def test_mesh_answers_ipv6_from_29_8_on(release: str) -> None:
    values = {
        "services.b.ports": ["80:80"],
        "load.calls.from": "first-1",
        "load.calls.to": "localhost:80",
    }

    (note,) = load_with_releases(release, **values).not_modeled

    assert note.detail.params["is_answered"] is (release == "29.8")


@pytest.mark.parametrize("release", ["29.100", "99.0.1", "next"])
def test_newer_release_behaves_like_the_newest_known_one_with_a_note(release: str) -> None:
    newest = get_newest_known_release()

    known, newer = (
        {x.code for x in netsim.check(load_with_releases(each)).findings}
        for each in (newest, release)
    )

    assert newer ^ known == {"newer-engine"}
    for name in load_engine_behaviors():
        assert get_engine_behavior_value(name, release) == get_engine_behavior_value(name, newest)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "is_safe"),
    [("28.5.2", "29.1.5", False), ("29.1.5", "29.7", False), ("28.5.2", "29.2.1", True)],
)
def test_upgrade_is_unsafe_if_its_mixed_state_fails(old: str, new: str, *, is_safe: bool) -> None:
    comparison = netsim.compare(load_with_releases(old), load_with_releases(new))

    assert comparison.regression is not is_safe
    assert bool(comparison.new_failures) is not is_safe


@pytest.mark.parametrize(("release", "open_files"), [("20.10.3", 2**20), ("29.0.0", 1024)])
def test_first_patches_of_a_series_behave_like_the_series(release: str, open_files: int) -> None:
    assert get_engine_behavior_value("open_files", release) == open_files


@pytest.mark.parametrize(
    ("current", "minimum", "expected"),
    [("28.5.2", "29.0.0", "29.2.1"), ("24.0", "25.0.13", "25.0.15"), ("26.0", "26.1.4", "26.1.4")],
)
def test_recommended_upgrade_skips_releases_with_new_defects(
    current: str, minimum: str, expected: str
) -> None:
    assert find_safe_upgrade(current, minimum) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("release", "is_named"), [("28.5.2", True), ("29.8", False)])
def test_row_names_the_defects_that_can_strike_when_its_tasks_move(
    release: str, *, is_named: bool
) -> None:
    text = f"""netsim: 1
duration: 2s
swarm: {{engine: '{release}'}}
nodes: {{manager: {{role: manager}}, worker: {{count: 2}}}}
networks: {{back: {{}}}}
services: {{web: {{replicas: 3, networks: [back], ports: ["80:80"], work: {{cpu: 1ms}}}}}}
load: {{users: {{from: outside, to: "web:80", rate: 20/s}}}}
"""
    result = netsim.run(loads(text), effort="verdict", runs=1, events=["node=worker-1"])

    codes = list_unsimulated_defects(result, result.summary.failure_matrix[0])

    assert ("engine-missed-membership" in codes) == is_named
    assert "engine-slow-overlay-join" not in codes
