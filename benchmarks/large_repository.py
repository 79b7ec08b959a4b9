"""Compares the CPU time of `netsim check` in a repository of 50,000 files and without it.

Run it as `python -m benchmarks.large_repository`. It fails if the ratio is above 1.5.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from pathlib import Path

FILE_COUNT, FILES_PER_FOLDER, REPETITIONS, MAX_RATIO = 50_000, 20, 3, 1.5
STACK = """\
services:
  api: {image: registry.example/shop-api, ports: ['80:8000']}
  unlinked: {image: registry.example/other}
  db: {image: postgres}
"""
FILES = {
    ".github/workflows/ci.yml": "jobs: {a: {steps: [{run: docker build -t shop-api server}]}}",
    "server/Dockerfile": 'FROM python:3.13\nCOPY . .\nCMD ["sh", "start.sh"]',
    "server/start.sh": "exec gunicorn -w 3 shop:app",
}


def write_repository(root: Path) -> None:
    """Write an application whose other files, a tenth of them YAML or scripts, are all searched."""
    files = dict(FILES)
    for index in range(FILE_COUNT):
        folder, number = divmod(index, FILES_PER_FOLDER)
        suffix = {0: "yml", 1: "sh"}.get(number, "py")
        files[f"server/p{folder // 50}/m{folder}/f{number}.{suffix}"] = "# A comment.\n" * 50
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def measure_check_s(folder: Path, *, finds_program: bool) -> float:
    """Return the CPU time of `netsim check` on the stack file in a directory."""
    (folder / "stack.yml").write_text(STACK)
    start_s = sum(os.times()[2:4])
    command = [sys.executable, "-m", "netsim", "check", folder / "stack.yml"]
    assert ("gunicorn" in subprocess.check_output(command, text=True)) == finds_program
    return sum(os.times()[2:4]) - start_s


def main() -> None:
    """Print both times and their ratio."""
    with tempfile.TemporaryDirectory() as empty, tempfile.TemporaryDirectory() as large:
        write_repository(Path(large))
        alone_s, large_s = (
            min(measure_check_s(Path(f), finds_program=f == large) for _ in range(REPETITIONS))
            for f in (empty, large)
        )
    print(f"alone {alone_s:.2f} s, in the repository {large_s:.2f} s: {large_s / alone_s:.2f}x")
    sys.exit(large_s > MAX_RATIO * alone_s)


if __name__ == "__main__":
    main()
