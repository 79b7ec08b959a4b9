"""The scenario keys that the settings of a stack file become."""

from __future__ import annotations

from typing import Any

import pytest
import yaml

from netsim.importers.stack.finding_log import FindingLog
from netsim.importers.stack.translate import StackTranslator
from tests.importers.stack.helpers import constrain, parse_services


def translate(*services: str, rest: str = "") -> tuple[dict[str, Any], dict[str, Any], list[str]]:
    """Return the services and networks of the scenario, and the message code of each finding."""
    findings = FindingLog()
    translator = StackTranslator(parse_services(*services, rest=rest), findings)
    translated, networks = (
        {name: entry.value.to_python() for name, entry in part.items()}
        for part in (translator.translate_services(), translator.translate_networks())
    )
    return translated, networks, [each.detail.code for each in findings]


def test_docker_and_the_scenario_share_the_keys_of_deploy() -> None:
    update = {"parallelism": 2, "delay": "3s", "monitor": "4s", "max_failure_ratio": 0.25}
    deploy = {
        "mode": "replicated-job",
        "replicas": 6,
        "update_config": update | {"failure_action": "rollback", "order": "start-first"},
        "rollback_config": {"failure_action": "continue", "order": "stop-first"},
        "restart_policy": {"condition": "any", "delay": "7s", "max_attempts": 8, "window": "9s"},
        "placement": {
            "constraints": ["node.role == worker"],
            "preferences": [{"spread": "node.labels.zone"}, {"spread": "engine.labels.os"}],
            "max_replicas_per_node": 5,
        },
    }
    services, _, codes = translate(f"web: {{image: a, deploy: {deploy}}}")
    assert ({key: services["web"][key] for key in deploy}, codes) == (deploy, [])


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("stop_grace_period: 45s", "stop_grace_period: 45s"),
        ("restart: on-failure", "restart_policy: {condition: on-failure}"),
        ("restart: on-failure, deploy: {restart_policy: {delay: 2s}}",
         "restart_policy: {delay: 2s}"),
        ("deploy: {update_config: {delay: 0s, order: '', monitor: null}}", "update_config: {}"),
        ("healthcheck: {retries: 0, timeout: 2s}", "healthcheck: {timeout: 2s}"),
        ("healthcheck: {test: curl localhost}", "healthcheck: {}"),
        ("healthcheck: {test: pgrep secret}", "healthcheck: {test: 'true'}"),
        ("healthcheck: {interval: 0s}", "{}"),
        ("ulimits: {nofile: 4000}", "ulimits: {nofile: 4000}"),
        ("ulimits: {nofile: -1}", "ulimits: {nofile: 1073741824}"),
        ("ulimits: {nofile: 2000000000}", "ulimits: {nofile: 1073741824}"),
        ("ports: ['53:5353/UDP']",
         "ports: [{target: 5353, published: 53, protocol: udp, mode: ingress}]"),
        (constrain("node.id == abc"), "{}"),
        ("deploy: {placement: {preferences: [{spread: zone}], max_replicas_per_node: 0}}", "{}"),
        ("deploy: {resources: {limits: {cpus: '0', memory: '0', pids: 0}}}", "{}"),
        (
            "deploy: {resources: {limits: {cpus: '1.5'}, reservations: {cpus: '.25', memory: 8M}}}",
            "resources: {limits: {cpus: 1.5}, reservations: {cpus: 0.25, memory: 8388608b}}",
        ),
        ("networks: {default: {aliases: [www]}}", "networks: {default: {aliases: [www]}}"),
        ("x-netsim: {role: worker}", "role: worker"),
        ("command: gunicorn -w 3 a", "{software: gunicorn, software_options: {workers: 3}}"),
        ("command: ./manage migrate", "singleton: true"),
        ("volumes: ['/srv/files:/files']", "storage: local"),
    ],
)  # fmt: skip
def test_setting_becomes_these_keys_and_no_others(settings: str, expected: str) -> None:
    services, _, codes = translate(f"web: {{image: a, {settings}}}")
    usual = {"image": {"name": "a"}, "networks": {"default": None}}
    assert (services["web"], codes) == (usual | yaml.safe_load(expected), [])


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        # A process that a signal ends exits with 128 plus its number.
        ("command: gunicorn a, stop_signal: SIGKILL",
         {"shutdown_time": "0s", "stop_exit_code": 137}),
        ("command: node a.js, init: true", {"shutdown_time": "0s", "stop_exit_code": 143}),
        ("command: uvicorn a, init: true", {"stop_exit_code": 143}),
        ("command: gunicorn a, stop_signal: SIGINT", {"shutdown_time": "0s"}),
        ("command: gunicorn a, init: true", {}),
        ("command: node a.js, init: false", {}),
    ],
)  # fmt: skip
def test_signal_and_init_decide_how_a_container_stops(settings: str, expected: dict) -> None:
    services, _, _ = translate(f"web: {{image: a, {settings}}}")
    assert services["web"]["image"] == {"name": "a", **expected}


def test_restart_no_is_ignored_by_swarm() -> None:
    services, _, codes = translate("web: {image: a, restart: 'no'}")
    assert ("restart_policy" in services["web"], codes) == (False, ["stack.ignored_restart"])


def test_go_program_raises_its_limit_on_open_files_to_the_hard_one() -> None:
    services, _, _ = translate("lb: {image: traefik, ulimits: {nofile: {soft: 2000, hard: 9000}}}")
    assert services["lb"]["ulimits"] == {"nofile": 9000}


@pytest.mark.parametrize(
    ("first", "second", "conflicts"),
    [
        ("'80:80'", "'80:81'", True),
        ("'80:80'", "'81:80'", False),
        ("'80:80'", "'80:80/udp'", False),
        ("80", "80", False),
        (*["{target: 80, published: 80, mode: host}"] * 2, False),
    ],
)
def test_routing_mesh_gives_a_port_to_the_first_service(
    first: str, second: str, *, conflicts: bool
) -> None:
    services, _, codes = translate(
        f"a: {{image: a, ports: [{first}]}}", f"b: {{image: a, ports: [{second}]}}"
    )
    assert codes == ["stack.port_conflict"] * conflicts
    assert ["ports" in services[name] for name in "ab"] == [True, not conflicts]


def test_names_that_a_scenario_cannot_have_are_changed() -> None:
    services, networks, codes = translate(
        "outside: {image: a, networks: [ingress, a.b, node]}",
        "a-b: {image: a, networks: [a.b]}",
        "a.b: {image: a, networks: [a.b]}",
        rest="networks: {ingress: {}, a.b: {}, unused: {}, node: {external: true, name: host}}",
    )
    assert list(services) == ["outside-service", "a-b", "a-b-service"]
    assert list(services["outside-service"]["networks"]) == ["ingress-net", "a-b", "host"]
    assert list(networks) == ["ingress-net", "a-b"]
    assert codes == ["stack.invalid_service_name"]  # Docker accepts the name `outside`.


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("internal: true, attachable: false", {"internal": True}),
        ("attachable: true, driver: overlay", {"attachable": True}),
        ("external: true, driver: bridge", {}),
        ("ipam: {config: [{subnet: 'fd00::/64'}, {subnet: 10.2.0.0/30}]}",
         {"subnet": "10.2.0.0/30", "ipv6_subnet": "fd00::/64"}),
        ("ipam: {config: [{subnet: 10.2.0.0/31}]}", {}),
    ],
)  # fmt: skip
def test_network_settings_become_keys(settings: str, expected: dict[str, object]) -> None:
    _, networks, codes = translate("web: {image: a}", rest=f"networks: {{default: {{{settings}}}}}")
    assert (networks, codes) == ({"default": expected}, [])


def test_limit_on_processes_is_kept() -> None:
    services, _, _ = translate("web: {image: a, deploy: {resources: {limits: {pids: 70}}}}")
    assert services["web"]["resources"] == {"limits": {"pids": 70}}


def test_stop_that_is_unknown_is_left_to_the_preset() -> None:
    services, _, _ = translate("web: {image: a, command: gunicorn a, stop_signal: SIGUSR1}")
    assert services["web"]["image"] == {"name": "a"}


def test_containers_get_the_mtu_of_the_option_less_the_headers() -> None:
    option = "com.docker.network.driver.mtu: '1403'"
    rest = f"networks: {{a: {{driver_opts: {{{option}}}}}}}"
    _, networks, _ = translate("web: {image: a, networks: [a]}", rest=rest)
    assert networks["a"] == {"mtu": 1403 - 50}  # VXLAN takes 50 bytes.
