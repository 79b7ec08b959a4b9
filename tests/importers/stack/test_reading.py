"""Compares the stack loader with recorded output of the Docker CLI, and with the CLI itself."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from netsim.importers.stack.loader import Stack, read_stack
from netsim.scenario.problems import ScenarioError
from tests.helpers import ROOT
from tests.importers.stack.helpers import dump_networks, dump_service, list_refusals

DATA = ROOT / "tests" / "data" / "stack"
READINGS = json.loads((DATA / "readings.json").read_text())
FORMS = json.loads((DATA / "forms.json").read_text())
ACCEPTED = [name for name, found in READINGS.items() if "refused" not in found]
REFUSED = [name for name, found in READINGS.items() if "refused" in found]
#: The first line with the error that the Docker CLI reports for each file.
LINES = {"002.yml": 15, "041.yml": 29, "076.yml": 57, "080.yml": 38, "106.yml": 18, "114.yml": 36}


def read(name: str, folder: Path) -> Stack:
    shutil.copy(DATA / "files" / name, folder)
    for missing in READINGS[name].get("empty_files", ()):
        (folder / missing).parent.mkdir(exist_ok=True)
        (folder / missing).touch()
    return read_stack([str(folder / name)], READINGS[name].get("variables", {}))


def said(values: dict[str, Any]) -> dict[str, Any]:
    """Drop empty values and sort the ports, so that two dumps can be compared."""
    found = {
        key: value
        for key, value in values.items()
        if value not in (None, [], {}) and key != "aliases"
    }
    if "ports" in found:
        found["ports"] = sorted(
            found["ports"], key=lambda port: sorted(port.items(), key=str).__repr__()
        )
    return found


@pytest.mark.parametrize("name", ACCEPTED)
def test_what_docker_takes_is_read_alike(name: str, tmp_path: Path) -> None:
    stack = read(name, tmp_path)
    wanted = READINGS[name]
    assert list_refusals(stack) == []
    assert dump_networks(stack) == wanted["networks"]
    assert set(stack.services) == set(wanted["services"])
    for service, words in wanted["services"].items():
        mine = said(dump_service(stack.services[service]))
        if name == "098.yml":  # The CLI's output loses the first line break.
            environment = mine.get("environment", {})
            mine["environment"] = {
                key: value.removeprefix("\n") for key, value in environment.items()
            }
        assert said(mine) == said(words), service


@pytest.mark.parametrize("name", REFUSED)
def test_what_docker_refuses_is_told_with_its_line_and_read_all_the_same(
    name: str, tmp_path: Path
) -> None:
    stack = read(name, tmp_path)
    first = list_refusals(stack)[0]
    reason = READINGS[name]["refused"].partition(" ")[2]
    assert first.detail.params["error"].endswith(reason)
    assert first.line == LINES[name]
    wanted = READINGS[name].get("services")
    assert wanted is None or set(stack.services) == set(wanted)
    for service, words in (wanted or {}).items():
        found = dump_service(stack.services[service])
        for word in ("image", "replicas", "ports", "constraints", "environment", "deploy_labels"):
            assert said(found).get(word) == said(words).get(word), (service, word)


def plain(value: Any) -> Any:
    """Drop null values recursively."""
    if isinstance(value, dict):
        return {key: plain(one) for key, one in value.items() if one is not None}
    return [plain(one) for one in value] if isinstance(value, list) else value


@pytest.mark.parametrize("form", FORMS)
def test_tricky_forms(form: str, tmp_path: Path) -> None:
    wanted = FORMS[form]
    (tmp_path / "stack.yml").write_text(wanted["yaml"])
    for name, text in wanted.get("files", {}).items():
        (tmp_path / name).write_text(text)
    try:
        stack = read_stack([str(tmp_path / "stack.yml")], wanted.get("variables", {}))
    except ScenarioError:
        assert "refused" in wanted
        return
    assert bool(list_refusals(stack)) == ("refused" in wanted), stack.notes
    if "refused" not in wanted:
        assert {name: plain(one.node.plain()) for name, one in stack.services.items()} == plain(
            wanted["services"]
        )
        assert dump_networks(stack) == wanted.get("networks", {})


BASE = """\
services:
  web:
    image: a
    command: run it
    read_only: true
    ports: ["80:80", "53:53/udp", "53:53/tcp", "90", "91"]
    environment: {A: 1, B: two, C: x}
    labels: {x: y}
    networks: {front: {aliases: [a, b]}}
    volumes: ["data:/data", "/etc:/etc:ro"]
    depends_on: [db]
    logging: {driver: syslog, options: {a: b}}
    healthcheck: {test: ["CMD", "a"], interval: 5s}
    deploy:
      replicas: 3
      labels: {l: m, k: v}
      placement: {constraints: [node.role == worker]}
      resources: {limits: {cpus: "1", memory: 1G}, reservations: {memory: 10M}}
      restart_policy: {delay: 5s, max_attempts: 3}
  db: {image: pg}
networks: {front: {driver: overlay, attachable: true}, back: {}}
"""
OVER = {
    "much": """\
services:
  web:
    image: b
    ports: ["8080:80"]
    environment: {A: "", B: three, D: 4}
    labels: {x: ""}
    networks: {back: {aliases: [w]}, front: {aliases: [c]}}
    volumes: ["other:/data"]
    logging: {driver: json-file, options: {c: d}}
    healthcheck: {test: ["CMD", "b"]}
    deploy:
      replicas: 0
      labels: {l: ""}
      placement: {constraints: [node.labels.a == b]}
      resources: {limits: {memory: 512M}}
      restart_policy: {delay: 0s, max_attempts: 0}
  new: {image: c}
networks: {front: {driver: overlay, internal: true}}
""",
    "little": "services:\n  web: {command: [], read_only: false, depends_on: [new], deploy: {replicas: 5}}\n",
}


@pytest.mark.parametrize("case", OVER)
def test_two_files_are_one_stack(case: str, tmp_path: Path) -> None:
    paths = [tmp_path / "a.yml", tmp_path / "b.yml"]
    for path, text in zip(paths, (BASE, OVER[case]), strict=True):
        path.write_text(text)
    stack = read_stack([str(path) for path in paths], {})
    web = dump_service(stack.services["web"])
    assert web["replicas"] == {"much": 0, "little": 5}[case]
    # Ports are merged by number, so either 53/tcp or 53/udp is lost.
    assert [port.get("published") for port in web["ports"]].count(53) == 1
    if shutil.which("docker") is None:
        pytest.skip("no docker client to compare with")
    command = ["docker", "stack", "config", "-c", str(paths[0]), "-c", str(paths[1])]
    done = subprocess.run(
        command, capture_output=True, text=True, env={"PATH": os.environ["PATH"]}, check=True
    )
    theirs = yaml.load(done.stdout, yaml.BaseLoader)
    for name, service in stack.services.items():
        assert texts(service.node.plain()) == texts(theirs["services"][name])
    assert texts(dump_networks(stack)) == texts(theirs["networks"])


def texts(value: Any) -> Any:
    """Convert all values to strings and drop the empty ones."""
    if isinstance(value, dict):
        return {key: texts(one) for key, one in value.items() if one not in (None, {}, [], "null")}
    if isinstance(value, list):
        return [texts(one) for one in value]
    return str(value).lower() if isinstance(value, bool) else str(value)


def test_what_docker_leaves_out_without_a_word_is_told(tmp_path: Path) -> None:
    (tmp_path / ".env").write_text("PORT=8080\n")
    text = (
        "services:\n  web:\n    image: a\n    network_mode: host\n"
        '    ports: ["127.0.0.1:80:80"]\n'
        "    labels: [traefik.enable=true]\n    command: $PORT\n"
    )
    (tmp_path / "stack.yml").write_text(text)
    notes = read_stack([str(tmp_path / "stack.yml")], {}).notes
    assert {note.line: note.detail.code for note in notes if note.code == "IGNORED"} == {
        4: "stack.ignored_key",
        5: "stack.ignored_port_address",
        6: "stack.ignored_labels",
        7: "stack.dotenv_not_read",
    }
