"""`netsim calibrate`: fit a host profile to network benchmarks."""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from typing import Annotated

import typer

from netsim.cli import options
from netsim.cli.errors import ExitCode, UsageError
from netsim.cli.options import OutputFormat, declare_option
from netsim.cli.output import print_result, write_output

HELP_HEADING = "Calibration options"


def calibrate_profile(
    files: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="[FILE]...",
            help="Output of iperf3 -J, sockperf ping-pong or ping between two hosts.",
        ),
    ] = None,
    *,
    overlay: Annotated[
        list[str] | None,
        declare_option(
            "--overlay FILE",
            "Such output from two containers on an overlay. Repeatable.",
            HELP_HEADING,
        ),
    ] = None,
    softirq: Annotated[
        str | None,
        declare_option(
            "--softirq FILE=SHARE",
            "The %soft of the busiest CPU in mpstat, under the load of this scenario.",
            HELP_HEADING,
        ),
    ] = None,
    out: Annotated[
        Path | None,
        declare_option("-o --out FILE", "Write the host profile to this file.", HELP_HEADING),
    ] = None,
    output_format: options.FormatOption = OutputFormat.TEXT,
) -> None:
    """Fit a host profile to your own iperf3, sockperf or ping results.

    Without files, prints the commands to run. Exits with code 98 if no measurement can be used,
    for example because the link limited it, or if no profile reproduces all of them.

    Examples:
        netsim calibrate
        netsim calibrate throughput.json latency.txt -o profile.yaml
        netsim calibrate --softirq shop.yaml=85% -o profile.yaml
    """
    from netsim.analysis.inputs.host_calibration import calibrate
    from netsim.importers.benchmarks import Measurement, read_measurements
    from netsim.report.text.calibrate import INSTRUCTIONS, render_calibration

    if not (files or overlay or softirq):
        typer.echo(INSTRUCTIONS)
        return
    measurements = read_measurements({"host": files or (), "overlay": overlay or ()})
    if softirq:
        scenario, share = _parse_softirq(softirq)
        measurements.append(Measurement("mpstat", share, file=scenario))
    result = calibrate(measurements)
    if out and result.is_usable:
        write_output(result.format_profile(), out)
    print_result(
        lambda: json.dumps(asdict(result), indent=2),
        lambda: render_calibration(result, str(out) if out else None),
        output_format,
        quiet=False,
    )
    raise typer.Exit(ExitCode.OK if result.is_usable else ExitCode.INCONCLUSIVE)


def _parse_softirq(text: str) -> tuple[str, float]:
    """Return the scenario file and the share in a value of `--softirq`."""
    from netsim.core.units import UnitError, parse_fraction

    file, _, share = text.rpartition("=")
    with suppress(UnitError):
        if file and parse_fraction(share):
            return file, parse_fraction(share)
    raise UsageError(
        f"invalid --softirq {text}: expected a scenario and a share of one CPU above 0%, "
        "such as shop.yaml=85%"
    )
