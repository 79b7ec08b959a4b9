"""Names routes: normalizes the templates of frameworks, and infers templates from URL paths."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from functools import lru_cache
from statistics import median

from netsim.core.secrets import is_identifier, is_shared_segment

#: Stands for a path segment that varies.
ID_SEGMENT_PLACEHOLDER = "{id}"
#: The distinct paths of one service from which its templates are inferred.
MAX_OBSERVED_PATHS = 5000
#: More distinct values than this make a segment a variable: the first segment, and later ones.
MAX_DISTINCT_FIRST_SEGMENTS, MAX_DISTINCT_LATER_SEGMENTS = 40, 12
#: A later segment is also a variable if it has this many values, and half of them occur only once.
MIN_RARE_VALUES_FOR_ID_SEGMENT = 4
#: A value of a variable segment stays a separate route if it is this many times as frequent as
#: the median value, such as `/users/me`.
FREQUENT_SEGMENT_FACTOR = 10
_MAX_SEGMENTS, _MAX_ROUTE_LENGTH = 12, 120
#: A parameter in the syntax of Django's regular expressions, Flask, Spring or Express.
_PARAMETER_PATTERN = re.compile(
    r"\(\?P<(\w+)>[^)]*\)|<(?:\w+:)?(\w+)>|\{\**(\w+)[^}]*\}|(?<![\w}]):(\w+)(?:\([^)]*\))?\??"
)


@lru_cache(maxsize=4096)
def normalize_route_template(template: str) -> str:
    """Convert a template such as `user/<int:id>` or `/user/:id` to the route `/user/{id}`."""
    text = _PARAMETER_PATTERN.sub(lambda match: f"{{{match[match.lastindex or 0]}}}", template)
    text = re.sub(r"^[A-Z]+ (?=/)|\(\.\{format\}\)|[\^$?\\]", "", text)
    return "/" + re.sub(r"[^\w/{}.*:+@-]+", "-", text).lstrip("/")[:_MAX_ROUTE_LENGTH]


@lru_cache(maxsize=4096)
def mask_identifiers(path: str) -> tuple[str, ...]:
    """Split a URL path into its segments, and replace those that look like identifiers."""
    return tuple(
        ID_SEGMENT_PLACEHOLDER if is_identifier(segment) else segment
        for segment in path.removeprefix("/").split("/")[:_MAX_SEGMENTS]
    )


class RouteInference:
    """Infers the routes of a service whose spans have URL paths but no route templates.

    Call `observe` for all paths before the first call of `find_route`.
    """

    def __init__(self) -> None:
        self._counts: Counter[tuple[str, ...]] = Counter()
        self._prefixes: set[tuple[str, ...]] = set()

    def observe(self, path: str) -> None:
        """Count a request for a path."""
        segments = mask_identifiers(path)
        if len(self._counts) < MAX_OBSERVED_PATHS or segments in self._counts:
            self._counts[segments] += 1

    def find_route(self, path: str) -> str:
        """Return the route of a path, such as `/user/{id}` for `/user/alice`."""
        self._prefixes = self._prefixes or set(
            _iter_template_prefixes(self._counts, (), self._counts.total())
        )
        template: tuple[str, ...] = ()
        for segment in mask_identifiers(path):
            template += (
                segment if (*template, segment) in self._prefixes else ID_SEGMENT_PLACEHOLDER,
            )
        return normalize_route_template("/".join(template))


def _iter_template_prefixes(
    counts: Counter[tuple[str, ...]], prefix: tuple[str, ...], total: int
) -> Iterator[tuple[str, ...]]:
    """Infer route templates from URL paths, and yield all their prefixes as tuples of segments.

    A segment with many different values becomes `{id}`. In this recursion, `prefix` holds the
    segments so far, and `counts` holds the request counts by the remaining segments.
    """
    yield prefix
    totals: Counter[str] = Counter()
    for segments, count in counts.items():
        if segments:
            totals[segments[0]] += count
    is_rare = len(totals) >= MIN_RARE_VALUES_FOR_ID_SEGMENT and median(totals.values()) < 2
    is_variable = (
        is_rare or len(totals) > MAX_DISTINCT_LATER_SEGMENTS
        if prefix
        else len(totals) > MAX_DISTINCT_FIRST_SEGMENTS
    )
    min_count = FREQUENT_SEGMENT_FACTOR * median(totals.values()) if is_variable else 0
    branches: dict[str, Counter[tuple[str, ...]]] = defaultdict(Counter)
    for segments, count in counts.items():
        if segments:
            first = segments[0]
            is_shared = not first or is_shared_segment(
                (*prefix, first), totals[first], total, is_sample=True
            )
            branch = first if is_shared and totals[first] >= min_count else ID_SEGMENT_PLACEHOLDER
            branches[branch][segments[1:]] += count
    for segment, rest in branches.items():
        yield from _iter_template_prefixes(rest, (*prefix, segment), total)
