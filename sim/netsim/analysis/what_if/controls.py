"""The settings that a what-if question can change, and how the text of each is read.

A control takes what the scenario takes for its key, but only one quantity within a fixed range or a
name from a fixed list. A question can therefore name no file, and cannot ask for a scenario that is
much larger than the original.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Literal

from netsim.core import units
from netsim.core.time_units import PS_PER_S
from netsim.core.units import UnitError, format_decimal, format_exact_duration
from netsim.network.drivers.overlay import is_encrypted
from netsim.scenario.instance_types import load_machine_catalog
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.load_factor import compute_load_factor_for_rate
from netsim.scenario.overrides import parse_load_option
from netsim.scenario.problems import ScenarioError, format_key_path
from netsim.scenario.schema.ipvs import IPVS_SCHEDULERS
from netsim.scenario.schema.lifecycle import Healthcheck
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec
from netsim.scenario.schema.work import UNLIMITED_WORKERS
from netsim.scenario.yaml_tree import parse_yaml

ControlKind = Literal[
    "load",
    "count",
    "cores",
    "machine",
    "replicas",
    "cpus",
    "workers",
    "cpu",
    "order",
    "check_interval",
    "start_period",
    "port_mode",
    "encrypted",
    "nic",
    "uplink",
    "spines",
    "scheduler",
]
#: The load can be divided or multiplied by up to this factor. The page's slider has the same range.
MAX_LOAD_FACTOR = 32
#: Node and replica counts can grow by this factor, or up to `MIN_COUNT_LIMIT` if that is more.
MAX_COUNT_FACTOR, MIN_COUNT_LIMIT = 4, 50
MAX_CORES, MAX_SPINES = 256, 16
MAX_CPU_TIME_PS = 10 * PS_PER_S
MIN_CHECK_INTERVAL_PS, MAX_CHECK_TIME_PS = PS_PER_S // 2, 600 * PS_PER_S
MIN_LINK_BPS, MAX_LINK_BPS = 10**6, 800 * 10**9
#: This text, like an empty one, removes a limit or a health check.
NONE = "none"

#: Checks a value from YAML, and returns it in the scenario's notation. It raises `UnitError`.
Normalizer = Callable[[Any], str]


@dataclass(frozen=True)
class Control:
    """A setting that a what-if question can change.

    Attributes:
        kind: What the setting means. `cpus` is the CPU limit of a task, and `cpu` the mean CPU time
            per request. `check_interval` and `start_period` belong to the health check.
        subject: The node group, service or network that it belongs to. Empty for the load.
        path: The key path in the scenario, which also identifies the control.
        text: The value in the scenario. It is empty for no limit, no health check, no machine type,
            or ports with different modes.
        normalize: Checks a value, unless it has `choices`.
        choices: The allowed names, for a setting that is not a quantity.
        template: The YAML for the key, with `VALUE` in place of the new value.
        none_yaml: The YAML that removes the limit or the check, if there can be none.
        is_assumed: Whether netsim has guessed the value.
    """

    kind: ControlKind
    subject: str
    path: str
    text: str
    normalize: Normalizer = str
    choices: tuple[str, ...] = ()
    template: str = "VALUE"
    none_yaml: str = ""
    is_assumed: bool = False

    @property
    def section(self) -> str:
        """The top-level key of the scenario, such as `services`."""
        return str(parse_key_path(self.path)[0])

    def read(self, typed: str) -> str:
        """Return what a user has typed, in the form of `text`.

        Raises:
            UnitError: The setting cannot take it.
        """
        typed = typed.strip()
        if self.choices:
            if typed not in self.choices:
                raise UnitError("BAD_VALUE", "one of the listed values")
            return typed
        if self.none_yaml and typed.lower() in ("", NONE):
            return ""
        value: object = typed
        with suppress(ScenarioError):  # Its message would speak of YAML, and not of the setting.
            value = parse_yaml(typed, self.path, []).to_python()
        try:
            return self.normalize(value)
        except UnitError as error:
            if re.search(r"\d,\d", typed):
                error.help = "write a point before decimals, and nothing between thousands"
            raise

    def to_yaml(self, text: str) -> str:
        """Return the YAML that gives the setting a result of `read`."""
        return self.template.replace("VALUE", text) if text else self.none_yaml


def _normalize_integer(low: int, high: int, value: Any) -> str:
    return str(units.parse_integer(value, low=low, high=high))


def _normalize_cpus(value: Any) -> str:
    return format_decimal(units.parse_number(value, low=0.01, high=MAX_CORES), 9)


def _normalize_duration(low_ps: int, high_ps: int, value: Any) -> str:
    duration_ps = units.parse_duration(value)
    if not low_ps <= duration_ps <= high_ps:
        low, high = map(format_exact_duration, (low_ps, high_ps))
        raise UnitError("OUT_OF_RANGE", f"a duration from {low} to {high}")
    return format_exact_duration(duration_ps)


def _format_bit_rate(rate_bps: int) -> str:
    unit = "Gbit" if rate_bps >= units.BIT_RATE_UNITS["Gbit"] else "Mbit"
    return f"{format_decimal(rate_bps / units.BIT_RATE_UNITS[unit], 12)}{unit}"


def _normalize_bit_rate(low_bps: int, high_bps: int, value: Any) -> str:
    rate_bps = units.parse_bit_rate(value)
    if not low_bps <= rate_bps <= high_bps:
        low, high = map(_format_bit_rate, (low_bps, high_bps))
        raise UnitError("OUT_OF_RANGE", f"a bit rate from {low} to {high}")
    return _format_bit_rate(rate_bps)


def _normalize_load(rps: float | None, value: Any) -> str:
    """Read a load as `--load` does, but require a unit: 300 could be a rate or a factor."""
    load = parse_load_option(value) if isinstance(value, str) else None
    if load is None or (load[1] and not rps):
        examples = "a rate such as 120/s, or a factor" if rps else "a factor"
        raise UnitError("UNIT", f"{examples} such as 2x")
    factor, new_rps = load
    if rps and new_rps:
        factor = new_rps / rps
    if not 1 / MAX_LOAD_FACTOR <= factor <= MAX_LOAD_FACTOR:
        limits = f"from 1/{MAX_LOAD_FACTOR} to {MAX_LOAD_FACTOR} times"
        raise UnitError("OUT_OF_RANGE", f"{limits} the load in the file")
    return f"{format_decimal(factor * rps, 6)}/s" if rps else f"{format_decimal(factor, 6)}x"


def _control_count(kind: ControlKind, subject: str, path: str, count: int, low: int) -> Control:
    high = max(MIN_COUNT_LIMIT, MAX_COUNT_FACTOR * count)
    high = {"cores": MAX_CORES, "spines": MAX_SPINES}.get(kind, high)
    normalize = partial(_normalize_integer, low, max(high, count))
    return Control(kind, subject, path, str(count), normalize)


def _control_duration(
    kind: ControlKind, subject: str, path: str, duration_ps: int, bounds_ps: Sequence[int]
) -> Control:
    bounds_ps = duration_ps, *bounds_ps
    normalize = partial(_normalize_duration, min(bounds_ps), max(bounds_ps))
    return Control(kind, subject, path, format_exact_duration(duration_ps), normalize)


def _control_bit_rate(kind: ControlKind, subject: str, path: str, rate_bps: int) -> Control:
    bounds_bps = min(MIN_LINK_BPS, rate_bps), max(MAX_LINK_BPS, rate_bps)
    normalize = partial(_normalize_bit_rate, *bounds_bps)
    return Control(kind, subject, path, _format_bit_rate(rate_bps), normalize)


def find_total_rps(scenario: Scenario) -> float | None:
    """Return the rate that `--load` would replace, or None if the load is a number of users."""
    with suppress(ScenarioError):
        return 1 / compute_load_factor_for_rate(scenario, 1)
    return None


def list_controls(scenario: Scenario) -> dict[str, Control]:
    """Return the settings that a user can change on the page of `netsim serve`, by path.

    The load comes first, then the settings of node groups, services and networks.
    """
    guesses = [each.path for each in scenario.assumptions if not each.is_given]
    assumed = {format_key_path(path[:length]) for path in guesses for length in (3, 4)}
    if scenario.is_load_assumed:
        assumed.add("load")
    return {x.path: replace(x, is_assumed=x.path in assumed) for x in _iter_controls(scenario)}


def _iter_controls(scenario: Scenario) -> Iterator[Control]:
    if scenario.load:
        normalize = partial(_normalize_load, find_total_rps(scenario))
        yield Control("load", "", "load", normalize("1x"), normalize)
    machines = tuple(load_machine_catalog())
    for name, group in scenario.nodes.items():
        path = f"nodes.{name}"
        yield _control_count("count", name, f"{path}.count", group.count, 1)
        yield _control_count("cores", name, f"{path}.cores", group.cores, 1)
        yield Control("machine", name, f"{path}.machine", group.machine or "", choices=machines)
        yield _control_bit_rate("nic", name, f"{path}.nic.rate", group.nic.rate)
    if racks := scenario.fabric.leaf_spine:
        path = "fabric.leaf_spine"
        yield _control_count("spines", "the racks", f"{path}.spines", racks.spines, 1)
        yield _control_bit_rate("uplink", "the racks", f"{path}.uplink", racks.uplink)
    for name, service in scenario.services.items():
        yield from _iter_service_controls(name, service)
        yield from _iter_deployment_controls(name, service)
    for name, network in scenario.networks.items():
        if network.driver == "overlay":
            path = f"networks.{name}.encrypted"
            text = str(is_encrypted(network)).lower()
            yield Control("encrypted", name, path, text, choices=("false", "true"))


def _iter_service_controls(name: str, service: ServiceSpec) -> Iterator[Control]:
    path = f"services.{name}"
    work = service.work
    if not service.is_global and service.autoscale is None:
        yield _control_count("replicas", name, f"{path}.replicas", service.replicas, 0)
    cpus = service.resources.limits.cpus
    text = format_decimal(cpus, 9) if cpus else ""
    key = f"{path}.resources.limits.cpus"
    yield Control("cpus", name, key, text, _normalize_cpus, none_yaml="null")
    text = str(work.workers) if work.workers < UNLIMITED_WORKERS else ""
    normalize = partial(_normalize_integer, 1, UNLIMITED_WORKERS)
    key = f"{path}.work.workers"
    yield Control("workers", name, key, text, normalize, none_yaml=str(UNLIMITED_WORKERS))
    template = {
        "constant": "VALUE",
        "exponential": "{exponential: {mean: VALUE}}",
        "lognormal": f"{{lognormal: {{mean: VALUE, cv: {work.cpu.cv:g}}}}}",
    }.get(work.cpu.kind)
    if template and not service.routes:
        mean_ps = round(work.cpu.mean)
        cpu = _control_duration("cpu", name, f"{path}.work.cpu", mean_ps, (0, MAX_CPU_TIME_PS))
        yield replace(cpu, template=template)


def _iter_deployment_controls(name: str, service: ServiceSpec) -> Iterator[Control]:
    path = f"services.{name}"
    if not service.is_job:
        order = service.update_config.order
        orders = ("stop-first", "start-first")
        yield Control("order", name, f"{path}.update_config.order", order, choices=orders)
        check = service.healthcheck or Healthcheck.defaults()
        bounds_ps = MIN_CHECK_INTERVAL_PS, MAX_CHECK_TIME_PS
        key = f"{path}.healthcheck.interval"
        interval = _control_duration("check_interval", name, key, check.interval, bounds_ps)
        text = interval.text if service.enabled_healthcheck else ""
        yield replace(interval, text=text, none_yaml="null")
        key = f"{path}.healthcheck.start_period"
        bounds_ps = 0, MAX_CHECK_TIME_PS
        yield _control_duration("start_period", name, key, check.start_period, bounds_ps)
    if service.endpoint_mode == "vip":
        scheduler = service.ipvs.scheduler
        names = tuple(dict.fromkeys((*IPVS_SCHEDULERS, scheduler)))
        yield Control("scheduler", name, f"{path}.ipvs.scheduler", scheduler, choices=names)
    if modes := {port.mode for port in service.ports}:
        mode = modes.pop() if len(modes) == 1 else ""
        yield Control("port_mode", name, f"{path}.ports", mode, choices=("ingress", "host"))
