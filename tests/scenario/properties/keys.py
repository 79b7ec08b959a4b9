"""Lists the keys of the scenario schema at their places in the samples, and runs the samples."""

from __future__ import annotations

import copy
import json
from collections.abc import Iterator, Mapping
from functools import cache, reduce
from operator import getitem
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.scenario import Scenario
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.introspection import find_schema_model_at_path
from netsim.scenario.schema.types import SchemaModel
from netsim.simulation.run import SimulationRun

#: Requests that never finish would keep a run going for an hour.
MAX_SIMULATED_PS = 4 * 10**12
SAMPLES = yaml.safe_load(Path(__file__).with_name("samples.yaml").read_text(encoding="utf-8"))


class Key(NamedTuple):
    """A key that a mapping in a sample accepts."""

    sample: str
    path: PathTuple
    model: type[SchemaModel]
    is_written: bool

    @property
    def name(self) -> str:
        return f"{self.model.__name__}.{self.path[-1]}"

    @property
    def schema(self) -> dict[str, Any]:
        return get_properties(self.model)[self.path[-1]]

    def __str__(self) -> str:
        return f"{self.sample}:{format_key_path(self.path)}"


def iter_forms(schema: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield a JSON Schema and all its alternatives."""
    yield schema
    for form in schema.get("anyOf", ()):
        yield from iter_forms(form)


@cache
def get_properties(model: type[SchemaModel]) -> dict[Any, Any]:
    schema = model.model_json_schema()
    schema = schema.get("$defs", {}).get(model.__name__, schema)
    return next(form["properties"] for form in iter_forms(schema) if "properties" in form)


def iter_keys(sample: str, path: PathTuple = ()) -> Iterator[Key]:
    """Yield the written and the omitted keys of all mappings in a sample."""
    value = reduce(getitem, path, SAMPLES[sample])
    if isinstance(value, dict) and (model := find_schema_model_at_path(path)):
        for key in model.get_fields_by_key():
            yield Key(sample, (*path, key), model, key in value)
    if isinstance(value, dict | list):
        for child in value if isinstance(value, dict) else range(len(value)):
            yield from iter_keys(sample, (*path, child))


def load_sample(sample: str, values: Mapping[PathTuple, Any]) -> Scenario:
    """Load a sample with some keys set to values in YAML notation."""
    document = {"netsim": 1, **copy.deepcopy(SAMPLES[sample])}
    for (*parent, key), value in values.items():
        reduce(getitem, parent, document)[key] = value
    return loads(json.dumps(document))


def run_sample(scenario: Scenario, engine: str = "fast") -> object:
    """Simulate one run, and return what must be equal for equal results."""
    run = SimulationRun(
        build_model(scenario),
        1,
        0,
        engine=engine,
        keep_requests=True,
        progress=lambda now_ps: now_ps > MAX_SIMULATED_PS - scenario.warmup_ps,
    )
    record = run.run()
    logs = [workload.log for workload in record.workloads.values()]
    requests = [
        [column.tolist() for column in (log.start_ps, log.finish_ps, log.outcome, log.attempts)]
        for log in logs
    ]
    counters = repr((dict(record.resources), record.accounts))
    return record.events, requests, record.failovers, record.timeline, counters
