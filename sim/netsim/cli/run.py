"""`netsim run`: simulate a scenario."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from netsim.cli import options
from netsim.cli.ci import write_ci_reports
from netsim.cli.errors import (
    LimitExceededError,
    UsageError,
    get_exit_code,
    print_warning,
    require_complete,
)
from netsim.cli.export import ExportFormat, write_exports
from netsim.cli.options import OUTPUT_HELP_HEADING, OutputFormat, declare_option
from netsim.cli.output import (
    create_output_directory,
    prepare_report_in_background,
    print_result,
    print_warnings,
    save_report,
)
from netsim.cli.progress import show_progress
from netsim.core.extras import require_extra
from netsim.core.formatting import format_count, join_with_conjunction
from netsim.core.process_pool import freeze_long_lived_objects

if TYPE_CHECKING:
    from netsim.analysis.experiment.stopping import Stopping
    from netsim.network.model.entities import Model
    from netsim.results.result import ResultData
    from netsim.scenario.schema.root import Scenario


def run_scenario(
    files: options.ScenarioArgument,
    *,
    set_values: options.SetOverrideOption = None,
    add_values: options.AddOverrideOption = None,
    loads: options.LoadOption = None,
    nodes: options.NodesOption = None,
    managers: options.ManagersOption = None,
    zones: options.ZonesOption = None,
    labels: options.LabelOption = None,
    cpu_times: options.CpuOption = None,
    ignore_limits: Annotated[
        bool,
        declare_option(
            "--ignore-limits",
            "Simulate even if a hard limit is exceeded.",
            options.SCENARIO_HELP_HEADING,
        ),
    ] = False,
    thresholds: options.ThresholdOption = None,
    zero_downtime: options.ZeroDowntimeOption = False,
    n_plus: options.NPlusOption = 0,
    zone_down: options.ZoneDownOption = False,
    spine_down: options.SpineDownOption = False,
    accept: options.AcceptOption = None,
    effort: options.EffortOption = None,
    failure_matrix: Annotated[
        bool | None,
        declare_option(
            "--failure-matrix/--no-failure-matrix",
            "Test the loss of each node and zone, a rolling update of each service, and a drain of "
            "all nodes. The option simulates every row at the full load. By default, most rows of "
            "a large swarm run at a share of it.",
            options.ANALYSIS_HELP_HEADING,
        ),
    ] = None,
    events: Annotated[
        list[str] | None,
        declare_option(
            "--event EVENT",
            "Replay a fault or operation and rank the changes for it, such as "
            "freeze=app-5,for=90s. Or simulate only some rows of the failure matrix, at the full "
            "load: 'zone=*', update=web, node=app-3 or drain. Repeatable.",
            options.ANALYSIS_HELP_HEADING,
        ),
    ] = None,
    baseline: Annotated[
        Path | None,
        declare_option(
            "--baseline PATH",
            "An earlier result (result.json or its directory) for thresholds that refer to a "
            "baseline.",
            options.ANALYSIS_HELP_HEADING,
        ),
    ] = None,
    runs: options.RunsOption = None,
    first_run: Annotated[
        int,
        declare_option(
            "--first-run N",
            "Start with this run, to repeat one run of an earlier result. Default: 1.",
            hidden=True,
            min=1,
            max=options.MAX_RUNS,
        ),
    ] = 1,
    seed: options.SeedOption = None,
    engine: options.EngineOption = "auto",
    jobs: options.JobsOption = 0,
    no_cache: options.NoCacheOption = False,
    dask: options.DaskOption = None,
    precision: Annotated[
        str | None,
        declare_option(
            "--precision PERCENT",
            "Add runs until the 95% confidence intervals of throughput, mean latency and p99 are "
            "within this margin, such as 5%.",
            options.SIMULATION_HELP_HEADING,
        ),
    ] = None,
    max_runs: Annotated[
        int | None,
        declare_option(
            "--max-runs N",
            "Maximum number of runs for --precision. Default: 100.",
            hidden=True,
            min=2,
            max=options.MAX_RUNS,
        ),
    ] = None,
    max_time: Annotated[
        str | None,
        declare_option(
            "--max-time DURATION",
            "End after this time, such as 2m, with what is known by then.",
            options.SIMULATION_HELP_HEADING,
        ),
    ] = None,
    out: Annotated[
        Path | None, options.declare_out_directory_option("report.html, result.json and CSV tables")
    ] = None,
    summary_file: options.SummaryOption = None,
    sarif_file: Annotated[
        Path | None,
        declare_option(
            "--sarif FILE",
            "Write failed thresholds and the bottleneck to this file as SARIF 2.1.0.",
            OUTPUT_HELP_HEADING,
        ),
    ] = None,
    exports: Annotated[
        list[ExportFormat] | None,
        declare_option(
            "--export FORMAT",
            "Export data to the --out directory: otlp (sampled request traces in traces.jsonl) or "
            "openmetrics (time series in metrics.txt). Repeatable. Experimental.",
            OUTPUT_HELP_HEADING,
        ),
    ] = None,
    output_format: options.FormatOption = OutputFormat.TEXT,
    verbose: options.VerboseOption = False,
    quiet: options.QuietOption = False,
) -> None:
    """Simulate a swarm: its max load, bottleneck and worst failures.

    Exits with code 0 if all thresholds pass, 99 if one fails and 98 if one is inconclusive, which
    means that the threshold lies within the confidence interval. By default, the error rate must
    be below 1%, no backlog may grow, workloads must recover from faults, and rolling updates must
    finish. Exits with code 4 without simulating if a hard limit, such as the size of a subnet,
    would prevent the deployment.

    Examples:
        netsim run scenario.yaml -o out
        netsim run scenario.yaml --load 2x --set services.web.replicas=6
        netsim run scenario.yaml --event freeze=app-5,for=90s
        netsim run docker-stack.yml --nodes 3x4 --load 120/s --cpu web=25ms
        netsim run scenario.yaml --zero-downtime --accept db --effort verdict
    """
    from netsim.analysis.inputs.loading import load
    from netsim.api.run import run
    from netsim.core.missing_parts import collect_missing_parts
    from netsim.report.presentation.verdict import describe_verdict
    from netsim.report.text.terminal import IncrementalRunText
    from netsim.scenario.goals import Goals

    if exports and out is None:
        raise UsageError("--export requires --out, the directory for the exported files")
    if exports and ExportFormat.OPENMETRICS in exports:
        require_extra("openmetrics", "--export openmetrics")
    if accept and not (zero_downtime or n_plus or zone_down):
        raise UsageError("--accept requires --zero-downtime, --n-plus N or --zone-down")
    overrides = options.parse_overrides(
        set_values, add_values, loads, nodes, cpu_times, managers, zones, labels
    )
    options.note_merged_stacks(files)
    goals = Goals(zero_downtime, n_plus, accept or (), spine_down, zone_down)
    scenario = load(files, options.override_thresholds(files, overrides, thresholds, goals))
    stopping = _parse_stopping_rule(scenario, precision, max_runs, max_time)
    freeze_long_lived_objects()
    text = IncrementalRunText(verbose=verbose)
    shows_text = output_format is OutputFormat.TEXT and not quiet

    def render_partial(partial: ResultData) -> str:
        if partial.summary.capacity:
            prepare_report()
        return text.render_finished_sections(partial) if shows_text else ""

    with collect_missing_parts():  # The result must also name a hard limit that was not checked.
        model = _build_model_within_limits(scenario, ignore_limits=ignore_limits)
        create_output_directory(out)
        with (
            prepare_report_in_background(out, "run/page.html.j2") as prepare_report,
            show_progress(quiet=quiet, render_partial=render_partial) as progress,
        ):
            result = run(
                model,
                seed=seed,
                runs=runs,
                first_run=first_run,
                engine=engine,
                effort=effort,
                failure_matrix=failure_matrix,
                events=events or (),
                baseline=baseline,
                stopping=stopping,
                execution=options.choose_execution(jobs, dask, no_cache=no_cache, quiet=quiet),
                progress=progress,
            )
    report_path = save_report(result, out)
    if exports and out is not None and not result.interrupted:
        write_exports(exports, model, result, out)
    write_ci_reports(result, summary_file, sarif_file)
    print_warnings(result.warnings)
    print_result(
        result.to_json,
        lambda: text.render_remaining_sections(result, report_path),
        output_format,
        quiet=quiet,
    )
    if not result.interrupted:
        require_complete(result.summary.missing_parts)
    raise typer.Exit(get_exit_code(describe_verdict(result).word))


def _parse_stopping_rule(
    scenario: Scenario, precision: str | None, max_runs: int | None, max_time: str | None
) -> Stopping:
    from netsim.analysis.experiment.stopping import Stopping
    from netsim.core.units import parse_relative_precision

    if precision is None and scenario.precision is None and max_runs:
        raise UsageError("--max-runs requires --precision, such as --precision 5%")
    return Stopping(
        precision=None
        if precision is None
        else options.parse_quantity("--precision", precision, parse_relative_precision),
        max_runs=max_runs,
        max_time_s=None if max_time is None else options.parse_seconds("--max-time", max_time),
    )


def _build_model_within_limits(scenario: Scenario, *, ignore_limits: bool) -> Model:
    """Build the model, or raise `LimitExceededError` unless the hard limits are ignored."""
    from netsim.analysis.result_base import get_hostnames
    from netsim.network.build import ModelError, build_model
    from netsim.network.limits import check_limits
    from netsim.results.findings import convert_limit_to_finding

    try:
        model = build_model(scenario)
        is_complete = True
    except ModelError:
        # The cause may be an exceeded limit, which has its own message and exit code.
        model = build_model(scenario, audit=True)
        is_complete = False
    if ignore_limits:
        scenario.ignore_limits()
        if names := model.tasks_without_address:
            tasks = format_count(len(names), "task")
            print_warning(
                f"no IP address is left for {tasks}: {join_with_conjunction(names, limit=3)}"
            )
    elif exceeded := [limit for limit in check_limits(model) if limit.blocks_simulation]:
        findings = [convert_limit_to_finding(limit, scenario) for limit in exceeded]
        raise LimitExceededError(findings, get_hostnames(scenario))
    return model if is_complete else build_model(scenario)
