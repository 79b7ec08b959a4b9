"""`netsim verify`: validate a scenario against measurements of the real swarm."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from netsim.cli import options
from netsim.cli.errors import ExitCode
from netsim.cli.options import OutputFormat, declare_option
from netsim.cli.output import create_output_directory, print_result, save_report

VERIFICATION_HELP_HEADING = "Verification options"


def verify_scenario(
    files: options.ScenarioArgument,
    *,
    against: Annotated[
        Path,
        declare_option(
            "--against DIR",
            "A recording made by netsim record. Required.",
            VERIFICATION_HELP_HEADING,
        ),
    ],
    tolerance: Annotated[
        str,
        declare_option(
            "--tolerance PERCENT",
            "The largest error that passes. Default: 20%.",
            VERIFICATION_HELP_HEADING,
        ),
    ] = "20%",
    set_values: options.SetOverrideOption = None,
    add_values: options.AddOverrideOption = None,
    loads: options.LoadOption = None,
    nodes: options.NodesOption = None,
    managers: options.ManagersOption = None,
    zones: options.ZonesOption = None,
    labels: options.LabelOption = None,
    cpu_times: options.CpuOption = None,
    runs: options.RunsOption = None,
    seed: options.SeedOption = None,
    engine: options.EngineOption = "auto",
    jobs: options.JobsOption = 0,
    no_cache: options.NoCacheOption = False,
    out: Annotated[
        Path | None, options.declare_out_directory_option("report.html and verification.json")
    ] = None,
    output_format: options.FormatOption = OutputFormat.TEXT,
    verbose: options.VerboseOption = False,
    quiet: options.QuietOption = False,
) -> None:
    """Compare a scenario's predictions with a recording of the real swarm.

    Checks the CPU usage of services and nodes, the throughput and the latency. If the recording
    includes requests, the scenario is simulated at the recorded load. For each mismatch, netsim
    reports the assumption that is the most likely cause. Exits with code 99 if there is a mismatch.

    Examples:
        netsim verify swarm.yaml --against recording --tolerance 30%
    """
    from netsim.analysis.inputs.loading import load
    from netsim.analysis.run import run
    from netsim.analysis.verify import verify
    from netsim.api.verify import Verification
    from netsim.core.units import parse_fraction
    from netsim.importers.live.recording import read_recording
    from netsim.report.text.verify import render_verification_text

    max_error = options.parse_quantity("--tolerance", tolerance, parse_fraction)
    create_output_directory(out)
    recording = read_recording(against)
    scenario = load(
        files,
        options.parse_overrides(
            set_values, add_values, loads, nodes, cpu_times, managers, zones, labels
        ),
    )
    execution = options.choose_execution(jobs, None, no_cache=no_cache, quiet=quiet)
    simulate = partial(
        run, seed=seed, runs=runs, engine=engine, effort="verdict", execution=execution
    )
    result = Verification.wrap(
        verify(scenario, recording, against.name or str(against), max_error, simulate)
    )
    report_path = save_report(result, out)
    print_result(
        result.to_json,
        lambda: render_verification_text(result, report_path, verbose=verbose),
        output_format,
        quiet=quiet,
    )
    raise typer.Exit(ExitCode.FAIL if result.mismatches else ExitCode.OK)
