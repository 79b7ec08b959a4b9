"""Files that released versions wrote still open, whole. Each folder is named after its commit.

Never record these files again.
"""

import json
import shutil
from pathlib import Path

import pytest

import netsim
from netsim.analysis.sweep.spec import read_sweep_file
from netsim.importers.live.recording import read_recording
from netsim.network.build import build_model
from tests.cli.helpers import invoke, invoke_json
from tests.helpers import REPO_ROOT

STORED = REPO_ROOT / "tests/data/stored"


def list_lost(old, new, path=""):
    """Return the paths of the values of one JSON document that another lacks or has changed."""
    if isinstance(old, dict) and isinstance(new, dict):
        return [x for key in old for x in list_lost(old[key], new.get(key), f"{path}.{key}")]
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        return [x for i, each in enumerate(old) for x in list_lost(each, new[i], f"{path}[{i}]")]
    return [] if old == new else [path]


COMMITS = ("a496193b", "e30f45b6", "9767af56")
#: What each commit could write, apart from a plan, which has several forms.
TYPE_BY_NAME = {
    "result/result.json": "Result",
    "sweep/sweep.json": "Sweep",
    "fix.json": "Fix",
    "comparison.json": "Comparison",
}
TYPE_BY_DOCUMENT = {
    **{f"{commit}/{name}": kind for name, kind in TYPE_BY_NAME.items() for commit in COMMITS},
    "a496193b/plan.json": "Plan",
    "e30f45b6/plan.json": "Plan",
    "9767af56/purchase.json": "Plan",
    "9767af56/forecast.json": "Plan",
    "9767af56/options.json": "OptionComparison",
    "85d13faf/result/result.json": "Result",
    "85d13faf/purchase.json": "Plan",
}
ANSWERS = [file for file, kind in TYPE_BY_DOCUMENT.items() if kind != "Result"]


@pytest.mark.parametrize("file", TYPE_BY_DOCUMENT)
def test_document_opens_whole(file):
    stored = json.loads((STORED / file).read_text(encoding="utf-8"))

    loaded = netsim.load_result(STORED / file)

    assert type(loaded).__name__ == TYPE_BY_DOCUMENT[file]
    assert list_lost(stored, loaded.to_dict()) == []


@pytest.mark.slow
@pytest.mark.sample(every=4)
@pytest.mark.parametrize("file", [*ANSWERS, "9767af56/verification.json"])
def test_saved_answer_gets_the_same_report_again(file, tmp_path):
    page = Path(netsim.load_result(STORED / file).save(tmp_path)[-1])
    saved = page.read_bytes()
    page.unlink()

    result = invoke(f"report '{tmp_path}'")

    assert result.exit_code == 0, result.output
    assert page.read_bytes().rstrip() == saved


def test_stored_comparison_knows_the_kind_of_each_metric():
    result = netsim.load_result(STORED / "e30f45b6/result")
    fields = {"section", "higher_is_worse", "can_be_regression"}

    stored, new = (
        {each.metric: each.model_dump(include=fields) for each in comparison.differences}
        for comparison in (
            netsim.load_result(STORED / "e30f45b6/comparison.json"),
            netsim.compare(result, result),
        )
    )

    shared = stored.keys() & new.keys()
    assert len(shared) > 10
    assert {name: stored[name] for name in shared} == {name: new[name] for name in shared}


def test_stored_result_keeps_its_max_load_failure_matrix_and_findings():
    result = netsim.load_result(STORED / "85d13faf/result")

    rows = result.summary.failure_matrix
    assert result.summary.capacity.rps.value == pytest.approx(36.2, abs=0.05)
    assert [each.kind for each in rows] == ["drain", "node", "node", "update"]
    assert [each.has_recovered for each in rows] == [True, True, False, True]
    assert {each.verdict_effect for each in result.findings} == {"none"}


def test_stored_plan_keeps_its_order():
    plan = netsim.load_result(STORED / "85d13faf/purchase.json")

    (step,) = plan.purchase.steps
    assert [(each.quantity, each.machine) for each in step.order] == [(1, "hetzner/cx23")]


def test_stored_fix_keeps_its_patch_but_edits_no_file(tmp_path):
    document = json.loads((STORED / "e30f45b6/fix.json").read_text(encoding="utf-8"))
    document["patch"] = "-a\r\n+\tb\r\n"
    (tmp_path / "fix.json").write_text(json.dumps(document), encoding="utf-8")

    fix = netsim.load_result(tmp_path)

    assert fix.patch == document["patch"]
    with pytest.raises(netsim.NetsimError, match="git apply"):
        fix.write()


def list_lost_keys(old, new, path=""):
    """Return the paths of the keys of one JSON document that another lacks."""
    if isinstance(old, list) and isinstance(new, list) and old and new:
        return list_lost_keys(old[0], new[0], f"{path}[]")
    if not (isinstance(old, dict) and isinstance(new, dict)):
        return []
    nested = (list_lost_keys(old[x], new[x], f"{path}.{x}") for x in old.keys() & new.keys())
    return [f"{path}.{key}" for key in old.keys() - new.keys()] + [x for xs in nested for x in xs]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "command"),
    [
        ("plan", "plan a496193b/scenario.yaml --min-nodes app --jobs 1"),
        ("fix", "fix a496193b/scenario.yaml --zero-downtime --jobs 1"),
        ("comparison", "compare e30f45b6/result e30f45b6/result"),
    ],
)
def test_answer_keeps_its_keys(name, command, monkeypatch):
    """Users' programs read these, so today's must have the same form."""
    monkeypatch.chdir(STORED)
    answer = invoke_json(command)

    for file in STORED.glob(f"*/{name}.json"):
        assert list_lost_keys(json.loads(file.read_text(encoding="utf-8")), answer) == [], file


def test_check_keeps_its_keys_and_the_effects_of_its_findings(monkeypatch):
    monkeypatch.chdir(STORED / "85d13faf")
    stored = json.loads(Path("check.json").read_text(encoding="utf-8"))

    answer = invoke_json("check stack.yml")

    stored_effects = {(each["code"], each["verdict_effect"]) for each in stored["findings"]}
    effects = {(each["code"], each["verdict_effect"]) for each in answer["findings"]}
    assert ("loopback-only", "fails") in stored_effects
    assert stored_effects <= effects
    assert list_lost_keys(stored, answer) == []


@pytest.mark.slow
@pytest.mark.parametrize("commit", [*COMMITS, "85d13faf"])
def test_result_gets_a_report(commit, tmp_path):
    result = invoke(f"report '{STORED / commit / 'result'}' -o '{tmp_path}'")

    assert result.exit_code == 0, result.output
    assert "users.errors" in (tmp_path / "report.html").read_text(encoding="utf-8")


@pytest.mark.parametrize("commit", COMMITS)
def test_scenario_opens_with_a_host_profile(commit, tmp_path):
    shutil.copy(STORED / "a496193b/scenario.yaml", tmp_path)
    shutil.copy(STORED / commit / "profile.yaml", tmp_path)

    scenario = netsim.load(tmp_path / "scenario.yaml", {"nodes.app.profile": "profile.yaml"})

    assert len(build_model(scenario).tasks) == 2


def test_scenario_that_extends_another_is_merged_as_in_its_release():
    """It keeps one key of its base, replaces one and a list, and removes one."""
    scenario = netsim.load(STORED / "85d13faf/scenario.yaml")

    merged = netsim.load(
        STORED / "85d13faf/base.yaml",
        {
            "services.web.image": None,
            "services.web.work.cpu": "100ms",
            "thresholds": ["users.errors < 5%"],
        },
    )
    assert scenario.services["web"].replicas == 2
    assert scenario.services == merged.services
    assert scenario.thresholds == merged.thresholds


@pytest.mark.parametrize("commit", ["e30f45b6", "9767af56"])
def test_imported_scenario_opens_and_keeps_an_edit_in_a_new_import(commit, tmp_path):
    shutil.copytree(STORED / commit / "imported", tmp_path, dirs_exist_ok=True)
    file = tmp_path / "imported.yaml"
    assert sum(each.is_share for each in netsim.load(file).assumptions) == 2
    edited = file.read_text().replace("- {to: auth}", "#")

    file.write_text(netsim.import_stack(tmp_path / "stack.yml").to_yaml(str(tmp_path), edited)[0])

    scenario = netsim.load(file)
    assert len(scenario.services["web"].calls) == 1
    assert sum(each.is_share for each in scenario.assumptions) == 1


@pytest.mark.parametrize("commit", ["a496193b", "9767af56"])
def test_sweep_file_has_the_points_that_its_release_simulated(commit):
    stored = json.loads((STORED / commit / "sweep/sweep.json").read_text(encoding="utf-8"))

    points = read_sweep_file(STORED / commit / "sweep.yaml").list_parameter_combinations()

    assert points == [each["values"] for each in stored["points"]]


def test_sweep_file_with_variants_opens():
    assert len(read_sweep_file(STORED / "e30f45b6/sweep.yaml").list_parameter_combinations()) == 5


@pytest.mark.parametrize("commit", COMMITS)
def test_recording_opens(commit):
    stored = json.loads((STORED / commit / "recording/swarm.json").read_text(encoding="utf-8"))

    recording = read_recording(STORED / commit / "recording")

    assert list(recording.swarm.services) == list(stored["services"])
    assert recording.traffic is not None


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        ('"role": "manager"', '"role": "Manager"', r"nodes\[0\].role"),
        ('"cores": ', '"cores": NaN, "x": ', "line [0-9]+ column"),
        ('"netsim-recording": 1', '"netsim-recording": 2', "version 1"),
    ],
)
def test_edited_recording_is_refused_with_the_cause(old, new, cause, tmp_path):
    text = (STORED / "e30f45b6/recording/swarm.json").read_text(encoding="utf-8")
    (tmp_path / "swarm.json").write_text(text.replace(old, new, 1), encoding="utf-8")

    with pytest.raises(netsim.NetsimError, match=f"swarm.json .*{cause}"):
        read_recording(tmp_path)


@pytest.mark.parametrize("name", ["plan", "fix", "comparison"])
def test_answer_is_not_taken_for_a_damaged_result(name):
    with pytest.raises(netsim.NetsimError, match="is not a result"):
        netsim.compare(*[STORED / f"e30f45b6/{name}.json"] * 2)


@pytest.mark.parametrize(
    ("change", "cause"), [({"schema": 3}, "schema 3"), ({"status": "fine"}, "damaged")]
)
def test_edited_answer_is_refused_with_the_cause(change, cause, tmp_path):
    document = json.loads((STORED / "e30f45b6/plan.json").read_text(encoding="utf-8"))
    (tmp_path / "plan.json").write_text(json.dumps(document | change), encoding="utf-8")

    with pytest.raises(netsim.ResultError, match=cause):
        netsim.load_result(tmp_path)


def test_table_that_a_spreadsheet_saved_is_named_and_can_be_deleted(tmp_path):
    shutil.copytree(STORED / "e30f45b6/result", tmp_path, dirs_exist_ok=True)
    table = tmp_path / "resources.csv"
    table.write_text(table.read_text(encoding="utf-8").replace(",", ";"), encoding="utf-8")

    with pytest.raises(netsim.NetsimError, match=r"resources\.csv .* spreadsheet"):
        netsim.load_result(tmp_path)
    table.unlink()
    assert netsim.load_result(tmp_path).status
