"""The scenario keys that the flow engine supports.

The engine refuses a scenario that sets a key which affects runs and is not listed in
`data/flow_engine_keys.yaml`, so a new key of the scenario language is never silently ignored.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from netsim.core.data_files import load_data_table
from netsim.scenario.engine_defects import load_engine_defects
from netsim.scenario.schema import lifecycle, work
from netsim.scenario.schema.effects import Effect
from netsim.scenario.schema.replica_sets import ReplicaSetSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.types import SchemaModel

#: These sections apply only to requests and operations, so their keys cannot affect a transfer.
IGNORED_SCENARIO_SECTIONS = (
    work.CallSpec,
    work.RouteSpec,
    ReplicaSetSpec,
    lifecycle.UpdateConfig,
    lifecycle.RestartPolicy,
)


def find_unsupported_scenario_setting(scenario: Scenario) -> str | None:
    """Find a setting that prevents the flow engine from running a scenario.

    Returns:
        The dotted path of the first such key, or None if the engine can run the scenario.
    """
    keys = list(_find_unsupported_setting_paths(scenario, ""))
    keys += [f"load.{name}.sessions" for name in scenario.sessions]
    if any(map(scenario.loses_traffic_by, load_engine_defects())):
        keys.append("nodes.*.engine")
    if scenario.has_task_changes:  # Without events, this means that tasks can run out of memory.
        keys.append("services.*.memory")
    return keys[0] if keys else None


def _find_unsupported_setting_paths(value: object, prefix: str) -> Iterator[str]:
    """Yield the paths of the scenario keys that are set but that the flow engine cannot model.

    `value` is the part of the scenario to search. `prefix` is its dotted path, with a trailing dot,
    or "" for the whole scenario.
    """
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from _find_unsupported_setting_paths(item, f"{prefix}{key}.")
    elif isinstance(value, list | tuple):
        yield from _find_unsupported_setting_paths(dict(enumerate(value)), prefix)
    elif isinstance(value, SchemaModel) and not isinstance(value, IGNORED_SCENARIO_SECTIONS):
        supported = load_data_table("flow_engine_keys.yaml").get(type(value).__name__, ())
        for name, field in type(value).model_fields.items():
            path = prefix + (field.alias or name)
            if name in supported:
                yield from _find_unsupported_setting_paths(getattr(value, name), f"{path}.")
            elif value.uses[name].effect is not Effect.NONE and not value.is_default(name):
                yield path
