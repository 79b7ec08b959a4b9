"""Programs that follow the documentation of a release keep working."""

from __future__ import annotations

import pkgutil
import re
import shlex
import shutil
from pathlib import Path

import pytest
import yaml
from typer.main import get_command

from netsim.cli.main import app
from tests.helpers import REPO_ROOT, skip_on_windows
from tools.pages import PAGES, CodeBlock, follow_blocks, read_code_blocks

pytestmark = pytest.mark.slow

DOCUMENTED = {
    file.parent.name: yaml.load(file.read_bytes(), yaml.CSafeLoader)
    for file in sorted(REPO_ROOT.glob("tests/data/stored/*/documented.yaml"))
}
#: The blocks whose exit code an upgrade step in the changelog changes, by their last command.
NEW_EXIT_CODES = {
    ("networks.md", "netsim check firewall.yaml"): 4,
    ("howto/firewall.md", "netsim check firewall.yaml"): 4,
    ("howto/several-stacks.md", "netsim check swarm.yaml"): 3,
}
#: These take minutes, and today's manual runs the same commands. Here, they are only parsed.
SLOW_PAGES = re.compile(
    r"README|tutorial|availability|capacity|compare|failures|fix|replica-sets|runtimes|stack-file|sweep"
)
COMMANDS = get_command(app).commands


def list_blocks(commit: str, page: str) -> list[CodeBlock]:
    stored = DOCUMENTED[commit]["pages"][page]
    return [CodeBlock(*(block.get(key, "") for key in CodeBlock._fields)) for block in stored]


def upgrade(page: str, block: CodeBlock) -> CodeBlock:
    code = NEW_EXIT_CODES.get((page, block.text.splitlines()[-1]))
    return block if code is None else block._replace(directive=f"exit: {code}")


def needs_a_run(commit: str, page: str) -> bool:
    """Return whether a page is quick, and has examples that today's manual does not run."""
    blocks = list_blocks(commit, page)
    if SLOW_PAGES.search(page) or not any(block.is_executable for block in blocks):
        return False
    return page not in PAGES or not set(blocks) <= set(read_code_blocks(page))


@pytest.mark.parametrize("commit", DOCUMENTED)
def test_documented_options_exist(commit: str) -> None:
    for name, options in DOCUMENTED[commit]["options"].items():
        params = COMMANDS[name].params
        assert set(options.split()) <= {x for p in params for x in (*p.opts, *p.secondary_opts)}


@pytest.mark.parametrize("commit", DOCUMENTED)
def test_documented_python_names_exist(commit: str) -> None:
    assert all(pkgutil.resolve_name(name) for name in DOCUMENTED[commit]["names"])  # noqa: TID251


@pytest.mark.parametrize("commit", DOCUMENTED)
def test_documented_commands_are_accepted(commit: str) -> None:
    blocks = (block for page in DOCUMENTED[commit]["pages"] for block in list_blocks(commit, page))
    script = "".join(block.text for block in blocks if block.language in ("sh", "bash"))
    lines = re.findall(r"^netsim (.*?)(?: 2>&1)?$", script.replace("\\\n", ""), re.MULTILINE)

    assert len(lines) > {"e30f45b6": 80, "9767af56": 45}[commit]
    for line in lines:
        name, *arguments = shlex.split(line, comments=True)
        COMMANDS[name].make_context(name, arguments)


@pytest.mark.full
@pytest.mark.parametrize(
    ("commit", "page"),
    [
        (commit, page)
        for commit, documented in DOCUMENTED.items()
        for page in documented["pages"]
        if needs_a_run(commit, page)
    ],
)
@skip_on_windows("the examples are for a POSIX shell")
def test_examples_end_with_the_documented_exit_code(commit: str, page: str, tmp_path: Path) -> None:
    shutil.copytree(REPO_ROOT / "scenarios", tmp_path / "scenarios")
    blocks = [upgrade(page, block) for block in list_blocks(commit, page)]

    assert list(follow_blocks(blocks, tmp_path)) == []  # It raises for a wrong code.
