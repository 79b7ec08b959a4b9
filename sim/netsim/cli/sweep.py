"""`netsim sweep`: simulate a scenario with many combinations of values."""

from __future__ import annotations

from enum import StrEnum
from pathlib import Path
from typing import Annotated

import typer

from netsim.cli import options
from netsim.cli.ci import annotate_verdict, write_summary
from netsim.cli.errors import ExitCode, UsageError, get_exit_code, print_stderr, require_complete
from netsim.cli.options import OutputFormat, declare_option
from netsim.cli.output import (
    convert_write_errors_to_usage_errors,
    create_output_directory,
    print_result,
)
from netsim.cli.progress import is_interactive, show_progress

SENSITIVITY_HELP_HEADING = "Sensitivity options"


class FailCondition(StrEnum):
    """How many points must fail for a sweep to exit with code 99."""

    ANY = "any"
    ALL = "all"


def run_sweep(
    file: Annotated[
        Path,
        typer.Argument(
            metavar="FILE", help="A sweep file, which names a scenario and the values to vary."
        ),
    ],
    *,
    fail_on: Annotated[
        FailCondition | None,
        declare_option(
            "--fail-on WHEN",
            'Exit with code 99 if "any" point fails, or only if "all" do, and with code 98 if '
            "that depends on inconclusive points. A point that cannot be simulated fails.",
            "Sweep options",
        ),
    ] = None,
    fail_fast: Annotated[
        bool,
        declare_option(
            "--fail-fast",
            "With --fail-on any, start with the hardest point and end at the first that fails.",
            "Sweep options",
        ),
    ] = False,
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
    dask: options.DaskOption = None,
    no_cache: options.NoCacheOption = False,
    method: Annotated[
        str | None,
        declare_option(
            "--sensitivity METHOD",
            "Rank the swept parameters by their effect on a metric: morris (quick screening) or "
            'sobol (slower and more precise). Requires the "sensitivity" extra.',
            SENSITIVITY_HELP_HEADING,
        ),
    ] = None,
    metric: Annotated[
        str | None,
        declare_option(
            "--metric METRIC",
            "The metric to analyze, such as users.throughput. Default: p99 of the first workload.",
            SENSITIVITY_HELP_HEADING,
        ),
    ] = None,
    samples: Annotated[
        int | None,
        declare_option(
            "--samples N",
            "Sample size. More is slower and more precise. Default: 10 for morris, 64 for sobol.",
            SENSITIVITY_HELP_HEADING,
        ),
    ] = None,
    out: Annotated[
        Path | None,
        options.declare_out_directory_option("report.html, points.csv, sweep.json and junit.xml"),
    ] = None,
    parquet: Annotated[
        bool,
        declare_option(
            "--parquet",
            'With --out, also write points.parquet. Requires the "parquet" extra.',
            options.OUTPUT_HELP_HEADING,
        ),
    ] = False,
    summary_file: options.SummaryOption = None,
    output_format: options.FormatOption = OutputFormat.TEXT,
    verbose: options.VerboseOption = False,
    quiet: options.QuietOption = False,
) -> None:
    """Simulate many variants of a scenario, for example in CI.

    Each combination is a point. The last line names the best choice, or what each load needs.
    Results are cached, so an interrupted sweep continues where it stopped. Without --fail-on, it
    exits with code 0 even if points fail their thresholds. It exits with code 3 if no point could
    be simulated.

    Examples:
        netsim sweep sweep.yaml -o out
        netsim sweep sweep.yaml --fail-on any --summary sweep.md
        netsim sweep sweep.yaml --sensitivity morris --metric users.latency.p99
    """
    from netsim.analysis.experiment.runner import Execution
    from netsim.analysis.sweep.result import SweepData, SweepPoint
    from netsim.analysis.sweep.sensitivity import Sensitivity
    from netsim.api.sweep import sweep
    from netsim.core.extras import require_extra
    from netsim.report.text.sweep import (
        PointLog,
        describe_verdict,
        render_sweep_markdown,
        render_sweep_text,
    )

    if method is None and (metric is not None or samples is not None):
        raise UsageError("--metric and --samples require --sensitivity morris or sobol")
    if fail_fast and fail_on is not FailCondition.ANY:
        raise UsageError("--fail-fast requires --fail-on any")
    if parquet:
        require_extra("parquet", "--parquet")
    log = PointLog()

    def log_point(planned: SweepData, point: SweepPoint) -> None:
        print_stderr(log.add(planned, point))

    create_output_directory(out)
    with show_progress(quiet=quiet) as progress:
        result = sweep(
            file,
            overrides=options.parse_overrides(
                set_values, add_values, loads, nodes, cpu_times, managers, zones, labels
            ),
            seed=seed,
            runs=runs,
            engine=engine,
            cache=not no_cache,
            fail_fast=fail_fast,
            sensitivity=None
            if method is None
            else Sensitivity(method=method, metric=metric, samples=samples),
            execution=Execution(jobs=jobs, dask_address=dask),
            progress=progress,
            on_point=None if quiet or is_interactive() else log_point,
        )
    result = result.model_copy(update={"fail_on": fail_on and fail_on.value})
    write_summary(lambda: render_sweep_markdown(result), summary_file)
    annotate_verdict("sweep", *describe_verdict(result)[:2])
    report_path = None
    if out is not None:
        with convert_write_errors_to_usage_errors(out):
            report_path = result.save(out, parquet=parquet)[-1]
    print_result(
        result.to_json,
        lambda: render_sweep_text(result, report_path, verbose=verbose),
        output_format,
        quiet=quiet,
    )
    if not result.interrupted:
        require_complete(result.missing_parts)
    if result.is_complete and not result.simulated_points:
        raise typer.Exit(ExitCode.INVALID_INPUT)
    raise typer.Exit(get_exit_code(describe_verdict(result)[0]))
