"""Host profiles: what each stage costs on a kind of machine, read from a data file.

A profile names each value's unit, source and confidence. A profile of one's own may say ``base: stock``,
``tuned`` or ``zero`` (nothing costs anything) and give only what differs from it.
"""

from __future__ import annotations

import math
import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from importlib import resources

from netsim.core.data_files import load_data_table
from netsim.network.linux.sysctl import (
    SETTING_RANGES,
    VERSION_PATTERN,
    KernelVersion,
    change_kernel_version,
    load_default_settings,
    parse_kernel_version,
)
from netsim.scenario.problems import (
    Problem,
    ScenarioError,
    describe_mismatch,
    format_yaml_value,
    suggest,
)
from netsim.scenario.yaml_tree import YamlNode, parse_yaml, read_text

PS_PER_UNIT = {"ps": 1, "ns": 1000, "us": 10**6, "ms": 10**9, "s": 10**12}
FS_PER_PS = 1000
DEFAULT_QUANTUM_PS = 3 * PS_PER_UNIT["ms"]

BUILT_IN_PROFILES = ("stock", "tuned", "lab")
BASE_PROFILES = (*BUILT_IN_PROFILES, "zero")
#: Those that hold for the processors that ``data/generations.yaml`` calls 1; others were measured where they hold.
CPU_SCALED_PROFILES = ("stock", "tuned")
CONFIDENCE_LEVELS = ("high", "medium", "low")

_STAGE_TABLE = load_data_table("stages.yaml")
#: Every stage that has a cost in a profile, and what happens in it.
STAGE_DESCRIPTIONS: dict[str, str] = {name: row["what"] for name, row in _STAGE_TABLE.items()}
#: Stages that a profile without base need not name: stock's then hold.
OPTIONAL_STAGES = tuple(name for name, row in _STAGE_TABLE.items() if row.get("optional"))
#: Stages that stand beside others, whatever the network: after which, and whether only on virtual machines that share a card.
COMPANION_STAGES: dict[str, tuple[list[str], bool]] = {
    name: (row["after"], row.get("guests", False))
    for name, row in _STAGE_TABLE.items()
    if "after" in row
}


@dataclass(frozen=True, slots=True)
class StageCost:
    """``fixed_ps + per_packet_ps * packets + per_byte_fs * bytes / 1000`` (ps), and where that is from. In receive work it
    grows by ``per_core_ppt`` thousandths for each other core at receive work, and by ``chain_ps`` times the node's entries
    in a bucket of conntrack's table (`netsim.network.linux.contention`). ``cross_ppt``: by so many thousandths it grows where a flow's
    packets are received on another core than they are read on; ``poll_ps``: an interrupt, when the card raises one, or what else takes longer where the core was at something else before (another softirq, code and
    tables that are in no cache); ``held_ps``:
    what a sender pays more for the end of a write that TCP cuts in two (`netsim.network.linux.segmentation`)."""

    fixed_ps: int = 0
    per_packet_ps: int = 0
    per_byte_fs: int = 0
    source: str = ""
    confidence: str = "low"
    per_core_ppt: int = 0
    conntrack_chain_ps: int = 0
    cross_core_ppt: int = 0
    cold_start_ps: int = 0
    split_write_ps: int = 0

    @property
    def has_cost(self) -> bool:
        """Whether it costs anything."""
        return bool(self.fixed_ps or self.per_packet_ps or self.per_byte_fs)


@dataclass(frozen=True)
class HostProfile:
    """What stages cost on one kind of machine. ``quantum_ps``: time slice of a thread. ``kernel``: its version and
    what it is set to, by the names of ``data/sysctls.yaml``. ``speed``: of a core, beside those of the shipped profiles."""

    name: str
    description: str
    quantum_ps: int
    stages: Mapping[str, StageCost]
    kernel: Mapping[str, float] = field(default_factory=load_default_settings)
    speed: float = 1.0

    def cost(self, stage: str) -> StageCost:
        """The cost of a stage; raises ``KeyError`` for one that no profile has."""
        return self.stages[stage]


def load_profile(name: str, base_dir: str | os.PathLike[str] = ".") -> HostProfile:
    """The profile that ships as ``name``, or the YAML file ``name`` relative to ``base_dir``.

    Raises `ScenarioError` with every problem of the file.
    """
    if name in BUILT_IN_PROFILES:
        return _load_built_in(name)
    path = os.path.join(os.fspath(base_dir), name)
    if not name.endswith((".yaml", ".yml")) and "/" not in name and not os.path.exists(path):
        help = suggest(name, BUILT_IN_PROFILES, "profiles")
        raise ScenarioError(
            [
                Problem(
                    path,
                    0,
                    0,
                    "UNKNOWN_PROFILE",
                    "",
                    describe_mismatch("stock, tuned, lab or a YAML file", format_yaml_value(name)),
                    help,
                )
            ]
        )
    return _parse_profile(read_text(path), path)


@cache
def _load_built_in(name: str) -> HostProfile:
    text = resources.files("netsim").joinpath("data", "profiles", f"{name}.yaml").read_text("utf-8")
    return _parse_profile(text, f"{name}.yaml")


def zero_profile() -> HostProfile:
    """Nothing costs anything: what is left is links, queues and application work."""
    nothing = StageCost(source="by definition", confidence="high")
    return HostProfile(
        "zero",
        "Nothing costs anything",
        DEFAULT_QUANTUM_PS,
        dict.fromkeys(STAGE_DESCRIPTIONS, nothing),
    )


def _parse_profile(text: str, file: str) -> HostProfile:
    problems: list[Problem] = []
    reader = _ProfileParser(file, parse_yaml(text, file, problems), problems)
    profile = reader.profile()
    if problems:
        raise ScenarioError(problems)
    return profile


class _ProfileParser:
    """Turns the tree of a profile file into a profile; what is wrong goes to ``problems``."""

    def __init__(self, file: str, tree: YamlNode, problems: list[Problem]) -> None:
        self.file = file
        self.tree = tree
        self.problems = problems

    def wrong(
        self,
        path: tuple[str, ...],
        code: str,
        expected: str,
        found: object,
        help: str | None = None,
        of_key: bool = False,
    ) -> None:
        file, line, col = self.tree.place(path, of_key=of_key)
        self.problems.append(
            Problem(
                file,
                line,
                col,
                code,
                ".".join(path),
                describe_mismatch(expected, format_yaml_value(found)),
                help,
            )
        )

    def known(self, path: tuple[str, ...], keys: object, valid: tuple[str, ...]) -> bool:
        """Whether it is a mapping; unknown keys of it are problems."""
        if not isinstance(keys, dict):
            self.wrong(path, "WRONG_TYPE", "a mapping", keys)
            return False
        for key in keys:
            if key not in valid:
                self.wrong(
                    (*path, key),
                    "UNKNOWN_KEY",
                    "a known key",
                    key,
                    suggest(key, valid, "keys"),
                    True,
                )
        return True

    def profile(self) -> HostProfile:
        data = self.tree.plain()
        base = zero_profile()
        if not self.known((), data, ("name", "description", "base", "quantum", "kernel", "stages")):
            return base
        assert isinstance(data, dict)
        base_name = data.get("base")
        if base_name in BUILT_IN_PROFILES:
            base = _load_built_in(str(base_name))
        elif base_name not in (None, "zero"):
            help = suggest(base_name, BASE_PROFILES)
            self.wrong(
                ("base",), "BAD_VALUE", f"one of {', '.join(BASE_PROFILES)}", base_name, help
            )
        stages = dict(base.stages)
        given = data.get("stages", {})
        if self.known(("stages",), given, tuple(STAGE_DESCRIPTIONS)):
            for name, value in given.items():
                if name in STAGE_DESCRIPTIONS:
                    stages[name] = self.stage(name, value)
            missing = (
                [name for name in STAGE_DESCRIPTIONS if name not in given]
                if "base" not in data
                else []
            )
            stages |= {
                name: _load_built_in("stock").stages[name]
                for name in missing
                if name in OPTIONAL_STAGES
            }
            needed = [name for name in missing if name not in OPTIONAL_STAGES]
            if needed:
                help = "or say which profile it is based on, like base: stock"
                self.wrong(("stages",), "MISSING", f"the stage {needed[0]}", "nothing", help)
        quantum = base.quantum_ps
        if "quantum" in data:
            quantum = self.quantum(data["quantum"])
        default = os.path.splitext(os.path.basename(self.file))[0]
        name, text = data.get("name", default), data.get("description", "")
        kernel = self.kernel(base.kernel, data.get("kernel", {}))
        return HostProfile(
            format_yaml_value(name), " ".join(str(text or "").split()), quantum, stages, kernel
        )

    def kernel(self, base: Mapping[str, float], given: object) -> Mapping[str, float]:
        """Version and settings; those that are not given are the base's."""
        values = dict(base)
        if self.known(("kernel",), given, tuple(SETTING_RANGES)):
            assert isinstance(given, dict)
            for name, value in sorted(given.items(), key=lambda one: one[0] != "version"):
                if name == "version":
                    values = change_kernel_version(values, self.version(value))
                elif name in SETTING_RANGES:
                    low, most = SETTING_RANGES[name]
                    number = self.number(("kernel", name), value, most)
                    if number < low:
                        self.wrong(
                            ("kernel", name),
                            "OUT_OF_RANGE",
                            f"a number from {low:g} to {most:g}",
                            value,
                        )
                    values[name] = number
        return values

    def version(self, value: object) -> KernelVersion:
        """As the file has it: to YAML 5.10 is the number 5.1."""
        kernel = self.tree.child("kernel")
        node = None if kernel is None else kernel.child("version")
        text = str(value) if isinstance(value, str) or node is None or not node.text else node.text
        path, (low, most) = ("kernel", "version"), SETTING_RANGES["version"]
        if isinstance(value, bool) or not VERSION_PATTERN.fullmatch(text):
            self.wrong(path, "BAD_VALUE", "a version like 6.1 or 6.1.46", value)
            return KernelVersion(low)
        if not low <= parse_kernel_version(KernelVersion(text))[0] <= most:
            self.wrong(path, "OUT_OF_RANGE", f"a version from {low:g} to {most:g}", value)
        return KernelVersion(text)

    def quantum(self, value: object) -> int:
        path = ("quantum",)
        if not self.known(path, value, ("value", "unit", "source", "confidence")):
            return DEFAULT_QUANTUM_PS
        assert isinstance(value, dict)
        unit = self.unit(path, value)
        if "value" not in value:
            self.wrong(path, "MISSING", "the key value", None)
        return max(
            1, round(self.number((*path, "value"), value.get("value", 1), 1e18 / unit) * unit)
        )

    def stage(self, name: str, value: object) -> StageCost:
        path = ("stages", name)
        times, shares = (
            ("fixed", "per_packet", "per_byte", "chain", "poll", "held"),
            ("per_core", "cross"),
        )
        keys = (*times, *shares, "unit", "source", "confidence")
        if not self.known(path, value, keys):
            return StageCost()
        assert isinstance(value, dict)
        unit = self.unit(path, value)
        confidence = value.get("confidence", "low")
        if confidence not in CONFIDENCE_LEVELS:
            expected = f"one of {', '.join(CONFIDENCE_LEVELS)}"
            self.wrong((*path, "confidence"), "BAD_VALUE", expected, confidence)
        fixed, packet, byte, chain, poll, held = (
            self.number((*path, key), value.get(key, 0), 1e15 / unit) * unit for key in times
        )
        core, cross = (
            round(self.number((*path, key), value.get(key, 0), 10) * 1000) for key in shares
        )
        source = str(value.get("source", "user"))
        costs = (round(fixed), round(packet), round(byte * FS_PER_PS))
        return StageCost(
            *costs, source, str(confidence), core, round(chain), cross, round(poll), round(held)
        )

    def unit(self, path: tuple[str, ...], value: dict[str, object]) -> int:
        """Picoseconds of the unit that a value names; ns without one."""
        unit = value.get("unit", "ns")
        if not isinstance(unit, str) or unit not in PS_PER_UNIT:
            self.wrong((*path, "unit"), "UNIT", f"one of {', '.join(PS_PER_UNIT)}", unit)
            return PS_PER_UNIT["ns"]
        return PS_PER_UNIT[unit]

    def number(self, path: tuple[str, ...], value: object, most: float) -> float:
        if isinstance(value, bool) or not isinstance(value, (int, float)):
            self.wrong(path, "WRONG_TYPE", "a number", value)
            return 0.0
        if not math.isfinite(value) or not 0 <= value <= most:
            self.wrong(path, "OUT_OF_RANGE", f"a number from 0 to {most:g}", value)
            return 0.0
        return float(value)
