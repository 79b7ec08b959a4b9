"""No command loses a byte of the user's files, however it ends."""

from __future__ import annotations

import errno
import os
import shutil
import stat
from pathlib import Path
from unittest.mock import Mock

import pytest

from netsim.cli.command_files import FILES_BY_COMMAND
from netsim.cli.main import app
from tests.cli.helpers import invoke
from tests.helpers import skip_on_windows
from tests.importers.live.fake_daemons import host_options, load_api_recording, serve_daemons

pytestmark = pytest.mark.slow

INPUTS = {
    "s.yaml": "netsim: 1\nstack: web.yml\nduration: 1s\nwarmup: 200ms\nruns: 2\n"
    "nodes: {m: {role: manager, cores: 2}}\nservices: {web: {work: {cpu: 1ms}}}\n"
    "load: {users: {from: outside, to: 'web:80', rate: 20/s}}\n"
    "thresholds: [users.errors < 50%]\n",
    "web.yml": "services: {web: {image: example/web, ports: ['80:80'], env_file: web.env}}\n",
    "web.env": "MODE=production\n",
    "sweep.yaml": "sweep: {scenario: s.yaml, vary: {services.web.replicas: [1, 2]}}\n",
    "bad.yaml": "netsim: 1\nnodez: [\n",
}
FOREIGN = {"traces.jsonl": "my traces\n", "metrics.txt": "my metrics\n", "notes.md": "my notes\n"}
RUN = "run s.yaml --effort verdict --jobs 1"
#: The input of each command, and the rest of its line.
COMMANDS = {
    "run": ("s.yaml", "--effort verdict --jobs 1 -o . --summary s.md --sarif s.sarif"),
    "check": ("s.yaml", "-o notes.md"),
    "sweep": ("sweep.yaml", "--jobs 1 -o . --summary s.md"),
    "fix": ("s.yaml", "--jobs 1 --patch notes.md"),
    "plan": ("s.yaml", "--min-nodes m --jobs 1 -o ."),
    "import": ("web.yml", "-o imported.yaml"),
    "record": ("{hosts}", "--duration 2s -o recording"),
    "verify": ("s.yaml", "--against recording --jobs 1 -o ."),
    "calibrate": ("bad.yaml", "-o notes.md"),
    "init": ("new.yaml", ""),
    "compare": ("s.yaml", "s.yaml --effort verdict --jobs 1 -o . --summary s.md"),
    "trace": ("s.yaml", "outside web:80 -o notes.md"),
    "serve": ("bad.yaml", ""),
    "report": (".", ""),
    "explain": ("replicas", "-o notes.md"),
    "schema": ("", "-o notes.md"),
}


def read_files():
    return {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}


@pytest.fixture(scope="module")
def hosts(tmp_path_factory):
    with serve_daemons(tmp_path_factory.mktemp("d"), load_api_recording("28.5.2")) as servers:
        yield " ".join(host_options(servers))


@pytest.fixture(scope="module")
def template(tmp_path_factory, hosts):
    folder = tmp_path_factory.mktemp("project")
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        for name, text in (INPUTS | FOREIGN).items():
            Path(name).write_text(text)
        for line in (
            f"{RUN} -o . --summary s.md --sarif s.sarif",
            "import web.yml -o imported.yaml",
            f"record recording {hosts} --duration 2s",
        ):
            assert invoke(line).exit_code == 0
    return folder


@pytest.fixture(autouse=True)
def project(template, workspace):
    shutil.copytree(template, ".", dirs_exist_ok=True)


def test_every_command_is_tried():
    assert {each.name for each in app.registered_commands if not each.hidden} <= set(COMMANDS)


@pytest.mark.parametrize("ending", ["wrong option", "bad input", "full disk", "interrupt"])
@pytest.mark.parametrize("command", COMMANDS)
def test_failed_command_keeps_every_byte(command, ending, hosts, monkeypatch):
    source, rest = COMMANDS[command]
    before = read_files()
    monkeypatch.setattr("uvicorn.Server.run", Mock(side_effect=KeyboardInterrupt))
    errors = {"full disk": OSError(errno.ENOSPC, "full"), "interrupt": KeyboardInterrupt()}
    if ending == "wrong option":
        rest += " --efort verdict"
    elif ending == "bad input":
        source = f"{source} --requests bad.yaml" if command == "record" else "bad.yaml"
    else:  # The first file is half written. The report of the error can be written again.
        monkeypatch.setattr(os, "fsync", Mock(side_effect=[errors[ending], *[None] * 9]))

    result = invoke(f"{command} {source.format(hosts=hosts)} {rest}")

    after = read_files()
    assert result.exit_code in (2, 3, 130) or command == "serve", result.output
    for path, content in before.items():
        assert content in (after.get(path), after.get(Path(f"{path}.previous"))), path
    assert all(after[Path(name)] == before[Path(name)] for name in INPUTS | FOREIGN)
    assert not list(Path().rglob("*.tmp"))
    if command == "run":  # No gate may read the old verdict.
        assert not Path("result.json").exists()
        assert all(after[Path(x)] != before[Path(x)] for x in ("junit.xml", "s.md", "s.sarif"))


def test_baseline_outlasts_several_failures_and_goes_with_the_next_result():
    before = read_files()
    for _ in range(2):
        invoke(f"{RUN} -o . --efort")

    assert set(before.values()) <= set(read_files().values())
    assert invoke(f"{RUN} -o .").exit_code == 0
    assert set(read_files()) == set(before)


@skip_on_windows("links need privileges")
@pytest.mark.parametrize(
    "line",
    [
        "fix s.yaml --patch web.yml",
        f"{RUN} --summary s.yaml",
        f"{RUN} --summary symbolic",
        f"{RUN} --sarif hard",
        f"{RUN} --sarif web.env",
        f"{RUN} --summary new --sarif ./new",
        f"{RUN} --baseline . --summary result.json",
        "check s.yaml -o recording/../web.yml",
        "check shop=web.yml -o web.yml",
        "trace s.yaml outside web:80 -o s.yaml",
        "sweep sweep.yaml --summary web.yml",
        "compare . . --summary result.json",
    ],
)
def test_output_that_is_an_input_is_refused(line):
    Path("symbolic").symlink_to("web.yml")
    Path("hard").hardlink_to("web.yml")
    before = read_files()

    assert invoke(line).exit_code == 2
    assert before.items() <= read_files().items()


def test_baseline_is_not_replaced_by_the_run_that_it_judges():
    baseline = Path("result.json").read_bytes()

    assert invoke(f"{RUN} --baseline . -o .").exit_code == 2
    assert Path("result.json").read_bytes() == baseline


def test_foreign_file_in_the_way_is_kept():
    Path("junit.xml").write_text("<testsuite name='pytest'/>")

    assert invoke(f"{RUN} -o . --summary notes.md --export otlp").exit_code == 0
    assert Path("junit.xml.bak").read_text() == "<testsuite name='pytest'/>"
    assert all(Path(f"{x}.bak").read_text() == FOREIGN[x] for x in ("notes.md", "traces.jsonl"))


@pytest.mark.parametrize("command", FILES_BY_COMMAND)
def test_command_recognizes_its_own_files(command, hosts):
    source, rest = COMMANDS[command]
    line = f"{command} {source.format(hosts=hosts)} {rest} -o own"
    invoke(line)
    written = os.listdir("own")

    invoke(f"{line} --efort")

    assert written
    if command in ("plan", "fix"):
        assert sorted(os.listdir("own")) == sorted(written)
        invoke(f"{command} bad.yaml {rest} -o own")
    empty = {name for name in os.listdir("own") if not os.path.getsize(f"own/{name}")}
    assert {f"{name}.previous" for name in {*written} - empty} <= set(os.listdir("own"))


def test_plan_without_a_question_moves_nothing():
    invoke("plan s.yaml --min-nodes m --jobs 1 -o own")
    written = sorted(os.listdir("own"))

    result = invoke("plan s.yaml --load 1x -o own")

    assert (result.exit_code, sorted(os.listdir("own"))) == (2, written)


@skip_on_windows("links need privileges")
@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("imported.yaml", "import web.yml --load 7/s -o imported.yaml"),
        ("result.json", f"{RUN} --seed 5 -o ."),
    ],
)
def test_link_and_permissions_survive_a_rewrite(name, line):
    target = Path(name).rename("target")
    target.chmod(0o600)
    Path(name).symlink_to(target)
    old = target.read_bytes()

    assert invoke(line).exit_code == 0
    assert Path(name).is_symlink()
    assert target.read_bytes() != old
    assert stat.S_IMODE(target.stat().st_mode) == 0o600
