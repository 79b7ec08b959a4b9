"""What the stack file and the Dockerfile together say about a container."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from netsim.importers.stack.container_facts import (
    find_container_notes,
    infer_stop_behavior,
    iter_container_guesses,
    list_container_facts,
)
from netsim.importers.stack.importer import import_parsed_stack
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import read_config_files, read_service_options
from tests.importers.repository.helpers import read_repository
from tests.importers.stack.helpers import parse_services


def build(folder: Path, dockerfile: str, files: dict[str, str], **settings: object) -> Stack:
    return read_repository(folder, {"Dockerfile": dockerfile, **files}, build=".", **settings)


def test_each_fact_has_the_line_that_states_it(tmp_path: Path) -> None:
    dockerfile = (
        'FROM python\nCOPY . .\nSTOPSIGNAL SIGINT\nHEALTHCHECK CMD a\nCMD ["tini", "./run.sh"]'
    )
    files = {
        "run.sh": "set -e\nexec gunicorn a:b",
        "gunicorn.conf.py": "import os\ncount = 3\nworkers = count * 2",
    }
    stack = build(tmp_path, dockerfile, files)
    facts = [
        ("dockerfile", "Dockerfile", "stack.yml", 1),
        ("program", "gunicorn", "run.sh", 2),
        ("workers", 6, "gunicorn.conf.py", 3),
        ("pid_1", "tini", "Dockerfile", 5),
        ("stop_signal", "SIGINT", "Dockerfile", 3),
        ("healthcheck", "on", "Dockerfile", 4),
    ]

    assert list_container_facts(stack.services["web"]) == facts
    printed = import_parsed_stack(stack).to_dict()["services"]["web"]
    assert [tuple(each.values()) for each in printed["facts"]] == facts
    assert [x.code for x in find_container_notes(stack)] == ["image-contents", "stop-signal"]


def test_stack_file_overrides_the_dockerfile(tmp_path: Path) -> None:
    dockerfile = (
        "FROM python\nENV A=image B=image\nSTOPSIGNAL SIGINT\n"
        "HEALTHCHECK --interval=7s --timeout=2s --start-period=9s --retries=4 CMD a"
    )
    own = {"environment": ["A=stack"], "stop_signal": "SIGQUIT", "healthcheck": {"retries": 5}}
    web = build(tmp_path, dockerfile, {}, **own).services["web"]

    assert {name: each.words for name, each in web.variables.items()} == {
        "A": ["stack"],
        "B": ["image"],
    }
    assert web.stop_signal.words == ["SIGQUIT"]
    assert web.healthcheck.to_python() == {
        "test": ["CMD-SHELL", "a"],
        "interval": "7s",
        "timeout": "2s",
        "start_period": "9s",
        "retries": 5,
    }


@pytest.mark.parametrize(
    ("lines", "outcome"),
    [("FROM nginx", None), ("FROM debian", "cuts"), ("FROM debian\nSTOPSIGNAL SIGQUIT", None)],
)
def test_nginx_drains_only_if_its_image_sets_the_signal(
    lines: str, outcome: str | None, tmp_path: Path
) -> None:
    # SIGTERM is the fast shutdown of nginx. The official image sets SIGQUIT.
    stack = build(tmp_path, f'{lines}\nCMD ["nginx"]', {})
    stop = infer_stop_behavior(stack.services["web"])
    assert (stop and stop.outcome) == outcome


@pytest.mark.parametrize(
    ("settings", "guessed", "codes"),
    [
        ("command: gunicorn a, init: true", [], []),
        ("command: gunicorn a, stop_signal: SIGINT", [], ["stop-signal"]),
        ("command: gunicorn a, stop_signal: SIGUSR1", ["drain"], ["other-setting"]),
        ("command: node a.js, init: true", ["0s"], ["stop-signal"]),
        ("command: node a.js, init: true, deploy: {replicas: 0}", ["0s"], []),
        ("command: /entrypoint.sh gunicorn a", ["drain"], ["stop-signal"]),
    ],
)
def test_stop_is_a_guess_if_a_handler_or_a_parent_is_unknown(
    settings: str, guessed: list[str], codes: list[str]
) -> None:
    stack = parse_services(f"web: {{image: a, {settings}}}")
    guesses = iter_container_guesses(stack.services["web"], "web")
    assert [each.values[0] for each in guesses] == guessed
    assert [each.code for each in find_container_notes(stack)] == codes


def test_only_configuration_folders_of_an_image_are_searched_for_addresses(tmp_path: Path) -> None:
    files = dict.fromkeys(["etc/a.conf", "etc/a.png", "src/b.conf", "in/c.conf", "in/c.png"], "x")
    dockerfile = "FROM debian\nCOPY etc /etc/shop\nCOPY src /app"
    stack = build(tmp_path, dockerfile, files, volumes=["./in:/mounted"])
    found = read_config_files(stack.services["web"])
    assert [Path(each.path).name for each in found] == ["a.conf", "c.conf"]


def test_option_that_a_build_step_edits_is_read(tmp_path: Path) -> None:
    edit = "sed -i 's/pm.max_children = 5/pm.max_children = 17/' /usr/local/etc/php-fpm.d/www.conf"
    stack = build(tmp_path, f"FROM php:8-fpm\nRUN {edit}", {})
    assert list(read_service_options(stack.services["web"]).values.values()) == [17]


@pytest.mark.parametrize(
    ("settings", "has_file"),
    [
        ({"build": {"context": ".", "target": "absent"}}, [True]),
        ({"x-netsim": {"dockerfile": "absent"}}, [False]),
        ({"build": "absent"}, []),
    ],
)
def test_stage_or_named_dockerfile_that_is_missing_gets_a_note(
    settings: dict[str, Any], has_file: list[bool], tmp_path: Path
) -> None:
    stack = read_repository(tmp_path, {"Dockerfile": "FROM debian"}, **settings)
    assert stack.services["web"].build is None
    assert [note.detail.params["has_file"] for note in stack.repository.notes] == has_file
