"""What calls, workloads, faults and operations are aimed at, parsed when a scenario is loaded."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Annotated, ClassVar

from netsim.core.units import UnitError
from netsim.scenario.problems import format_yaml_value
from netsim.scenario.schema.types import NONEMPTY_STRING_SCHEMA, ValueParser, parse_text

#: In Docker's DNS, `tasks.NAME` resolves to the addresses of a service's tasks instead of its VIP.
TASKS_DNS_PREFIX = "tasks."
#: Matches a task name such as `web.3` and captures the service and the slot.
TASK_NAME_PATTERN = re.compile(r"(.+)\.([1-9][0-9]{0,6})")


@dataclass(frozen=True, slots=True)
class Target:
    """One address that a call or workload is aimed at.

    Attributes:
        name: A service, task, container, node or external service, `outside` or `localhost`.
        port: The port number, if one is given.
        is_tasks: Whether the target is `tasks.NAME`, which bypasses the service's VIP.
        node: The node at whose address `name` is reached. The loader turns `node-2:80` into the
            port's owner and this node. It is `localhost` for a task on the host network that
            connects to its own node's loopback address.
        selector: The group, pattern or label that selected the node, if it was not named.
    """

    name: str
    port: int | None = None
    is_tasks: bool = False
    node: str = ""
    selector: str = ""
    replica_set: ClassVar[None] = None  # Only a group can be one.

    @classmethod
    def parse(cls, value: object) -> Target:
        """Parse text such as `tasks.db:5432`. Raises `UnitError` if it is invalid."""
        host, colon, port = parse_text(value).partition(":")
        if "]" in port:
            help = 'use a name such as "localhost"; netsim simulates the connection over IPv4'
            raise UnitError("UNSUPPORTED", "a name", help, found="an IPv6 address")
        if colon and not (re.fullmatch("[0-9]{1,9}", port) and 0 < int(port) < 65536):
            expected = "a port from 1 to 65535 after the colon"
            raise UnitError("BAD_VALUE", expected, found=format_yaml_value(port))
        # `tasks.1` is a task of a service named "tasks".
        name = host if TASK_NAME_PATTERN.fullmatch(host) else host.removeprefix(TASKS_DNS_PREFIX)
        return cls(name, int(port) if colon else None, name != host)

    @classmethod
    def parse_url(cls, value: object) -> Target:
        """Parse text that can end with a route, such as `web:80/search`, and drop the route."""
        return cls.parse(parse_text(value).partition("/")[0])

    @property
    def members(self) -> tuple[Target, ...]:
        """The target itself, for code that treats it as a group of one."""
        return (self,)

    @property
    def short_label(self) -> str:
        """The name without a port or a prefix."""
        return self.name

    @property
    def host(self) -> str:
        """The name that a client looks up, such as `db` or `tasks.db`."""
        return TASKS_DNS_PREFIX + self.name if self.is_tasks else self.name

    @property
    def label(self) -> str:
        """The target as the user named it, such as `node-2:80`."""
        return f"{self.node}:{self.port}" if self.node else str(self)

    def __str__(self) -> str:
        """Return the resolved address, such as `tasks.db:5432` or `web:80@node-2`."""
        return self.host + (f":{self.port}" if self.port else "") + (self.node and f"@{self.node}")


@dataclass(frozen=True, slots=True)
class TargetGroup:
    """A replica set, a shared alias or a list of targets. It has no single address.

    Attributes:
        label: The group as the user named it.
        members: One target for each service or node.
        replica_set: The replica set whose primary gets the requests. If it is None, all members do.
    """

    label: str
    members: tuple[Target, ...]
    replica_set: str | None = None

    @property
    def short_label(self) -> str:
        """The same as `label`."""
        return self.label

    def __str__(self) -> str:
        """Return the label."""
        return self.label


#: The `to` of a call or workload.
Destination = Target | TargetGroup


@dataclass(frozen=True, slots=True)
class Selector:
    """The nodes or tasks that a fault or operation is aimed at.

    Attributes:
        text: The selector as written. If nothing else is set, it is a plain name or `leader`.
        random_of: The node group, role or service in `random(NAME)`.
        label: The key and value of a node label such as `rack=a`.
        task: The service and slot of a task such as `web.3`.
        nodes: Several nodes that fail together. Only the failure matrix sets this.
    """

    text: str
    random_of: str | None = None
    label: tuple[str, str] | None = None
    task: tuple[str, int] | None = None
    nodes: tuple[str, ...] = ()

    @classmethod
    def parse(cls, value: object) -> Selector:
        """Parse a selector. Raises `UnitError` if the value is not text."""
        text = parse_text(value)
        if match := re.fullmatch(r"random\((.+)\)", text):
            return cls(text, random_of=match[1])
        if match := re.fullmatch(r"(.*?)=(.*)", text):
            return cls(text, label=(match[1], match[2]))
        match = TASK_NAME_PATTERN.fullmatch(text)
        return cls(text, task=(match[1], int(match[2])) if match else None)

    def __str__(self) -> str:
        """Return the selector as written."""
        return self.text


def _parse_call_target(value: object) -> Destination:
    if not isinstance(value, list) or not value:
        return Target.parse(value)
    members = tuple(dict.fromkeys(map(Target.parse, value)))
    name = ", ".join(member.host for member in members)
    return TargetGroup(name, members) if members[1:] else members[0]


_TARGET_LIST_SCHEMA = {"type": "array", "items": NONEMPTY_STRING_SCHEMA, "minItems": 1}
CallTargetField = Annotated[
    Destination,
    ValueParser(_parse_call_target, {"anyOf": [NONEMPTY_STRING_SCHEMA, _TARGET_LIST_SCHEMA]}),
]
TargetField = Annotated[Destination, ValueParser(Target.parse, NONEMPTY_STRING_SCHEMA)]
SelectorField = Annotated[Selector, ValueParser(Selector.parse, NONEMPTY_STRING_SCHEMA)]
