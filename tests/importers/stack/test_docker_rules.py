"""Settings of a stack file mean what the Compose file reference and the Docker CLI say."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

import netsim
from netsim.analysis.recommend.patch import Patcher, convert_overrides_to_changes
from netsim.network.drivers.registry import get_network_driver
from netsim.scenario.schema.networks import NetworkSpec
from tests.helpers import SECOND_PS
from tests.importers.stack.helpers import list_refusals, read_stack, write_services


def merge(folder: Path, base: str, override: str) -> dict[str, Any]:
    """Return the settings of a service that two files describe."""
    files = [
        str(write_services(folder, f"web: {{image: example/web, {base}}}")),
        str(write_services(folder, f"web: {{{override}}}", name="override.yml")),
    ]
    return read_stack(files, {}).services["web"].node.to_python()


def load_web(folder: Path, settings: str, rest: str = "") -> Any:
    file = write_services(folder, f"web: {{image: example/web, {settings}}}", rest=rest)
    return netsim.load(file).services["web"]


def test_later_file_replaces_single_values_and_adds_to_mappings(tmp_path: Path) -> None:
    web = merge(
        tmp_path,
        "environment: {A: one, B: two}, deploy: {replicas: 2, update_config: {delay: 5s}}",
        "image: example/next, environment: [B=three, C=four], deploy: {replicas: 6}",
    )

    assert web["image"] == "example/next"
    assert web["environment"] == {"A": "one", "B": "three", "C": "four"}
    assert web["deploy"] == {"replicas": 6, "update_config": {"delay": "5s"}}


def test_later_file_appends_to_lists_but_replaces_the_command(tmp_path: Path) -> None:
    web = merge(
        tmp_path,
        "command: [serve, --debug], deploy: {placement: {constraints: [node.role == worker]}}",
        "command: [work], deploy: {placement: {constraints: [node.labels.a == b]}}",
    )

    assert web["command"] == ["work"]
    assert web["deploy"]["placement"]["constraints"] == [
        "node.role == worker",
        "node.labels.a == b",
    ]


def test_later_file_replaces_the_same_published_port_and_mount_point(tmp_path: Path) -> None:
    web = merge(
        tmp_path,
        "ports: ['80:8000', '443:8443'], volumes: ['/a:/data', '/b:/logs']",
        "ports: ['80:9000'], volumes: ['/c:/data']",
    )

    assert {x["published"]: x["target"] for x in web["ports"]} == {80: 9000, 443: 8443}
    assert {x["target"]: x["source"] for x in web["volumes"]} == {"/data": "/c", "/logs": "/b"}


def test_zero_in_a_later_file_replaces_a_count_but_not_a_delay(tmp_path: Path) -> None:
    web = merge(
        tmp_path,
        "deploy: {replicas: 2, update_config: {parallelism: 2, delay: 5s}}",
        "deploy: {replicas: 0, update_config: {parallelism: 0, delay: 0s}}",
    )

    assert web["deploy"] == {"replicas": 0, "update_config": {"parallelism": 0, "delay": "5s"}}


def test_environment_wins_over_env_files_of_which_the_last_wins(tmp_path: Path) -> None:
    (tmp_path / "a.env").write_text("A=first\nB=first\n#C=hidden\nD=x=y\nSET\nUNSET\n")
    (tmp_path / "b.env").write_text("A=second\nB=second\n")
    web = "web: {image: example/web, env_file: [a.env, b.env], environment: {A: own}}"

    stack = read_stack([str(write_services(tmp_path, web))], {"SET": "shell"})

    environment = stack.services["web"].node.to_python()["environment"]
    assert environment == {"A": "own", "B": "second", "D": "x=y", "SET": "shell"}


def test_health_check_takes_omitted_keys_from_the_dockerfile(tmp_path: Path) -> None:
    (tmp_path / "Dockerfile").write_text(
        "FROM scratch\nHEALTHCHECK --interval=7s --timeout=2s --start-period=40s --retries=6 "
        "CMD curl -f http://localhost/\n"
    )

    check = load_web(tmp_path, "build: ., healthcheck: {timeout: 4s}").healthcheck

    times_s = [each / SECOND_PS for each in (check.interval, check.timeout, check.start_period)]
    assert (times_s, check.retries) == ([7, 4, 40], 6)


def test_test_none_disables_the_health_check(tmp_path: Path) -> None:
    web = load_web(tmp_path, "healthcheck: {test: [NONE], interval: 5s}")

    assert web.enabled_healthcheck is None


def test_limits_of_the_kernel_and_the_endpoint_mode_reach_the_scenario(tmp_path: Path) -> None:
    web = load_web(
        tmp_path,
        "ulimits: {nofile: {soft: 2000, hard: 9000}}, sysctls: [net.ipv4.tcp_keepalive_time=77], "
        "deploy: {endpoint_mode: dnsrr}",
    )

    assert (web.ulimits.nofile, web.endpoint_mode) == (2000, "dnsrr")
    assert web.sysctls.tcp_keepalive_time == 77


def write_network(folder: Path, settings: str) -> Path:
    rest = f"networks:\n  back: {{{settings}}}"
    return write_services(folder, "web: {image: example/web, networks: [back]}", rest=rest)


def test_subnet_is_that_of_the_given_address(tmp_path: Path) -> None:
    file = write_network(tmp_path, "ipam: {config: [{subnet: 10.7.0.9/22}]}")

    assert netsim.load(file).networks["back"].subnet == "10.7.0.0/22"


@pytest.mark.parametrize(
    ("option", "encrypted", "mtu"), [(1450, "false", 1372), (1500, "", 1424), (1450, "true", 1372)]
)
def test_mtu_option_is_that_between_the_nodes(
    tmp_path: Path, option: int, encrypted: str, mtu: int
) -> None:
    """Docker subtracts 50 bytes for VXLAN. IPsec takes 26 more, and needs a multiple of 4."""
    options = {"com.docker.network.driver.mtu": str(option), "encrypted": encrypted}

    file = write_network(tmp_path, f"driver_opts: {options}")
    network = NetworkSpec(**netsim.import_stack(file).networks["back"])

    assert (network.mtu, network.encrypted) == (mtu, True)
    given_as_option = NetworkSpec(options=options)
    assert get_network_driver("back", given_as_option).mtu(given_as_option, 1500) == mtu


@pytest.mark.sample("{encrypted: ''}-1476")
@pytest.mark.parametrize(("options", "written"), [("{}", 1450), ("{encrypted: ''}", 1476)])
def test_patch_adds_the_headers_to_the_mtu_of_the_containers(
    tmp_path: Path, options: str, written: int
) -> None:
    file = write_network(tmp_path, f"driver_opts: {options}")
    values = {"networks.back.mtu": "1400"}
    changes = convert_overrides_to_changes(netsim.load(file, values), values)

    Patcher(netsim.load(file)).build_patch(changes).write()

    options = yaml.safe_load(file.read_text())["networks"]["back"]["driver_opts"]
    assert options["com.docker.network.driver.mtu"] == str(written)


@pytest.mark.parametrize(
    ("settings", "is_refused"),
    [
        ("deploy: {endpoint_mode: dnsrr}, ports: ['80:80']", True),
        ("deploy: {endpoint_mode: dnsrr}, ports: [{target: 80, published: 80, mode: host}]", False),
        ("networks: [undeclared]", True),
        ("deploy: {placement: {constraints: [node.role = worker]}}", True),
        ("deploy: {resources: {limits: {cpus: half}}}", True),
        ("volumes: ['/a::ro']", True),
        ("volumes: ['/data', 'C:/files:/files:ro']", False),
    ],
)
def test_settings_that_docker_refuses(tmp_path: Path, settings: str, *, is_refused: bool) -> None:
    file = write_services(tmp_path, f"web: {{image: example/web, {settings}}}")

    assert bool(list_refusals(netsim.import_stack(file))) == is_refused


def test_empty_value_in_a_later_file_replaces_only_a_label(tmp_path: Path) -> None:
    web = merge(
        tmp_path,
        "user: www, tty: true, command: [serve], labels: {a: b}, deploy: {replicas: 2}",
        "user: '', tty: false, command: [], labels: {a: ''}, deploy: {replicas: null}",
    )
    assert (web["user"], web["tty"], web["command"]) == ("www", True, ["serve"])
    assert (web["labels"], web["deploy"]) == ({"a": ""}, {"replicas": 2})


def test_later_file_replaces_aliases_durations_and_configs_of_the_same_name(tmp_path: Path) -> None:
    template = (
        "networks: {a: {aliases: [%s]}}, healthcheck: {interval: %s}, configs: [{source: c, "
        "target: %s}], entrypoint: [%s]"
    )
    later = template % ("new", "7s", "/new", "new")
    web = merge(tmp_path, template % ("old", "5s", "/old", "old"), later)
    assert web == yaml.safe_load(f"{{image: example/web, {later}}}")


@pytest.mark.parametrize(("driver", "kept"), [("syslog", ["a", "b"]), ("gelf", ["b"])])
def test_another_logging_driver_drops_the_options(tmp_path: Path, driver: str, kept: list) -> None:
    template = "logging: {driver: %s, options: {%s: x}}"
    web = merge(tmp_path, template % ("syslog", "a"), template % (driver, "b"))
    assert list(web["logging"]["options"]) == kept
