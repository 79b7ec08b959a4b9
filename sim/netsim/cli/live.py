"""The options and steps that `import` and `record` share: measuring a swarm and reading logs."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

from netsim.cli.errors import print_stderr, print_warning
from netsim.cli.options import declare_option, parse_seconds
from netsim.core.formatting import format_count

if TYPE_CHECKING:
    from netsim.importers.live.recording import SwarmRecording
    from netsim.importers.logs.traffic import Traffic

SWARM_HELP_HEADING = "Swarm options"
TRAFFIC_HELP_HEADING = "Traffic options"
#: With a request source, CPU usage is sampled this often to separate per-request from idle usage.
CPU_USAGE_SAMPLE_COUNT = 20
MIN_SAMPLE_INTERVAL_S = 2.0
#: The default scrape interval of Prometheus. Queries reach back this much further.
PROMETHEUS_SCRAPE_INTERVAL_S = 60.0

HostsOption = Annotated[
    list[str] | None,
    declare_option(
        "--host URL",
        "A Docker daemon to query: a unix://, ssh:// or tcp:// URL, or a context name. Repeat it "
        "for every node, because each daemon reports only its own CPU usage. Default: the daemon "
        "that the docker command uses.",
        SWARM_HELP_HEADING,
    ),
]
DurationOption = Annotated[
    str,
    declare_option(
        "--duration DURATION",
        "How long to measure CPU and network usage. Default: 60s.",
        SWARM_HELP_HEADING,
    ),
]
PrometheusOption = Annotated[
    str | None,
    declare_option(
        "--prometheus URL",
        "A Prometheus server with cAdvisor metrics, for the nodes that --host does not cover.",
        SWARM_HELP_HEADING,
    ),
]
RequestsOption = Annotated[
    list[Path] | None,
    declare_option(
        "--requests FILE",
        "Read request rates, sizes and latencies from a proxy access log, a k6 or Locust results "
        "file, or a HAR file. Repeatable, such as for each replica of a proxy. With --prometheus, "
        "this can also be the name of a counter, such as traefik_entrypoint_requests_total.",
        TRAFFIC_HELP_HEADING,
    ),
]
LogFormatOption = Annotated[
    str | None,
    declare_option(
        "--log-format PROGRAM=FORMAT",
        "A custom access log format in the program's own syntax, such as "
        "'nginx=$msec $request_time \"$request\" $status'. Standard formats are detected.",
        TRAFFIC_HELP_HEADING,
    ),
]


@dataclass(frozen=True)
class TrafficSource:
    """Where to read real request data from: log or load test files, or a Prometheus counter.

    The fields are the values of `--requests`, `--log-format` and `--prometheus`.
    """

    requests: list[Path] | None
    log_format: str | None
    prometheus_url: str | None

    def read(
        self, window_s: float = 0.0, period: tuple[float, float] | None = None, *, quiet: bool
    ) -> Traffic | None:
        """Read the request data from the file or the Prometheus counter, and print a summary.

        Args:
            window_s: How many seconds of recent history to read from Prometheus.
            period: The Unix times to which an access log is limited.
            quiet: Whether to omit the summary.

        Returns:
            The request data, or None if `--requests` was not given.
        """
        from netsim.importers.live.prometheus import read_request_counter
        from netsim.importers.logs.sources import read_traffic

        if not self.requests:
            return None
        first, *others = self.requests
        if self.prometheus_url is None or others or first.exists():
            traffic = read_traffic(self.requests, self.log_format, period)
        else:
            traffic = read_request_counter(self.prometheus_url, str(first), window_s)
        if not quiet:
            print_stderr(f"{', '.join(map(str, self.requests))}: {traffic.describe()}")
            for hint in traffic.hints:
                print_stderr(f"note: {hint}")
        return traffic

    def replace_traffic(self, recording: SwarmRecording, *, quiet: bool) -> SwarmRecording:
        """Return a recording with the requests from this source, or unchanged without one."""
        traffic = self.read(period=recording.swarm.get_sampling_period(), quiet=quiet)
        return replace(recording, traffic=traffic or recording.traffic)


def measure_swarm(
    hosts: list[str] | None, duration: str, source: TrafficSource, *, quiet: bool
) -> SwarmRecording:
    """Record the topology, resource usage and requests of a running swarm.

    A warning is printed for any data that could not be collected.

    Args:
        hosts: The Docker daemons to query, as given with `--host`.
        duration: How long to measure, such as `60s`.
        source: Where to read the request data from.
        quiet: Whether to omit progress messages.

    Raises:
        NetsimError: No manager responds, or the requests cannot be read.
    """
    from netsim.importers.live.docker_client import record_swarm
    from netsim.importers.live.prometheus import add_prometheus_samples
    from netsim.importers.live.recording import SwarmRecording

    duration_s = parse_seconds("--duration", duration)
    source.read(
        5 * PROMETHEUS_SCRAPE_INTERVAL_S, quiet=True
    )  # An unreadable source fails before the wait.
    interval_s = max(MIN_SAMPLE_INTERVAL_S, duration_s / CPU_USAGE_SAMPLE_COUNT)
    swarm = record_swarm(
        hosts or (),
        duration_s,
        interval_s if source.requests else 0.0,
        on_status=(lambda line: None) if quiet else print_stderr,
    )
    if source.prometheus_url is not None:
        count = add_prometheus_samples(swarm, source.prometheus_url, duration_s)
        if not quiet:
            print_stderr(f"Read the usage of {format_count(count, 'more task')} from Prometheus")
    for problem in swarm.missing:
        print_warning(problem)
    return SwarmRecording(
        swarm,
        source.read(
            duration_s + PROMETHEUS_SCRAPE_INTERVAL_S, swarm.get_sampling_period(), quiet=quiet
        ),
    )
