"""Changes become minimal edits of the user's files, which git and Docker accept."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import load
from netsim.analysis.recommend.change import (
    ScenarioChange,
    change_node_count,
    change_replicas,
    change_workers,
)
from netsim.analysis.recommend.patch import Patcher, convert_overrides_to_changes, describe_edits
from netsim.core.errors import InputFileError
from netsim.core.messages import message
from netsim.scenario.schema.root import Scenario
from tests.analysis.recommend.proposals import propose

STACK = """\
version: "3.8"
x-deploy: &deploy
  replicas: 2  # Shared.
services:
  traefik:
    image: traefik:v3.3
    ports: ["80:80"]
  web:
    image: example/shop:1
    command: gunicorn app:app --workers 2
    stop_grace_period: 10s
    environment: {DB_PASSWORD: hunter2}
    deploy:
      replicas: ${WEB_REPLICAS:-3}  # Busy.
      labels:
        - traefik.enable=true
  api: {image: "example/api:1", deploy: *deploy}
  admin: {image: "example/admin:1", deploy: *deploy}
"""
SCENARIO = """\
netsim: 1
stack: stack.yml
nodes: {node: {count: 3, role: manager}}
services: {traefik: {calls: [{to: web}]}}
load: {users: {from: outside, to: "traefik:80", rate: 10/s}}
"""
Propose = Callable[[Scenario], ScenarioChange]
ADDED_LINES: dict[str, tuple[Propose, list[str]]] = {
    "variable": (lambda _: change_replicas("web", 3, 5), ["replicas: ${WEB_REPLICAS:-5}  # Busy."]),
    "workers": (lambda s: change_workers(s, "web", 6), ["command: gunicorn app:app --workers 6"]),
    "label": (
        lambda s: propose("proxy_vip", s, "web")[0],
        ["- traefik.swarm.lbswarm=true"],
    ),
    "nodes": (
        lambda s: change_node_count(s, "node", 5),
        ["nodes: {node: {count: 5, role: manager}}"],
    ),
}


@pytest.fixture
def scenario(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Scenario:
    monkeypatch.chdir(tmp_path)
    Path("stack.yml").write_text(STACK)
    Path("swarm.yaml").write_text(SCENARIO)
    return load("swarm.yaml")


@pytest.mark.sample("label", "workers")
@pytest.mark.parametrize("name", ADDED_LINES)
def test_change_alters_only_its_line(scenario: Scenario, name: str) -> None:
    propose, expected = ADDED_LINES[name]

    diff = Patcher(scenario).build_patch([propose(scenario)]).format_diff()

    assert [line[1:].strip() for line in diff.splitlines()[2:] if line[0] == "+"] == expected


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("git"), reason="needs git")
def test_git_applies_the_patch_and_other_users_of_an_anchor_stay(scenario: Scenario) -> None:
    changes = [change_replicas("api", 2, 4), *(f(scenario) for f, _ in ADDED_LINES.values())]
    diff = Patcher(scenario).build_patch(changes).format_diff()

    subprocess.run(["git", "apply"], input=diff, text=True, check=True)

    services = load("swarm.yaml").services
    assert [services[name].replicas for name in ("web", "api", "admin")] == [5, 4, 2]
    if shutil.which("docker"):
        subprocess.run(["docker", "stack", "config", "-c", "stack.yml"], check=True)


@pytest.mark.slow
def test_health_check_is_a_manual_step_because_its_command_is_unknown(scenario: Scenario) -> None:
    (change,) = propose("healthcheck", scenario, "web")
    patcher = Patcher(scenario)

    assert patcher.edit([change]).manual == (change,)
    assert patcher.build_patch([change]).files == []
    assert patcher.apply([change]).services["web"].healthcheck is not None


def test_serving_after_sigterm_overrides_the_preset(scenario: Scenario) -> None:
    update = {"operations": "[{at: 1s, update: {web: {image: shop:2}}}]"}
    (change,) = propose("serve_after_sigterm", load("swarm.yaml", update), "web")

    changed = load("swarm.yaml", {**update, **change.cli_overrides})

    assert scenario.services["web"].image.shutdown_time
    assert changed.services["web"].image.shutdown_time is None


def test_excerpt_does_not_quote_neighboring_secrets(scenario: Scenario) -> None:
    patch = Patcher(scenario).build_patch([change_workers(scenario, "web", 6)])

    assert "hunter2" not in patch.format_diff()
    assert "hunter2" not in patch.format_excerpt()


def test_no_file_is_written_if_one_has_changed(scenario: Scenario) -> None:
    changes = [change_replicas("web", 3, 5), change_node_count(scenario, "node", 5)]
    patch = Patcher(scenario).build_patch(changes)
    Path("stack.yml").write_text(STACK + "# Edited.\n")

    with pytest.raises(InputFileError):
        patch.write()

    assert Path("swarm.yaml").read_text() == SCENARIO


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "values"),
    [
        ("networks.default.encrypted", ("true", "false")),
        ("services.traefik.ports[0].mode", ("host", "ingress")),
    ],
)
def test_setting_is_written_in_both_directions(
    scenario: Scenario, key: str, values: tuple[str, str]
) -> None:
    Path("stack.yml").write_text(STACK.replace('"80:80"', "{published: 80, target: 80}"))
    for value in values:
        wanted = load("swarm.yaml", {key: value})
        changes = convert_overrides_to_changes(wanted, {key: value})

        Patcher(load("swarm.yaml")).build_patch(changes).write()

        written = load("swarm.yaml")
        assert written.networks["default"].encrypted == (value == "true")
        assert (written.services["traefik"].ports[0].mode == "host") == (value == "host")


@pytest.mark.slow
@pytest.mark.parametrize(("threads", "is_pooled"), [("", False), (" --threads 4", True)])
def test_proxy_keeps_no_connections_to_synchronous_workers(
    scenario: Scenario, threads: str, *, is_pooled: bool
) -> None:
    Path("stack.yml").write_text(STACK.replace("--workers 2", f"--workers 2{threads}"))

    (call,) = load("swarm.yaml").services["traefik"].calls

    assert bool(call.connection.pool) == is_pooled


def test_new_nodes_are_written_without_the_label_that_pins_a_service(scenario: Scenario) -> None:
    Path("swarm.yaml").write_text(SCENARIO.replace("manager", "manager, labels: {db: [a, b, b]}"))
    pin = {"services.traefik.placement.constraints": "[node.labels.db == a]"}
    pinned = load("swarm.yaml", pin)

    edited = Patcher(pinned).edit([change_node_count(pinned, "node", 5)])

    assert edited.manual == ()
    assert [edited.scenario.nodes["node"].label("db", i) for i in range(5)].count("a") == 1


def test_changes_that_differ_only_in_their_additions_load_separately(scenario: Scenario) -> None:
    step = message("change.standby", service="web", failover_s=30)
    patcher = Patcher(scenario)

    for name in ("first", "second"):
        additions = {f"services.{name}": "{replicas: 1}"}
        change = ScenarioChange({}, {}, (step,), cli_additions=additions)

        assert name in patcher.apply([change]).services


def test_other_key_named_workers_can_be_removed(tmp_path: Path) -> None:
    file = tmp_path / "swarm.yaml"
    file.write_text(
        "netsim: 1\nnodes: {node: {role: manager}}\n"
        "services: {web: {software: gunicorn, software_options: {workers: 4, threads: 2}}}\n"
    )
    removal = {"services.web.software_options.workers": "null"}
    changes = convert_overrides_to_changes(load(str(file), removal), removal)

    edited = Patcher(load(str(file))).edit(changes)

    assert edited.manual == ()
    assert list(edited.scenario.services["web"].software_options) == ["threads"]


def test_version_of_a_stack_file_rises_for_a_key_that_needs_it(tmp_path: Path) -> None:
    """Compose 3.4 added `update_config.order`."""
    file = tmp_path / "stack.yml"
    file.write_text('version: "3.3"\nservices:\n  web: {image: shop, ports: ["80:80"]}\n')
    change = ScenarioChange.from_keys_and_value(
        [("services", "web", "update_config", "order")],
        "start-first",
        message("change.start_first", service="web"),
    )
    patcher = Patcher(load(file))

    ((old, new),) = patcher.list_raised_versions([change])

    assert old == "3.3" < "3.4" <= new
    assert not patcher.edit([change]).manual


def test_recommendation_has_a_diff_for_the_files_and_a_manual_step_for_the_rest(
    tmp_path: Path,
) -> None:
    file = tmp_path / "swarm.yaml"
    file.write_text(
        "netsim: 1\nnodes: {n: {role: manager}}\nservices:\n  web: {work: {backlog: 8}}\n"
    )
    scenario = load(file)
    (backlog,) = propose("backlog", scenario, "web")

    edits = describe_edits(scenario, change_replicas("web", 1, 3).combine(backlog))

    assert edits["manual_steps"] == (backlog.title,)
    assert "replicas: 3" in edits["diff"]
    assert "4096" not in edits["diff"]
