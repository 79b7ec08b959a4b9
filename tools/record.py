"""Records the files that are derived from the code: pages, snapshots, baselines and benchmarks.

Usage, from the root of the repository: `python -m tools.record [--list] [PART ...]`

Without a part, it records all, the cheap ones first. It goes on after a part fails, and then exits
with 1. Review the diff afterward. To record only one scenario, page or benchmark case, add its name
to the command that `--list` shows.
"""

from __future__ import annotations

import argparse
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from tools.tables import ROOT


@dataclass(frozen=True)
class Command:
    """A Python module with its arguments. It gets a new process, which sees the earlier changes.

    Attributes:
        arguments: What follows `python -m`.
        output: The file that its standard output replaces if it succeeds, relative to the root.
        variables: Further environment variables.
    """

    arguments: Sequence[str]
    output: str | None = None
    variables: Mapping[str, str] = field(default_factory=dict)

    def __str__(self) -> str:
        """Return the command as it would be typed in a POSIX shell."""
        variables = [f"{name}={value}" for name, value in self.variables.items()]
        text = shlex.join([*variables, "python", "-m", *self.arguments])
        return f"{text} > {self.output}" if self.output else text

    def run(self) -> bool:
        """Run the command, and return whether it succeeded."""
        process = subprocess.run(
            [sys.executable, "-m", *self.arguments],
            cwd=ROOT,
            env={**os.environ, "PYTHONUTF8": "1", **self.variables},
            stdout=subprocess.PIPE if self.output else None,
            encoding="utf-8",
            check=False,
        )
        if process.returncode != 0:
            return False
        if self.output:
            (ROOT / self.output).write_text(process.stdout, encoding="utf-8", newline="\n")
        return True


@dataclass(frozen=True)
class Part:
    """The files that are recorded together.

    Attributes:
        name: Its name on the command line.
        after: The change after which it must be recorded.
        commands: What records it.
        needs: What the machine must have or be.
    """

    name: str
    after: str
    commands: Sequence[Command]
    needs: str = ""


#: Matches a comparison with the snapshot fixture.
SNAPSHOT_PATTERN = re.compile(r"== snapshot\b|\bsnapshot ==")
IDLE = "an idle machine"
BROWSER = "Chromium or Google Chrome"


def list_snapshot_tests() -> list[str]:
    """Return the test files that use snapshots, including those that have none yet."""
    files = sorted(ROOT.glob("tests/**/test_*.py"))
    users = [file for file in files if SNAPSHOT_PATTERN.search(file.read_text(encoding="utf-8"))]
    return [file.relative_to(ROOT).as_posix() for file in users]


def list_parts() -> list[Part]:
    """Return all parts, the cheap ones first. Each follows those whose files it reads."""
    pages = [
        Command([f"tools.docs_{name}"], output=f"docs/{name.replace('_', '-')}.md")
        for name in ("scenario", "preset_keys", "model", "software", "machines", "api")
    ]
    writers = [Command([f"tools.docs_{name}"]) for name in ("findings", "reference", "scores")]
    schema = Command(["tools.scenario_schema"], output="sim/netsim/data/scenario.schema.json")
    pytest = ["pytest", "-q", "-n0", "-m", ""]  # Without a marker, tests of every suite run.
    corpus = [*pytest, "tests/scenario/errors/test_corpus.py"]
    files = sorted(ROOT.glob("benchmarks/scenarios/*.yaml"))
    scenarios = [file.relative_to(ROOT).as_posix() for file in files]
    return [
        Part(
            "events",
            "The name or the parameters of an @event function",
            [Command(["tools.event_types"])],
        ),
        Part(
            "pages",
            "A schema, an option, the API, a data file or validation/scores.yaml",
            [schema, *pages, *writers],
        ),
        Part(
            "errors",
            "A scenario error message",
            [Command(corpus, variables={"NETSIM_UPDATE_CORPUS": "1"})],
        ),
        Part(
            "snapshots",
            "Terminal, report or help text",
            [Command([*pytest, "--snapshot-update", *list_snapshot_tests()])],
        ),
        Part(
            "branches",
            "Many conditions in the event loop (stale weights cost only speed)",
            [Command(["tools.branch_weights"], output="sim/netsim/data/branch_weights.json")],
        ),
        Part(
            "baselines",
            "The model, so that an example moves by more than 5%",
            [Command(["tools.record_baselines"])],
        ),
        Part("screenshot", "The page of netsim serve", [Command(["tools.what_if_page"])], BROWSER),
        Part(
            "notebooks",
            "A notebook, or output that it shows",
            [Command(["tools.record_notebooks"])],
        ),
        Part(
            "outputs",
            "Output that the README, the documentation or the example reports show",
            [Command(["tools.record_outputs"])],
            BROWSER,
        ),
        Part(
            "parallel",
            "The order of runs, the executor or the cache (it only prints its figures)",
            [Command(["benchmarks.parallel", "scenarios/quickstart.yaml"])],
            f"{IDLE} with two cores",
        ),
        Part(
            "work",
            "The speed of the engine (copy the printed costs to data/run_costs.yaml)",
            [Command(["benchmarks.fit_work", *scenarios])],
            IDLE,
        ),
        Part(
            "scale",
            "The speed of a command, or the runs that an answer takes",
            [Command(["benchmarks.scale"])],
            IDLE,
        ),
    ]


def describe(part: Part) -> str:
    """Return a line with the name of a part, when to record it, and what it needs."""
    needs = f" Needs {part.needs}." if part.needs else ""
    return f"{part.name}: {part.after}.{needs}"


def record(parts: Sequence[Part]) -> list[str]:
    """Run every command of the parts, and return the names of the parts in which one failed."""
    failed = []
    for part in parts:
        print(f"== {describe(part)}", flush=True)
        results = [command.run() for command in part.commands]
        if not all(results):
            failed.append(part.name)
    return failed


def main(arguments: Sequence[str] | None = None) -> int:
    """Record or list the parts on the command line, and return the exit code."""
    parts = list_parts()
    names = [part.name for part in parts]
    parser = argparse.ArgumentParser(prog="python -m tools.record", description=__doc__)
    parser.add_argument("parts", nargs="*", default=names, metavar="PART", help=", ".join(names))
    parser.add_argument("--list", action="store_true", help="show the parts, and record nothing")
    options = parser.parse_args(arguments)
    if unknown := [name for name in options.parts if name not in names]:
        parser.error(f"unknown part {', '.join(unknown)}: use {', '.join(names)}")
    chosen = [part for part in parts if part.name in options.parts]
    if options.list:
        for part in chosen:
            print(describe(part), *part.commands, sep="\n    ")
        return 0
    failed = record(chosen)
    for part in chosen:
        print(f"{part.name}: {'FAILED' if part.name in failed else 'done'}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
