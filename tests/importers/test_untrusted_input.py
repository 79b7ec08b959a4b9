"""A pull request can neither read the files of its runner nor write commands into its log."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from tests.cli.helpers import invoke
from tests.helpers import create_symlink

SECRET = "hunter2" * 20
NODES = "nodes: {n: {role: manager}}"
LOAD = "services: {w: {ports: ['80:80']}}, load: {u: {from: outside, to: 'w:80', rate: %s}}"


@pytest.fixture(autouse=True)
def repository(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "repo/.git").mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "repo")
    for name in ("../secret.csv", ".git/secret.csv"):
        Path(name).write_text(f"VALUE={SECRET}\n")
    Path("stack.yml").write_text("services: {web: {image: a}}")


@pytest.mark.parametrize(
    "name", ["../secret.csv", "link.csv", ".git/secret.csv", ".GIT/secret.csv"]
)
@pytest.mark.parametrize(
    "keys",
    [
        f"{NODES}, stack: %s",
        f"{NODES}, stack: stack.yml, env_file: [%s]",
        "nodes: {n: {role: manager, profile: %s}}",
        f"{NODES}, {LOAD}",
    ],
)
def test_scenario_cannot_name_a_file_outside_its_repository(keys: str, name: str) -> None:
    if name == "link.csv":
        create_symlink(Path(name), "../secret.csv")
    Path("s.yaml").write_text(f"{{netsim: 1, {keys % name}}}")

    with pytest.raises(netsim.ScenarioError) as caught:
        netsim.load("s.yaml")

    assert [each.code for each in caught.value.problems] == ["OUTSIDE_REPOSITORY"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "keys",
    ["scenario: ../secret.csv, vary: {seed: [1]}", "scenario: s.yaml, vary: {stack: [link.csv]}"],
)
def test_sweep_cannot_either(keys: str) -> None:
    if "link.csv" in keys:
        create_symlink(Path("link.csv"), "../secret.csv")
    Path("s.yaml").write_text(f"{{netsim: 1, {NODES}}}")
    Path("sweep.yaml").write_text(f"sweep: {{{keys}}}")

    result = invoke("sweep sweep.yaml")

    assert "outside the repository" in " ".join((result.stdout + result.stderr).split())


def test_name_is_checked_in_the_form_in_which_it_is_opened() -> None:
    """Validation turns a line break in a name into a space."""
    create_symlink(Path("a b.yaml"), "../secret.csv")
    Path("s.yaml").write_text('{netsim: 1, nodes: {n: {role: manager, profile: "a\\nb.yaml"}}}')

    result = invoke("check s.yaml")

    assert "outside the repository" in " ".join((result.stdout + result.stderr).split())
    assert "hunter2" not in result.stdout + result.stderr


def test_profile_on_the_command_line_can_be_anywhere() -> None:
    Path("../p.yaml").write_text("base: stock")
    Path("s.yaml").write_text(f"{{netsim: 1, {NODES}}}")

    assert invoke("check s.yaml --set nodes.n.profile=../p.yaml").exit_code == 0


@pytest.mark.slow
def test_command_line_can_allow_more() -> None:
    Path("s.yaml").write_text(f"{{netsim: 1, {NODES}, stack: stack.yml, env_file: ../secret.csv}}")

    assert invoke("--allow-read .. check s.yaml").exit_code == 0
    assert invoke("check s.yaml --set env_file=../secret.csv").exit_code == 0
    assert invoke("check s.yaml").exit_code == 3


@pytest.mark.sample(every=5)
@pytest.mark.parametrize(
    "settings",
    [
        {"deploy": {"replicas": "${VALUE}"}},
        {"deploy": {"mode": "${VALUE}"}},
        {"deploy": {"placement": {"constraints": ["${VALUE}"]}}},
        {"ports": ["${VALUE}:80"]},
        {"stop_grace_period": "${VALUE}"},
    ],
)
def test_errors_do_not_quote_an_environment_file(settings: dict[str, object]) -> None:
    Path("a.env").write_text(f"VALUE={SECRET}\n")
    Path("stack.yml").write_text("services: " + json.dumps({"web": {"image": "a"} | settings}))
    Path("s.yaml").write_text(f"{{netsim: 1, {NODES}, stack: stack.yml, env_file: a.env}}")

    result = invoke("check s.yaml -v")

    assert result.exit_code
    assert "hunter2" not in result.stdout + result.stderr


def test_names_have_no_line_breaks() -> None:
    scenario = loads('{netsim: 1, nodes: {n: {role: manager, labels: {a: "c\\nd"}}}}')

    assert "\\n" not in repr(scenario.nodes["n"].labels)
