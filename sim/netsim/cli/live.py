"""Options of the commands that ask a running swarm or read its logs, and the asking."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from netsim.cli.common import UsageError, say

if TYPE_CHECKING:
    from netsim.importers.live.recording import Recording
    from netsim.importers.logs.traffic import Traffic

#: Looks at use while requests are counted as well, so that the cost of one can be told from idle use (count).
LOOKS = 20
#: Counters of a Prometheus are asked for so long before the first look, since it takes a sample a minute by default (s).
LATEST_S = 60.0

Live = Annotated[
    bool,
    typer.Option("--live", help="Ask the engines of a running swarm; nothing is changed there."),
]
Hosts = Annotated[
    list[str] | None,
    typer.Option(
        "--host",
        metavar="URL",
        help="An engine to ask: unix://, ssh://, tcp:// or the name of a context; without it, the one that docker asks. "
        "May be given for each node: use of processors is told by each engine alone.",
    ),
]
For = Annotated[
    str,
    typer.Option(
        "--for", metavar="TIME", help="How long use of processors and networks is looked at."
    ),
]
Prometheus = Annotated[
    str | None,
    typer.Option(
        metavar="URL",
        help="A Prometheus that scrapes cAdvisor, for use of tasks whose engines are not asked.",
    ),
]
Requests = Annotated[
    Path | None,
    typer.Option(
        "--requests",
        metavar="FILE",
        help="An access log of the entrance, what k6 or Locust wrote of a test, or a HAR file: how many requests come, how large, how fast. "
        "With --prometheus also a counter there, like traefik_entrypoint_requests_total.",
    ),
]
LogFormat = Annotated[
    str | None,
    typer.Option(
        "--log-format",
        metavar="PROGRAM=FORMAT",
        help="Whose log it is, and its format as in that program's settings, like 'nginx=$msec $request_time \"$request\" $status'; "
        "not needed for formats that programs write by themselves.",
    ),
]


def look_at(
    hosts: list[str] | None,
    seconds: str,
    prometheus: str | None,
    log: Path | None,
    form: str | None,
    quiet: bool,
) -> Recording:
    """What runs in a swarm, and its requests; what is missing goes to standard error. Raises `UsageError` if no manager answers."""
    from netsim.core.time_units import PS_PER_S
    from netsim.core.units import UnitError, parse_duration
    from netsim.importers.live.docker_client import record_swarm
    from netsim.importers.live.recording import Recording

    try:
        span = parse_duration(seconds, positive=True) / PS_PER_S
    except UnitError as error:
        raise UsageError(f"expected {error.expected}, got --for {seconds}") from None
    read = None if log is None else _reader(log, form, prometheus)
    if read is not None:
        read(5 * LATEST_S, True)  # what cannot be read is told before the wait
    every = max(2.0, span / LOOKS) if read is not None else 0.0
    swarm = record_swarm(
        hosts or (),
        span,
        every,
        on_status=(lambda _: None) if quiet else lambda line: say(f"netsim: {line}"),
    )
    if prometheus is not None:
        from netsim.importers.live.prometheus import add_from_prometheus

        count = add_from_prometheus(swarm, prometheus, span)
        if not quiet:
            say(f"netsim: use of {count} more tasks is from {prometheus}")
    for text in swarm.missing:
        say(f"netsim: {text}")
    return Recording(swarm, None if read is None else read(span + LATEST_S, quiet))


def _reader(
    log: Path, form: str | None, prometheus: str | None
) -> Callable[[float, bool], Traffic]:
    """How requests are read, of the last seconds if it is a counter of a Prometheus and no file; the second argument is ``quiet``."""
    if prometheus is None or log.exists():
        return lambda _, quiet: read_requests(log, form, quiet)
    from netsim.importers.live.prometheus import read_request_counter

    return lambda seconds, quiet: _told(
        str(log), read_request_counter(prometheus, str(log), seconds), quiet
    )


def read_requests(log: Path, form: str | None, quiet: bool) -> Traffic:
    """The requests that a file tells of, with what it does not tell on standard error."""
    from netsim.importers.logs.sources import read_traffic

    return _told(str(log), read_traffic(log, form), quiet)


def _told(name: str, traffic: Traffic, quiet: bool) -> Traffic:
    if not quiet:
        say(f"netsim: {name}: {traffic.describe()}")
        for hint in traffic.hints:
            say(f"netsim: {hint}")
    return traffic
