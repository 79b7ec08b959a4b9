"""Writes a run of the failure matrix as `--set` options, so that a plain run can repeat it."""

from __future__ import annotations

import json
import math
from collections.abc import Iterator
from decimal import Decimal

import numpy as np
import yaml

from netsim.analysis.failure_matrix.observation import FailureCaseRun
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.metrics.recovery import get_fault_and_next_fault_times_ps
from netsim.results.schema.failure_matrix import TypicalRun
from netsim.scenario.problems import format_key_path
from netsim.scenario.schema.root import Scenario


def describe_typical_run(original: Scenario, model: Model, run: FailureCaseRun) -> TypicalRun:
    """Return a run's figures, and the overrides that turn the user's scenario into that run."""
    at_ps, _ = get_fault_and_next_fault_times_ps(run.record, 0)
    case = run.case
    if case.steps:
        steps = [{"at": _format_seconds(at_ps + ps), verb: node} for ps, verb, node in case.steps]
        events = _replace_events(original, "operations", steps)
    elif case.nodes:
        target = case.description.target if case.description.kind == "zone" else case.subject
        events = build_event_overrides(original, "crash", target, at_ps)
    else:
        events = build_event_overrides(original, "update", case.subject, at_ps)
    parts = 1  # A plain run cannot update only some tasks, so it needs time for all of them.
    if sampled := run.case.sampled_tasks:
        parts = math.ceil(len(model.services[run.case.subject]) / len(sampled))
    return TypicalRun(
        run=run.record.replication + 1,
        set={
            **dict(_list_steady_state_overrides(original, model.scenario)),
            **events,
            "warmup": _format_seconds(run.scenario.warmup_ps),
            "duration": _format_seconds(run.record.duration_ps * parts),
        },
        failed_requests=run.impact.failed_requests / run.simulated_fraction,
    )


def build_event_overrides(scenario: Scenario, verb: str, target: str, at_ps: int) -> dict[str, str]:
    """Return the overrides that make a `crash`, `drain` or `update` a scenario's only event."""
    argument = (
        {target: {"image": _describe_next_image(scenario, target)}} if verb == "update" else target
    )
    event = {"at": _format_seconds(at_ps), verb: argument}
    return _replace_events(scenario, "faults" if verb == "crash" else "operations", [event])


def _replace_events(scenario: Scenario, section: str, events: object) -> dict[str, str]:
    values = {key: "[]" for key in ("faults", "operations") if getattr(scenario, key)}
    return values | {section: _to_yaml(events)}


def _describe_next_image(scenario: Scenario, service: str) -> dict[str, object]:
    """Return an image with the same size and timings, which no node has pulled yet."""
    image = scenario.services[service].image
    written = (scenario.to_input_data() or {}).get("services", {}).get(service) or {}
    keys = dict(written["image"]) if isinstance(written.get("image"), dict) else {}
    for key in ("startup_time", "shutdown_time"):  # A preset may have set them.
        if getattr(image, key) != type(image).model_fields[key].default:
            keys[key] = _format_seconds(getattr(image, key))
    return keys | {"name": f"{image.name}-next"}


def _list_steady_state_overrides(original: Scenario, steady: Scenario) -> Iterator[tuple[str, str]]:
    """Yield the overrides for what `to_steady_state` and `remove_workloads` have changed."""
    for name, load in original.workloads.items():
        path = format_key_path(("load", name))
        if name not in steady.workloads:
            yield path, "null"
            continue
        if load.start:
            yield f"{path}.start", "0s"
        if (rate := load.rate) and rate != steady.workloads[name].rate:
            # `--load` is applied after the overrides.
            peak = np.format_float_positional(rate.peak_per_s / original.overrides.load, trim="-")
            form = {"rate": f"{peak}/s", "cv": rate.cv} if rate.kind == "lognormal" else f"{peak}/s"
            yield f"{path}.rate", _to_yaml({rate.kind: form})
    if steady.thresholds != original.thresholds:
        yield "thresholds", json.dumps(steady.thresholds)
    for name, service in original.services.items():
        if service.autoscale:
            yield format_key_path(("services", name, "autoscale")), "null"
            yield (
                format_key_path(("services", name, "replicas")),
                str(steady.services[name].replicas),
            )


def _to_yaml(value: object) -> str:
    return yaml.safe_dump(value, default_flow_style=True, sort_keys=False, width=math.inf).strip()


def _format_seconds(time_ps: int) -> str:
    return f"{Decimal(time_ps) / PS_PER_S:f}s"
