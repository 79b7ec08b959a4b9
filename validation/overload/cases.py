"""The cases of the lab. `recorded.yaml` and `drawn.yaml` list them."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import yaml

HERE = Path(__file__).parent
#: Every event starts at this time, and a burst lasts for `BURST_S`.
EVENT_START_S, BURST_S = 10, 10
#: A request sleeps for half to one and a half times this mean, and `SLOW_S` more in a slow fault.
MEAN_SLEEP_S, SLOW_S = 0.2, 3
#: The uplink between the two racks of a link case, and the mean size of a transfer.
UPLINK_BPS, TRANSFER_BYTES = 10_000_000, 50_000
#: A full frame takes 1,538 bytes of a link, and carries 1,398 through VXLAN.
WIRE_BYTES_PER_BYTE = 1538 / 1398


class Fault(NamedTuple):
    """A target that is `slow`, is `silent` or does `refuse` connections for some time."""

    kind: str
    target: str
    duration_s: int


@dataclass(frozen=True)
class Case:
    """The programs of one experiment, its load and its event. Each backend has four workers.

    Attributes:
        server: A key of `configs.SERVERS`.
        flags: Further flags of the server.
        backends: The number of servers.
        pool: The options of the server's database pool, if it has one.
        bouncer: Further settings of a PgBouncer in front of the database, or None for none.
        has_middle: Whether Node.js calls the server, with a timeout of 1 s and one retry.
        proxy: A key of `configs.PROXIES`, if there is a proxy.
        config: Further directives of the proxy's route.
        upstream: Further directives of nginx's upstream block.
        each: Further options of each of the proxy's servers.
        balancer: Further keys of Traefik's load balancer.
        middleware: A middleware of Traefik's router.
        has_vip: Whether it runs in a real swarm, where the servers are one service.
        rate_per_s: The evenly spaced requests. `burst_per_s` replaces it during a burst.
        timeout_s: The client's deadline for each of its `1 + retries` attempts.
        link_percent: Makes this a case of Poisson transfers that offer this load to an uplink.
            `link_burst_percent` replaces it during a burst.
        size_cv: The coefficient of variation of the lognormal sizes of the transfers.
        resets: Whether a client that gives up closes its connection with an RST.
    """

    name: str
    server: str = "go"
    flags: str = ""
    backends: int = 1
    pool: dict[str, int] = field(default_factory=dict)
    bouncer: str | None = None
    has_middle: bool = False
    proxy: str = ""
    config: str = ""
    upstream: str = ""
    each: str = ""
    balancer: dict[str, Any] = field(default_factory=dict)
    middleware: dict[str, Any] = field(default_factory=dict)
    has_vip: bool = False
    rate_per_s: float = 14
    burst_per_s: float = 0
    timeout_s: int = 2
    retries: int = 0
    duration_s: int = 70
    fault: Fault | None = None
    link_percent: int = 0
    link_burst_percent: int = 0
    buffer: str = "125kB"
    size_cv: float = 0
    is_upload: bool = False
    loses_spine: bool = False
    resets: bool = False

    @property
    def apps(self) -> list[str]:
        """The host names of the servers."""
        if self.has_vip:
            return ["app"]
        return [f"app{number}" for number in range(1, self.backends + 1)]

    @property
    def upstreams(self) -> list[str]:
        """The hosts to which the proxy sends its requests."""
        return ["web"] if self.has_middle else self.apps

    @property
    def has_database(self) -> bool:
        """Whether the server sleeps in a query to PostgreSQL."""
        return self.server in ("pg", "sqlalchemy")

    @property
    def patience_s(self) -> int:
        """The longest time until the client gives up a request."""
        return self.timeout_s * (1 + self.retries)


def parse_case(name: str, row: dict[str, Any]) -> Case:
    """Return the case of a row of a table, with the rates and the duration that a link implies."""
    values = dict(row)
    if "fault" in row:
        values["fault"] = Fault(*row["fault"])
    if "link_percent" in row:
        full_per_s = UPLINK_BPS / 8 / TRANSFER_BYTES / WIRE_BYTES_PER_BYTE
        values["rate_per_s"] = round(full_per_s * row["link_percent"] / 100, 2)
        values["burst_per_s"] = round(full_per_s * row.get("link_burst_percent", 0) / 100, 2)
        values["duration_s"] = 50
    return Case(name, **values)


def load_cases() -> dict[str, Case]:
    """Return the cases of all tables by name."""
    rows = {}
    for table in ("recorded.yaml", "drawn.yaml"):
        rows |= yaml.safe_load((HERE / table).read_text(encoding="utf-8")) or {}
    return {name: parse_case(name, row) for name, row in rows.items()}
