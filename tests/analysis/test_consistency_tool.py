"""The consistency tool shares its time, saves its misses and writes its figures."""

from __future__ import annotations

import json
import random
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from tests.helpers import REPO_ROOT
from tools.consistency import __main__ as command
from tools.consistency.canary import CANARY, SERVES_OVERLOAD
from tools.consistency.case import Case
from tools.consistency.checking import FINISHES, NO_ERROR, SeedReport, run_check
from tools.consistency.misses import Miss, shrink_miss
from tools.consistency.queues import COVERS
from tools.consistency.registry import CHECKS, FIGURES, Check, Figure, Observation
from tools.consistency.rewrites import renumber_nodes
from tools.consistency.scenarios import Keys
from tools.consistency.schedule import Schedule, run_checks
from tools.consistency.stability import generate_zoned_scenario
from tools.consistency.summary import record_scores
from tools.docs_scores import load_consistency_results

CANARY_REPORT = SeedReport(CANARY, 0, [SERVES_OVERLOAD.observe(value=False)])


def list_reports(check: str, held: int, missed: int) -> list[SeedReport]:
    return [SeedReport(check, n, [COVERS.observe(n < held)]) for n in range(held + missed)]


def run_made_up(monkeypatch: pytest.MonkeyPatch, out: Path, reports: list[SeedReport]) -> int:
    monkeypatch.setattr(command, "run_checks", lambda *_: reports)
    monkeypatch.setattr(command, "is_cheap_to_shrink", lambda _: False)
    return command.main(["--out", str(out)])


def test_cheap_check_gets_as_much_time_as_an_expensive_one() -> None:
    cost_s = {"large-failover": 100, "causes": 2}
    schedule = Schedule(list(cost_s), first_seed=500)
    started = []
    for _ in range(153):
        name, seed = schedule.start_next()
        schedule.finish(SeedReport(name, seed, [], cost_s[name]))
        started.append((name, seed))

    assert Counter(name for name, _ in started) == {"large-failover": 3, "causes": 150}
    assert started[:3] == [("causes", 500), ("large-failover", 500), ("causes", 501)]


def test_second_process_takes_another_check_while_the_first_runs() -> None:
    schedule = Schedule(["causes", "queues"], first_seed=0, count=1)

    assert [schedule.start_next() for _ in range(3)] == [("causes", 0), ("queues", 0), None]


def test_no_seed_starts_after_the_time() -> None:
    assert Schedule(["causes"], first_seed=0, duration_s=0).start_next() is None


@pytest.mark.parametrize(("missed", "exit_code"), [(1, 0), (2, 1)])
def test_each_miss_is_saved_and_the_exit_code_follows_the_limit(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, missed: int, exit_code: int
) -> None:
    reports = [CANARY_REPORT, *list_reports("queues", 10 - missed, missed)]

    assert run_made_up(monkeypatch, tmp_path, reports) == exit_code
    assert len(list(tmp_path.glob("misses/queues-*.yaml"))) == missed
    assert command.main(["--summarize", str(tmp_path)]) == exit_code


def test_recording_keeps_a_sample_of_each_checks_misses(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(command, "ROOT", tmp_path)
    monkeypatch.setattr(command, "record_scores", lambda *_: None)
    monkeypatch.setattr(command, "write_scores", lambda: None)
    reports = [CANARY_REPORT, *list_reports("queues", 3, 5), *list_reports("verdict", 0, 1)]
    run_made_up(monkeypatch, tmp_path, reports)
    kept = tmp_path / command.OPEN_MISSES
    assert not kept.exists()

    command.main(["--summarize", str(tmp_path), "--write-docs"])

    misses = [Miss.read(file) for file in sorted(kept.iterdir())]
    assert [(x.check, x.seed) for x in misses] == [("queues", 3), ("queues", 4), ("verdict", 0)]


def test_tool_fails_if_the_planted_failure_gets_no_file(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(Miss, "write", lambda *_: tmp_path)

    assert run_made_up(monkeypatch, tmp_path, [CANARY_REPORT, *list_reports("queues", 1, 0)]) == 1


@pytest.mark.full
def test_planted_failure_becomes_a_small_scenario_that_misses_again(tmp_path: Path) -> None:
    out = ["--out", str(tmp_path)]
    file = tmp_path / "misses" / "canary-5.yaml"

    assert command.main(["--checks", CANARY, "--first-seed", "5", *out]) == 0
    assert list(Miss.read(file).why) == [SERVES_OVERLOAD.name]
    assert netsim.run(file, effort="verdict").status == "fail"
    assert command.main(["--replay", str(file), *out]) == 1
    file.write_text(file.read_text().replace("2/s", "0.2/s"))
    assert command.main(["--replay", str(file), *out]) == 0


@pytest.mark.full
def test_seed_that_exceeds_its_time_is_a_miss_with_its_scenario() -> None:
    reports = list(run_checks(Schedule(["large-failover"], first_seed=0, count=2), limit_s=0.5))

    assert [list(Miss.of_report(each).why) for each in reports] == [[FINISHES.name]] * 2
    assert [each.inputs["scenario"]["name"] for each in reports] == ["swarm-0", "swarm-1"]


def test_replay_reads_every_input_from_the_file(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    drawn = {"scenario": {"name": "a"}, "files": {"x.conf": "# one\n\n  two: {\n"}}
    generators = [lambda _: drawn, lambda _: pytest.fail("the generator ran again")]

    def check(case: Case) -> Iterator[Observation]:
        yield COVERS.observe(case.draw(generators.pop(0)) != drawn, "first line\nsecond line")

    monkeypatch.setitem(CHECKS, "made-up", Check(check))
    file = Miss.of_report(run_check("made-up", Case(3, tmp_path))).write(tmp_path)

    again = Miss.of_report(Miss.read(file).replay(tmp_path))

    why = {COVERS.name: "first line second line"}
    assert again == Miss.read(file) == Miss("made-up", 3, why, drawn, {COVERS.name: 1})


def miss_by(*sizes: float, figure: Figure = COVERS) -> list[Observation]:
    return [figure.observe(value=False, size=size) for size in sizes]


@pytest.mark.parametrize(
    ("observations", "changes"),
    [
        (miss_by(2.5), []),
        ([*miss_by(2), COVERS.observe(value=True, size=9)], []),
        (miss_by(2.501), ["grew from 2.5 to 2.51"]),
        (miss_by(2, 1), ["grew from 2.5 to 3.0"]),
        (miss_by(2) + miss_by(1, figure=NO_ERROR), ["grew from 0 to 1.0"]),
        ([COVERS.observe(value=True)], ["no longer misses"]),
    ],
    ids=["same", "smaller", "larger", "one more", "other figure", "gone"],
)
def test_replay_of_an_open_miss_must_miss_within_its_size(
    observations: list[Observation], changes: list[str]
) -> None:
    known = Miss.of_report(SeedReport("queues", 0, miss_by(2.5)))

    replayed = Miss.of_report(SeedReport("queues", 0, observations))

    assert [each.partition(":")[0] for each in known.list_changes(replayed)] == changes


def test_each_open_miss_has_a_size_for_each_of_its_figures() -> None:
    for file in (REPO_ROOT / command.OPEN_MISSES).iterdir():
        miss = Miss.read(file)
        assert set() < miss.size.keys() == miss.why.keys() <= FIGURES.keys(), file


def test_error_is_a_miss_and_shrinks_to_the_same_error(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def check(case: Case) -> Iterator[Observation]:
        scenario = case.draw_scenario(lambda _: {"idle": [1, 2], "web": {"tasks": 0, "cpu": 1}})
        yield COVERS.observe(1 / scenario["web"]["tasks"])

    monkeypatch.setitem(CHECKS, "made-up", Check(check))

    miss = shrink_miss(Miss.of_report(run_check("made-up", Case(0, tmp_path))))

    assert list(miss.why) == [NO_ERROR.name]
    assert miss.inputs == {"scenario": {"web": {"tasks": 0}}}


def test_scores_keep_the_results_of_checks_that_did_not_run(tmp_path: Path) -> None:
    file = tmp_path / "scores.yaml"
    file.write_text("scores: []  # A comment\nconsistency:\n  fix: {seeds: 1}\n")

    record_scores([*list_reports("queues", 1, 0), *list_reports("causes", 9, 1)], file)
    record_scores(list_reports("queues", 8, 2), file)

    results = yaml.safe_load(file.read_text())["consistency"]
    assert file.read_text().startswith("scores: []  # A comment\n")
    assert results["fix"] == {"seeds": 1}
    assert results["causes"]["figures"][0]["result"] == "9 of 10"
    assert results["queues"]["figures"] == [
        {"name": COVERS.name, "result": "8 of 10", "limit": "at least 90%", "is_met": False}
    ]


def test_scores_name_only_checks_that_exist() -> None:
    assert set() < load_consistency_results().keys() <= CHECKS.keys()


def describe_nodes(scenario: Keys) -> list[tuple[str, str, bool]]:
    """Return the role and zone of each node in order, and whether it crashes."""
    nodes = build_model(loads(json.dumps(scenario))).nodes.values()
    crashed = scenario["faults"][0]["crash"]
    return [(x.role, x.labels.get("zone", ""), x.name == crashed) for x in nodes]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_renumbered_swarm_has_the_same_nodes_in_another_order(seed: int) -> None:
    events = {"faults": [{"at": "5s", "crash": "worker-2"}], "operations": []}
    scenario = generate_zoned_scenario(0) | events

    before = describe_nodes(scenario)
    after = describe_nodes(renumber_nodes(scenario, random.Random(seed)))

    assert sorted(after) == sorted(before)
    assert [x for x in after if x[0] == "worker"] != [x for x in before if x[0] == "worker"]
