"""The smallest file that still shows a fault."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any

from tools.fuzz.mutations import at, places, without

#: For so long smaller files are tried (s).
MAX_S = 30.0


def shrunk(tree: Any, fails: Callable[[Any], bool]) -> Any:
    """Take away what the fault does not need, the largest parts first. ``fails``: whether a file still shows it."""
    end = time.monotonic() + MAX_S
    smaller = True
    while smaller:
        smaller = False
        paths = [path for path, _, _ in places(tree, None) if path]
        for path in sorted(paths, key=lambda path: -sum(1 for _ in places(at(tree, path), None))):
            if time.monotonic() > end:
                return tree
            candidate = without(tree, path)
            if fails(candidate):
                tree, smaller = candidate, True
                break
    return tree
