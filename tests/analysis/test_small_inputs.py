"""Unusual but valid inputs, each of which has one right answer."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import load, loads
from netsim.importers.stack.interpolation import parse_env_file
from netsim.scenario.problems import ScenarioError
from netsim.scenario.validation.calls import MAX_CALL_DEPTH

WEB = """netsim: 1
duration: 20s
nodes: {node: {count: 1, role: manager, cores: 2}}
services: {web: {replicas: 2, ports: ["80:8000"], work: {cpu: 10ms, workers: 4}}}
load: {users: {from: outside, to: "web:80", rate: 20/s, timeout: 2s}}
"""


@pytest.mark.parametrize(
    ("line", "value"),
    [('N="3" # three', "3"), ("N='a # b'", "a # b"), ("N=3 # three", "3"), ('N="" # "no"', "")],
)
def test_env_file_has_the_values_that_a_shell_reads(line: str, value: str) -> None:
    assert parse_env_file(line) == {"N": value}


def test_environment_wins_over_an_env_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    stack = "services: {web: {image: nginx, deploy: {replicas: '${COPIES}'}}}"
    (tmp_path / "stack.yml").write_text(stack)
    (tmp_path / "values.env").write_text("COPIES=2")
    file = tmp_path / "scenario.yaml"
    file.write_text(
        "netsim: 1\nstack: stack.yml\nenv_file: values.env\nnodes: {n: {role: manager}}"
    )

    assert load(file).services["web"].replicas == 2
    monkeypatch.setenv("COPIES", "3")
    assert load(file).services["web"].replicas == 3


@pytest.mark.parametrize(("call", "ends"), [("share: 99%", True), ("share: 60%, count: 2", False)])
def test_cycle_that_ends_too_slowly_names_the_limit_on_depth(call: str, *, ends: bool) -> None:
    with pytest.raises(ScenarioError) as caught:
        loads(WEB, overrides={"services.web.calls": f"[{{to: web, {call}}}]"})

    (problem,) = caught.value.problems
    assert (problem.code, str(MAX_CALL_DEPTH) in problem.summary) == ("CALL_CYCLE", ends)


@pytest.mark.slow
def test_loss_on_the_links_of_the_clients_is_not_blamed_on_a_node() -> None:
    result = netsim.run(loads(WEB, overrides={"outside.loss": "30%"}), effort="verdict")

    assert {x.where for x in result.summary.causes if x.code == "packet_loss"} == {"outside"}


@pytest.mark.slow
def test_each_of_several_equal_nodes_counts_for_the_availability() -> None:
    values = {
        "nodes.worker": "{count: 4}",
        "services.web": "{mode: global, ports: ['80:80'], work: {cpu: 1ms}}",
        "availability": "{node: {mtbf: 365d, mttr: 1s}}",
        "load.users.rate": "5/s",
    }
    text = WEB.replace("nodes: {", "nodes: {worker: {}, ")

    result = netsim.run(loads(text, overrides=values), effort="verdict", failure_matrix=True)

    events = result.summary.availability["users"].events
    assert sorted(each.per_year for each in events) == pytest.approx([1, 4], rel=0.01)
