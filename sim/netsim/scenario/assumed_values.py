"""Reads the `assumed` key of a scenario, and varies the values that it marks.

An entry names a call by its position, or by its target, as in `calls[to=api]`, which survives edits
of the list. The entry of a deleted call, route, workload or other named part no longer counts. It
is an error only if the part seems to be renamed or misspelled, which would hide an assumption.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cache
from itertools import chain, product, starmap
from typing import Any, NamedTuple

from pydantic import TypeAdapter, ValidationError

from netsim.core.messages import message
from netsim.core.units import UnitError, parse_duration, parse_fraction
from netsim.scenario.assumptions import (
    EXTERNAL_PROXY_SERVICE_NAME,
    NO_CLIENT,
    ROUND_TRIP_PATH,
    Assumption,
    Guess,
    GuessKind,
)
from netsim.scenario.findings import FINDING_DROPPED_INPUT, Finding, make_finding
from netsim.scenario.key_paths import CALL_SELECTOR_PATTERN, find_call
from netsim.scenario.problems import PathTuple, Problem, format_key_path, suggest_closest_name
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.assumed import AssumedSpec, parse_alike_quantities
from netsim.scenario.schema.distributions import DistributionForm
from netsim.scenario.schema.fabric import OutsideSpec
from netsim.scenario.schema.introspection import find_schema_model_at_path, list_valid_keys_at_path
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.types import SchemaModel
from netsim.scenario.yaml_tree import YamlNode

#: The only keys that can have `alternatives`.
_CHOICE_KEYS: dict[tuple[str, ...], GuessKind] = {
    ("services", EXTERNAL_PROXY_SERVICE_NAME, "software"): "proxy",
    ("nodes", "*", "labels", "*"): "label",
    ("load", "*", "connection", "new_share"): "client",
    ("services", "*", "calls", "*", "client"): "protocol",
    ("services", "*", "routes", "*", "calls", "*", "client"): "protocol",
    ("services", "*", "calls", "*", "client_options", "lb_policy"): "balancing",
    ("services", "*", "routes", "*", "calls", "*", "client_options", "lb_policy"): "balancing",
}
#: Where a distribution has its mean, if it is not written as a plain value.
_PATHS_TO_MEAN = (("exponential", "mean"), ("lognormal", "mean"), ("constant",))
_CLIENT_PATTERNS = (
    ("load", "*"),
    ("services", "*", "calls", "*"),
    ("services", "*", "routes", "*", "calls", "*"),
)
#: The keys of a call whose default can be marked as a guess without being written.
_GUESSED_CALL_DEFAULTS = {"count": 1, "optional": False, "client": NO_CLIENT}


class AssumedValues(NamedTuple):
    """The entries of `assumed` that still count: estimates, and choices among a few values."""

    assumptions: tuple[Assumption, ...]
    guesses: tuple[Guess, ...]


class _UnknownPathError(LookupError):
    """A key path names something that neither the scenario nor its schema has."""

    def __init__(self, parent: PathTuple, rest: str, valid_names: list[str]) -> None:
        name = rest.removeprefix(".").partition(".")[0]
        owner = f'"{format_key_path(parent)}"' if parent else "the scenario"
        super().__init__(f'{owner} has no "{name}"')
        self.parent = parent
        self.rest = rest
        self.suggestion = suggest_closest_name(name, valid_names)


def shorten_to_distribution(path: PathTuple) -> PathTuple:
    """Return the path of a distribution if `path` is that of its mean, and otherwise `path`."""
    for suffix in _PATHS_TO_MEAN:
        if path[-len(suffix) :] == suffix:
            return path[: -len(suffix)]
    return path


def read_assumed_values(
    tree: YamlNode, written: YamlNode, problems: list[Problem]
) -> AssumedValues:
    """Return the entries of `assumed` whose value the scenario still has.

    Their order is that of the scenario's values, so the order of the entries means nothing.

    Args:
        tree: The scenario after `--set` and `--add`. A value from an option is no estimate.
        written: The scenario before them. An option may remove what an entry refers to.
        problems: Receives the entries that cannot apply to this scenario.
    """
    entries: dict[PathTuple, AssumedSpec] = {}
    for key_path, node in tree.find_all("assumed", "*"):
        key = str(key_path[1])
        try:
            spec = AssumedSpec.model_validate(node.to_python())
        except ValidationError:  # The validation of the whole scenario reports it.
            continue
        path = _find_path(key, spec, tree, written, problems)
        if path is None:
            continue
        problems += _check_entry(tree, key, path, spec)
        if _is_in_use(tree, path, spec):
            entries[path] = spec
    assumptions = []
    guesses = []
    positions = {path: index for index, (path, _) in enumerate(tree.find_all("*", "*"))}
    for path in sorted(entries, key=lambda path: _rank_in_scenario(positions, path)):
        spec = entries[path]
        kind = _find_choice_kind(path)
        if kind and spec.alternatives:
            texts = map(json.dumps if kind == "label" else str, (spec.value, *spec.alternatives))
            if kind == "protocol":
                texts = map(_to_client_option, texts)
            guesses.append(Guess(kind, (path,), tuple(texts)))
        else:
            value = json.dumps(spec.value) if isinstance(spec.value, bool) else str(spec.value)
            low, high = map(str, spec.range or (value, value))
            assumed = Assumption(path, value, low, high, spec.reason or "", spec.fitted)
            assumptions.append(assumed._replace(is_incomplete=spec.incomplete))
    return AssumedValues(tuple(_fix_covered_counts(tree, assumptions)), tuple(guesses))


def find_assumed_key(scenario: Scenario, path: PathTuple) -> str | None:
    """Return the key under `assumed` that marks a value, if the user's file has one."""
    if scenario._tree is None or scenario.is_generated:
        return None
    for key in scenario.assumed:
        with suppress(_UnknownPathError):
            if _resolve(key, scenario._tree) == path:
                return key
    return None


def _to_client_option(name: str) -> str:
    return "null" if name == NO_CLIENT else name


def _fix_covered_counts(tree: YamlNode, assumptions: list[Assumption]) -> Iterator[Assumption]:
    """Take the range from the number of calls to a callee whose time is estimated too.

    The range of that time is for all the calls of a request, so both together would count twice.
    """
    estimated = {x.subject for x in assumptions if x.is_cpu_time or x.path[0] == "external"}
    for path, members in tree.find_all("replica_sets", "*", "members"):
        if any(leaf.value in estimated for _, leaf in members.iter_leaves()):
            estimated.add(str(path[1]))
    for each in assumptions:
        target = tree.get_value(*each.path[:-1], "to") if each.is_call_count else None
        is_covered = isinstance(target, str) and re.split("[:/]", target)[0] in estimated
        yield each._replace(low=each.value, high=each.value) if is_covered else each


def find_incomplete_values(tree: YamlNode, assumptions: Iterable[Assumption]) -> Iterator[Finding]:
    """Yield a finding for each estimate that comes from partly read input."""
    for each in assumptions:
        if each.is_incomplete:
            key = format_key_path(each.path)
            detail = message(
                "scenario.incomplete_value", key=key, value=each.value, reason=each.reason
            )
            fix = message("scenario.fix_incomplete", key=key)
            yield make_finding(FINDING_DROPPED_INPUT, tree.get_position(each.path)[:2], detail, fix)


def _find_path(
    key: str, spec: AssumedSpec, tree: YamlNode, written: YamlNode, problems: list[Problem]
) -> PathTuple | None:
    """Return the path of the value that an entry marks, if there is one."""
    with suppress(_UnknownPathError):
        return _resolve(key, tree)
    try:
        path = _resolve(key, written)
    except _UnknownPathError as error:
        if not _is_deleted(key, spec, written, error):
            hint = "correct the path, or delete this entry if the value is gone"
            help = f"{error.suggestion or ''} {hint}".strip()
            place = ("assumed", key)
            problems.append(tree.create_problem(place, "BAD_PATH", str(error), help, of_key=True))
        return None
    # An option has replaced the calls, so the position may now be that of another one.
    return None if CALL_SELECTOR_PATTERN.search(key) else path


def _is_deleted(key: str, spec: AssumedSpec, tree: YamlNode, error: _UnknownPathError) -> bool:
    """Return whether an entry's part is gone, and no other part has its value without an entry."""
    if error.parent[-1:] == ("calls",):
        return error.rest.startswith("[")
    if list_valid_keys_at_path(error.parent) or not error.rest.startswith("."):
        return False
    parent = tree.find(error.parent)
    start = key.removesuffix(error.rest)
    # A name can contain dots, so the keys below it may start at any of them.
    ends = [error.rest[dot.start() :] for dot in re.finditer(r"(?<=.)\.|$", error.rest)]
    for name, end in product(parent.get_children() if parent else (), ends):
        renamed = f"{start}.{name}{end}"
        with suppress(_UnknownPathError):
            path = _resolve(renamed, tree)
            if _is_in_use(tree, path, spec) and not tree.find(("assumed", renamed)):
                return False
    return True


def _resolve(key: str, tree: YamlNode) -> PathTuple:
    """Return the path for the key of an entry. That of a distribution leads to its mean."""
    path = _split_path(key, tree)
    means = ((*path, *suffix) for suffix in _PATHS_TO_MEAN)
    return next((mean for mean in means if tree.find(mean)), path)


def _split_path(key: str, tree: YamlNode) -> PathTuple:
    """Split a path whose names may contain dots. Raises `_UnknownPathError` if one is unknown."""
    path: PathTuple = ()
    rest = f".{key}"
    while rest:
        node = tree.find(path)
        if selector := CALL_SELECTOR_PATTERN.match(rest):
            index = find_call(node, selector[1])
            if index is None:
                raise _UnknownPathError(path, rest, [])
            path = (*path, index)
            rest = rest[selector.end() :]
            continue
        starts = (rest[1 : end.start()] for end in re.finditer(r"(?<=.)[.\[]|$", rest))
        if own := [name for name in starts if node and rest[0] == "." and node.get_child(name)]:
            path = (*path, own[-1])
            rest = rest[1 + len(own[-1]) :]
            continue
        names = list(node.get_children()) if node else []
        names += list_valid_keys_at_path(path) or ()
        by_text = {f"[{x}]" if isinstance(x, int) else f".{x}": x for x in names}
        matches = [x for x in by_text if f"{rest}.".startswith((f"{x}.", f"{x}["))]
        if not matches:
            raise _UnknownPathError(path, rest, [str(each) for each in names])
        longest = max(matches, key=len)
        path = (*path, by_text[longest])
        rest = rest.removeprefix(longest)
    return path


def _check_entry(tree: YamlNode, key: str, path: PathTuple, spec: AssumedSpec) -> Iterator[Problem]:
    """Yield the problems of an entry that depend on the key which it marks."""
    if spec.alternatives and not _find_choice_kind(path):
        text = f'netsim cannot try alternatives for "{key}"'
        help = 'remove "alternatives", or give a "range"'
        yield tree.create_problem(("assumed", key, "alternatives"), "BAD_VALUE", text, help)
    model = find_schema_model_at_path(path[:-1])
    if model is None or (path[-1], spec.value) == ("client", NO_CLIENT):
        return
    if spec.range is None:
        # Such an entry could never count, so a typing error would hide an assumption.
        if not (_is_in_use(tree, path, spec) or _is_valid(model, path, spec.value)):
            text = f'"{key}" cannot be {spec.value}'
            help = "write the value as it is in the scenario"
            yield tree.create_problem(("assumed", key, "value"), "BAD_VALUE", text, help)
        return
    for index, end in enumerate(spec.range):
        if not _is_valid(model, path, end):
            text = f'"{key}" cannot be {end}'
            help = "limit the range to values that this key can have"
            yield tree.create_problem(("assumed", key, "range", index), "BAD_VALUE", text, help)


def _is_valid(model: type[SchemaModel], path: PathTuple, value: object) -> bool:
    """Return whether the last key of a path, which belongs to `model`, can have a value."""
    written = list(value) if isinstance(value, tuple) else value
    try:
        _build_field_parser(model, str(path[-1])).validate_python(written)
    except ValidationError:
        return False
    return True


@cache
def _build_field_parser(model: type[SchemaModel], key: str) -> TypeAdapter[Any]:
    field = model.get_fields_by_key().get(key)
    return TypeAdapter(field.rebuild_annotation() if field else Any)


def _is_in_use(tree: YamlNode, path: PathTuple, spec: AssumedSpec) -> bool:
    node = tree.find(path)
    if node is None and path == ROUND_TRIP_PATH:
        return parse_alike_quantities([spec.value]) == [OutsideSpec.defaults().rtt]
    if node is None and path[-1] == "share":
        return _has_default_share(tree, path)
    if node is None and path[-3:-2] == ("calls",) and path[-1] in _GUESSED_CALL_DEFAULTS:
        call = tree.find(path[:-1])
        is_default = spec.value == _GUESSED_CALL_DEFAULTS[str(path[-1])]
        is_rate_given = path[-1] == "count" and _is_from_option(tree.find((*path[:-1], "share")))
        return call is not None and is_default and not (_is_from_option(call) or is_rate_given)
    if node is None or _is_from_option(node):
        return False
    actual = node.to_python()
    if numbers := parse_alike_quantities([actual, spec.value]):
        return numbers[0] == numbers[1]
    return bool(spec.value == (tuple(actual) if isinstance(actual, list) else actual))


def _is_from_option(node: YamlNode | None) -> bool:
    return node is not None and node.file.startswith("--")


def _has_default_share(tree: YamlNode, path: PathTuple) -> bool:
    """Return whether nothing states a share. A last route without one gets a known remainder."""
    owner = tree.find(path[:-1])
    if owner is None or _is_from_option(owner):
        return False
    if path[-3] != "routes":
        return True
    siblings = tree.find_all(*map(str, path[:-2]), "*")
    has_remainder = sum(node.get_child("share") is None for _, node in siblings) == 1
    return not (has_remainder or _has_only_routed_clients(tree, str(path[1])))


def _has_only_routed_clients(tree: YamlNode, service: str) -> bool:
    """Return whether each client that may reach a service names its route, so no share matters."""
    others = {str(path[1]) for path, _ in tree.find_all("services", "*")} - {service}
    others |= {str(path[1]) for path, _ in tree.find_all("external", "*")}
    has_route: list[bool] = []
    for _, client in chain(*starmap(tree.find_all, _CLIENT_PATTERNS)):
        target = client.get_child("to")
        texts = [str(leaf.value) for _, leaf in target.iter_leaves()] if target else []
        reaching = (text for text in texts if re.split("[:/]", text)[0] not in others)
        has_route += ("/" in text or client.get_child("route") is not None for text in reaching)
    return bool(has_route) and all(has_route)


def _rank_in_scenario(positions: Mapping[PathTuple, int], path: PathTuple) -> tuple[int, int, str]:
    """Sort by the schema's order of sections, and then by the order of a section's entries."""
    section = list(Scenario.get_fields_by_key()).index(str(path[0]))
    return section, positions.get(path[:2], 0), format_key_path(path)


def _find_choice_kind(path: PathTuple) -> GuessKind | None:
    for pattern, kind in _CHOICE_KEYS.items():
        if len(pattern) != len(path):
            continue
        if all(wanted in ("*", part) for wanted, part in zip(pattern, path, strict=True)):
            return kind
    return None


def _get_path_in_model(path: PathTuple) -> PathTuple:
    """Return where a validated scenario has a value. Every kind of distribution has a `mean`."""
    short = shorten_to_distribution(path)
    model = find_schema_model_at_path(short)
    return (*short, "mean") if model and issubclass(model, DistributionForm) else path


def replace_assumed_values(scenario: Scenario, values: Mapping[Assumption, str]) -> Scenario | None:
    """Return a copy of a scenario with other values for some assumptions.

    Args:
        scenario: The scenario to copy.
        values: The new value of each assumption in YAML: an integer, a duration or a share.

    Returns:
        The changed scenario, or None if one of the assumptions cannot be varied.
    """
    shares = {each.path: _parse_share(text) for each, text in values.items() if each.is_share}
    by_path: dict[PathTuple, Any] = dict(_fit_shares(scenario, shares))
    for assumption, text in values.items():
        if assumption.is_share:
            continue
        path = _get_path_in_model(assumption.path)
        try:
            by_path[path] = int(text) if text.isdigit() else parse_duration(text)
        except UnitError:
            return None
        if (assumption.is_wait or assumption.is_cpu_time) and path[4:] == ("mean",):
            # The time of a service with routes is their mean, so they change with it.
            ratio = by_path[path] / max(1, parse_duration(assumption.value))
            for name, route in scenario.services[str(path[1])].routes.items():
                if own := getattr(route.work, str(path[3])):
                    by_path[(*path[:2], "routes", name, *path[2:])] = round(ratio * own.mean)
    try:
        return replace_values(scenario, by_path)
    except (KeyError, AttributeError, TypeError):
        return None


def _parse_share(text: str) -> float:
    """Convert a share that was written as a percentage or as a plain number."""
    return parse_fraction(text if text.endswith("%") else float(text))


def _fit_shares(
    scenario: Scenario, shares: Mapping[PathTuple, float]
) -> Iterator[tuple[PathTuple, float]]:
    """Yield new shares. Those of routes are fractions of what the stated routes leave."""
    for path, share in shares.items():
        if path[-3] != "routes":
            yield path, share
            continue
        routes = scenario.services[str(path[1])].routes.values()
        left = 1 - sum(each.share or 0 for each in routes)
        varied = [shares[each] for each in shares if each[:-2] == path[:-2]]
        has_remainder = len(varied) < sum(each.share is None for each in routes)
        total = max(1.0, sum(varied)) if has_remainder else sum(varied)
        if total:
            yield path, left * share / total
