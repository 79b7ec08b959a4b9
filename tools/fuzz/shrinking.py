"""Minimizes an input that causes a failure."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any

from tools.fuzz.mutations import copy_without_path, get_at_path, walk_tree

TIME_LIMIT_S = 30.0


def shrink_input(tree: Any, still_fails: Callable[[Any], bool]) -> Any:
    """Remove subtrees, largest first, as long as `still_fails` is true and time remains."""
    deadline_s = time.monotonic() + TIME_LIMIT_S
    made_progress = True
    while made_progress:
        made_progress = False
        paths = [path for path, _, _ in walk_tree(tree, None) if path]
        for path in sorted(
            paths, key=lambda path: -sum(1 for _ in walk_tree(get_at_path(tree, path), None))
        ):
            if time.monotonic() > deadline_s:
                return tree
            candidate = copy_without_path(tree, path)
            if still_fails(candidate):
                tree, made_progress = candidate, True
                break
    return tree
