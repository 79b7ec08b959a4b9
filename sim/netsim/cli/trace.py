"""`netsim trace`: show the network path of one request."""

from __future__ import annotations

from typing import Annotated

import typer

from netsim.cli import options
from netsim.cli.options import OutputFormat
from netsim.cli.output import print_result


def trace_request(
    files: options.ScenarioArgument,
    source: Annotated[
        str,
        typer.Argument(
            metavar="FROM",
            help='A service, task, container or node, or "outside" for an external client.',
        ),
    ],
    target: Annotated[
        str,
        typer.Argument(metavar="TO", help="SERVICE:PORT, or any value that FROM accepts."),
    ],
    *,
    set_values: options.SetOverrideOption = None,
    add_values: options.AddOverrideOption = None,
    loads: options.LoadOption = None,
    nodes: options.NodesOption = None,
    managers: options.ManagersOption = None,
    zones: options.ZonesOption = None,
    labels: options.LabelOption = None,
    cpu_times: options.CpuOption = None,
    out: options.OutFileOption = None,
    output_format: options.FormatOption = OutputFormat.TEXT,
    verbose: options.VerboseOption = False,
) -> None:
    """Show the network path of one request, with the time spent in each stage.

    This assumes an idle swarm and an established connection to the first replica. The times do not
    include queueing or the work of the application.

    Examples:
        netsim trace scenario.yaml outside web:8080
        netsim trace scenario.yaml web db -v
    """
    from netsim.api.trace import trace
    from netsim.report.text.trace import render_trace

    overrides = options.parse_overrides(
        set_values, add_values, loads, nodes, cpu_times, managers, zones, labels
    )
    result = trace(files, source, target, overrides=overrides)
    print_result(
        result.to_json,
        lambda: render_trace(result, verbose=verbose),
        output_format,
        quiet=False,
        file=out,
    )
