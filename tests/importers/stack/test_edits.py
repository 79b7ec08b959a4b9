"""Edits of the texts of stack files."""

from __future__ import annotations

import os
from typing import Any

import pytest
import yaml

from netsim.core.yaml_edit import YamlEditError
from netsim.importers.stack.edits import StackEditor
from netsim.importers.stack.loader import parse_stack
from netsim.importers.stack.several_stacks import combine_stacks


def open_editor(*texts: str, name: str = "stack") -> StackEditor:
    """Return an editor for a stack that has one file with each text."""
    files = {os.path.realpath(f"/nowhere/{name}{n}.yml"): text for n, text in enumerate(texts)}
    return StackEditor(parse_stack(list(files.items()), {}), files)


@pytest.mark.parametrize("item", ["{}", '"{}"', "{}=", '"{}="', "'{}=false'"])
def test_listed_label_is_set_whether_or_not_it_has_a_value(item: str) -> None:
    label = "traefik.swarm.lbswarm"
    web = f"{{image: nginx, deploy: {{labels: [{item.format(label)}]}}}}"
    editor = open_editor(f"services: {{web: {web}}}\n")

    editor.set_label("web", label, "true")

    (text,) = editor.texts.values()
    assert yaml.safe_load(text)["services"]["web"]["deploy"]["labels"] == [f"{label}=true"]


@pytest.mark.parametrize(
    ("declared", "key", "expected"),
    [
        ("3.3", "interval", "3.8"),
        ("3.9", "interval", "3.9"),
        ("3.10", "interval", "3.10"),
        ("3", "interval", "3"),
        ("3.9", "start_interval", "3.12"),
        ("3.13", "start_interval", "3.13"),
    ],
)
def test_version_is_never_lowered(declared: str, key: str, expected: str) -> None:
    services = f"{{web: {{image: nginx, healthcheck: {{{key}: 1s}}}}}}"
    editor = open_editor(f'version: "{declared}"\nservices: {services}\n')

    editor.raise_version()

    (text,) = editor.texts.values()
    assert yaml.safe_load(text)["version"] == expected


def read_texts(editor: StackEditor) -> list[Any]:
    return [yaml.safe_load(text) for text in editor.texts.values()]


def edit_web(settings: str, key: str, text: str, value: object = None, scale: float = 1) -> Any:
    """Set a scenario key of a service. Return its new settings, or None if it has no such key."""
    editor = open_editor(f"services: {{web: {{{settings}}}}}\nnetworks: {{back: {{}}}}\n")
    is_set = editor.set_scenario_key(("services", "web", *key.split(".")), text, value, scale)
    return read_texts(editor)[0]["services"]["web"] if is_set else None


@pytest.mark.parametrize(
    ("before", "key", "text", "after"),
    [
        ("", "replicas", "3", "deploy: {replicas: 3}"),
        ("deploy: {replicas: '${N:-2}'}", "replicas", "3", "deploy: {replicas: '${N:-3}'}"),
        ("", "endpoint_mode", "dnsrr", "deploy: {endpoint_mode: dnsrr}"),
        ("", "update_config.order", "start-first", "deploy: {update_config: {order: start-first}}"),
        ("", "restart_policy.delay", "2s", "deploy: {restart_policy: {delay: 2s}}"),
        ("", "resources.limits.memory", "512MiB", "deploy: {resources: {limits: {memory: 512M}}}"),
        ("", "resources.limits.cpus", "1.5", "deploy: {resources: {limits: {cpus: '1.5'}}}"),
        ("", "stop_grace_period", "40s", "stop_grace_period: 40s"),
        ("", "ulimits.nofile", "4096", "ulimits: {nofile: 4096}"),
        ("", "healthcheck.interval", "5s", "healthcheck: {interval: 5s}"),
        ("", "work.cpu", "5ms", "null"),
        (
            "ports: ['53:5353/udp', '${P}:80', {target: 81, published: 82}, {target: 83}]",
            "ports.0.mode",
            "host",
            "ports: [{target: 5353, published: 53, protocol: udp, mode: host},"
            " {target: 80, published: '${P}', mode: host},"
            " {target: 81, published: 82, mode: host}, {target: 83}]",
        ),
        (
            "ports: [{target: 80, mode: host}, {target: 81}]",
            "ports.0.mode",
            "ingress",
            "ports: [{target: 80, mode: ingress}, {target: 81}]",
        ),
    ],
)
def test_scenario_key_is_written_as_docker_spells_it(
    before: str, key: str, text: str, after: str
) -> None:
    expected = yaml.safe_load(after)
    assert edit_web(f"image: a, {before}".rstrip(", "), key, text) == (
        expected and {"image": "a"} | expected
    )


def test_value_from_the_environment_is_not_replaced() -> None:
    with pytest.raises(YamlEditError):
        edit_web("image: a, stop_grace_period: '${GRACE}'", "stop_grace_period", "40s")


def test_constraints_are_removed_unless_they_are_kept_or_variable() -> None:
    rules = ["node.hostname == a", "node.role==worker", "node.labels.a == b", "node.id == ${ID}"]
    settings = f"image: a, deploy: {{placement: {{constraints: {rules}}}}}"
    web = edit_web(settings, "placement.constraints", "", ("node.role == worker",))
    assert web["deploy"]["placement"]["constraints"] == rules[1::2]


@pytest.mark.parametrize(
    ("settings", "networks"),
    [
        ("image: a", ["default", "back"]),
        ("networks: [default]", ["default", "back"]),
        ("networks: {default: {}}", {"default": {}, "back": {}}),
    ],
)
def test_service_keeps_its_networks_when_it_joins_one(settings: str, networks: object) -> None:
    assert edit_web(settings, "networks", "", ("default", "back"))["networks"] == networks


def test_first_health_check_gets_a_probe_for_the_image() -> None:
    web = edit_web("image: alpine, ports: ['80:8000']", "healthcheck", "{interval: 5s}")
    assert web["healthcheck"] == {
        "test": ["CMD", "nc", "-z", "127.0.0.1", "8000"],
        "interval": "5s",
    }
    with pytest.raises(YamlEditError):
        edit_web("image: a, ports: ['80:8000']", "healthcheck", "{interval: 5s}")


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("command: gunicorn -w3 a", "command: gunicorn -w8 a"),
        ("command: [gunicorn, --workers, '3']", "command: [gunicorn, --workers, '8']"),
        ("entrypoint: 'gunicorn -w ${N:-3}'", "entrypoint: 'gunicorn -w ${N:-8}'"),
        ("environment: [A=3, GUNICORN_WORKERS=3]", "environment: [A=3, GUNICORN_WORKERS=8]"),
        ("environment: {GUNICORN_WORKERS: 3}", "environment: {GUNICORN_WORKERS: '8'}"),
        ("command: 'gunicorn a'", "command: gunicorn a --workers 3"),
        ("command: [gunicorn, a]", "command: [gunicorn, a, --workers=3]"),
        ("command: sh -c 'gunicorn a; date'", "null"),
    ],
)
def test_workers_are_scaled_where_they_are_set_and_rounded_up(before: str, after: str) -> None:
    assert edit_web(before, "work.workers", "", scale=2.4) == yaml.safe_load(after)


@pytest.mark.parametrize(
    ("before", "key", "text", "after"),
    [
        ("", "subnet", "10.9.0.0/16", "{ipam: {config: [{subnet: 10.9.0.0/16}]}}"),
        ("", "encrypted", "true", "{driver_opts: {encrypted: 'true'}}"),
        ("driver_opts: {encrypted: ''}", "encrypted", "false", "{driver_opts: {}}"),
        ("driver_opts: {a: b, encrypted: ''}", "encrypted", "false", "{driver_opts: {a: b}}"),
        ("external: true", "encrypted", "true", "{external: true}"),
        ("", "driver", "bridge", "{}"),
    ],
)
def test_only_a_network_that_the_stack_creates_is_changed(
    before: str, key: str, text: str, after: str
) -> None:
    editor = open_editor(f"services: {{}}\nnetworks: {{other: {{}}, back: {{{before}}}}}\n")
    is_set = editor.set_scenario_key(("networks", "back", key), text, None, 1)
    assert read_texts(editor)[0]["networks"] == {"other": {}, "back": yaml.safe_load(after)}
    assert is_set == (after != f"{{{before}}}")


def test_value_goes_into_the_last_file_that_has_most_of_its_path() -> None:
    editor = open_editor(
        "services: {web: {image: a, deploy: {replicas: 2}}}\n", "services: {web: {user: a}}\n"
    )
    editor.set_scenario_key(("services", "web", "replicas"), "5", 5, 1)
    editor.set_scenario_key(("services", "web", "stop_grace_period"), "9s", None, 1)
    assert [each["services"]["web"] for each in read_texts(editor)] == [
        {"image": "a", "deploy": {"replicas": 5}},
        {"user": "a", "stop_grace_period": "9s"},
    ]


def test_each_of_several_stacks_is_edited_under_its_own_names() -> None:
    text = "services: {web: {image: a}}\n"
    blog, shop = (open_editor(text, name=name) for name in ("blog", "shop"))
    stack = combine_stacks({"blog": blog.stack, "shop": shop.stack})
    editor = StackEditor(stack, blog.texts | shop.texts)
    assert [editor.defines(("services", x)) for x in ("shop_web", "web")] == [True, False]
    assert [editor.defines(("networks", x)) for x in ("blog_default", "default")] == [True, False]

    editor.set_scenario_key(("services", "shop_web", "replicas"), "5", 5, 1)
    editor.set_scenario_key(("networks", "blog_default", "encrypted"), "true", None, 1)

    first, second = read_texts(editor)
    assert first["networks"] == {"default": {"driver_opts": {"encrypted": "true"}}}
    assert second == {"services": {"web": {"image": "a", "deploy": {"replicas": 5}}}}


def test_new_label_takes_the_prefix_that_the_service_uses() -> None:
    labels = ["traefik.docker.network=a"]
    editor = open_editor(f"services: {{web: {{deploy: {{labels: {labels}}}}}, db: {{image: a}}}}\n")
    editor.set_label("web", "traefik.swarm.lbswarm", "true")
    web = read_texts(editor)[0]["services"]["web"]
    assert web["deploy"]["labels"] == [*labels, "traefik.docker.lbswarm=true"]
    with pytest.raises(YamlEditError):
        editor.set_label("db", "traefik.swarm.lbswarm", "true")
