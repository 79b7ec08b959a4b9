"""Checks that two JSON results are equal, apart from versions, wall time and path separators.

Usage: python -m tools.platforms.compare EXPECTED.json ACTUAL.json
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

IGNORED_KEYS = ("versions", "wall_s")


def flatten(value: Any, path: str = "") -> Iterator[tuple[str, str]]:
    """Yield the path and the text of each value that must be the same on all platforms."""
    if value and isinstance(value, dict | list):
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            if key not in IGNORED_KEYS:
                yield from flatten(item, f"{path}/{key}")
    else:
        yield path, repr(value.replace("\\", "/") if isinstance(value, str) else value)


def main(*files: str) -> int:
    """Print the differences between two files, and return 1 if there are any."""
    expected, actual = (dict(flatten(json.loads(Path(file).read_bytes()))) for file in files)
    different = [path for path in expected | actual if expected.get(path) != actual.get(path)]
    for path in different[:20]:
        print(f"{path}: {actual.get(path, 'nothing')} instead of {expected.get(path, 'nothing')}")
    print(f"{files[1]}: {len(different):,} of {len(expected):,} values differ")
    return int(bool(different))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
