"""The record of when each task could serve, by which failures are explained."""

from __future__ import annotations

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.failures.history import TaskHistory
from netsim.simulation.dataplane.setup.topology import Topology


def test_later_stops_and_restarts_do_not_change_the_past() -> None:
    scenario = loads("netsim: 1\nnodes: {n: {role: manager}}\n")
    history = TaskHistory(Topology(scenario, build_model(scenario), 1, 0))
    kinds = [CommandKind.TASK_EXITED, CommandKind.TASK_RESTARTED] * 2
    expected = [True]

    for at_ps, kind in zip((10, 20, 30, 40), kinds, strict=True):
        history.observe(DataPlaneCommand(kind, "db", at_ps), at_ps)

        expected.append(kind == CommandKind.TASK_RESTARTED)
        times_ps = range(5, at_ps + 10, 10)
        assert [history.lives["db"].serves_at(each) for each in times_ps] == expected


def test_entry_node_is_closed_while_it_is_down_or_out_of_rotation() -> None:
    scenario = loads("netsim: 1\nnodes: {n: {role: manager}}\n")
    history = TaskHistory(Topology(scenario, build_model(scenario), 1, 0))

    for kind, is_closed in [
        (CommandKind.NODE_DOWN, True),
        (CommandKind.NODE_UP, False),
        (CommandKind.EXTERNAL_LB_REMOVE, True),
        (CommandKind.EXTERNAL_LB_ADD, False),
    ]:
        history.observe(DataPlaneCommand(kind, "n-1"), 0)

        assert history.is_entry_closed("n-1") == is_closed
