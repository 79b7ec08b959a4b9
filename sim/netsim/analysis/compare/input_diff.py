"""The differences between the inputs of two results."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

import yaml

from netsim.analysis.compare.alignment import are_equivalent
from netsim.analysis.compare.builds import BUILD_INPUT
from netsim.analysis.compare.matching import NAMED_SECTIONS, Renames
from netsim.analysis.compare.result import InputChange
from netsim.results.result import ResultData
from netsim.scenario.problems import PathTuple, format_key_path

#: Keys that do not affect a simulation. What a stack file sets is among the other keys.
_IGNORED_SCENARIO_KEYS = ("name", "description", "assumed", "stack")
#: A file that a setting names. A result may not record its content.
_FILE_NAME_PATTERN = re.compile(r"\.(ya?ml|csv|tsv|jsonl?|log|txt|gz)\b")
#: The sections that are listed first.
_SORT_RANK_BY_SCENARIO_SECTION = {"load": 0, "services": 1, "nodes": 2}


def list_input_changes(a: ResultData, b: ResultData, renames: Renames) -> tuple[InputChange, ...]:
    """List the settings and options that differ between two results, by their new names."""
    before, after = map(_collect_scenario_settings_and_options, (a, b))
    changes = sorted(
        _diff_values(before, after, (), renames), key=lambda x: _get_section_sort_key(x[0][0])
    )
    changes[:0] = _iter_changed_profile_files(a, b, renames)
    return tuple(
        InputChange(path=format_key_path(path), a=_to_yaml_line(old), b=_to_yaml_line(new))
        for path, old, new in changes
    )


def _iter_changed_profile_files(
    a: ResultData, b: ResultData, renames: Renames
) -> Iterator[tuple[PathTuple, str, str]]:
    """Yield the host profiles that have the same name, but other contents."""
    before = {renames.get("nodes", each.group): each for each in a.setup.nodes}
    for new in b.setup.nodes:
        old = before.get(new.group)
        if not (old and old.profile == new.profile and old.profile_sha256 and new.profile_sha256):
            continue
        if old.profile_sha256 != new.profile_sha256:
            was = f"{old.profile} {old.profile_sha256[:8]}"
            yield ("nodes", new.group, "profile"), was, f"{new.profile} {new.profile_sha256[:8]}"


def is_only_renamed_or_reordered(a: ResultData, b: ResultData, renames: Renames) -> bool:
    """Return whether that, and nothing else, explains why the figures of two results differ."""
    if any(change.path != "--runs" for change in list_input_changes(a, b, renames)):
        return False
    if _FILE_NAME_PATTERN.search(str(_collect_scenario_settings_and_options(b))):
        return False
    before, after = ([list(x.inputs.get(key) or ()) for key in NAMED_SECTIONS] for x in (a, b))
    return before != after


def _get_section_sort_key(key: str | int) -> int:
    is_option = str(key).startswith("--") or key == BUILD_INPUT
    return _SORT_RANK_BY_SCENARIO_SECTION.get(
        str(key), len(_SORT_RANK_BY_SCENARIO_SECTION) + is_option
    )


def _collect_scenario_settings_and_options(result: ResultData) -> dict[str, Any]:
    manifest = result.manifest
    return {
        key: value for key, value in result.inputs.items() if key not in _IGNORED_SCENARIO_KEYS
    } | {
        "--load": (manifest.command and manifest.command.load) or "1x",
        "--engine": manifest.engine,
        "--seed": manifest.seed,
        "--runs": manifest.runs,
        BUILD_INPUT: f"{manifest.versions['netsim']} {(manifest.build or '')[:8]}".strip(),
    }


def _diff_values(
    a: Any, b: Any, path: PathTuple, renames: Renames
) -> Iterator[tuple[PathTuple, Any, Any]]:
    """Recursively find the keys whose values differ between two scenario fragments.

    Mappings and equally long lists of mappings are compared item by item. All other values are
    compared as a whole.
    """
    are_aligned_lists = isinstance(a, list) and isinstance(b, list) and len(a) == len(b)
    if isinstance(a, dict) and isinstance(b, dict):
        a = renames.align_keys(a, b)
        for key in a | b:
            yield from _diff_values(a.get(key), b.get(key), (*path, key), renames)
    elif are_aligned_lists and any(isinstance(item, dict) for item in a):
        for index, (old, new) in enumerate(zip(a, b, strict=True)):
            yield from _diff_values(old, new, (*path, index), renames)
    elif not are_equivalent(a, b, renames):
        yield path, a, b


def _to_yaml_line(value: Any) -> str | None:
    if value is None or isinstance(value, str):
        return value
    text = yaml.safe_dump(
        value, default_flow_style=True, width=10**6, sort_keys=False, allow_unicode=True
    )
    return text.removesuffix("...\n").strip()
