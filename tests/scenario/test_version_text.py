"""A version is read as it is written, wherever it comes from."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.analysis.sweep.result import expand_variant
from netsim.analysis.sweep.spec import apply_point, read_sweep_file
from netsim.network.build import build_model
from netsim.scenario import ScenarioError
from netsim.scenario.overrides import Overrides
from netsim.scenario.writing import iter_overrides

BASE = """netsim: 1
duration: 2s
services: {web: {ports: ["80:80"]}}
load: {users: {from: outside, to: "web:80", rate: 10/s}}
nodes:
  m: {role: manager}
"""
PLAIN = BASE + "  w: {}\n"
GROUP = "{engine: 29.10, kernel: 6.10}"


def read_versions(scenario: netsim.Scenario) -> tuple[str, str]:
    return scenario.release("w"), str(build_model(scenario).nodes["w-1"].profile.kernel["version"])


def write_sweep(folder: Path, settings: str) -> Path:
    (folder / "s.yaml").write_text(PLAIN)
    (folder / "sweep.yaml").write_text(f"sweep: {{scenario: s.yaml, {settings}}}")
    return folder / "sweep.yaml"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "overrides"),
    [
        (f"  w: {GROUP}", Overrides()),
        ("  w: {kernel: 6.10}\nswarm: {engine: 29.10}\nstack: stack.yml", Overrides()),
        (f"  a: &a {GROUP}\n  w: {{<<: *a}}", Overrides()),
        ("  w: {engine: 29.10, profile: host.yaml}", Overrides()),
        ("  w: {}", Overrides({"swarm.engine": "29.10", "nodes.w.kernel": "6.10"})),
        ("  w: {}", Overrides({"nodes.w": {"engine": "29.10", "kernel": "6.10"}})),
        ("", Overrides(add={"nodes.w": GROUP})),
    ],
    ids=["file", "stack", "merge", "profile", "set", "mapping", "add"],
)
def test_trailing_zero_is_kept(tmp_path: Path, text: str, overrides: Overrides) -> None:
    (tmp_path / "host.yaml").write_text("base: stock\nkernel: {version: 6.10}")
    (tmp_path / "stack.yml").write_text("services: {cache: {image: redis}}")
    (tmp_path / "s.yaml").write_text(BASE + text)

    assert read_versions(netsim.load(tmp_path / "s.yaml", overrides)) == ("29.10", "6.10")


def test_anchor_of_a_version_stays_a_number_elsewhere() -> None:
    scenario = loads(
        "netsim: 1\nnodes: {w: {role: manager, kernel: &x 3.10}}\n"
        "services: {web: {resources: {limits: {cpus: *x}}}}"
    )

    assert scenario.nodes["w"].kernel == "3.10"
    assert scenario.to_input_data()["services"]["web"]["resources"]["limits"]["cpus"] == 3.1


def test_written_overrides_reproduce_the_versions() -> None:
    old = BASE + "  w: {engine: 29.1, kernel: 6.1}"

    overrides = dict(iter_overrides(loads(old), loads(f"{BASE}  w: {GROUP}")))

    assert read_versions(loads(old, overrides=overrides)) == ("29.10", "6.10")


@pytest.mark.parametrize(
    "overrides",
    [{"swarm.engine": 29.10}, {"nodes.w.kernel": 4.20}, {"nodes.w": {"kernel": 6.10}}],
)
def test_ambiguous_float_is_rejected(overrides: dict[str, object]) -> None:
    with pytest.raises(ScenarioError) as caught:
        loads(PLAIN, overrides=overrides)

    assert [(x.code, x.path) for x in caught.value.problems] == [("WRONG_TYPE", *overrides)]


def test_float_with_one_reading_is_accepted() -> None:
    scenario = loads(PLAIN, overrides={"swarm.engine": 20.10, "nodes.w.kernel": 5.4})

    assert read_versions(scenario) == ("20.10", "5.4")


@pytest.mark.parametrize(
    "settings",
    [
        "vary: {swarm.engine: [29.10], +nodes.w.kernel: [6.10]}",
        f"vary: {{nodes.w: [{GROUP}]}}",
        "variants: {new: {swarm: {engine: 29.10}, nodes.w.kernel: 6.10}}",
        "vary: {swarm.engine: [29.1, 29.9.3, 29.10, next], nodes.w.kernel: [6.1, 6.10]}, "
        "where: [29.9 < swarm.engine < 30, nodes.w.kernel == 6.10]",
    ],
)
def test_sweep_keeps_trailing_zero(tmp_path: Path, settings: str) -> None:
    spec = read_sweep_file(write_sweep(tmp_path, settings))

    (point,) = spec.list_parameter_combinations()

    overrides = apply_point(Overrides(), expand_variant(spec.variants, point))
    assert read_versions(loads(PLAIN, overrides=overrides)) == ("29.10", "6.10")


@pytest.mark.parametrize(
    "settings",
    [
        "vary: {swarm.engine: {from: 29.1, to: 29.10}}",
        "vary: {swarm.engine: [29.10]}, where: swarm.engine - 29 > 0",
    ],
)
def test_sweep_rejects_arithmetic_on_versions(tmp_path: Path, settings: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        read_sweep_file(write_sweep(tmp_path, settings))

    assert [problem.code for problem in caught.value.problems] == ["BAD_VALUE"]


@pytest.mark.slow
def test_sweep_has_one_row_for_each_release_and_notes_a_newer_one(tmp_path: Path) -> None:
    sweep = netsim.sweep(write_sweep(tmp_path, "vary: {swarm.engine: [29.1, 29.10, 99.0]}"), runs=1)

    codes = [{finding.code for finding in point.findings} for point in sweep.points]
    assert list(sweep.frame["swarm.engine"]) == ["29.1", "29.10", "99.0"]
    assert ["newer-engine" in each for each in codes] == [False, False, True]


@pytest.mark.slow
def test_variants_named_after_releases_have_no_size(tmp_path: Path) -> None:
    variants = 'variants: {"29.9": {swarm.engine: 29.9}, "29.10": {swarm.engine: 29.10}}'

    sweep = netsim.sweep(write_sweep(tmp_path, variants), runs=1)

    assert sweep.answer.criterion == "metrics"


@pytest.mark.parametrize(
    ("settings", "suggested"),
    [
        ("engine: v29.1.0", "29.1.0"),
        ("engine: v29.11", "29.11"),
        ("engine: 26.1.5+dfsg1", "26.1.5"),
        ("engine: 30", "30.0"),
    ],
)
def test_hint_keeps_the_version(settings: str, suggested: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        loads(BASE + f"  w: {{{settings}}}")

    (problem,) = caught.value.problems
    assert re.findall(r"[0-9.]+", problem.help) == [suggested]


def test_error_quotes_a_number_as_it_is_written() -> None:
    with pytest.raises(ScenarioError, match=r"29\.10"):
        loads(BASE + "  w: {labels: {docker: 29.10}}")


@pytest.mark.slow
def test_plan_and_fix_note_a_newer_release(tmp_path: Path) -> None:
    (file := tmp_path / "s.yaml").write_text(PLAIN + "swarm: {engine: 99.0}")

    plan = netsim.plan(file, min_nodes="w")
    fix = netsim.fix(file, zero_downtime=True, accept=["web"])

    assert "docker_release.newer" in [note.code for note in plan.notes]
    assert "docker_release.newer" in [note.code for note in fix.notes]
