"""The network options that `compare --try` knows, as changes to a scenario's input."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from netsim.analysis.capacity.host_network import plan_host_network
from netsim.analysis.experiment.new_values import format_overrides
from netsim.analysis.recommend.proposals.network import list_host_mode_changes
from netsim.core.errors import EngineError
from netsim.core.formatting import join_with_conjunction
from netsim.core.messages import Message, message
from netsim.network.drivers.base import MTU_OPTION
from netsim.network.model.entities import Model
from netsim.scenario.key_paths import split_assignment
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import PathTuple

#: The changes of an option, or why there are none.
Plan = Overrides | Message


def plan_option(text: str, model: Model) -> Plan:
    """Return what an option such as `mtu=9000` or `PATH=VALUE` changes.

    Raises:
        EngineError: There is no such option.
    """
    name, equals, value = split_assignment(text)
    if text in _PLAIN_OPTIONS:
        return _PLAIN_OPTIONS[text](model)
    if name == "mtu" and value.isdecimal():
        return _plan_mtu(model, int(value))
    if name == "scheduler" and value:
        return _plan_scheduler(model, value)
    if equals and name not in ("", "mtu", "scheduler", *_PLAIN_OPTIONS):
        return Overrides({name: value})
    valid = join_with_conjunction([*_PLAIN_OPTIONS, "mtu=N", "scheduler=NAME", "PATH=VALUE"], "or")
    raise EngineError(f"--try {text}: the option must be {valid}")


def _set(values: Mapping[PathTuple, Any], reason: Message) -> Plan:
    return Overrides(format_overrides(values)) if values else reason


def _list_overlays(model: Model) -> list[str]:
    used = {name for task in model.tasks.values() for name in task.networks}
    used |= {model.ingress_network for port in model.ports if port.mode == "ingress"}
    return [x for x, each in model.networks.items() if x in used and each.spec.driver == "overlay"]


def _change_networks(model: Model, keys_by_network: Mapping[str, Mapping[str, Any]]) -> Overrides:
    """Set keys of networks. One that Docker creates by itself has to be declared first."""
    changed: dict[PathTuple, Any] = {}
    added: dict[PathTuple, Any] = {}
    for name, keys in keys_by_network.items():
        if name not in model.scenario.networks:
            added["networks", name] = {"ingress": name == model.ingress_network, **keys}
        else:
            changed |= {("networks", name, key): value for key, value in keys.items()}
    return Overrides(format_overrides(changed), format_overrides(added))


def _plan_encryption(model: Model) -> Plan:
    overlays = _list_overlays(model)
    keys: dict[str, dict[str, Any]] = {}
    path_bytes = min(node.nic.mtu - node.vpn_header_bytes for node in model.nodes.values())
    for name in overlays:
        spec, driver = model.networks[name].spec, model.networks[name].driver
        if spec.encrypted:
            continue
        keys[name] = {"encrypted": True}
        # The larger packets must still fit, and only recreating a network changes its MTU.
        outer_bytes = driver.underlay_mtu(spec, path_bytes) or path_bytes
        if spec.mtu or path_bytes < outer_bytes:
            keys[name]["mtu"] = _fit_mtu(model, name, min(outer_bytes, path_bytes), encrypted=True)
    if not overlays:
        return message("option.no_overlay")
    return _change_networks(model, keys) if keys else message("option.already_encrypted")


def _fit_mtu(model: Model, name: str, outer_bytes: int, **settings: bool) -> int:
    """Return the MTU that Docker gives an overlay's containers, for one between the nodes."""
    network = model.networks[name]
    update = {"mtu": None, "options": {MTU_OPTION: outer_bytes}, **settings}
    return network.driver.mtu(network.spec.model_copy(update=update), outer_bytes)


def _plan_mtu(model: Model, mtu_bytes: int) -> Plan:
    """Give the NICs an MTU, and each network the largest that fits in it."""
    outer_bytes = mtu_bytes - max(node.vpn_header_bytes for node in model.nodes.values())
    keys = {x: {"mtu": _fit_mtu(model, x, outer_bytes)} for x in _list_overlays(model)}
    for name, spec in model.scenario.networks.items():
        if spec.driver == "bridge":
            keys[name] = {"mtu": mtu_bytes}
    return _change_networks(model, keys).with_values({"nodes.*.nic.mtu": str(mtu_bytes)})


def _plan_host_mode(model: Model) -> Plan:
    if not any(port.mode == "ingress" for port in model.ports):
        return message("option.no_mesh")
    changes = list_host_mode_changes(model)
    values = {path: text for change in changes for path, text in change.cli_overrides.items()}
    return Overrides(values) if values else message("option.not_on_entry_nodes")


def _plan_host_network(model: Model) -> Plan:
    plans = (plan_host_network(model, name) for name in model.scenario.load)
    return _set(
        {path: value for plan in plans for path, value in plan.items()},
        message("option.no_host_network"),
    )


def _list_vip_services(model: Model) -> list[str]:
    called = {name for edge in model.graph.edges for name in edge.callees}
    services = model.scenario.services
    return [name for name, x in services.items() if name in called and x.endpoint_mode == "vip"]


def list_balanced_services(model: Model) -> list[str]:
    """Return the services with several tasks that other tasks call through a VIP."""
    edges = (edge for edge in model.graph.edges if edge.source in model.scenario.endpoints)
    called = {name for edge in edges for name in edge.callees}
    balanced = []
    for name in _list_vip_services(model):
        tasks = model.tasks_of(name)
        drivers = (model.networks[each].driver for task in tasks for each in task.networks)
        if name in called and len(tasks) > 1 and any(x.has_load_balancer for x in drivers):
            balanced.append(name)
    return balanced


def _plan_dnsrr(model: Model) -> Plan:
    meshed = {port.endpoint for port in model.ports if port.mode == "ingress"}
    names = [name for name in _list_vip_services(model) if name not in meshed]
    return _set(
        {("services", name, "endpoint_mode"): "dnsrr" for name in names}, message("option.no_dnsrr")
    )


def _plan_scheduler(model: Model, scheduler: str) -> Plan:
    names = _list_vip_services(model)
    values: dict[PathTuple, Any] = {("services", x, "ipvs", "scheduler"): scheduler for x in names}
    return _set(values, message("option.no_vip"))


def _plan_macvlan(model: Model) -> Plan:
    """Make the overlays and bridges macvlans. They have no VIPs, and cannot encrypt."""
    names = [
        name
        for name, spec in model.scenario.networks.items()
        if spec.driver in ("overlay", "bridge") and not (spec.ingress or spec.encrypted)
    ]
    keys = {"driver": "macvlan", "parent": next(iter(model.nodes.values())).nic.name}
    values: dict[PathTuple, Any] = {("networks", x, key): keys[key] for x in names for key in keys}
    return _set(values, message("option.no_macvlan"))


_PLAIN_OPTIONS: dict[str, Callable[[Model], Plan]] = {
    "encrypted": _plan_encryption,
    "host-mode": _plan_host_mode,
    "host-network": _plan_host_network,
    "dnsrr": _plan_dnsrr,
    "macvlan": _plan_macvlan,
}
