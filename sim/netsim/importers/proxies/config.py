"""The form in which every reader returns a proxy's configuration."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from netsim.importers.repository.files import Location

#: Only this much of a directive is matched, which bounds the time for a very long line.
_MAX_DIRECTIVE_CHARS = 1000
_ADDRESS_PATTERN = re.compile(r"(?:\w+://|tcp[46]?/)?(?:[^/]*@)?([\w.-]*)(?::(\d{1,5}))?")


class Directive(NamedTuple):
    """One setting of a proxy. `args` can hold secrets, so they must never be shown.

    Attributes:
        name: The name by which rules match it.
        args: Its arguments, without quotes.
        location: Its file and line.
        block: The directives nested in it.
        label: The service and the name of the label that it comes from, if any.
    """

    name: str
    args: Sequence[str]
    location: Location
    block: Sequence[Directive] = ()
    label: tuple[str, str] | None = None

    @property
    def value(self) -> str:
        """The first argument, or "" if there is none."""
        return self.args[0] if self.args else ""

    @property
    def text(self) -> str:
        """The name and the arguments, separated by spaces."""
        return " ".join([self.name, *self.args])[:_MAX_DIRECTIVE_CHARS]

    @property
    def parameters(self) -> dict[str, str]:
        """The arguments of the form `NAME=VALUE`. A lone `NAME` has the value ""."""
        return {name: value for name, _, value in (each.partition("=") for each in self.args)}

    def derive(self, name: str, *args: str) -> Directive:
        """Return a directive at the same place, such as for one of this directive's parameters."""
        return self._replace(name=name, args=args, block=())


class Server(NamedTuple):
    """An address to which a proxy forwards, and the directive that names it."""

    host: str
    port: int | None
    directive: Directive

    @classmethod
    def parse(cls, address: str, directive: Directive) -> Server:
        """Parse a URL or `HOST:PORT`. The host is "" if it is not a plain name."""
        match = _ADDRESS_PATTERN.match(address)
        assert match is not None  # Every part is optional.
        host = "localhost" if address.startswith((":", "/", "unix@", "[::1]")) else match[1]
        return cls(host.lower(), int(match[2]) if match[2] else None, directive)


class Upstream(NamedTuple):
    """A pool of servers that stand in for each other, as one route of a proxy uses it.

    Attributes:
        servers: The members of the pool.
        directives: The directives in effect, including inherited ones.
        condition: The path or matcher that selects the route. Of several routes to one pool, the
            one with the shortest condition is taken to get the traffic.
        is_minor: Whether the route is unlikely to get the traffic, whatever its condition.
        names: The names by which the proxy's log can refer to it.
        backups: The servers that get requests only while the others cannot.
    """

    servers: Sequence[Server]
    directives: Sequence[Directive]
    condition: str = ""
    is_minor: bool = False
    names: Sequence[str] = ()
    backups: Sequence[Server] = ()


@dataclass(slots=True)
class ProxyConfig:
    """What a reader has found.

    Attributes:
        upstreams: The pools of its routes.
        directives: All directives, whether or not they apply to an upstream.
        addresses: A directive for each address on which it listens, with that as its value.
        rejected: The directives because of which it exits at once.
        start_names: The servers that it looks up at its start, also those of unused pools. It exits
            if one of them has no address.
        unresolved: The servers that it looks up for each request, without a resolver to ask.
    """

    upstreams: list[Upstream] = field(default_factory=list)
    directives: list[Directive] = field(default_factory=list)
    addresses: list[Directive] = field(default_factory=list)
    rejected: list[Directive] = field(default_factory=list)
    start_names: list[Server] = field(default_factory=list)
    unresolved: list[Server] = field(default_factory=list)


def select(directives: Iterable[Directive], *names: str) -> list[Directive]:
    """Return the directives that have one of the names."""
    return [each for each in directives if each.name in names]


def inherit(outer: Iterable[Directive], inner: Sequence[Directive]) -> list[Directive]:
    """Return the directives of an inner scope, after those of the outer one that it omits."""
    names = {each.name for each in inner}
    return [*(each for each in outer if each.name not in names), *inner]
