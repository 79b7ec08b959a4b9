"""Generates the reference of the Python API from its signatures and docstrings.

Usage, from the root of the repository: `python -m tools.record pages`
"""

from __future__ import annotations

import inspect
import re
import textwrap
from collections.abc import Iterator
from functools import cached_property
from operator import attrgetter
from typing import Any, NamedTuple

import netsim.api.simulation.views
import netsim.network.devices.counters
import netsim.network.plugins
import netsim.testing

INTRO = """\
<!-- Generated from the docstrings by `python -m tools.record pages`. Do not edit. -->

# Python API

Import each name from the package in its heading. For an introduction, see
[Use netsim from Python](python.md)."""


class Section(NamedTuple):
    """A heading, its text, and the names below `netsim` that it documents."""

    title: str
    text: str
    names: str


SECTIONS = (
    Section(
        "Functions",
        "",
        "load check trace run load_result fix plan sweep compare compare_options import_stack",
    ),
    Section(
        "Simulations",
        "See [Add your own SimPy processes](python.md#add-simpy-processes).",
        "Simulation api.simulation.views.WorkloadView api.simulation.views.LatencyHistogram "
        "api.simulation.views.ServiceView api.simulation.views.QueueView "
        "api.simulation.views.RunningTask api.simulation.simulation.Response",
    ),
    Section(
        "Options", "", "Execution Stopping SearchOptions Sensitivity ProgressCallbacks Overrides"
    ),
    Section(
        "Scenarios",
        "The attributes of a scenario are the keys in the [scenario reference](scenario.md). "
        "Durations are integers in picoseconds.",
        "Scenario",
    ),
    Section(
        "Results",
        "The [result reference](result.md) describes their stored fields.",
        "Result CheckReport Trace Fix Plan Sweep Comparison OptionComparison",
    ),
    Section(
        "Devices",
        "In a simulation, each device has live counters.",
        "network.devices.counters network.devices.Host network.devices.Cpu network.devices.Nic "
        "network.devices.Bridge network.devices.VxlanTunnel network.devices.IpsecTunnel "
        "network.devices.VpnTunnel network.devices.Nat network.devices.Ipvs "
        "network.devices.Switch network.devices.counters.LinkCounters",
    ),
    Section(
        "Exceptions",
        "",
        "NetsimError ScenarioError Problem ModelError UnreachableError EngineError ResultError "
        "MissingExtraError",
    ),
    Section(
        "Plug-in interface",
        "See [Write a plug-in](python.md#write-a-plug-in).",
        "network.plugins.Driver network.plugins.DriverProblem network.plugins.Device "
        "network.plugins.Tunnel testing.DriverContract testing.installed testing.SchedulerHarness",
    ),
)
_TUNNEL = "tx_packets tx_bytes rx_packets rx_bytes"
#: The classes of which only these members are public.
PUBLIC_MEMBERS = {
    "Overrides": "",
    "Scenario": "",
    "DriverContract": "",
    "Host": "cpu bridges vxlan ipsec vpn nat ipvs",
    "Nic": "tx_bytes tx_packets tx_drops queue_delay_s rx_bytes rx_packets rx_drops",
    "Bridge": "packets bytes",
    "VxlanTunnel": _TUNNEL,
    "IpsecTunnel": _TUNNEL,
    "VpnTunnel": _TUNNEL,
    "Nat": "snat_packets dnat_packets translated_packets conntrack_entries",
    "Ipvs": "packets bytes scheduled_connections active_connections",
    "Switch": "read_port",
}
INTERNAL_MEMBERS = ("model_config", "wrap", "with_tables")
_SECTION_PATTERN = re.compile(r"^([A-Z][\w ]+):\n((?:(?: {4}.*)?\n)+)", re.MULTILINE)


def _format_section(match: re.Match[str]) -> str:
    title, body = match[1], textwrap.dedent(match[2]).strip()
    if title in ("Args", "Attributes", "Raises"):
        body = re.sub(r"^([\w*., ]+?):\s", r"- `\1`: ", re.sub(r"\n +", " ", body), flags=re.M)
    elif title not in ("Returns", "Yields", "Note"):
        body = f"```text\n{body}\n```"
    return f"*{title}:*\n\n{body}\n\n"


def _format_docstring(value: object) -> str:
    """Return a Google-style docstring as Markdown."""
    text = _SECTION_PATTERN.sub(_format_section, (inspect.getdoc(value) or "") + "\n")
    return re.sub(r"(?<=\n\n)>>> (?:.+\n)+(?!```)(?=\n|\Z)", r"```text\n\g<0>```\n", text).strip()


class _Source(str):
    """Text that a signature shows without quotation marks."""

    __slots__ = ()
    __repr__ = str.__str__


def _format_signature(name: str, function: Any) -> str:
    signature = inspect.signature(function)
    parameters = []
    for each in signature.parameters.values():
        if each.name in ("self", "cls"):
            continue
        annotation = _Source(each.annotation) if isinstance(each.annotation, str) else each.empty
        is_plain = isinstance(each.default, str | int | float | tuple | None)
        default = each.default if is_plain or each.default is each.empty else _Source("...")
        parameters.append(each.replace(annotation=annotation, default=default))
    returned = signature.return_annotation
    suffix = f" -> {returned}" if isinstance(returned, str) and returned != "None" else ""
    text = f"{name}{inspect.Signature(parameters)}{suffix}"
    return "```text\n" + textwrap.fill(text, 100, subsequent_indent="    ") + "\n```"


def _iter_members(cls: type) -> Iterator[str]:
    own = [base for base in cls.__mro__ if base.__module__.startswith("netsim.")]
    names = dict.fromkeys(name for base in own for name in vars(base) if name[0] != "_")
    public = PUBLIC_MEMBERS.get(cls.__name__, " ".join(names)).split()
    for name in public:
        member = inspect.getattr_static(cls, name, None)
        is_method = inspect.isfunction(member) or isinstance(member, classmethod | staticmethod)
        is_property = isinstance(member, property | cached_property)
        if name in INTERNAL_MEMBERS or not (is_method or is_property):
            continue
        yield f"#### `{cls.__name__}.{name}`"
        if is_method:
            yield _format_signature(name, getattr(cls, name))
        yield _format_docstring(getattr(cls, name))


def _iter_entry(name: str) -> Iterator[str]:
    value = attrgetter(name)(netsim)
    if not inspect.ismodule(value):
        yield f"### `netsim.{name}`"
    if inspect.isfunction(value):
        yield _format_signature(value.__name__, value)
    constructor = vars(value).get("__init__")
    # The constructors that libraries generate differ between their releases.
    has_own_constructor = inspect.isfunction(constructor) and constructor.__doc__
    if has_own_constructor:
        yield _format_signature(value.__name__, constructor)
    yield _format_docstring(value)
    if has_own_constructor:
        yield _format_docstring(constructor)
    if inspect.isclass(value):
        yield from _iter_members(value)


def render_page() -> str:
    """Return the Markdown of the page."""
    blocks = [INTRO]
    for section in SECTIONS:
        blocks += f"## {section.title}", section.text
        for name in section.names.split():
            blocks += _iter_entry(name)
    return "\n\n".join(filter(None, blocks)) + "\n"


if __name__ == "__main__":
    print(render_page(), end="")
