"""The machine types that `netsim plan --cheapest` chooses from."""

from __future__ import annotations

import os
from typing import NamedTuple

from pydantic import TypeAdapter, ValidationError

from netsim.analysis.recommend.change import ScenarioChange
from netsim.core.errors import EngineError
from netsim.core.messages import Message, message
from netsim.core.prices import Price
from netsim.core.units import format_memory
from netsim.scenario.file_scope import COMMAND_LINE
from netsim.scenario.instance_types import (
    find_orderable_type,
    get_architecture,
    get_provider_mtu_bytes,
    load_machine_catalog,
)
from netsim.scenario.problems import Problem, ScenarioError, format_key_path, suggest_valid_names
from netsim.scenario.schema.nodes import NodeGroup
from netsim.scenario.schema.root import Scenario
from netsim.scenario.text_files import read_text
from netsim.scenario.validation.schema_errors import translate_schema_errors
from netsim.scenario.yaml_tree import parse_yaml

#: The node group keys that a machine type replaces, apart from `nic`.
MACHINE_KEYS = ("machine", "cores", "cpu_baseline", "cpu_model", "memory", "price")
#: The keys that describe a provider's network.
_PROVIDER_KEYS = {
    "nic": ("mtu", "inbound_rate", "flow_rate"),
    "resolver": ("qps",),
    "firewall": ("idle_timeout", "reopens", "connections", "internet_pps"),
    "public": ("rate", "mtu", "idle_timeout"),
}
DEFAULT_CURRENCY = "USD"


class MachineType(NamedTuple):
    """A machine that can be rented. `spec` is a node group with only its hardware set.

    `change` puts a group on it with `--set`. Without one, `apply_to` replaces the group's hardware.
    """

    name: str
    spec: NodeGroup
    price: Price | None
    change: ScenarioChange | None = None

    def apply_to(self, scenario: Scenario, group: str) -> Scenario:
        """Return a copy of the scenario in which a node group runs on this machine type.

        It moves to the type's provider, but keeps its own values for that network, such as the MTU.
        A type without a provider stays in today's network.
        """
        if self.change:
            return self.change.apply_to(scenario)
        old = scenario.nodes[group]
        nic = self.spec.nic
        nic_values = {key: getattr(nic, key) for key in ("burst", *nic.model_fields_set)}
        if nic.mtu == get_provider_mtu_bytes(self.spec.machine):
            del nic_values["mtu"]
        values = {key: getattr(self.spec, key) for key in MACHINE_KEYS}
        usual = NodeGroup.model_validate({"machine": old.machine})
        provided = self.spec if self.spec.machine else usual
        for name, keys in _PROVIDER_KEYS.items():
            own, before, after = (getattr(each, name) for each in (old, usual, provided))
            given = (key for key in keys if getattr(own, key) == getattr(before, key))
            moved = {x: getattr(after, x) for x in given if getattr(after, x) != getattr(own, x)}
            values[name] = own.model_copy(update=moved)
        new = old.model_copy(update=values | {"nic": values["nic"].model_copy(update=nic_values)})
        return scenario.model_copy(update={"nodes": {**scenario.nodes, group: new}})

    def describe_change(self, scenario: Scenario, group: str) -> ScenarioChange:
        """Return `apply_to` as a change of the files. A user's own type is spelled out."""
        spec = self.spec
        own = (key for key in MACHINE_KEYS if scenario.get_input_at(("nodes", group, key)))
        texts = dict.fromkeys(own, "null")
        if spec.machine:
            texts["machine"] = spec.machine
        listed = NodeGroup.model_validate({"machine": spec.machine})
        if spec.cores != listed.cores:
            texts["cores"] = str(spec.cores)
        if spec.memory and spec.memory != listed.memory:
            texts["memory"] = format_memory(spec.memory)
        if spec.price and spec.price != listed.price:
            texts["price"] = f"{spec.price.per_h!r} {spec.price.currency or ''}/h"
        new = self.apply_to(scenario, group).nodes[group]
        old = scenario.nodes[group].machine
        return ScenarioChange(
            {("nodes", group, key): getattr(new, key) for key in (*MACHINE_KEYS, "nic")},
            {format_key_path(("nodes", group, key)): text for key, text in texts.items()},
            (message("change.machine", group=group, old=old, new=self.name, cores=spec.cores),),
        )


def load_machine_types(
    catalog: str | os.PathLike[str] | None, group: NodeGroup
) -> tuple[list[MachineType], list[Message]]:
    """Return the machine types that have a price, and notes on which types were left out.

    Args:
        catalog: A provider in the built-in catalog, such as "hetzner", or the path of a file. None
            selects the provider of the group's machine or, without one, all types that are priced
            in the group's currency. Built-in types must have the group's CPU architecture.
        group: The node group to find a machine type for.

    Raises:
        EngineError: The catalog does not exist, has no prices, or mixes currencies.
        ScenarioError: The file is invalid.
    """
    # Images for one architecture do not run on another.
    arch = get_architecture(find_orderable_type(group.machine or ""))
    current = {
        name: NodeGroup.model_validate({"machine": name})
        for name in load_machine_catalog()
        if find_orderable_type(name) == name and get_architecture(name) == arch
    }
    providers = sorted({_parse_provider(name) for name, spec in current.items() if spec.price})
    provider = _parse_provider(group.machine or "")
    if catalog is None and provider in providers:
        catalog = provider
    notes = []
    if catalog is None:
        currency = DEFAULT_CURRENCY
        if group.price and group.price.currency:
            currency = group.price.currency
        specs = {n: s for n, s in current.items() if s.price and s.price.currency == currency}
        notes.append(message("analysis.one_currency", currency=currency, providers=providers))
    elif catalog in providers:
        specs = {name: spec for name, spec in current.items() if name.startswith(f"{catalog}/")}
    elif os.path.exists(catalog):
        specs = _read_catalog_file(os.fspath(catalog))
    else:
        raise EngineError(
            f'--catalog "{catalog}" is neither a file nor one of {", ".join(providers)}'
        )
    types = [MachineType(name, spec, spec.price) for name, spec in specs.items() if spec.price]
    if not types:
        raise EngineError('no machine type has a price: pass a --catalog whose types have "price"')
    currencies = {spec.price.currency or "none" for spec in specs.values() if spec.price}
    if len(currencies) > 1:
        raise EngineError(
            f"the catalog mixes currencies ({', '.join(sorted(currencies))}): convert its prices "
            "to one currency"
        )
    if unpriced := [name for name, spec in specs.items() if not spec.price]:
        notes.append(message("analysis.unpriced_machines", machines=unpriced))
    return types, notes


def _read_catalog_file(file: str) -> dict[str, NodeGroup]:
    problems: list[Problem] = []
    tree = parse_yaml(read_text(file, COMMAND_LINE), file, problems)
    keys = (*MACHINE_KEYS, "nic")
    try:
        specs = TypeAdapter(dict[str, NodeGroup]).validate_python(tree.to_python())
    except ValidationError as error:
        specs = {}
        problems = problems + translate_schema_errors(tree, error)
    for path, _ in tree.find_all("*", "*"):
        if path[1] not in keys:
            text = f'unknown key "{path[1]}"'
            help = suggest_valid_names(path[1], keys, "keys")
            problem = tree.create_problem(path, "UNKNOWN_KEY", text, help, of_key=True)
            problems = [each for each in problems if each.path != problem.path] + [problem]
    for name, spec in specs.items():
        if "cores" not in spec.model_fields_set:
            text, help = 'the required key "cores" is missing', 'add "cores" or "machine"'
            problems.append(tree.create_problem((name,), "MISSING", text, help))
    if problems:
        raise ScenarioError(sorted(problems, key=lambda each: (each.line, each.col)))
    return specs


def _parse_provider(machine: str) -> str:
    """Return the first part of a machine's name, which has the form `PROVIDER/TYPE`."""
    return machine.partition("/")[0]
