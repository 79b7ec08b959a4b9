"""Each control of the what-if page changes the scenario as its label says."""

from __future__ import annotations

import shutil
from pathlib import Path
from unittest.mock import Mock

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.analysis.what_if.changes import InvalidChangeError, build_overrides, edit_files
from netsim.analysis.what_if.controls import list_controls
from netsim.analysis.what_if.stages import Action, add_what_if_fault_or_operation
from netsim.core.time_units import PS_PER_S
from netsim.scenario.instance_types import load_machine_catalog
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.work import UNLIMITED_WORKERS
from netsim.scenario.unknowns import list_unknowns
from tests.helpers import REPO_ROOT

QUICKSTART = str(REPO_ROOT / "scenarios" / "quickstart.yaml")


def change_quickstart(values: dict[str, str]) -> netsim.Scenario:
    return netsim.load(QUICKSTART, build_overrides(netsim.load(QUICKSTART), values))


def test_every_quantity_is_read_back_from_the_changed_scenario() -> None:
    units = {"load": "/s", "cpu": "ms", "check_interval": "s", "start_period": "s", "nic": "Gbit"}
    controls = list_controls(netsim.load(QUICKSTART)).values()
    values = {each.path: f"70{units.get(each.kind, '')}" for each in controls if not each.choices}
    values = {path: "7" if text == "70" else text for path, text in values.items()}

    changed = list_controls(change_quickstart(values))

    assert {path: changed[path].text for path in values} == values


def test_links_can_be_changed_together_with_the_machine_type() -> None:
    file = REPO_ROOT / "tests/data/network_limits/uplink.yaml"
    controls = list_controls(netsim.load(file))
    values = {
        "nodes.data.nic.rate": "2.5Gbit",
        "nodes.data.machine": controls["nodes.data.machine"].choices[0],
        "fabric.leaf_spine.spines": "4",
        "fabric.leaf_spine.uplink": "400Mbit",
    }

    changed = netsim.load(file, build_overrides(netsim.load(file), values))

    assert changed.nodes["data"].nic.rate == 2.5e9
    assert (changed.fabric.leaf_spine.spines, changed.fabric.leaf_spine.uplink) == (4, 4e8)


def change_small_swarm(web: str, values: dict[str, str], extra: str = "") -> netsim.Scenario:
    text = f"netsim: 1\nnodes: {{node: {{role: manager}}}}\nservices: {{web: {web}, db: {{}}}}\n"
    return loads(text + extra, overrides=build_overrides(loads(text + extra), values))


def test_every_choice_is_read_back_from_the_changed_scenario() -> None:
    values = {
        "services.api.update_config.order": "start-first",
        "services.web.ports": "host",
        "services.api.ipvs.scheduler": "lc",
        "networks.shop.encrypted": "true",
    }

    changed = list_controls(change_quickstart(values))

    assert {path: changed[path].text for path in values} == values


@pytest.mark.parametrize(
    ("web", "changes", "expected"),
    [
        ("{}", {"interval": "2s", "start_period": "9s"}, (2, 9, 3)),
        ("{}", {"start_period": "9s"}, None),
        ("{healthcheck: {interval: 4s, retries: 7}}", {"start_period": "9s"}, (4, 9, 7)),
        ("{healthcheck: {interval: 4s}}", {"interval": "", "start_period": "9s"}, None),
        ("{healthcheck: {disable: true, retries: 7}}", {"interval": "2s"}, (2, 0, 7)),
    ],
)
def test_interval_decides_whether_a_service_has_a_health_check(
    web: str, changes: dict[str, str], expected: tuple[int, int, int] | None
) -> None:
    values = {f"services.web.healthcheck.{key}": value for key, value in changes.items()}

    check = change_small_swarm(web, values).services["web"].enabled_healthcheck

    times_s = check and (check.interval / PS_PER_S, check.start_period / PS_PER_S)
    assert (check and (*times_s, check.retries)) == expected


def test_port_mode_applies_to_ports_in_short_and_long_syntax() -> None:
    web = '{ports: ["53:5353/udp", {published: 80, target: 8000}, {target: 9, mode: host}]}'

    ports = change_small_swarm(web, {"services.web.ports": "host"}).services["web"].ports

    assert [(each.published, each.target, each.protocol, each.mode) for each in ports] == [
        (53, 5353, "udp", "host"),
        (80, 8000, "tcp", "host"),
        (None, 9, "tcp", "host"),
    ]


def test_implicit_default_network_can_be_encrypted() -> None:
    scenario = change_small_swarm("{calls: [{to: db}]}", {"networks.default.encrypted": "true"})

    assert scenario.networks["default"].encrypted


def test_encryption_by_driver_option_can_be_turned_off() -> None:
    networks = 'networks: {back: {options: {encrypted: ""}}}'

    scenario = change_small_swarm("{}", {"networks.back.encrypted": "false"}, networks)

    assert (scenario.networks["back"].encrypted, scenario.networks["back"].options) == (False, {})


def test_new_cpu_time_keeps_the_shape_of_the_distribution() -> None:
    cpu = change_quickstart({"services.api.work.cpu": "12ms"}).services["api"].work.cpu

    assert (cpu.kind, cpu.cv, cpu.mean) == ("lognormal", 1, 0.012 * PS_PER_S)


def test_machine_type_replaces_the_hardware_in_the_file() -> None:
    name, properties = max(load_machine_catalog().items(), key=lambda item: item[1]["cores"].value)

    group = change_quickstart({"nodes.worker.machine": name}).nodes["worker"]

    assert group.cores == properties["cores"].value


@pytest.mark.parametrize(
    ("path", "text"),
    [
        ("nodes.worker.machine", "other.yml"),
        ("nodes.worker.nic.rate", "10"),
        ("services.web.replicas", "2.5"),
        ("services.web.replicas", "12,5"),
        ("services.web.replicas", "51"),
        ("services.web.replicas", ""),
        ("services.web.resources.limits.cpus", "0,5"),
        ("services.web.update_config.order", "{x: y}"),
        ("services.web.healthcheck.interval", "0s"),
        ("services.web.healthcheck.interval", "ten"),
        ("services.api.work.cpu", "{empirical: other.csv}"),
        ("services.api.work.cpu", "[1"),
        ("networks.shop.encrypted", "1"),
        ("load", "33x"),
        ("load", "300"),
        ("load", "1,000/s"),
        ("load", ".nan"),
    ],
)
def test_text_that_a_control_cannot_take_is_a_problem_at_its_path(path: str, text: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        change_quickstart({path: text, "nodes.worker.count": "many"})

    assert [each.path for each in caught.value.problems] == [path, "nodes.worker.count"]


def test_only_controls_with_a_new_value_become_overrides() -> None:
    scenario = netsim.load(QUICKSTART)
    typed = {path: f" {each.text} " for path, each in list_controls(scenario).items()}

    assert build_overrides(scenario, typed | {"stack": "other.yml", "load": "1x"}) == Overrides()


def test_typing_an_assumed_value_makes_it_given() -> None:
    file = REPO_ROOT / "benchmarks/scenarios/first-stack.yml"
    scenario = netsim.load(file)
    typed = {path: x.text for path, x in list_controls(scenario).items() if x.is_assumed}

    changed = netsim.load(file, build_overrides(scenario, typed))

    assert {"load", "nodes.node.count", "services.app.work.cpu"} <= typed.keys()
    assert list_unknowns(changed) == ()


def test_patch_gives_the_scenario_of_the_overrides(tmp_path: Path) -> None:
    file = Path(shutil.copy(QUICKSTART, tmp_path))
    original = netsim.load(file)
    overrides = build_overrides(original, {"load": "2x", "services.api.replicas": "9"})
    expected = netsim.load(file, overrides)

    edits = edit_files(file, original, overrides)
    edits.patch.write()

    patched = netsim.load(file)
    assert (patched.load, patched.services["api"].replicas) == (expected.load, 9)
    assert edits.manual_keys == []


def test_action_on_an_unknown_node_is_refused() -> None:
    with pytest.raises(InvalidChangeError):
        add_what_if_fault_or_operation(QUICKSTART, Overrides(), Action("crash", "worker-9"))


def test_setting_without_an_effect_has_no_control() -> None:
    web = "{mode: global, endpoint_mode: dnsrr, work: {cpu: 2ms}, routes: {/: {}}}"

    scenario = change_small_swarm(web, {})

    kinds = {each.kind for each in list_controls(scenario).values() if each.subject == "web"}
    assert kinds == {"cpus", "workers", "order", "check_interval", "start_period"}


def test_users_are_scaled_by_a_factor_and_workers_can_be_unlimited() -> None:
    load = "load: {users: {from: outside, to: 'web:80', users: 6, think_time: 1s}}"
    values = {"load": "2.5x", "services.web.work.workers": "none"}

    scenario = change_small_swarm("{ports: ['80:80'], work: {workers: 3}}", values, load)

    assert (scenario.load["users"].users, scenario.services["web"].work.workers) == (
        15,
        UNLIMITED_WORKERS,
    )


@pytest.mark.parametrize(
    ("action", "settled_s", "duration_s"),
    [(Action("deploy", "web"), 43, 70), (Action("crash", "worker-1"), 590, 600)],
)
def test_run_with_an_action_ends_20_s_after_the_swarm_has_settled(
    action: Action, settled_s: float, duration_s: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    result = Mock(timeline=[Mock(t_s=5), Mock(t_s=settled_s)])
    monkeypatch.setattr("netsim.analysis.what_if.stages.run", Mock(return_value=result))

    scenario = netsim.load(
        QUICKSTART, add_what_if_fault_or_operation(QUICKSTART, Overrides(), action)
    )

    (event,) = scenario.operations if action.verb == "deploy" else scenario.faults
    assert (event.at, scenario.duration) == (5 * PS_PER_S, duration_s * PS_PER_S)


@pytest.mark.slow
def test_run_with_a_deploy_lasts_until_every_task_is_replaced() -> None:
    overrides = add_what_if_fault_or_operation(
        QUICKSTART, Overrides(load=0.1), Action("deploy", "web")
    )

    result = netsim.run(netsim.load(QUICKSTART, overrides), runs=1)

    assert result.failovers[0].outcome == "recovered"
    assert sum(event.what == "running" for event in result.timeline) == 8
