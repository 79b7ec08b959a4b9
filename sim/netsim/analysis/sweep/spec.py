"""Reading and validation of sweep files."""

from __future__ import annotations

import json
import math
import os
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, NamedTuple

from netsim.analysis.inputs.loading import load
from netsim.analysis.sweep.axes import (
    MAX_SWEEP_POINTS,
    SAMPLING_DESIGNS,
    AxisError,
    SweepAxis,
    ValueListSweepAxis,
    generate_parameter_combinations,
    parse_axis,
)
from netsim.analysis.sweep.constraints import ConstraintError, SweepConstraint
from netsim.analysis.sweep.json_schema import build_sweep_schema
from netsim.analysis.sweep.result import OPTIONAL_MEASUREMENTS, VARIANT_PARAMETER
from netsim.results.schema.thresholds import Status
from netsim.scenario.file_scope import COMMAND_LINE, FileScope
from netsim.scenario.key_paths import select_override_path_problems
from netsim.scenario.named_files import check_named_files
from netsim.scenario.overrides import Overrides, parse_load_option, to_yaml_text
from netsim.scenario.problems import (
    PathTuple,
    Problem,
    ScenarioError,
    format_yaml_value,
    shorten_text,
    suggest_valid_names,
)
from netsim.scenario.text_files import raise_scenario_error, read_text
from netsim.scenario.version_text import is_version_path, keep_version_text
from netsim.scenario.yaml_tree import YamlNode, parse_yaml

#: A path that starts with this creates an entry, as `--add` does.
ADD_PREFIX = "+"
#: Stands in for the name of the file in the problems of a mapping.
_MAPPING_NAME = "<sweep>"
#: The JSON Schema of each key in the `sweep` section.
_SCHEMA_BY_KEY = build_sweep_schema()["properties"]["sweep"]["properties"]


class PointSettings(NamedTuple):
    """How one point is simulated.

    Attributes:
        seed: The seed, which all points share.
        runs: The number of runs, or None for as many as `netsim run` would choose.
        engine: The simulation engine.
        measure: The optional measurements. A threshold on the failure matrix turns that one on.
        until_decided: Whether `runs` is only a minimum; see `Stopping`.
        expected: The verdict that the results of other points imply.
    """

    seed: int
    runs: int | None
    engine: str
    measure: tuple[str, ...] = ()
    until_decided: bool = False
    expected: Status | None = None


@dataclass(frozen=True, slots=True)
class SweepSpec:
    """The content of a sweep file.

    Attributes:
        scenario: Path of the scenario file, or paths of the stack files.
        axes: The values of each varied path, and the names of the variants under "variant".
        design: "grid", "lhs" or "sobol".
        sample_count: Number of points to sample. A grid ignores it.
        seed: Random seed for sampling points. It does not affect the simulation.
        constraints: Conditions that every point must satisfy.
        runs: The minimum number of runs per point, or None for the scenario's setting.
        variants: The values that each named variant sets, by path, as YAML text.
        measure: The optional measurements: "max_load" and "failure_matrix".
    """

    scenario: list[Path]
    axes: dict[str, SweepAxis]
    design: str
    sample_count: int
    seed: int
    constraints: list[SweepConstraint]
    runs: int | None
    variants: dict[str, dict[str, str]]
    measure: tuple[str, ...]

    def list_parameter_combinations(self) -> list[dict[str, str]]:
        """Return the combinations of parameter values to simulate, filtered by the constraints."""
        axes = {path: axis for path, axis in self.axes.items() if path != VARIANT_PARAMETER}
        points = generate_parameter_combinations(axes, self.design, self.sample_count, self.seed)
        if self.variants:  # Variants are comparable only if they all get the same samples.
            points = [{VARIANT_PARAMETER: name} | p for name in self.variants for p in points]
        return [p for p in points if all(rule.is_satisfied_by(p) for rule in self.constraints)]


def read_sweep_file(path: str | os.PathLike[str]) -> SweepSpec:
    """Read and validate a sweep file and the scenario that it refers to.

    Raises:
        ScenarioError: Either file is invalid. The exception lists every problem.
    """
    file = os.fspath(path)
    problems: list[Problem] = []
    tree = keep_version_text(parse_yaml(read_text(file, COMMAND_LINE), file, problems))
    scope = FileScope(os.path.dirname(file))
    if refused := list(check_named_files(tree, scope, ("sweep", "scenario"))):
        raise ScenarioError([*problems, *refused])
    return _read_tree(tree, Path(file).parent, problems)


def read_sweep_mapping(settings: Mapping[str, object]) -> SweepSpec:
    """Validate a sweep that is given as Python values. Its paths are those of a command line.

    Raises:
        ScenarioError: The sweep or its scenario is invalid. The exception lists every problem.
    """
    document = settings if "sweep" in settings else {"sweep": settings}
    problems: list[Problem] = []
    try:
        text = json.dumps(document, default=_to_plain_value, ensure_ascii=False)
    except (TypeError, ValueError) as error:
        raise_scenario_error(_MAPPING_NAME, "WRONG_TYPE", str(error))
    tree = keep_version_text(parse_yaml(text, _MAPPING_NAME, problems))
    return _read_tree(tree, Path(), problems)


def _to_plain_value(value: Any) -> object:
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, Mapping):
        return dict(value)
    if hasattr(value, "tolist"):
        return value.tolist()
    if isinstance(value, range):
        return list(value[: MAX_SWEEP_POINTS + 1])
    raise TypeError(f"expected a string, number, list or mapping, got a {type(value).__name__}")


def _read_tree(tree: YamlNode, directory: Path, problems: list[Problem]) -> SweepSpec:
    file = tree.file
    spec = _SweepReader(tree, problems).read(directory)
    if spec is None or problems:
        raise ScenarioError(
            sorted(dict.fromkeys(problems), key=lambda p: (p.file != file, p.line, p.col))
        )
    return spec


class _SweepReader:
    """Converts the YAML tree of a sweep file and collects its problems with their positions."""

    def __init__(self, tree: YamlNode, problems: list[Problem]) -> None:
        self._tree, self._problems = tree, problems
        self._settings: dict[str, Any] = {}

    def read(self, directory: Path) -> SweepSpec | None:
        """Validate the sweep file and convert it to a `SweepSpec`.

        The scenario path in the file is relative to `directory`. Return None if the file has no
        `sweep` section or names no scenario.
        """
        root = self._tree.to_python()
        if not isinstance(root, dict) or not isinstance(root.get("sweep"), dict):
            help = "a sweep file has the form sweep: {scenario: FILE, vary: {PATH: VALUES}}"
            self._report_problem((), "MISSING", 'this file has no "sweep" section', help)
            return None
        for key in root.keys() - {"sweep"}:
            location = self._tree.get_position((key,), of_key=True)
            text = 'a sweep file has only the top-level key "sweep"'
            self._problems.append(Problem(*location, "UNKNOWN_KEY", shorten_text(key), text))
        self._settings = root["sweep"]
        for key in self._settings:
            if key not in _SCHEMA_BY_KEY:
                hint = suggest_valid_names(key, _SCHEMA_BY_KEY, "keys")
                text = f"unknown key {format_yaml_value(key)}"
                self._report_problem((key,), "UNKNOWN_KEY", text, hint, of_key=True)
        varied = self._read_axes()
        variants = self._read_variants(varied)
        names_axis = {VARIANT_PARAMETER: ValueListSweepAxis(tuple(variants))} if variants else {}
        axes = {**names_axis, **varied}
        design, sample_count = self._read_sampling_design(axes)
        measure = self._read_measurements()
        seed = self._read_integer("seed")
        runs = self._read_integer("runs")
        constraints = self._read_constraints(varied)
        given = self._settings.get("scenario")
        names = given if given and isinstance(given, list) else [given]
        if not all(isinstance(name, str) for name in names):
            self._report_problem(
                ("scenario",), "MISSING", "the path of a scenario file is required"
            )
            return None
        scenario = [directory / str(name) for name in names]
        self._check_scenario(scenario, varied, variants)
        seed = 1 if seed is None else seed
        return SweepSpec(
            scenario, axes, design, sample_count, seed, constraints, runs, variants, measure
        )

    def _report_problem(
        self,
        path: PathTuple,
        code: str,
        text: str,
        help: str | None = None,
        *,
        of_key: bool = False,
        column_offset: int = 0,
    ) -> None:
        """Record a validation problem at a key path within the file's `sweep` section."""
        problem = self._tree.create_problem(("sweep", *path), code, text, help, of_key=of_key)
        self._problems.append(replace(problem, col=problem.col + column_offset))

    def _read_integer(self, key: str) -> int | None:
        low, high = _SCHEMA_BY_KEY[key]["minimum"], _SCHEMA_BY_KEY[key]["maximum"]
        value = self._settings.get(key)
        if value is None or (type(value) is int and low <= value <= high):
            return value
        text = f"expected an integer from {low} to {high}, got {format_yaml_value(value)}"
        self._report_problem((key,), "OUT_OF_RANGE", text)
        return None

    def _read_axes(self) -> dict[str, SweepAxis]:
        varied = self._settings.get("vary")
        if varied is None and "variants" in self._settings:
            return {}
        if not isinstance(varied, dict) or not varied:
            text = f"expected scenario paths with their values, got {format_yaml_value(varied)}"
            help = "for example, vary: {services.web.replicas: [2, 4, 8]}"
            self._report_problem(("vary",), "WRONG_TYPE", text, help)
            return {}
        axes = {}
        for path, values in varied.items():
            try:
                if is_version_path(path) and isinstance(values, dict):
                    raise AxisError("versions cannot be a range", "list them, as in [29.9, 29.10]")
                axes[path] = parse_axis(values)
            except AxisError as error:
                self._report_problem(("vary", path), "BAD_VALUE", str(error), error.help)
        return axes

    def _read_variants(self, axes: dict[str, SweepAxis]) -> dict[str, dict[str, str]]:
        given = self._settings.get("variants", {})
        help = "for example, variants: {plain: {}, encrypted: {networks.shop.encrypted: true}}"
        if not isinstance(given, dict) or ("variants" in self._settings and not given):
            text = f"expected names with the values that they set, got {format_yaml_value(given)}"
            self._report_problem(("variants",), "WRONG_TYPE", text, help)
            return {}
        variants: dict[str, dict[str, str]] = {}
        for name, values in given.items():
            if not isinstance(values, dict | None):
                text = f"expected scenario paths with a value each, got {format_yaml_value(values)}"
                self._report_problem(("variants", name), "WRONG_TYPE", text, help)
                continue
            variants[name] = {path: to_yaml_text(value) for path, value in (values or {}).items()}
            for path in variants[name].keys() & axes.keys():
                text = 'this path is also under "vary", which would replace its value'
                where = ("variants", name, path)
                self._report_problem(where, "BAD_VALUE", text, "remove one of them", of_key=True)
        return variants

    def _read_measurements(self) -> tuple[str, ...]:
        given = self._settings.get("measure", [])
        names = given if isinstance(given, list) else [given]
        for name in names:
            if name not in OPTIONAL_MEASUREMENTS:
                text = f'expected "max_load" or "failure_matrix", got {format_yaml_value(name)}'
                self._report_problem(("measure",), "BAD_VALUE", text)
        return tuple(name for name in OPTIONAL_MEASUREMENTS if name in names)

    def _read_sampling_design(self, axes: dict[str, SweepAxis]) -> tuple[str, int]:
        """Return the sweep's sampling design (grid, lhs or sobol) and its number of samples."""
        design = self._settings.get("design", "grid")
        sample_count = self._read_integer("points")
        grid_size = math.prod(len(axis.list_grid_values()) for axis in axes.values())
        if design not in SAMPLING_DESIGNS:
            text = f'expected "grid", "lhs" or "sobol", got {format_yaml_value(design)}'
            self._report_problem(("design",), "BAD_VALUE", text)
        elif design != "grid" and "vary" not in self._settings:
            text = f'the {design} design samples the values under "vary", but there are none'
            self._report_problem(("design",), "BAD_VALUE", text, 'remove "design" and "points"')
        elif design != "grid" and self._settings.get("points") is None:
            help = 'add the number of points to sample, such as "points: 50"'
            self._report_problem((), "MISSING", f'the {design} design requires "points"', help)
        elif design == "grid" and "points" in self._settings:
            text = 'a grid simulates all combinations, so "points" has no effect'
            help = 'remove "points", or add "design: lhs"'
            self._report_problem(("points",), "BAD_VALUE", text, help, of_key=True)
        elif design == "grid" and grid_size > MAX_SWEEP_POINTS:
            text = f"the grid has {grid_size:,} points, but the maximum is {MAX_SWEEP_POINTS:,}"
            self._report_problem(
                ("vary",), "TOO_LARGE", text, 'sample it with "design: lhs" and "points"'
            )
        return str(design), sample_count or 0

    def _read_constraints(self, axes: dict[str, SweepAxis]) -> list[SweepConstraint]:
        where = self._settings.get("where", [])
        texts = [where] if isinstance(where, str) else where
        if not isinstance(texts, list) or not all(isinstance(text, str) for text in texts):
            text = f"expected a condition or a list of conditions, got {format_yaml_value(where)}"
            self._report_problem(("where",), "WRONG_TYPE", text)
            return []
        constraints = []
        for index, text in enumerate(texts):
            try:
                constraints.append(SweepConstraint(text, axes))
            except ConstraintError as error:
                path: PathTuple = ("where",) if isinstance(where, str) else ("where", index)
                self._report_problem(path, "BAD_VALUE", str(error), column_offset=error.column - 1)
        return constraints

    def _check_scenario(
        self, scenario: list[Path], axes: dict[str, SweepAxis], variants: dict[str, dict[str, str]]
    ) -> None:
        """Record a problem if the sweep's scenario is invalid or lacks a key to be varied."""
        try:
            load(scenario)
        except ScenarioError as error:
            self._problems += error.problems
            return
        first = {path: axis.get_value(0) for path, axis in axes.items()}
        for name, values in (variants or {"": {}}).items():
            try:
                load(scenario, apply_point(Overrides(), values | first))
            except ScenarioError as error:
                for problem in select_override_path_problems(error):
                    help = problem.help
                    if help:
                        help = help.replace("--add ", ADD_PREFIX).replace("--set ", "")
                    key = problem.path
                    if problem.file.startswith("--add"):
                        key = ADD_PREFIX + key
                    path = ("variants", name, key) if key in values else ("vary", key)
                    self._report_problem(path, problem.code, problem.message, help, of_key=True)


def apply_point(base: Overrides, values: Mapping[str, str]) -> Overrides:
    """Return some overrides with the values of a point. The path `load` also takes `--load`."""
    added = {k.removeprefix(ADD_PREFIX): v for k, v in values.items() if k.startswith(ADD_PREFIX)}
    base = replace(base, add={**base.add, **added}, from_file=(*base.from_file, *values, *added))
    values = {path: value for path, value in values.items() if not path.startswith(ADD_PREFIX)}
    if (scaling := parse_load_option(values.get("load", ""))) is None:
        return base.with_values(values)
    base = base.with_values({path: value for path, value in values.items() if path != "load"})
    return replace(base, load=base.load * scaling[0], load_rps=scaling[1] or base.load_rps)
