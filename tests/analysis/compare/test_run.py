"""Tests of comparisons that simulate: real changes are detected, and noise is not."""

from __future__ import annotations

import json
from pathlib import Path
from unittest.mock import Mock

import pytest

import netsim
from netsim import Overrides, ScenarioError
from netsim.analysis.compare.alignment import align, is_same_system
from netsim.analysis.compare.run import _load_inputs
from netsim.results.schema.manifest import RunCommand

#: Two cores at 70% utilization.
SCENARIO = """netsim: 1
duration: 20s
warmup: 2s
nodes: {m: {role: manager, cores: 2}}
outside: {rtt: 4ms}
networks: {net: {driver: overlay}}
services:
  web:
    networks: [net]
    ports: [{published: 80, target: 80}]
    work: {cpu: {lognormal: {mean: 10ms, cv: 1}}, workers: 8}
load:
  users: {from: outside, to: "web:80", rate: {poisson: 140/s}, connection: {pool: 50}}
"""
CPU_TIME = "services.web.work.cpu.lognormal.mean"


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("compare") / "scenario.yaml"
    path.write_text(SCENARIO)
    return path


@pytest.fixture(scope="module")
def baseline(file: Path) -> netsim.Result:
    return netsim.run(file)


@pytest.mark.slow
@pytest.mark.parametrize(("cpu_time", "expected"), [("10500us", True), ("10ms", False)])
def test_five_percent_more_cpu_time_is_a_regression(
    baseline: netsim.Result, file: Path, cpu_time: str, *, expected: bool
) -> None:
    assert netsim.compare(baseline, file, overrides={CPU_TIME: cpu_time}).regression is expected


@pytest.mark.slow
def test_tiny_change_is_measured_but_is_no_regression(baseline: netsim.Result, file: Path) -> None:
    comparison = netsim.compare(baseline, file, overrides={CPU_TIME: "10010us"})

    assert not comparison.regression
    assert 0.0005 < comparison.frame.loc["nodes.m-*.cpu", "relative"] < 0.0015


@pytest.mark.slow
def test_scenario_takes_seed_and_runs_from_the_other_result(file: Path) -> None:
    comparison = netsim.compare(file, netsim.run(file, seed=7, runs=2))

    assert comparison.paired
    assert comparison.runs == (2, 2)


@pytest.mark.slow
def test_files_get_further_runs_but_saved_results_do_not(tmp_path: Path) -> None:
    """One run cannot show that a quarter more waiting time is no noise."""
    files = [tmp_path / "a.yaml", tmp_path / "b.yaml"]
    for path, wait in zip(files, ("40ms", "60ms"), strict=True):
        text = SCENARIO.replace("workers: 8", f"workers: 64, io_wait: {wait}")
        path.write_text(text.replace("duration: 20s", "duration: 4s\nruns: 1"))

    saved = netsim.compare(*(netsim.run(path, effort="verdict") for path in files))
    simulated = netsim.compare(*files, effort="verdict")

    assert (saved.runs, saved.inconclusive) == ((1, 1), True)
    assert (simulated.runs, simulated.regression) == ((5, 5), True)


@pytest.mark.slow
def test_options_of_a_run_apply_to_both_files_across_a_rename(file: Path, tmp_path: Path) -> None:
    renamed = tmp_path / "renamed.yaml"
    renamed.write_text(SCENARIO.replace("web", "shop"))
    options = netsim.Overrides({"services.shop.replicas": 2, "duration": "2s"}, load=0.5)
    like = netsim.run(netsim.load(renamed, options), seed=4, runs=2, effort="verdict")

    comparison = netsim.compare(file, renamed, like=like)

    assert (comparison.renamed, comparison.inputs) == ({"web": "shop"}, ())
    assert [result.samples for result in comparison.results] == [like.samples] * 2


@pytest.mark.full
def test_false_alarm_rate_is_within_the_significance_level(file: Path) -> None:
    """At a level of 1%, more than 4 alarms in 100 comparisons have a probability of 0.3%."""
    scenario = netsim.load(file, {"duration": "8s", "warmup": "1s"})

    alarms = sum(
        netsim.compare(
            netsim.run(scenario, seed=seed), netsim.run(scenario, seed=seed + 1)
        ).regression
        for seed in range(1, 201, 2)
    )

    assert alarms <= 4


def write_services(file: Path, *names: str) -> Path:
    images = {"web": "example/web", "front": "example/web", "jobs": "redis:7"}
    services = {name: {"image": images[name]} for name in names}
    services[names[0]]["ports"] = ["80:80"]
    file.write_text(json.dumps({"services": services}))
    return file


@pytest.mark.sample("removed", "old-name")
@pytest.mark.parametrize(
    ("old", "new", "named", "expected"),
    [
        (["web", "jobs"], ["web"], "jobs", [["jobs"], []]),
        (["web"], ["web", "jobs"], "jobs", [[], ["jobs"]]),
        (["web"], ["front"], "web", [["web"], ["front"]]),
        (["web"], ["front"], "front", [["web"], ["front"]]),
    ],
    ids=["removed", "added", "old-name", "new-name"],
)
def test_shared_option_applies_to_each_side_that_has_the_service(
    old: list[str], new: list[str], named: str, expected: list[list[str]], tmp_path: Path
) -> None:
    files = write_services(tmp_path / "a.yml", *old), write_services(tmp_path / "b.yml", *new)
    shared = Overrides({f"services.{named}.replicas": 7})

    sides = _load_inputs(*files, shared, Overrides(), None)

    scaled = [[name for name, x in side.services.items() if x.replicas == 7] for side in sides]
    assert scaled == expected


@pytest.mark.slow
def test_shared_option_for_a_service_of_neither_side_is_an_error(tmp_path: Path) -> None:
    file = write_services(tmp_path / "a.yml", "web")

    with pytest.raises(ScenarioError):
        netsim.compare(file, file, shared_overrides=Overrides({"services.wbe.replicas": 7}))


def test_each_version_is_merged_with_its_own_further_files(tmp_path: Path) -> None:
    files = []
    for name, replicas in {"old": 3, "new": 5}.items():
        (tmp_path / name).mkdir()
        files.append(write_services(tmp_path / name / "stack.yml", "web"))
        settings = {"services": {"web": {"deploy": {"replicas": replicas}}}}
        (tmp_path / name / "prod.yml").write_text(json.dumps(settings))
    options = {"set": {}, "add": {}, "load": None, "seed": 1, "runs": None, "engine": "auto"}
    command = RunCommand(
        file="deploy/stack.yml",
        merged_files=["deploy/prod.yml"],
        ignore_limits=True,
        effort="quick",
        **options,
    )

    sides = _load_inputs(*files, Overrides(), Overrides(), Mock(**{"manifest.command": command}))

    assert [(x.services["web"].replicas, x.ignores_limits) for x in sides] == [(3, True), (5, True)]


def test_stack_keeps_the_load_that_the_user_sets(tmp_path: Path) -> None:
    file = write_services(tmp_path / "a.yml", "web")
    first, doubled = (netsim.load(file, Overrides(load=factor)) for factor in (1, 2))
    (name,) = first.load

    assert not is_same_system(*align(first, doubled))
    assert align(first, doubled)[1].load[name].rate == doubled.load[name].rate
