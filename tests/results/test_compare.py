"""Comparisons of results: what is judged, in which order, and what the reader is told."""

from __future__ import annotations

import copy
import json
import re

import pytest

import netsim
from netsim.analysis.compare.diff import compare_results, input_rows, verdict_text
from netsim.core.errors import ResultError
from netsim.results.result import Result
from tests.results.fake_results import result


def changed(factors: dict[str, float], seed: int = 1) -> Result:
    """The small result with some samples multiplied."""
    found = copy.deepcopy(result())
    found.data["manifest"]["seed"] = seed
    for path, factor in factors.items():
        values = found.data["samples"][path]
        found.data["samples"][path] = [x * factor for x in values]
    return found


def test_equal_results_are_the_same() -> None:
    found = compare_results(result(), result())
    assert found.paired
    assert not found.regressions
    assert found.notes == []
    assert {one.verdict for one in found.differences} == {"same"}


def test_different_applications_are_said_to_be_such() -> None:
    other = changed({})
    for service in other.data["setup"]["services"]:
        service["name"] += "-of-another"
    (note,) = compare_results(result(), other).notes
    assert note == "They have no service in common: these are numbers of different applications."


def test_worse_better_and_changed() -> None:
    other = changed(
        {
            "workloads.users.latency_s.p99": 1.05,
            "workloads.users.latency_s.p50": 0.9,
            "workloads.users.latency_s.p95": 1.005,
            "workloads.users.throughput_per_s": 0.9,
            "stations.web.1/workers.utilisation": 1.5,
            "nodes.worker-1.cpu": 1.2,
        }
    )
    found = compare_results(result(), other)
    verdicts = {one.what: one.verdict for one in found.differences}
    assert verdicts["users.latency.p99"] == verdicts["users.throughput"] == "worse"
    assert verdicts["users.latency.p50"] == "better"
    assert verdicts["users.latency.p95"] == "same"  # certain, but below 1 %
    assert (
        verdicts["stations.web.1/workers.utilisation"]
        == verdicts["nodes.worker-1.cpu"]
        == "changed"
    )
    assert verdicts["nodes.worker-*.cpu"] == "worse"
    assert [one.what for one in found.differences[:7]] == [
        "users.throughput",  # worse, by 10 %
        "users.latency.p99",  # by 5 %
        "users.latency.p50",  # better
        "users.errors",  # the same, and everybody asks
        "nodes.worker-*.cpu",
        "stations.web.1/workers.utilisation",
        "nodes.worker-1.cpu",
    ]


def test_what_went_into_them() -> None:
    first, second = result(), changed({}, seed=2)
    one, other = first.data["inputs"], second.data["inputs"]
    other["load"]["users"] = one["load"]["users"] | {"rate": "300/s"}
    other["services"]["web"] = one["services"]["web"] | {"replicas": 8}
    del other["services"]["web"]["networks"]
    other["nodes"]["db"] = {"count": 2, "cores": 4}
    other["name"] = "another name"
    second.data["manifest"]["command"] = {"load": "3x"}
    assert input_rows(compare_results(first, second)) == [
        ("load.users.rate", "{poisson: 100/s}", "300/s"),
        ("services.web.replicas", "2", "8"),
        ("services.web.networks", "[net]", "-"),
        ("nodes.db", "-", "{count: 2, cores: 4}"),
        ("--load", "1x", "3x"),
        ("--seed", "1", "2"),
    ]
    for found in (first, second):  # as an earlier version wrote them
        del found.data["inputs"]
    second.data["scenario"] = {"name": "b", "sha256": "0" * 64}
    assert input_rows(compare_results(first, second))[0][::2] == ("sha256", "0" * 45 + "...")


def test_other_seeds_are_no_pairs() -> None:
    found = compare_results(result(), changed({"workloads.users.latency_s.p99": 1.02}, seed=2))
    assert not found.paired
    assert "seeds differ" in found.notes[0]
    p99 = next(one for one in found.differences if one.what == "users.latency.p99")
    assert p99.verdict == "unclear"


def test_what_few_replications_leave_open_is_told() -> None:
    """64 % more in the mean of three, of which one has hardly any: what it may be stands in the first sentence."""
    other = changed({})
    p99 = other.data["samples"]["workloads.users.latency_s.p99"]
    other.data["samples"]["workloads.users.latency_s.p99"] = [
        x * factor for x, factor in zip(p99, (1.05, 1.6, 2.27), strict=True)
    ]
    text = verdict_text(compare_results(result(), other))
    assert re.search(
        r"users\.latency\.p99 may be worse, \+6[0-9.]+ % \(-[0-9.]+ % to \+[0-9]+ %\)", text
    ), text
    assert "No regression" not in text


def test_more_load_is_no_merit() -> None:
    """Three times the requests and twice the answers: a third is not carried."""
    other = changed({"workloads.users.throughput_per_s": 2.0, "workloads.users.offered_per_s": 3.0})
    other.data["manifest"]["command"] = {"load": "3x"}
    found = {one.what: one for one in compare_results(result(), other).differences}
    assert found["users.throughput"].verdict == "changed"
    assert found["users.carried"].verdict == "worse"
    assert found["users.carried"].change.b == pytest.approx(2 / 3, rel=0.01)


def test_new_errors_are_a_regression() -> None:
    """From no failure at all, no share can be told, and still it is worse."""
    found = compare_results(result(), result(errors=30))
    assert "users.errors" in {one.what for one in found.regressions}


def test_as_json_and_table() -> None:
    found = netsim.compare(result(), changed({"workloads.users.latency_s.p99": 1.05}))
    data = json.loads(json.dumps(found.to_dict(), allow_nan=False))
    assert data["regression"] is True
    assert data["differences"][0]["what"] == "users.latency.p99"
    assert data["differences"][0]["relative"]["value"] == pytest.approx(0.05)
    assert found.frame.loc["users.latency.p99", "relative_low"] == pytest.approx(0.05)
    assert "1 regressions" in repr(found)


def test_results_without_samples() -> None:
    old = result()
    del old.data["samples"]
    with pytest.raises(ResultError, match="expected a result with samples"):
        compare_results(old, result())


def test_workloads_without_a_counterpart_are_told() -> None:
    other = changed({})
    other.data["workloads"]["shop"] = other.data["workloads"]["users"]
    assert "Only in the second, so not compared: shop." in compare_results(result(), other).notes
