"""Writes the files of a generated stack into a directory."""

from __future__ import annotations

import argparse
from pathlib import Path

from tools.stacks.generator import generate_stack

if __name__ == "__main__":
    parser = argparse.ArgumentParser("python -m tools.stacks", description=__doc__)
    parser.add_argument("seed", type=int)
    parser.add_argument("directory", type=Path)
    options = parser.parse_args()
    print(generate_stack(options.seed).write(options.directory))
