"""A published port, asked at the address of one node (``to: node-2:80``): who answers, and what is passed."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.network.build import build_model
from netsim.network.path.reachability import UnreachableError, resolve_target
from netsim.network.path.routes import reply_path, request_path
from netsim.scenario import ScenarioError
from tests.helpers import run, scenario_from

TEXT = """netsim: 1
duration: 200ms
warmup: 0s
nodes: {vm: {role: manager, count: 3, cores: 4}}
networks: {lan: {attachable: true}}
services: {web: {networks: [lan], ports: ["8080:80"], placement: {constraints: [node.hostname == vm-2]}}}
containers:
  a: {node: vm-1, networks: [lan]}
  b: {node: vm-2, networks: [lan], ports: ["81:80"]}
"""
SHOWN = ("nat.snat", "nat.dnat", "ipvs.new", "vxlan.encap", "vxlan.decap", "nat.redirect")
MESH = "nat.dnat ipvs.new nat.snat vxlan.encap"  # Docker's rule in the nat table, then the sandbox
TASK = "vxlan.decap nat.redirect"


@pytest.mark.parametrize(
    ("src", "target", "answers", "passed"),
    [
        ("outside", "vm-3:8080", "web.1", {"vm-3": MESH, "vm-2": TASK}),
        ("outside", "vm-2:81", "b", {"vm-2": "nat.dnat"}),
        ("vm-1", "vm-3:8080", "web.1", {"vm-3": MESH, "vm-2": TASK}),
        ("vm-1", "vm-1:8080", "web.1", {"vm-1": MESH, "vm-2": TASK}),
        ("vm-1", "vm-2:81", "b", {"vm-2": "nat.dnat"}),
        ("vm-2", "vm-2:81", "b", {"vm-2": "nat.dnat"}),
        ("a", "vm-3:8080", "web.1", {"vm-1": "nat.snat", "vm-3": MESH, "vm-2": TASK}),
        ("a", "vm-1:8080", "web.1", {"vm-1": MESH, "vm-2": TASK}),
        ("a", "vm-2:81", "b", {"vm-1": "nat.snat", "vm-2": "nat.dnat"}),
    ],
)
def test_a_port_of_a_node_is_that_of_who_published_it(
    src: str, target: str, answers: str, passed: dict[str, str], tmp_path: Path
) -> None:
    """The mesh is entered at the node that is asked, a port in host mode is translated there, and who leaves its own node from a
    container is masqueraded on the way."""
    model = build_model(scenario_from(TEXT, tmp_path))
    found = resolve_target(model, src, target)
    assert found.candidates == (answers,)
    via = found.entry_nodes[0] if found.entry_nodes else None
    met: dict[str, list[str]] = {}
    for stage in request_path(model, found, src, answers, via, is_new=True).stages:
        if stage.stage in SHOWN:
            met.setdefault(stage.node, []).append(stage.stage)
    assert {node: " ".join(stages) for node, stages in met.items()} == passed
    nodes = [
        stage.node
        for stage in reply_path(model, found, src, answers, via).stages
        if stage.node in model.nodes
    ]
    home = (
        model.tasks[src].node.name
        if src in model.tasks
        else target.partition(":")[0]
        if src == "outside"
        else src
    )
    assert (nodes[0], nodes[-1]) == ("vm-2", home)


@pytest.mark.parametrize("src", ["a", "vm-1", "outside"])
def test_nothing_answers_where_nothing_is_published(src: str, tmp_path: Path) -> None:
    with pytest.raises(UnreachableError, match=r"^nothing is published at port 81 of vm-3$"):
        resolve_target(build_model(scenario_from(TEXT, tmp_path)), src, "vm-3:81")
    with pytest.raises(ScenarioError, match=r"load\.x\.to: expected .*vm-3:81"):
        build_model(
            scenario_from(
                f"{TEXT}load: {{x: {{from: {src}, to: 'vm-3:81', rate: 50/s}}}}\n", tmp_path
            )
        )


@pytest.mark.parametrize("src", ["a", "vm-1", "outside"])
def test_requests_reach_a_port_of_a_node(src: str, tmp_path: Path) -> None:
    """Through the mesh by the node that is asked and no other, and straight to what is published in host mode."""
    load = f"from: {src}, rate: {{constant: 50/s}}"
    text = f"{TEXT}load: {{x: {{{load}, to: 'vm-3:8080'}}, y: {{{load}, to: 'vm-2:81'}}}}\n"
    found = run(scenario_from(text, tmp_path))
    for name in ("x", "y"):
        assert (
            found.workloads[name].outcome_counts.sum()
            == found.workloads[name].outcome_counts[:, 0].sum()
            == 9
        )
    assert found.resources["vm-3/eth0.tx"].served > 0
    assert (found.resources["vm-1/eth0.tx"].served > 0) == (src != "outside")


@pytest.mark.parametrize(("src", "taken"), [("a", False), ("vm-1", False), ("outside", True)])
def test_a_moving_task_is_followed_at_its_port_by_the_outside_alone(
    src: str, taken: bool, tmp_path: Path
) -> None:
    """Others would go on to ask a task that is gone: told, and not simulated."""
    text = TEXT.replace('["8080:80"]', "[{published: 8080, target: 80, mode: host}]")
    text += f"load: {{x: {{from: {src}, to: 'vm-2:8080', rate: 50/s}}}}\nfaults: [{{at: 100ms, kill_task: web.1}}]\n"
    if taken:
        assert scenario_from(text, tmp_path).load["x"].to == "web:8080@vm-2"
        return
    with pytest.raises(
        ScenarioError, match=r"UNSUPPORTED load\.x\.to: .*vm-2:8080 in mode host, asked by a"
    ):
        scenario_from(text, tmp_path)
