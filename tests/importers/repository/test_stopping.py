"""Compares the imported stop behavior with measurements of real programs."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import netsim
from netsim.importers.repository.dockerfile import Setting
from netsim.importers.repository.processes import Process
from netsim.importers.repository.stopping import find_exit_code, find_stop_behavior
from netsim.importers.stack.programs import identify_service
from netsim.scenario.programs import identify_program
from netsim.scenario.schema.lifecycle import Image
from tests.importers.repository.helpers import read_repository

DATA = Path(__file__).parents[2] / "data/stop_behavior"
RUNS, EXITS, SHELLS = (
    [json.loads(line) for line in (DATA / name).read_text().splitlines()]
    for name in ("stop-signal.jsonl", "exit-codes.jsonl", "shell-exec.jsonl")
)
FILES = {
    "noexec.sh": "node n.js",
    "supa.conf": "[program:a]\ncommand=node n.js",
    "supb.conf": "[program:a]\ncommand=sh noexec.sh",
    "fpm.conf": "process_control_timeout = 20s",
}


def import_image(run: dict, tmp_path: Path) -> Image:
    case = run["case"]
    base = "alpine" if "busybox" in case else "php:apache" if "apache" in case else "debian"
    dockerfile = f"FROM {base}\nCOPY . .\nSTOPSIGNAL {run['signal']}\n"
    files = dict(FILES)
    files["Dockerfile"] = dockerfile + "COPY fpm.conf /etc/" * (case == "fpm-timeout")
    files["package.json"] = json.dumps(
        {"scripts": {"start": "node n.js"}, "dependencies": {case: "1"}}
    )
    settings = {"command": run["command"].removeprefix("busybox ")}
    program = identify_service(read_repository(tmp_path, files, **settings).services["web"])
    if program.name in ("node", "pm2", "bun", "deno") and "no-handler" not in case:
        settings["x-netsim"] = {"software_options": {"sigterm_handler": True}}
    stack = read_repository(tmp_path, files, **settings)
    return netsim.load(stack.files[0]).services["web"].image


@pytest.mark.full
@pytest.mark.parametrize("run", [r for r in RUNS if r["mode"] == "full"], ids=lambda r: r["case"])
def test_stop_matches_measurement(run: dict, tmp_path: Path) -> None:
    image = import_image(run, tmp_path)

    is_cut = run["inflight"][0] == "cut"
    is_serving = str(run["new"][0]) == "200"
    measured = "cuts" if is_cut else "ignores" if is_serving else "drains"
    assert {None: "ignores", 0: "cuts"}.get(image.shutdown_time, "drains") == measured
    assert run["exit"] in ("killed", image.stop_exit_code)


@pytest.mark.slow
@pytest.mark.parametrize("run", EXITS, ids=lambda run: run["case"])
def test_exit_code_below_a_parent_matches_measurement(run: dict, tmp_path: Path) -> None:
    assert import_image(run, tmp_path).stop_exit_code == run["exit"]


@pytest.mark.sample(every=3)
@pytest.mark.parametrize("row", SHELLS, ids=lambda row: row["command"])
def test_shell_replaces_itself_as_measured(row: dict, tmp_path: Path) -> None:
    script = row["command"].replace("SERVER", "uvicorn a:b")
    command = ["sh", "/a.sh"] if script == "FILE" else ["sh", "-c", script]
    for shell, image in (("dash", "debian"), ("busybox", "alpine"), ("bash", "fedora")):
        stack = read_repository(
            tmp_path,
            {"a.sh": "uvicorn a:b"},
            image=image,
            command=command,
            volumes=["./a.sh:/a.sh"],
        )
        process = stack.services["web"].process
        assert (process.arguments[0], not process.parents) == ("uvicorn", row[shell])


#: Whether each parent forwards the signal, and the one that it sends instead.
PARENTS = dict.fromkeys(("tini", "npm", "pnpm"), (True, "")) | {
    "shell": (False, ""),
    "wrapper": (None, ""),
    "supervisord": (True, "QUIT"),
}


@pytest.mark.parametrize(
    ("parents", "signal", "has_handler", "stop", "exit_code"),
    [
        ("tini", "", True, None, 7),
        ("", "", False, None, 7),
        ("shell", "", True, ("ignores", "parent"), 7),
        ("shell", "9", True, ("cuts", "signal"), 128 + 9),
        ("tini shell", "", True, ("cuts", "parent"), 128 + 15),
        ("tini", "int", False, ("cuts", "no_handler"), 128 + 2),
        ("npm", "", False, ("cuts", "no_handler"), 1),
        ("tini npm", "", False, ("cuts", "no_handler"), 128 + 15),
        ("pnpm", "", True, None, 143),
        ("", "SIGQUIT", True, ("cuts", "signal"), 7),  # That is Gunicorn's quick shutdown.
        ("supervisord", "", True, ("cuts", "signal"), 0),
        ("", "SIGUSR1", True, ("unknown", "signal"), 7),
        ("wrapper", "", True, ("unknown", "parent"), 7),
    ],
)
def test_stop_signal_goes_down_and_the_exit_code_up_through_the_parents(
    parents: str, signal: str, stop: object, exit_code: int, *, has_handler: bool
) -> None:
    process = Process()
    for name in parents.split():
        forwards, sent = PARENTS[name]
        process = process.below(name, forwards=forwards, signal=sent)
    setting = Setting([signal], ("", 0)) if signal else None
    program = identify_program("", software="gunicorn")

    found = find_stop_behavior(process, program, setting, has_handler=has_handler)

    assert (found and found[:2], find_exit_code(process, found, setting, 7)) == (stop, exit_code)
