"""A change to a scenario that can be simulated and then recommended."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from netsim.core.messages import Message, message
from netsim.network.limits.cpu_limits import find_smallest_node
from netsim.network.model.entities import Model
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.replace import replace_values
from netsim.scenario.safety import (
    can_add_copies,
    can_move,
    is_assumed_service,
    is_data_store,
    is_singleton,
)
from netsim.scenario.schema.root import Scenario

_KEYS_THAT_CHANGE_THE_PRICE = (("cores",), ("memory",), ("nic", "rate"), ("nic", "burst"))


class ScenarioChange(NamedTuple):
    """New values for one or more scenario keys.

    Attributes:
        values_by_key_path: The new values as the scenario model stores them, by key path.
        cli_overrides: The same values as text for `--set`, by dotted key path.
        instructions: Instructions that describe the change to the user.
        notes: Reasons for the change, and caveats.
        uses_idle_capacity: Whether the change only puts tasks to work that already run.
    """

    values_by_key_path: Mapping[PathTuple, Any]
    cli_overrides: Mapping[str, str]
    instructions: tuple[Message, ...]
    notes: tuple[Message, ...] = ()
    uses_idle_capacity: bool = False

    @classmethod
    def from_keys_and_value(
        cls,
        paths: list[PathTuple],
        value: Any,
        step: Message,
        yaml_value: str | None = None,
        note: Message | None = None,
    ) -> ScenarioChange:
        """Create a change that gives all of `paths` the same value.

        Args:
            paths: The key paths to change.
            value: The new value as the scenario model stores it.
            step: The instruction for the user.
            yaml_value: The value as `--set` takes it. Defaults to `str(value)`.
            note: A reason or caveat.
        """
        overrides = {format_key_path(path): yaml_value or str(value) for path in paths}
        return cls(dict.fromkeys(paths, value), overrides, (step,), (note,) if note else ())

    @property
    def title(self) -> Message:
        """A single message that tells the user every step of this change."""
        return (
            message("change.all", steps=self.instructions)
            if self.instructions[1:]
            else self.instructions[0]
        )

    def apply_to(self, scenario: Scenario) -> Scenario:
        """Return a copy of the scenario with the new values.

        A node group loses its price if its cores, memory or NIC rate change, because the price
        was for the old hardware.
        """
        unknown_prices = {
            (*path[:2], "price"): None
            for path in self.values_by_key_path
            if path[0] == "nodes" and path[2:4] in _KEYS_THAT_CHANGE_THE_PRICE
        }
        return replace_values(scenario, {**self.values_by_key_path, **unknown_prices})

    def is_allowed(self, scenario: Scenario) -> bool:
        """Return False if this could lose data, repeat work, or alter an assumed service."""
        return all(
            _is_service_change_safe(scenario, str(path[1]), path[2:], value)
            for path, value in self.values_by_key_path.items()
            if path[0] == "services"
        )

    def combine(self, other: ScenarioChange) -> ScenarioChange:
        """Return a new change that applies both this change and `other`.

        If both set the same scenario key, the value from `other` is used.
        """
        is_superseded = self.values_by_key_path.keys() <= other.values_by_key_path.keys()
        return ScenarioChange(
            {**self.values_by_key_path, **other.values_by_key_path},
            {**self.cli_overrides, **other.cli_overrides},
            tuple(map(self._restate_from_original_value, other.instructions))
            if is_superseded
            else self.instructions + other.instructions,
            tuple(dict.fromkeys(self.notes + other.notes)),
        )

    def _restate_from_original_value(self, step: Message) -> Message:
        """Return the instruction `step`, corrected to start from the value in the user's scenario.

        If this change says "from 2 to 4" and `step` says "from 4 to 8" about the same kind of
        setting, the result says "from 2 to 8". Any other instruction is returned unchanged.
        """
        first, *others = self.instructions or (step,)
        if others or first.code != step.code or "old" not in first.params:
            return step
        return step.model_copy(update={"params": step.params | {"old": first.params["old"]}})


def _is_service_change_safe(scenario: Scenario, name: str, key: PathTuple, value: Any) -> bool:
    if is_assumed_service(name):
        return False
    if value == "start-first" and any(p.mode == "host" for p in scenario.services[name].ports):
        return False  # The old task holds the port, so the new one would wait or change nodes.
    if key[:1] in (("replicas",), ("mode",), ("autoscale",)) or value == "start-first":
        return can_add_copies(scenario, name)
    if key == ("work", "threads"):
        return not (is_singleton(scenario, name) or is_data_store(scenario, name))
    return key[:1] != ("placement",) or can_move(scenario, name)


def change_replicas(service: str, old: int, new: int) -> ScenarioChange:
    """Return the change that scales a service from `old` to `new` replicas."""
    step = message("change.replicas", service=service, old=old, new=new)
    return ScenarioChange.from_keys_and_value([("services", service, "replicas")], new, step)


def get_process_setting(scenario: Scenario, name: str) -> str | None:
    """Return the program's setting for its number of workers, if each of them is a process."""
    work = scenario.endpoints[name].work
    has_threads = work.threads is not None and work.threads < work.workers
    return None if has_threads else identify_endpoint(scenario, name).facts.get("process_setting")


def change_workers(scenario: Scenario, name: str, new: int) -> ScenarioChange:
    """Return the change that gives each task of a service or container `new` workers."""
    old, setting = scenario.endpoints[name].work.workers, get_process_setting(scenario, name)
    step = message("change.workers", service=name, old=old, new=new, process_setting=setting)
    path = (*scenario.get_endpoint_path(name), "work", "workers")
    notes = (message("change.processes_need_memory", service=name),) if setting else ()
    return ScenarioChange.from_keys_and_value([path], new, step)._replace(notes=notes)


def change_node_count(group: str, old: int, new: int) -> ScenarioChange:
    """Return the change that grows a node group from `old` to `new` nodes."""
    step = message("change.nodes", group=group, old=old, new=new)
    return ScenarioChange.from_keys_and_value([("nodes", group, "count")], new, step)


def propose_cpu_limits(model: Model, service: str, *sizes: float) -> Iterator[ScenarioChange]:
    """Yield a change for each size, in CPUs, to which a service's CPU limit can be raised.

    Each size is capped at the CPUs of the service's smallest node, because Docker rejects more.
    """
    path = ("services", service, "resources", "limits", "cpus")
    old = model.scenario.services[service].resources.limits.cpus
    if old and (node := find_smallest_node(model, service)):
        for new in sorted({min(size, float(node.cores)) for size in sizes}):
            if new > old:
                step = message("change.cpu_limit", service=service, old=old, new=new)
                yield ScenarioChange.from_keys_and_value([path], new, step, f'"{new:g}"')


def change_memory_limit(service: str, old_bytes: int, new_bytes: int) -> ScenarioChange:
    """Return the change that raises a service's memory limit. `--set` gets it in whole MiB."""
    path = ("services", service, "resources", "limits", "memory")
    step = message("change.memory_limit", service=service, old_bytes=old_bytes, new_bytes=new_bytes)
    text = f"{math.ceil(new_bytes / 2**20)}MiB"
    return ScenarioChange.from_keys_and_value([path], new_bytes, step, text)


def round_up_to_odd(managers: int) -> int:
    """Round a number of swarm managers up to the next odd number.

    An even number of managers tolerates no more failures than the odd number below it.
    """
    return managers + (managers + 1) % 2
