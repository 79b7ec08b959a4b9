"""Tests of the `stack` key, which includes the services of a stack file in a scenario."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.scenario.problems import ScenarioError
from tests.importers.stack.helpers import write_services

STACK = """\
services:
  web:
    image: nginx:${TAG}
    ports: ["80:80"]
    healthcheck: {test: curl localhost, interval: 0s, retries: 5}
    deploy:
      replicas: 3
      placement: {constraints: [node.labels.com.example.zone == b]}
      resources: {limits: {cpus: "0.5", memory: 512M}}
  db.main:
    image: postgres:16
    ports: ["80:5432", "5432"]
    restart: on-failure:3
    networks: {front: {aliases: [db]}}
networks: {front: {driver: bridge, driver_opts: {encrypted: ""}}}
"""
SCENARIO = """\
netsim: 1
stack: stack.yml
env_file: vars.env
nodes:
  node: {count: 2, role: manager, hostnames: [ant, bee], labels: {com.example.zone: b}}
services:
  web: {replicas: 2, work: {cpu: 2ms}}
"""


def write_files(folder: Path, scenario: str = SCENARIO, stack: str = STACK) -> Path:
    (folder / "stack.yml").write_text(stack)
    (folder / "vars.env").write_text("TAG=1.27\n")
    (folder / "s.yaml").write_text(scenario)
    return folder / "s.yaml"


def test_stack_services_and_networks_are_merged_into_scenario(tmp_path: Path) -> None:
    scenario = netsim.load(write_files(tmp_path))
    web = scenario.services["web"]
    db = scenario.services["db-main"]
    assert (web.replicas, web.image.name, web.resources.limits.memory) == (
        2,
        "nginx:1.27",
        512 * 2**20,
    )
    assert web.work.cpu.mean == 2 * 10**9
    assert web.networks == ("default",)
    assert web.healthcheck is not None
    assert web.healthcheck.interval == 30 * 10**12
    assert web.healthcheck.retries == 5
    assert db.restart_policy.condition == "on-failure"
    assert db.restart_policy.max_attempts == 3
    assert scenario.networks["front"].encrypted
    assert scenario.networks["front"].driver == "overlay"
    params = {(finding.code, finding.line): finding.detail.params for finding in scenario.findings}
    assert "missing-node-label" not in {
        code for code, _ in params
    }  # The scenario's nodes have the label.
    assert params["overridden-value", 7] == {
        "path": "services.web.replicas",
        "value": "2",
        "stack_value": "3",
        "file": "stack.yml",
        "line": 7,
    }
    assert params["deploy-error", 10] == {"service": "db.main"}
    assert params["deploy-error", 12] == {"service": "db.main", "other": "web", "port": 80}
    assert params["deploy-error", 15] == {"driver": "bridge", "network": "front"}


@pytest.mark.slow
def test_editing_stack_file_changes_scenario_hash(tmp_path: Path) -> None:
    before = netsim.load(write_files(tmp_path))
    after = netsim.load(write_files(tmp_path, stack=STACK.replace("replicas: 3", "replicas: 4")))
    assert before.sha256 != after.sha256
    assert (
        netsim.load(tmp_path / "s.yaml", {"services.web.replicas": 7}).services["web"].replicas == 7
    )
    (tmp_path / "other.yml").write_text(STACK.replace("replicas: 3", "replicas: 5"))
    other = netsim.load(tmp_path / "s.yaml", {"stack": "other.yml"})
    assert other.stack == ("other.yml",)
    (override,) = [finding for finding in other.findings if finding.code == "overridden-value"]
    assert override.detail.params["stack_value"] == "5"


def test_errors_point_to_lines_in_the_stack_file(tmp_path: Path) -> None:
    path = write_files(
        tmp_path,
        stack=STACK.replace("replicas: 3", "replicas: 3\n      restart_policy: {max_attempts: -1}"),
    )
    with pytest.raises(ScenarioError) as output:
        netsim.load(path)
    (problem,) = output.value.problems
    assert (problem.file, problem.line, problem.path) == (
        str(tmp_path / "stack.yml"),
        8,
        "services.web.restart_policy.max_attempts",
    )
    with pytest.raises(ScenarioError, match="none.yml: NO_FILE"):
        netsim.load(write_files(tmp_path, SCENARIO.replace("stack.yml", "none.yml")))


def test_misspelled_service_name_gets_a_suggestion(tmp_path: Path) -> None:
    scenario = netsim.load(write_files(tmp_path, SCENARIO.replace("  web:", "  wbe:")))
    (finding,) = [
        finding for finding in scenario.findings if finding.code == "service-not-in-stack"
    ]
    assert finding.remedy.params == {"name": "web"}


def test_scenario_changes_only_the_values_that_it_names(tmp_path: Path) -> None:
    (tmp_path / "prod.yml").write_text("services: {web: {deploy: {replicas: 5}}}")
    scenario = SCENARIO.replace("stack.yml", "[stack.yml, prod.yml]").replace(
        "replicas: 2", "replicas: 5, image: 'nginx:1.29', resources: null"
    )
    loaded = netsim.load(write_files(tmp_path, scenario))
    web = loaded.services["web"]
    assert (web.replicas, web.image.name, web.resources.limits.cpus) == (5, "nginx:1.29", 0.5)
    overridden = [x.detail.params["path"] for x in loaded.findings if x.code == "overridden-value"]
    assert overridden == ["services.web.image.name"]


def load_with_stack(folder: Path, own: str, *services: str) -> netsim.Scenario:
    write_services(folder, *services)
    (folder / "s.yaml").write_text(
        f"netsim: 1\nstack: stack.yml\nnodes: {{n: {{count: 3, role: manager}}}}\n{own}"
    )
    return netsim.load(folder / "s.yaml")


def test_traefik_of_the_scenario_gets_the_limits_in_the_labels_of_the_stack(tmp_path: Path) -> None:
    labels = [
        "traefik.http.routers.a.middlewares=few",
        "traefik.http.middlewares.few.inflightreq.amount=7",
    ]
    scenario = load_with_stack(
        tmp_path,
        "services:\n  lb: {software: traefik, calls: [{to: shop}]}\n  web: {calls: [{to: shop}]}",
        f"shop: {{image: a, deploy: {{labels: {labels}}}}}",
        "web: {image: a}",
    )
    assert scenario.services["lb"].calls[0].limit.concurrency == 7
    assert scenario.services["web"].calls[0].limit is None


def test_replica_set_of_the_scenario_replaces_the_one_with_its_member(tmp_path: Path) -> None:
    scenario = load_with_stack(
        tmp_path,
        "replica_sets: {own: {software: mongodb, members: [a, b]}}",
        *(f"{name}: {{image: mongo, command: mongod --replSet rs0}}" for name in "abc"),
    )
    assert list(scenario.replica_sets) == ["own"]
