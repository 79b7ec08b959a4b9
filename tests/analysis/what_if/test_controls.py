"""Each control of the what-if page changes the scenario as its label says."""

from __future__ import annotations

import math

import pytest

import netsim
from netsim.analysis.what_if.controls import (
    InvalidChangeError,
    build_overrides,
    list_adjustable_settings,
)
from netsim.analysis.what_if.stages import Action, add_what_if_fault_or_operation
from netsim.core.time_units import PS_PER_S
from netsim.scenario.instance_types import load_machine_catalog
from netsim.scenario.overrides import Overrides
from tests.helpers import REPO_ROOT

QUICKSTART = str(REPO_ROOT / "scenarios" / "quickstart.yaml")


def change_quickstart(values: dict[str, float | str | None]) -> netsim.Scenario:
    return netsim.load(QUICKSTART, build_overrides(netsim.load(QUICKSTART), values))


def test_every_number_is_read_back_from_the_changed_scenario() -> None:
    values = {
        each.path: 7
        for each in list_adjustable_settings(netsim.load(QUICKSTART))
        if not each.choices
    }
    values["load"] = 480

    changed = {
        each.path: each.value for each in list_adjustable_settings(change_quickstart(values))
    }

    assert {path: changed[path] for path in values} == values


def test_new_cpu_time_keeps_the_shape_of_the_distribution() -> None:
    cpu = change_quickstart({"services.api.work.cpu": 12}).services["api"].work.cpu

    assert (cpu.kind, cpu.cv, cpu.mean) == ("lognormal", 1, 0.012 * PS_PER_S)


def test_machine_type_replaces_the_hardware_in_the_file() -> None:
    name, properties = max(load_machine_catalog().items(), key=lambda item: item[1]["cores"].value)

    group = change_quickstart({"nodes.worker.machine": name}).nodes["worker"]

    assert group.cores == properties["cores"].value


@pytest.mark.parametrize(
    "values",
    [
        {"stack": "other.yml"},
        {"nodes.worker.machine": "other.yml"},
        {"nodes.worker.machine": 0},
        {"services.web.replicas": "4"},
        {"services.web.replicas": 2.5},
        {"services.web.replicas": 51},
        {"services.web.replicas": None},
        {"load": 240 * 33},
        {"load": math.nan},
    ],
)
def test_value_outside_the_controls_is_refused(values: dict[str, float | str | None]) -> None:
    with pytest.raises(InvalidChangeError):
        change_quickstart(values)


def test_action_on_an_unknown_node_is_refused() -> None:
    with pytest.raises(InvalidChangeError):
        add_what_if_fault_or_operation(QUICKSTART, Overrides(), Action("crash", "worker-9"))


@pytest.mark.slow
def test_run_with_a_deploy_lasts_until_every_task_is_replaced() -> None:
    overrides = add_what_if_fault_or_operation(
        QUICKSTART, Overrides(load=0.1), Action("deploy", "web")
    )

    result = netsim.run(netsim.load(QUICKSTART, overrides), runs=1)

    assert result.failovers[0].outcome == "recovered"
    assert sum(event.what == "running" for event in result.timeline) == 8
