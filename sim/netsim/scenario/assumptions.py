"""Assumptions: scenario values that an importer had to estimate."""

from __future__ import annotations

from typing import Literal, NamedTuple

from netsim.scenario.problems import PathTuple, format_key_path

#: Name of the service that an importer adds for a reverse proxy in another stack.
EXTERNAL_PROXY_SERVICE_NAME = "outer-proxy"
#: In an entry of `assumed`, this stands for a call without a `client`.
NO_CLIENT = "none"
ROUND_TRIP_PATH = ("outside", "rtt")
#: The inputs that a stack file lacks: the nodes, the load, and every CPU time on the request path.
Unknown = Literal["nodes", "load", "cpu"]


class Assumption(NamedTuple):
    """An estimated value in a scenario, with the range in which the true value is likely to lie.

    Attributes:
        path: The location of the value in the scenario.
        value: The assumed value, as written in YAML, such as "10ms".
        low: The lower end of the range.
        high: The upper end of the range. If it equals `low`, the value is not varied.
        reason: Where the estimate comes from.
        is_fitted: Whether it was fitted to measurements of the user's system, and not guessed.
        is_given: Whether the user gave the value, so that only its range is an estimate.
        is_incomplete: Whether it comes from input that was only partly read.
    """

    path: PathTuple
    value: str
    low: str
    high: str
    reason: str
    is_fitted: bool = False
    is_given: bool = False
    is_incomplete: bool = False

    @property
    def subject(self) -> str:
        """The service, node group or workload that it is about, or else its top-level key."""
        return str(self.path[:2][-1])

    @property
    def is_node_count(self) -> bool:
        """Whether the value is the size of a node group."""
        return self.path[0] == "nodes" and self.path[2:] == ("count",)

    @property
    def is_cpu_time(self) -> bool:
        """Whether the value is the CPU time that a service needs for a request."""
        return self.path[0] == "services" and self.path[2:4] == ("work", "cpu")

    @property
    def is_share(self) -> bool:
        """Whether the value is the share of the requests that take a route or make a call."""
        return self.path[-1] == "share"

    @property
    def is_call_count(self) -> bool:
        """Whether the value is how often a request makes a call."""
        return self.path[2:3] == ("calls",) and self.path[4:] == ("count",)

    @property
    def is_fallback(self) -> bool:
        """Whether the value says if a request goes on after a call has failed."""
        return self.path[2:3] == ("calls",) and self.path[4:] == ("optional",)

    @property
    def is_wait(self) -> bool:
        """Whether the value is the time for which a request of a service waits without a CPU."""
        return self.path[0] == "services" and self.path[2:4] == ("work", "io_wait")

    @property
    def is_round_trip(self) -> bool:
        """Whether the value is the round-trip time of the external clients."""
        return self.path == ROUND_TRIP_PATH

    @property
    def is_release(self) -> bool:
        """Whether the value is the release of the program in an image."""
        return self.path[2:] == ("image",)

    @property
    def is_load(self) -> bool:
        """Whether the value is the amount of a workload's traffic."""
        return self.path[0] == "load" and self.path[2:3] in (("rate",), ("users",), ("sessions",))


GuessKind = Literal[
    "proxy",
    "label",
    "role",
    "stop",
    "startup",
    "check",
    "client",
    "needs",
    "check_needs",
    "protocol",
    "balancing",
]
CALL_GUESS_KINDS = ("protocol", "balancing")


class Guess(NamedTuple):
    """A fact about the user's system that has a few possible values, of which netsim chose one.

    Attributes:
        kind: What the fact is about.
        paths: The scenario keys that state it. Setting them confirms it.
        values: The chosen value and then its alternatives, as `--set` takes them.
        implied: Further `--set` options that come with the alternatives.
    """

    kind: GuessKind
    paths: tuple[PathTuple, ...]
    values: tuple[str, ...]
    implied: tuple[tuple[str, str], ...] = ()

    @property
    def subject(self) -> str:
        """The service, label or first workload that it is about."""
        return str(self.paths[0][-1 if self.kind == "label" else 1])

    def to_overrides(self, value: str) -> dict[str, str]:
        """Return the `--set` options that state one of its values."""
        implied = dict(self.implied) if value != self.values[0] else {}
        return dict.fromkeys(map(format_key_path, self.paths), value) | implied
