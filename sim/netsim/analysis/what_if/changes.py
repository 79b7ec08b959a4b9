"""Turns what a user has typed into overrides, and those into a patch of the user's files."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import NamedTuple

from netsim.analysis.inputs.loading import InputFiles, load
from netsim.analysis.recommend.change import join_changes
from netsim.analysis.recommend.patch import Patcher, convert_overrides_to_changes
from netsim.analysis.what_if.controls import Control, find_total_rps, list_controls
from netsim.core.errors import NetsimError
from netsim.core.file_patch import FilePatch
from netsim.core.units import UnitError, format_decimal
from netsim.core.yaml_edit import parse_spans
from netsim.scenario.overrides import Overrides, parse_load_option
from netsim.scenario.problems import PathTuple, Problem, ScenarioError, format_key_path
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec

#: These node group keys take precedence over a machine type, so choosing a type removes them.
_KEYS_SET_BY_MACHINE = ("cores", "cpu_baseline", "cpu_model", "memory", "nic", "price")
#: The places at which a workload can have a constant rate.
_KEYS_BELOW_RATE = ((), ("poisson",), ("constant",), ("lognormal", "rate"))


class InvalidChangeError(NetsimError):
    """A question names something that the scenario does not have."""


def build_overrides(scenario: Scenario, typed: Mapping[str, str]) -> Overrides:
    """Return the overrides that give a scenario's controls new values.

    Args:
        scenario: The scenario to change.
        typed: The texts by the `path` of their control. One that repeats a given value is left out,
            and so is one whose control has gone since the file was edited.

    Raises:
        ScenarioError: A control cannot take its text. Each problem has the control's path.
    """
    controls = list_controls(scenario)
    texts = _read_texts(controls, typed)
    new_machines = {x.subject for x in controls.values() if _is_new_machine(x, texts)}
    overrides = Overrides()
    values: dict[str, str] = {}
    for path, text in texts.items():
        control = controls[path]
        is_hardware = control.kind in ("cores", "nic") and control.subject in new_machines
        if text == control.text and not (control.is_assumed or is_hardware):
            continue
        if control.kind == "load":
            factor, rps = parse_load_option(text) or (1.0, None)
            overrides = Overrides(load=factor, load_rps=rps)
        elif control.kind == "port_mode":
            values |= _set_port_mode(scenario, control.subject, text)
        else:
            values[path] = control.to_yaml(text)
        for key in _list_superseded_keys(scenario, control):
            values.setdefault(key, "null")
    for nic in (f"nodes.{name}.nic" for name in scenario.nodes):
        if nic in values and f"{nic}.rate" in values:  # A new machine type has removed the old NIC.
            values[nic] = _format_mapping({"rate": values.pop(f"{nic}.rate")})
    for name, service in scenario.services.items():
        values.update(_merge_healthcheck_changes(f"services.{name}.healthcheck", service, values))
    return overrides.with_values(values)


def _is_new_machine(control: Control, texts: Mapping[str, str]) -> bool:
    return control.kind == "machine" and texts.get(control.path, control.text) != control.text


def _read_texts(controls: Mapping[str, Control], typed: Mapping[str, str]) -> dict[str, str]:
    texts = {}
    problems = []
    for path, text in typed.items():
        control = controls.get(path)
        if control is None:
            continue
        is_left_open = control.is_assumed or (control.choices and not control.text)
        if is_left_open and not text.strip():
            continue
        try:
            texts[path] = control.read(text)
        except UnitError as error:
            problems.append(Problem(path, 0, 0, error.code, path, str(error), error.help))
    if problems:
        raise ScenarioError(problems)
    return texts


def _list_superseded_keys(scenario: Scenario, control: Control) -> list[str]:
    """Return the keys in the file that would take precedence over a new value of a control."""
    paths: list[PathTuple] = []
    if control.kind == "machine":
        paths = [("nodes", control.subject, key) for key in _KEYS_SET_BY_MACHINE]
    elif control.kind == "encrypted":
        paths = [("networks", control.subject, "options", "encrypted")]
    return [format_key_path(path) for path in paths if scenario.get_input_at(path) is not None]


def find_control_of_problem(problem: Problem, typed: Mapping[str, str]) -> str | None:
    """Return the path of the changed control that has caused a problem, if one has for certain."""
    if problem.file == "load" or problem.file.startswith("--load"):
        return "load"
    keys = [problem.file.removeprefix("--set "), problem.path]
    if problem.code == "NO_SUITABLE_NODE":  # It names the service, and none of its keys.
        keys += [f"{problem.path}.ports", f"{problem.path}.replicas"]
    parts = [f"{key}.".replace("[", ".") for key in keys]
    changed = (path for path in typed if path != "load")
    return next((x for x in changed if any(part.startswith(f"{x}.") for part in parts)), None)


def compute_load_factor(scenario: Scenario, overrides: Overrides) -> float:
    """Return by how much overrides multiply the load of a scenario."""
    rps = find_total_rps(scenario)
    return overrides.load_rps / rps if overrides.load_rps and rps else overrides.load


class Edits(NamedTuple):
    """The patch for some overrides.

    Attributes:
        patch: The edits of the files.
        manual_keys: The keys that it cannot change.
        checks_without_command: The services of a stack to which it adds only a check's timings.
    """

    patch: FilePatch
    manual_keys: list[str]
    checks_without_command: list[str]


def edit_files(files: InputFiles, original: Scenario, overrides: Overrides) -> Edits:
    """Return the edits with which the files of `original` would need no overrides."""
    factor = compute_load_factor(original, overrides)
    is_scaled = factor != 1 or overrides.load_rps is not None
    rates = _scale_workloads(original, factor) if is_scaled else {}
    written = replace(overrides, load=1.0, load_rps=None).with_values(rates)
    changed = load(files, written)
    changes = convert_overrides_to_changes(changed, overrides.set)
    if rates:  # Each change costs a reload, and a part of the load would be wrong.
        changes.append(join_changes(convert_overrides_to_changes(changed, rates)))
    patcher = Patcher(original, must_deploy=False)
    without_command = []
    for name in original.services:
        path = f"services.{name}.healthcheck"
        added = [each for each in patcher.edit(changes).manual if path in each.cli_overrides]
        if added:  # No command is known. With timings alone, Docker runs that of the image.
            timings = parse_spans(added[0].cli_overrides[path]).list_children()
            texts = {f"{path}.{key}": node.source for key, node in timings.items()}
            changes.remove(added[0])
            changes += convert_overrides_to_changes(changed, texts)
        is_enabled_again = overrides.set.get(f"{path}.disable") == "false"
        if (added or is_enabled_again) and patcher.edits_stack(changes):
            without_command.append(name)
    manual = [key for each in patcher.edit(changes).manual for key in each.cli_overrides]
    if is_scaled and not rates:
        manual.append("load")
    return Edits(patcher.build_patch(changes), manual, without_command)


def _scale_workloads(scenario: Scenario, factor: float) -> dict[str, str]:
    """Return the overrides that multiply each workload, or none if one is not a plain number."""
    values = {}
    for name, workload in scenario.workloads.items():
        if workload.rate:
            paths = [("load", name, "rate", *keys) for keys in _KEYS_BELOW_RATE]
            plain = [path for path in paths if isinstance(scenario.get_input_at(path), str)]
            if not plain or workload.rate.points[1:]:
                return {}
            rate = format_decimal(workload.rate.peak_per_s * factor, 6)
            values[format_key_path(plain[0])] = f"{rate}/s"
        elif key := next((x for x in ("sessions", "users") if getattr(workload, x)), None):
            values[f"load.{name}.{key}"] = str(max(1, round(getattr(workload, key) * factor)))
        else:
            return {}
    return values


def _set_port_mode(scenario: Scenario, service: str, mode: str) -> Iterator[tuple[str, str]]:
    """Yield the overrides that publish all ports of a service in the given mode."""
    for index, port in enumerate(scenario.services[service].ports):
        path = f"services.{service}.ports[{index}]"
        if port.mode == mode:
            continue
        if isinstance(scenario.get_input_at(("services", service, "ports", index)), dict):
            yield f"{path}.mode", mode
        else:  # The short syntax has no mode.
            yield path, _format_mapping(port.model_dump(exclude_defaults=True) | {"mode": mode})


def _merge_healthcheck_changes(
    path: str, service: ServiceSpec, texts: dict[str, str]
) -> dict[str, str]:
    """Take the changes to a health check out of `texts`, and return the overrides for them.

    The interval decides whether there is a check. Without one, the start period has no meaning.
    """
    keys = [key for key in ("interval", "start_period") if f"{path}.{key}" in texts]
    changes = {key: texts.pop(f"{path}.{key}") for key in keys}
    was_enabled = service.enabled_healthcheck is not None
    interval = changes.get("interval")
    if interval == "null" or not (interval or was_enabled):
        return {f"{path}.disable": "true"} if was_enabled else {}
    if service.healthcheck is None:
        return {path: _format_mapping(changes)}
    if not was_enabled:  # This comes first, because a check that is off has no timings.
        changes = {"disable": "false"} | changes
    return {f"{path}.{key}": text for key, text in changes.items()}


def _format_mapping(values: Mapping[str, object]) -> str:
    return "{" + ", ".join(f"{key}: {value}" for key, value in values.items()) + "}"
