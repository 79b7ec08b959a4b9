"""Stack files are read as the real Docker client deploys them, and as its managers accept them."""

from __future__ import annotations

import shutil

import pytest

import netsim
from netsim.importers.stack.importer import import_parsed_stack
from netsim.scenario.findings import FINDING_WILL_NOT_DEPLOY
from tests.importers.stack.helpers import parse_services, write_services
from validation.docker_client.__main__ import compare_seed
from validation.docker_client.engine import serve_engine


@pytest.fixture(scope="module")
def engine():
    if shutil.which("docker") is None:
        pytest.skip("needs the Docker client")
    with serve_engine() as mock:
        yield mock


@pytest.mark.slow
@pytest.mark.sample(every=8)
@pytest.mark.parametrize("seed", range(200))
def test_generated_stack_agrees_with_the_client(engine, seed):
    assert not compare_seed(engine, seed)


def list_codes(settings, rest=""):
    stack = parse_services(f"web: {{image: a, {settings}}}", rest=rest)
    return {each.code for each in import_parsed_stack(stack).findings}


@pytest.mark.parametrize(
    "settings",
    [
        "deploy: {endpoint_mode: dns}",
        "deploy: {mode: replicated-job, update_config: {parallelism: 2}}",
        "volumes: ['/a:/data', '/b:/data']",
        "environment: {A: '{{ foo }}'}",
        "networks: [mesh]",
    ],
)
def test_managers_reject(settings):
    networks = "networks: {mesh: {external: true, name: ingress}}"

    assert FINDING_WILL_NOT_DEPLOY in list_codes(settings, networks)
    assert FINDING_WILL_NOT_DEPLOY not in list_codes("environment: {A: '{{.Node.ID}}'}", networks)


def test_health_check_without_cmd_never_starts(tmp_path):
    file = write_services(tmp_path, "web: {image: a, healthcheck: {test: [curl, localhost]}}")

    assert netsim.check(file).unable_to_serve == ["web"]


@pytest.mark.parametrize(
    ("settings", "path", "expected"),
    [
        ("command: 'gunicorn app # -w 4'", ("software_options",), None),
        ("command: 'gunicorn a#b -w 4'", ("software_options", "workers"), 4),
        ("deploy: {restart_policy: {delay: 0s}}", ("restart_policy", "delay"), "0s"),
        ("deploy: {endpoint_mode: DNSRR}", ("endpoint_mode",), "dnsrr"),
    ],
)
def test_setting_is_read_as_docker_does(settings, path, expected):
    value = import_parsed_stack(parse_services(f"web: {{image: a, {settings}}}")).services["web"]
    for key in path:
        value = value.get(key)

    assert value == expected


def test_two_keys_can_name_one_network(tmp_path):
    file = write_services(
        tmp_path,
        "web: {image: a, ports: ['80:80'], environment: {DB_HOST: db}, networks: [front]}",
        "db: {image: postgres, networks: [back]}",
        rest="networks: {front: &n {external: true, name: shared}, back: *n}",
    )

    assert list(netsim.load(file).networks) == ["front"]


def test_any_value_turns_encryption_on():
    assert "encrypted-false" in list_codes("", "networks: {default: {driver_opts: {encrypted: 0}}}")
