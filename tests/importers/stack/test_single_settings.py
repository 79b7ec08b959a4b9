"""Settings that Docker rejects, accepts or reads in a way that is easy to get wrong.

The answers are those of `docker stack deploy` 28.2.2, and of the sources of Moby and SwarmKit.
"""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.scenario.findings import FINDING_WILL_NOT_DEPLOY
from tests.importers.stack.helpers import write_services


def load(folder: Path, settings: str, rest: str = "", override: str = "") -> netsim.Scenario:
    (folder / "a.env").write_text("export A=b\n")
    image = "" if settings.startswith("image") else "image: a, "
    files = [write_services(folder, f"web: {{{image}{settings}}}", rest=rest)]
    if override:
        files.append(folder / "override.yml")
        files[1].write_text(f"services: {{web: {{{override}}}}}")
    return netsim.load(files)


def is_rejected(scenario: netsim.Scenario) -> bool:
    return any(each.code == FINDING_WILL_NOT_DEPLOY for each in scenario.findings)


def limit(text: str) -> str:
    return f"deploy: {{resources: {{limits: {{{text}}}}}}}"


@pytest.mark.parametrize(
    "parts",
    [
        ["volumes: ['data:/data']"],
        ["secrets: [key]"],
        ["env_file: a.env"],
        ["healthcheck: {disable: true, test: a}"],
        ["healthcheck: {test: a}", "", "healthcheck: {disable: true}"],
        ["restart: sometimes"],
        ["image: 'Example/Shop:1'"],
        ["volumes: ['v:/a']", "volumes: {v: {external: true, driver: local}}"],
        ["volumes: ['v:/a']", "volumes: {v: {name: a, external: {name: b}}}"],
        ["labels: {123: a}"],
        ["volumes: [{type: bind, target: /a}]"],
    ],
    ids=str,
)
def test_client_rejects(tmp_path, parts):
    assert is_rejected(load(tmp_path, *parts))


@pytest.mark.parametrize(
    "parts",
    [
        ["deploy: {placement: {constraints: [node.role == Manager, Node.Role == manager]}}"],
        ["healthcheck: {test: a, retries: 9999, interval: 8760h, timeout: .5s}"],
        [limit("pids: -1")],
        ["networks: [a]", "networks: {a: {driver: weaveworks/net-plugin}}"],
    ],
    ids=str,
)
def test_docker_accepts(tmp_path, parts):
    assert not is_rejected(load(tmp_path, *parts))


@pytest.mark.parametrize(
    ("settings", "override", "cpus", "memory_bytes"),
    [
        ("cpus: '${UNSET:-}'", "", None, None),
        ("cpus: '1.'", "", 1, None),
        ("cpus: '5e-1', memory: '1e9'", "", 0.5, 10**9),
        ("memory: 64M", "memory: '0'", None, 64 * 2**20),
    ],
)
def test_limits(tmp_path, settings, override, cpus, memory_bytes):
    scenario = load(tmp_path, limit(settings), override=override and limit(override))

    limits = scenario.services["web"].resources.limits
    assert (is_rejected(scenario), limits.cpus, limits.memory) == (False, cpus, memory_bytes)


def test_zero_duration_does_not_override(tmp_path):
    scenario = load(tmp_path, "stop_grace_period: 3s", override="stop_grace_period: 0s")

    assert scenario.services["web"].stop_grace_period == 3 * 10**12


def test_daemon_ignores_case(tmp_path):
    ports = "ports: [{target: 80, published: 80, mode: Host}]"
    placement = "placement: {preferences: [{spread: Node.Labels.zone}]}"

    web = load(tmp_path, f"{ports}, deploy: {{{placement}}}").services["web"]

    assert (web.ports[0].mode, len(web.placement.preferences)) == ("host", 1)


def test_all_subnets_of_a_network_count(tmp_path):
    subnets = "[{subnet: 10.5.0.0/24}, {subnet: 10.7.0.0/24}]"
    scenario = load(
        tmp_path, "hostname: a", f"networks: {{default: {{ipam: {{config: {subnets}}}}}}}"
    )

    assert scenario.networks["default"].subnets == ("10.5.0.0/24", "10.7.0.0/24")
