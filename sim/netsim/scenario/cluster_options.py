"""The options that describe the nodes of a stack file: `--nodes`, `--zones` and others.

`Overrides.nodes` and results keep them as one text, such as `3x4:1` or
`app=45xaws/c5.xlarge zones:3`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple, NoReturn

from netsim.core.errors import NetsimError
from netsim.core.prices import parse_price
from netsim.core.units import UnitError
from netsim.scenario.instance_types import load_machine_catalog
from netsim.scenario.problems import suggest_closest_name
from netsim.scenario.schema.types import LABEL_PATTERN, NAME_REGEX

MAX_GROUP_NODES, MAX_CORES, MAX_ZONES = 10_000, 1024, 26
_SIZE_PATTERN = re.compile(r"(\d{1,4})x(\d{1,4})(?::([1-9]\d?))?", re.IGNORECASE)
_GROUP_PATTERN = re.compile(r"([^=]+)=(\d{1,9})[xX]([^@]+)(?:@(.+))?")
_LABEL_PATTERN = re.compile(r"([^:=]+):([^=]+)=([\w./:@-]+)")
_MANAGER_GROUP_PATTERN = re.compile(r"(.*[_-])?(manager|mgr|master|control)s?([_-].*)?", re.I)


class ClusterOptionError(NetsimError, ValueError):
    """An option that describes the nodes is malformed, or contradicts another."""


class GivenGroup(NamedTuple):
    """One `--nodes GROUP=COUNTxMACHINE@PRICE`. `machine` is an instance type, or a CPU count."""

    name: str
    size: int
    machine: str
    price: str | None = None

    @property
    def is_manager(self) -> bool:
        """Whether the group's name says that its nodes are managers."""
        return bool(_MANAGER_GROUP_PATTERN.fullmatch(self.name))

    @property
    def cores(self) -> int:
        """The CPUs of each node."""
        if self.machine.isdecimal():
            return int(self.machine)
        return int(load_machine_catalog()[self.machine]["cores"].value)

    def list_node_names(self) -> list[str]:
        """Return the names of the group's nodes."""
        return [f"{self.name}-{number}" for number in range(1, self.size + 1)]

    def __str__(self) -> str:
        """Return the value of the option."""
        return f"{self.name}={self.size}x{self.machine}" + (f"@{self.price}" if self.price else "")


class GivenLabel(NamedTuple):
    """One `--label WHERE:KEY=VALUE`, for a node or a group. The key may also be `hostname`."""

    where: str
    key: str
    value: str

    def __str__(self) -> str:
        """Return the value of the option."""
        return f"{self.where}:{self.key}={self.value}"


@dataclass(frozen=True, slots=True)
class ClusterOptions:
    """What the user has said about the nodes. The importer assumes the rest.

    Attributes:
        size: The number of equal nodes and the CPUs of each, if there are no `groups`.
        managers: The number of managers.
        groups: The named groups.
        zones: The number of zones over which each group is spread.
        labels: Labels and hostnames in the groups.
    """

    size: tuple[int, int] | None = None
    managers: int | None = None
    groups: tuple[GivenGroup, ...] = ()
    zones: int | None = None
    labels: tuple[GivenLabel, ...] = ()

    @classmethod
    def from_arguments(
        cls,
        nodes: Sequence[str],
        managers: int | None = None,
        zones: int | None = None,
        labels: Sequence[str] = (),
    ) -> ClusterOptions:
        """Parse the values of the options, or raise `ClusterOptionError`."""
        options = cls(None, managers, (), zones, tuple(map(_parse_label, labels)))
        for text in ("".join(each.split()) for each in nodes):
            size = _SIZE_PATTERN.fullmatch(text)
            if size and int(size[1]) and 0 < int(size[2]) <= MAX_CORES:
                count = managers or (int(size[3]) if size[3] else None)
                options = replace(options, size=(int(size[1]), int(size[2])), managers=count)
            else:
                options = replace(options, groups=(*options.groups, _parse_group(text)))
        if problems := list(options._find_contradictions()):
            raise ClusterOptionError("; ".join(problems))
        return options

    @classmethod
    def parse(cls, text: str | None) -> ClusterOptions:
        """Parse the result of `format`, or raise `ClusterOptionError`."""
        nodes = []
        labels = []
        counts = {}
        for word in re.sub(r"(?<=\d)\s*x\s*(?=\d)", "x", text or "").split():
            if count := re.fullmatch(r"(managers|zones):(\d{1,2})", word):
                counts[count[1]] = int(count[2])
            elif _LABEL_PATTERN.fullmatch(word):
                labels.append(word)
            else:
                nodes.append(word)
        return cls.from_arguments(nodes, counts.get("managers"), counts.get("zones"), labels)

    def format(self) -> str | None:
        """Return the options as one text, or None if there are none."""
        words = list(map(str, self.groups))
        if self.size:
            managers = f":{self.managers}" if self.managers else ""
            words.append(f"{self.size[0]}x{self.size[1]}{managers}")
        elif self.managers:
            words.append(f"managers:{self.managers}")
        if self.zones:
            words.append(f"zones:{self.zones}")
        return " ".join([*words, *map(str, self.labels)]) or None

    def list_arguments(self) -> list[str]:
        """Return the options as they are written on a command line."""
        size = self.size and f"{self.size[0]}x{self.size[1]}"
        pairs = [
            *(("--nodes", each) for each in (size, *self.groups)),
            ("--managers", self.managers),
            ("--zones", self.zones),
            *(("--label", each) for each in self.labels),
        ]
        return [str(word) for pair in pairs if pair[1] for word in pair]

    def _find_contradictions(self) -> Iterator[str]:
        names = [each.name for each in self.groups]
        if self.size and names:
            yield "give each --nodes a group's name, such as app=3x4"
        yield from (f"--nodes {x} is given twice" for x in set(names) if names.count(x) > 1)
        count = self.size[0] if self.size else sum(each.size for each in self.groups)
        given_managers = sum(each.size for each in self.groups if each.is_manager)
        if self.managers and given_managers not in (0, self.managers):
            yield f"--managers {self.managers} contradicts the {given_managers} in --nodes"
        if self.managers and not names and self.managers > count:
            yield f"--managers {self.managers} needs --nodes with at least as many, such as 5x4"
        if self.zones and self.zones > min(count, MAX_ZONES):
            yield f"--zones {self.zones} needs --nodes with at least as many, such as 6x4"
        places = {"manager", *names, *(x for each in self.groups for x in each.list_node_names())}
        for label in self.labels:
            is_added_manager = not given_managers and re.fullmatch(r"manager-\d", label.where)
            if not names or not (label.where in places or is_added_manager):
                yield f"--label {label} needs a group of --nodes GROUP=COUNTxMACHINE, or its node"


def _parse_group(text: str) -> GivenGroup:
    def refuse(reason: str) -> NoReturn:
        raise ClusterOptionError(f"invalid --nodes {text}: {reason}")

    match = _GROUP_PATTERN.fullmatch(text)
    if match is None or not NAME_REGEX.fullmatch(match[1]):
        refuse(
            "expected nodes x CPUs per node, such as 3x4, or GROUP=COUNTxMACHINE, such as "
            "app=6xaws/c5.xlarge or app=6x8@40EUR/month"
        )
    name, count, machine, price = match.groups()
    if not 0 < int(count) <= MAX_GROUP_NODES:
        refuse(f"a group has 1 to {MAX_GROUP_NODES:,} nodes")
    catalog = load_machine_catalog()
    with_provider = [each for each in catalog if each.partition("/")[2] == machine]
    machine = with_provider[0] if len(with_provider) == 1 else machine
    if machine not in catalog and not (machine.isdecimal() and 0 < int(machine) <= MAX_CORES):
        hint = suggest_closest_name(machine, catalog) or "give a number of CPUs instead"
        refuse(f"{machine} is no known machine type; {hint}")
    try:
        if price:
            parse_price(price)
    except UnitError as error:
        refuse(f"expected {error.expected}")
    return GivenGroup(name, int(count), machine, price)


def _parse_label(text: str) -> GivenLabel:
    match = _LABEL_PATTERN.fullmatch(text)
    if match is None or not re.fullmatch(LABEL_PATTERN, match[2]):
        raise ClusterOptionError(
            f"invalid --label {text}: expected a group or node, a label and its value, such as "
            "app:disk=ssd or data-1:hostname=db01"
        )
    return GivenLabel(*match.groups())
