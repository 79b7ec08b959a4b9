"""Tells LLVM which way the event loop's conditions usually go, so that it keeps rare code apart.

`python -m tools.record branches` measures that. A condition is identified by its function and its
text, so an edit loses only the weights of what it changes. They affect no result.
"""

import json
from functools import cache
from importlib.resources import files

#: A weight says how often a condition is true in this many tests.
SCALE = 1000
FILE = files("netsim") / "data" / "branch_weights.json"
#: Changed weights must not find the old machine code in the cache.
CODE_CACHE_KEY = FILE.read_text(encoding="utf-8")


@cache
def _load_weights() -> dict[str, dict[str, int]]:
    weights: dict[str, dict[str, int]] = json.loads(CODE_CACHE_KEY)
    return weights


def get_weights(function_name: str) -> dict[str, int]:
    """Return the weight of each measured condition of a function, by the condition's text."""
    return _load_weights().get(function_name, {})


def format_weight(weight: int) -> str:
    """Return the metadata that follows an LLVM branch whose first target has this weight."""
    return f', !prof !{{!"branch_weights", i32 {1 + 2 * weight}, i32 {1 + 2 * (SCALE - weight)}}}'
