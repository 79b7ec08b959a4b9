"""Checks that the working tree simulates the regression cases exactly as another commit does.

Usage, from the root of the repository: `python -m tests.compare_commit COMMIT [PATTERN ...]`

It compares every field of each run's record, down to the picosecond at which each request ends.
The exit code is 1 if a case differs, and 2 if the cases cannot be run.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import closing
from pathlib import Path

from tests.run_summary import RunSummary, list_differences

ROOT = Path(__file__).parents[1]
#: Both sides run the working tree's inputs.
INPUT_DIRECTORIES = ("scenarios", "tests/data/dataplane")
MAX_FIELDS_SHOWN = 5


def export_commit(commit: str, directory: Path) -> None:
    """Write a commit's code, and the working tree's inputs, to a directory.

    The cases use internals that a refactoring may move, so the commit runs them with its own test
    helpers. It gets the working tree's helpers only where it has none.
    """
    archive = directory / "code.zip"
    paths = ["sim", "tools", "tests", ":!tests/data"]
    subprocess.run(["git", "archive", "-o", archive, commit, "--", *paths], cwd=ROOT, check=True)
    ignored = shutil.ignore_patterns("data", "__pycache__")
    shutil.copytree(ROOT / "tests", directory / "tests", ignore=ignored)
    shutil.unpack_archive(archive, directory)
    for name in INPUT_DIRECTORIES:
        shutil.copytree(ROOT / name, directory / name)
    # A scenario may read a profile in another folder only if both are in one repository.
    subprocess.run(["git", "init", "-q", directory], check=True)


def run_cases(tree: Path, patterns: Sequence[str]) -> Iterator[tuple[str, RunSummary]]:
    """Run the cases with the code of a source tree, and yield the name and summary of each."""
    command = [sys.executable, "-m", "tests.simulation.dataplane.regression_cases", *patterns]
    env = os.environ | {"PYTHONPATH": str(tree / "sim")}
    with subprocess.Popen(command, cwd=tree, env=env, stdout=subprocess.PIPE) as process:
        try:
            yield from map(json.loads, process.stdout)
            if process.wait():
                raise subprocess.CalledProcessError(process.returncode, command)
        finally:
            process.kill()


def compare_trees(old: Path, new: Path, patterns: Sequence[str]) -> list[str]:
    """Print how each case compares between two source trees, and return those that differ."""
    changed = []
    count = 0
    with (
        closing(run_cases(old, patterns)) as old_runs,
        closing(run_cases(new, patterns)) as new_runs,
    ):
        for (name, before), (_, after) in zip(old_runs, new_runs, strict=True):
            count += 1
            differences = list_differences(before, after)
            print(f"{name}: {len(differences):,} of {len(after):,} fields differ", flush=True)
            if differences:
                changed.append(name)
            for line in differences[:MAX_FIELDS_SHOWN]:
                print(f"  {line}")
    print(f"{count - len(changed)} of {count} cases are identical.")
    return changed


def main() -> int:
    """Compare the cases that the command line selects, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("commit", help="for example HEAD, or main")
    parser.add_argument("patterns", nargs="*", default=["*"], help="for example 'swarm-*'")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        try:
            export_commit(args.commit, Path(directory))
            return 1 if compare_trees(Path(directory), ROOT, args.patterns) else 0
        except subprocess.CalledProcessError:
            return 2  # The command has printed its error.
        except KeyboardInterrupt:
            return 130


if __name__ == "__main__":
    sys.exit(main())
