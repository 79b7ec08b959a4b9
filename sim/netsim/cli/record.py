"""`netsim record`: save the topology and metrics of a running swarm."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from netsim.cli import live, options
from netsim.cli.errors import UsageError
from netsim.cli.options import OUTPUT_HELP_HEADING, declare_option
from netsim.cli.output import convert_write_errors_to_usage_errors, create_output_directory
from netsim.core.formatting import format_count
from netsim.core.output_files import write_text_files
from netsim.core.portability import quote_arguments


def record_swarm(
    directory: Annotated[
        Path | None,
        typer.Argument(metavar="DIR", help="The directory to write to. It is created if needed."),
    ] = None,
    *,
    hosts: live.HostsOption = None,
    duration: live.DurationOption = "60s",
    prometheus_url: live.PrometheusOption = None,
    requests: live.RequestsOption = None,
    log_format: live.LogFormatOption = None,
    out: Annotated[
        Path | None,
        declare_option("-o --out DIR", "Same as the DIR argument.", OUTPUT_HELP_HEADING),
    ] = None,
    anonymize: Annotated[
        bool,
        declare_option(
            "--hide-names",
            "Anonymize the names of nodes, services, networks, labels and private images, and "
            "request paths.",
            OUTPUT_HELP_HEADING,
        ),
    ] = False,
    quiet: options.QuietOption = False,
) -> None:
    """Record the topology and metrics of a running swarm.

    Use the recording with netsim import and netsim verify, on this or another machine. The swarm
    is not modified. The recording has no tokens or client addresses. Of commands and variables, it
    keeps only names, the addresses of services and the options that netsim simulates.

    Examples:
        netsim record recording --host ssh://manager-1 --host ssh://worker-1 --duration 5m
    """
    from netsim.importers.live.anonymize import anonymize_swarm, anonymize_url_routes
    from netsim.importers.live.recording import SwarmRecording

    directory = out or directory
    if directory is None:
        raise UsageError("no output directory was given; for example, run: netsim record recording")
    create_output_directory(directory)
    source = live.TrafficSource(requests, log_format, prometheus_url)
    recording = live.measure_swarm(hosts, duration, source, quiet=quiet)
    if anonymize:
        traffic = recording.traffic and anonymize_url_routes(recording.traffic)
        recording = SwarmRecording(anonymize_swarm(recording.swarm), traffic)
    with convert_write_errors_to_usage_errors(directory):
        write_text_files(directory, recording.serialize_files())
    if not quiet:
        nodes = format_count(len(recording.swarm.nodes), "node")
        services = format_count(len(recording.swarm.services), "service")
        typer.echo(
            f"Recorded {nodes} and {services} in {directory}. To generate a scenario, run:\n"
            f"  netsim import {quote_arguments(directory)} -o swarm.yaml"
        )
