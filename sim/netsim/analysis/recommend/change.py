"""A change to a scenario that can be simulated and then recommended."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from functools import reduce
from typing import Any, NamedTuple, cast

import yaml

from netsim.analysis.capacity.bottlenecks.workers import (
    get_process_setting,
    scale_processes,
)
from netsim.analysis.experiment.new_values import KeyPathT, format_overrides, load_changed_values
from netsim.analysis.recommend.catalog import COSTS, ChangeKind, load_change_catalog
from netsim.core.messages import Message, message
from netsim.core.units import parse_memory
from netsim.importers.proxies.cures import ProxyCure
from netsim.network.build import build_model
from netsim.network.drivers.validation import NetworkDriverValidator
from netsim.network.limits.cpu_limits import find_smallest_node
from netsim.network.model.entities import Model
from netsim.network.model.ranking import can_host
from netsim.scenario.instance_types import find_orderable_type, list_family, load_machine_catalog
from netsim.scenario.key_paths import parse_key_path, split_last_key
from netsim.scenario.loader import override_input, parse_input
from netsim.scenario.overrides import to_yaml_text
from netsim.scenario.problems import PathTuple, ScenarioError, format_key_path
from netsim.scenario.process_pools import fit_pools_to_processes
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.replace import iter_values_along_key_path, replace_values
from netsim.scenario.safety import (
    can_add_copies,
    can_move,
    get_storage,
    is_assumed_service,
    is_data_store,
    is_singleton,
)
from netsim.scenario.schema.nodes import NodeGroup
from netsim.scenario.schema.root import Scenario
from netsim.scenario.software_presets import apply_connection_limits
from netsim.scenario.writing import format_flow_yaml

_PARAMS_WITH_OLD_VALUE = ("old", "old_s", "old_bytes", "old_bps")
_KEYS_THAT_CHANGE_THE_PRICE = (("cores",), ("memory",), ("nic", "rate"), ("nic", "burst"))


class ScenarioChange(NamedTuple):
    """New values for one or more scenario keys.

    Attributes:
        values_by_key_path: The new values as the scenario model stores them, by key path.
        cli_overrides: The same values as text for `--set`, by dotted key path.
        instructions: Instructions that describe the change to the user.
        notes: Reasons and caveats, apart from the side effects that the catalog lists.
        cli_additions: New entries as text for `--add`. Such a change can only be applied by loading
            the scenario again.
        parts: The changes that were combined into this one.
        label: The label of a service that makes this change in a stack file, if set to true.
        proxy_cures: The lines that make it in the configuration of known proxies.
    """

    values_by_key_path: Mapping[PathTuple, Any]
    cli_overrides: Mapping[str, str]
    instructions: tuple[Message, ...]
    notes: tuple[Message, ...] = ()
    cli_additions: Mapping[str, str] = {}
    parts: tuple[ScenarioChange, ...] = ()
    label: str = ""
    proxy_cures: tuple[ProxyCure, ...] = ()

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
        steps = tuple(dict.fromkeys(self.instructions))  # A caller can have several equal calls.
        return message("change.all", steps=steps) if steps[1:] else steps[0]

    @property
    def kinds(self) -> list[ChangeKind]:
        """The entry in the catalog for each instruction."""
        return [load_change_catalog()[step.code] for step in self.instructions]

    @property
    def cost(self) -> str:
        """The highest cost of any of its steps: free, resources or hardware."""
        return max((kind.cost for kind in self.kinds), key=COSTS.index)

    @property
    def is_manual(self) -> bool:
        """Whether a step needs more than an edit of a stack file or scenario."""
        return any(kind.manual for kind in self.kinds)

    def list_notes(self) -> tuple[Message, ...]:
        """Return the reasons for the change, followed by its side effects."""
        side_effects = (
            Message(code=code, params=step.params)
            for step, kind in zip(self.instructions, self.kinds, strict=True)
            for code in kind.side_effects
        )
        return tuple(dict.fromkeys((*self.notes, *side_effects)))

    def split(self) -> tuple[ScenarioChange, ...]:
        """Return the parts that can be applied on their own. The first one gets the notes."""
        if not self.parts or join_changes(self.parts).cli_overrides != self.cli_overrides:
            return (self,)
        first, *others = self.parts
        shared = (note for note in self.notes if all(note not in each.notes for each in others))
        return first._replace(notes=tuple(shared)), *others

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
        changed = replace_values(scenario, {**unknown_prices, **self.values_by_key_path})
        changed = override_input(changed, self.cli_overrides)
        if any("work" in path for path in self.values_by_key_path):
            changed = fit_pools_to_processes(changed)
        has_new_pool = any("connection" in path for path in self.values_by_key_path)
        return apply_connection_limits(changed) if has_new_pool else changed

    @property
    def adds_nodes(self) -> bool:
        """Whether it grows a node group."""
        return any(
            path[0] == "nodes" and path[2:] == ("count",) for path in self.values_by_key_path
        )

    @property
    def adds_workers(self) -> bool:
        """Whether it grows a group of workers. Managers may be added for their quorum."""
        return any(step.code == "change.nodes" for step in self.instructions)

    def expand_short_forms(self, scenario: Scenario) -> ScenarioChange:
        """Return the change with options that also work below a short form such as `retries: 2`."""
        overrides = dict[str, str]()
        sections = dict[str, dict[str, Any]]()
        for name, text in self.cli_overrides.items():
            parent, key = split_last_key(name)
            path = parse_key_path(parent)
            original = scenario.get_input_at(path)
            if original is None or isinstance(original, dict | list):
                overrides[name] = text
                continue
            *_, spec = iter_values_along_key_path(scenario, path)
            section = sections.setdefault(parent, dict(spec.expand_short_form(original)))
            section[key] = yaml.safe_load(text)
            overrides[parent] = format_flow_yaml(
                {k: x for k, x in section.items() if x is not None}
            )
        parts = tuple(each.expand_short_forms(scenario) for each in self.parts)
        return self._replace(cli_overrides=overrides, parts=parts)

    def is_valid(self, scenario: Scenario) -> bool:
        """Return False if netsim would refuse the scenario's input with these options."""
        if self.cli_additions:  # It is only ever applied by loading the input.
            return True
        try:
            changed = override_input(scenario, self.cli_overrides)
            return parse_input(changed, NetworkDriverValidator) is not None
        except ScenarioError:
            return False

    def is_allowed(self, scenario: Scenario) -> bool:
        """Return False if this could lose data, repeat work, or alter an assumed service."""
        if self.label and len(self.instructions) == 1:
            return True  # The label is on the user's own service.
        scaled = (str(path[3]) for path in self.values_by_key_path if path[2:3] == ("scale",))
        return all(can_scale(scenario, name) for name in scaled) and all(
            _is_service_change_safe(scenario, str(path[1]), path[2:], value)
            for path, value in self.values_by_key_path.items()
            if path[0] == "services"
        )

    def combine(self, other: ScenarioChange) -> ScenarioChange:
        """Return a new change that applies both this change and `other`.

        If both set the same scenario key, the value from `other` is used.
        """
        own_parts = self.parts
        if not own_parts and self.instructions:
            own_parts = (self,)
        parts = add_change(own_parts, other)
        return ScenarioChange(
            {**self.values_by_key_path, **other.values_by_key_path},
            {**self.cli_overrides, **other.cli_overrides},
            tuple(step for part in parts for step in part.instructions),
            tuple(dict.fromkeys(self.notes + other.notes)),
            {**self.cli_additions, **other.cli_additions},
            parts,
            self.label or other.label,
            tuple(cure for part in parts for cure in part.proxy_cures),
        )


def propose_settings(
    scenario: Scenario, values: Mapping[KeyPathT, Any], step: Message
) -> Iterator[ScenarioChange]:
    """Yield the change that writes values in scenario notation, if it is valid and has an effect.

    The input is loaded with them, so the change includes whatever the presets derive from them.
    """
    change = ScenarioChange({}, format_overrides(values), (step,)).expand_short_forms(scenario)
    if changed := load_changed_values(scenario, change.cli_overrides):
        yield change._replace(values_by_key_path=changed)


def add_change(
    changes: Sequence[ScenarioChange], new: ScenarioChange
) -> tuple[ScenarioChange, ...]:
    """Return `changes` followed by the parts of `new`, without those that it supersedes."""
    for part in new.split():
        kept = []
        for old in changes:
            keys = old.values_by_key_path.keys()
            if keys and keys <= part.values_by_key_path.keys():
                part = _restate(part, old)
            else:
                kept.append(old)
        changes = [*kept, part]
    return tuple(changes)


def _restate(new: ScenarioChange, old: ScenarioChange) -> ScenarioChange:
    """Make a change "from 4 to 8" that supersedes one "from 2 to 4" say "from 2 to 8"."""
    # The first instruction of a change is about its first key.
    is_same_setting = next(iter(new.values_by_key_path)) == next(iter(old.values_by_key_path))
    if not (is_same_setting and new.instructions) or len(old.instructions) != 1:
        return new
    first, *others = new.instructions
    restated = first.inherit(old.instructions[0], _PARAMS_WITH_OLD_VALUE)
    return new._replace(instructions=(restated, *others))


def join_changes(changes: Sequence[ScenarioChange]) -> ScenarioChange:
    """Combine one or more changes into one."""
    return reduce(ScenarioChange.combine, changes)


def _is_service_change_safe(scenario: Scenario, name: str, key: PathTuple, value: Any) -> bool:
    if is_assumed_service(name):
        return False
    if value == "start-first" and any(p.mode == "host" for p in scenario.services[name].ports):
        return False  # The old task holds the port, so the new one would wait or change nodes.
    if (
        getattr(value, "mode", None) == "host"
        and scenario.services[name].update_config.order == "start-first"
    ):
        return False
    if key[:1] in (("replicas",), ("mode",), ("autoscale",)) or value == "start-first":
        return can_scale(scenario, name)
    if key == ("stop_grace_period",) and value < scenario.services[name].stop_grace_period:
        return get_storage(scenario, name) == "none"  # It may need the time to save its data.
    if key == ("work", "threads"):
        return not (is_singleton(scenario, name) or is_data_store(scenario, name))
    return key[:1] != ("placement",) or can_move(scenario, name)


def can_scale(scenario: Scenario, name: str) -> bool:
    """Return whether more copies of a service are safe. A name such as `db` rules them out."""
    is_suspect = identify_endpoint(scenario, name).is_stateful
    return can_add_copies(scenario, name) and not is_suspect


def change_replicas(service: str, old: int, new: int) -> ScenarioChange:
    """Return the change that scales a service from `old` to `new` replicas."""
    step = message("change.replicas", service=service, old=old, new=new)
    return ScenarioChange.from_keys_and_value([("services", service, "replicas")], new, step)


def list_scaled_counts(scenario: Scenario, service: str) -> list[tuple[PathTuple, int]]:
    """Return the key path and replicas of each operation that scales a service, in time order."""
    steps = sorted(enumerate(scenario.operations), key=lambda item: item[1].at)
    return [
        (("operations", index, "scale", service), step.scale[service])
        for index, step in steps
        if step.scale and service in step.scale
    ]


def change_workers(scenario: Scenario, name: str, new: int) -> ScenarioChange:
    """Return the change that gives each task of a service or container `new` workers."""
    old = scenario.endpoints[name].work.workers
    setting = get_process_setting(scenario, name)
    step = message("change.workers", service=name, old=old, new=new, process_setting=setting)
    path = (*scenario.get_endpoint_path(name), "work", "workers")
    change = ScenarioChange.from_keys_and_value([path], new, step)
    return add_memory_for_processes(scenario, name, change, new / old) if setting else change


def change_processes(scenario: Scenario, name: str, scale: float) -> ScenarioChange:
    """Return the change that multiplies a task's processes, and so its workers, by `scale`."""
    values = scale_processes(scenario, name, scale)
    threads = scenario.endpoints[name].work.threads or 1
    new = values[*scenario.get_endpoint_path(name), "work", "threads"]
    return ScenarioChange(
        values,
        {format_key_path(key): str(value) for key, value in values.items()},
        (message("change.processes", service=name, old=threads, new=new),),
    )


def add_memory_for_processes(
    scenario: Scenario, name: str, change: ScenarioChange, scale: float
) -> ScenarioChange:
    """Add a higher memory limit to a change that multiplies a task's processes by `scale`.

    The two cannot be split, because a simulation does not show the memory of a process.
    """
    change = change._replace(notes=(message("change.processes_need_memory", service=name),))
    service = scenario.services.get(name)
    if service and service.resources.limits.memory:
        old = service.resources.limits.memory
        change = change.combine(change_memory_limit(name, old, math.ceil(old * scale)))
    return change._replace(parts=())


def change_node_count(scenario: Scenario, group: str, new: int) -> ScenarioChange:
    """Return the change that grows a node group to `new` nodes."""
    spec = scenario.nodes[group]
    step = message("change.nodes", group=group, old=spec.count, new=new)
    if spec.role == "manager":
        old = sum(each.count for each in scenario.nodes.values() if each.role == "manager")
        step = message("change.managers", old=old, new=old + new - spec.count)
    values: dict[PathTuple, Any] = {("nodes", group, "count"): new}
    for key, labels in list_labels_of_grown_group(scenario, group, new).items():
        if labels != tuple(spec.label(key, index) for index in range(new)):
            values["nodes", group, "labels", key] = labels
    overrides = {format_key_path(path): to_yaml_text(value) for path, value in values.items()}
    return ScenarioChange(values, overrides, (step,))


def change_cores(
    scenario: Scenario, group: str, new: int, note: Message | None = None
) -> ScenarioChange:
    """Return the change that gives each node of a group `new` CPUs."""
    step = message("change.cores", group=group, old=scenario.nodes[group].cores, new=new)
    change = ScenarioChange.from_keys_and_value([("nodes", group, "cores")], new, step, note=note)
    return _remove_own_price(scenario, group, change, message("change.price_unknown", group=group))


def _remove_own_price(
    scenario: Scenario, group: str, change: ScenarioChange, note: Message
) -> ScenarioChange:
    """A file must not keep the price of the smaller nodes, and a note says that it is gone."""
    price = "nodes", group, "price"
    if not scenario.get_input_at(price):
        return change
    overrides = {**change.cli_overrides, format_key_path(price): "null"}
    return change._replace(cli_overrides=overrides, notes=(*change.notes, note))


def count_additions(change: ScenarioChange) -> int:
    """Return the workers or replicas that a change adds, if that is all it does."""
    step, *others = change.instructions
    if others or step.code not in ("change.nodes", "change.replicas", "change.spare_replicas"):
        return 0
    return cast("int", step.params["new"]) - cast("int", step.params["old"])


def scale_additions(change: ScenarioChange, scenario: Scenario, factor: float) -> ScenarioChange:
    """Return a change with at least this multiple of its `count_additions`."""
    if not (added := count_additions(change)):
        return change
    (step,) = change.instructions
    path = next(iter(change.values_by_key_path))
    new = cast("int", step.params["old"]) + math.ceil(round(factor * added, 9))
    if path[0] == "nodes":
        return change_node_count(scenario, str(path[1]), new)._replace(notes=change.notes)
    step = step.model_copy(update={"params": {**step.params, "new": new}})
    notes = tuple(note for note in change.notes if note.code != "change.autoscale_min")
    fewer = ScenarioChange.from_keys_and_value([path], new, step)._replace(notes=notes)
    return adapt_to_autoscalers(fewer, scenario)


def list_labels_of_grown_group(
    scenario: Scenario, group: str, count: int
) -> dict[str, tuple[str, ...]]:
    """Return the values of each label on the nodes of a group that has grown to `count` nodes.

    New nodes repeat the group's labels. The exception is a label that ties a single-replica service
    to one node, because it usually marks the node that holds the service's data. New nodes get
    the value `none` for it.
    """
    spec = scenario.nodes[group]
    pins = {
        constraint.casefold()
        for service in scenario.services.values()
        if service.replicas == 1 and not service.is_global
        for constraint in service.placement.constraints
    }
    labels = {}
    for key in spec.labels:
        values = [str(spec.label(key, index)) for index in range(count)]
        unique = {value for value, n in Counter(values[: spec.count]).items() if n == 1}
        pinned = {value for value in unique if f"node.labels.{key} == {value}".casefold() in pins}
        added = ("none" if value in pinned else value for value in values[spec.count :])
        labels[key] = (*values[: spec.count], *added)
    return labels


def is_pinned(scenario: Scenario, name: str) -> bool:
    """Return whether a service may run only on the node with one hostname."""
    constraints = scenario.services[name].placement.constraints if name in scenario.services else ()
    return any(each.startswith("node.hostname ==") for each in constraints)


def propose_more_nodes(
    scenario: Scenario, service: str, added: int = 1
) -> Iterator[ScenarioChange]:
    """Propose `added` more nodes, preferably workers, in a group on which a service can run."""
    groups = sorted(scenario.nodes, key=lambda name: scenario.nodes[name].role == "manager")
    if spec := scenario.services.get(service):
        nodes = build_model(scenario, audit=True).nodes.values()
        eligible = {node.group for node in nodes if can_host(node, spec)}
        groups = [name for name in groups if name in eligible]
    if not groups or is_pinned(scenario, service):
        return
    group = groups[0]
    count = scenario.nodes[group].count + added
    yield change_node_count(scenario, group, keep_managers_odd(scenario, group, count))


def propose_larger_machine(scenario: Scenario, group: str, cores: int) -> Iterator[ScenarioChange]:
    """Propose the smallest type of the group's machine family with `cores`, or else its largest.

    Other families have other CPUs. Nothing is proposed if the group overrides the hardware.
    """
    spec = scenario.nodes[group]
    catalog = load_machine_catalog()
    if spec.machine is None:
        return
    # The successor of a type that cannot be ordered may also have its size.
    least = spec.cores + (find_orderable_type(spec.machine) == spec.machine)
    family = {name: catalog[name] for name in list_family(spec.machine)}
    sizes = {
        name: each["cores"].value
        for name, each in family.items()
        if "memory" not in each or parse_memory(each["memory"].value) >= (spec.memory or 0)
        if each["cores"].value >= least
    }
    if name := min(sizes, key=lambda x: (sizes[x] < cores, abs(sizes[x] - cores)), default=None):
        old, new = (NodeGroup.model_validate({"machine": each}) for each in (spec.machine, name))
        changed = {key: value for key, value in new if value != getattr(old, key)}
        if all(getattr(spec, key) == getattr(old, key) for key in changed if key != "price"):
            step = message(
                "change.machine", group=group, old=spec.machine, new=name, cores=new.cores
            )
            change = ScenarioChange(
                {("nodes", group, key): value for key, value in changed.items()},
                {format_key_path(("nodes", group, "machine")): name},
                (step,),
            )
            yield _remove_own_price(
                scenario, group, change, message("change.list_price", group=group)
            )


def keep_managers_odd(scenario: Scenario, group: str, count: int) -> int:
    """Return `count`, or one more if that many nodes in a group make the managers even."""
    spec = scenario.nodes[group]
    others = sum(each.count for each in scenario.nodes.values() if each.role == "manager")
    others -= spec.count
    return round_up_to_odd(others + count) - others if spec.role == "manager" else count


def propose_cpu_limits(model: Model, service: str, *sizes: float) -> Iterator[ScenarioChange]:
    """Yield a change for each size, in CPUs, to which a service's CPU limit can be raised.

    Each size is capped at the CPUs of the service's smallest node, because Docker rejects more.
    """
    path = ("services", service, "resources", "limits", "cpus")
    old = model.scenario.services[service].resources.limits.cpus
    if not old:
        return
    node = find_smallest_node(model, service)
    if not node:
        return
    for new in sorted({min(size, float(node.cores)) for size in sizes}):
        if new > old:
            step = message("change.cpu_limit", service=service, old=old, new=new)
            yield ScenarioChange.from_keys_and_value([path], new, step, f'"{new:g}"')


def change_memory_limit(service: str, old_bytes: int, new_bytes: int) -> ScenarioChange:
    """Return the change that raises a service's memory limit, in whole MiB."""
    path = ("services", service, "resources", "limits", "memory")
    new_mib = math.ceil(new_bytes / 2**20)
    new_bytes = new_mib * 2**20
    step = message("change.memory_limit", service=service, old_bytes=old_bytes, new_bytes=new_bytes)
    return ScenarioChange.from_keys_and_value([path], new_bytes, step, f"{new_mib}MiB")


def round_up_to_odd(managers: int) -> int:
    """Round a number of swarm managers up to the next odd number.

    An even number of managers tolerates no more failures than the odd number below it.
    """
    return managers + (managers + 1) % 2


def adapt_to_autoscalers(change: ScenarioChange, scenario: Scenario) -> ScenarioChange:
    """Raise the limits of each autoscaler that would take back the replicas of a change."""
    change = change._replace(parts=tuple(adapt_to_autoscalers(x, scenario) for x in change.parts))
    for name, spec in scenario.services.items():
        new = change.values_by_key_path.get(("services", name, "replicas"))
        if not (spec.autoscale and new) or spec.autoscale.min >= new:
            continue
        keys = (key for key in ("min", "max") if getattr(spec.autoscale, key) < new)
        paths: list[PathTuple] = [("services", name, "autoscale", key) for key in keys]
        change = change._replace(
            values_by_key_path={**change.values_by_key_path, **dict.fromkeys(paths, new)},
            cli_overrides={
                **change.cli_overrides,
                **{format_key_path(x): str(new) for x in paths},
            },
            notes=(*change.notes, message("change.autoscale_min", service=name, new=new)),
        )
    return change
