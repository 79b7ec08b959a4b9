"""`netsim plan`: find the nodes and machines that a load needs."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import date
from pathlib import Path
from typing import Annotated

import typer

from netsim.cli import options
from netsim.cli.errors import UsageError, get_exit_code, print_stderr
from netsim.cli.options import OutputFormat, declare_option
from netsim.cli.output import (
    create_output_directory,
    prepare_report_in_background,
    print_result,
    save_report,
)
from netsim.cli.progress import CompileProgress, show_search_progress, show_steps

PLANNING_HELP_HEADING = "Planning options"
_GROWTH_RATE_PATTERN = re.compile(
    r"\+?([0-9]{1,4}(?:\.[0-9]{1,6})?)\s*%\s*/\s*(day|week|month|quarter|year)"
)


def plan_capacity(
    files: options.ScenarioArgument,
    *,
    max_load: Annotated[
        str | None,
        declare_option(
            "--max-load WORKLOAD", "Find the max load of this workload alone.", hidden=True
        ),
    ] = None,
    min_nodes: Annotated[
        str | None,
        declare_option(
            "--min-nodes GROUP",
            "Find the minimum number of nodes in this group.",
            PLANNING_HELP_HEADING,
        ),
    ] = None,
    cheapest: Annotated[
        str | None,
        declare_option(
            "--cheapest [GROUP]",
            "Find the cheapest machine type and node count for this group, or else for all.",
            PLANNING_HELP_HEADING,
        ),
    ] = None,
    catalog: Annotated[
        str | None,
        declare_option(
            "--catalog NAME|FILE",
            "The machine types for --cheapest: aws, azure, digitalocean, gcp, hetzner, ovh or a "
            "YAML file. Default: the provider of the machines in your scenario. If your nodes "
            "have only a price, netsim searches all providers that bill in that currency.",
            PLANNING_HELP_HEADING,
        ),
    ] = None,
    margin: Annotated[
        str | None,
        declare_option(
            "--margin PERCENT",
            "The further load and memory that --cheapest allows for. Default: 20%.",
            PLANNING_HELP_HEADING,
        ),
    ] = None,
    growth: Annotated[
        str | None,
        declare_option(
            "--growth RATE",
            "Grow all workloads at this rate, such as 8%/month, and plan what to change by when. "
            "--min-nodes and --cheapest instead size for the last month.",
            PLANNING_HELP_HEADING,
        ),
    ] = None,
    months: Annotated[
        int | None,
        declare_option(
            "--months N",
            "The length of the plan for --growth. Default: 12, and at least up to the first limit.",
            PLANNING_HELP_HEADING,
        ),
    ] = None,
    start: Annotated[
        str | None,
        declare_option(
            "--start DATE",
            "The first day of the plan for --growth, as YYYY-MM-DD. Default: today.",
            PLANNING_HELP_HEADING,
        ),
    ] = None,
    thresholds: options.ThresholdOption = None,
    zero_downtime: options.ZeroDowntimeOption = False,
    n_plus: options.NPlusOption = 0,
    zone_down: options.ZoneDownOption = False,
    spine_down: options.SpineDownOption = False,
    accept: options.AcceptOption = None,
    set_values: options.SetOverrideOption = None,
    add_values: options.AddOverrideOption = None,
    loads: options.LoadOption = None,
    nodes: options.NodesOption = None,
    managers: options.ManagersOption = None,
    zones: options.ZonesOption = None,
    labels: options.LabelOption = None,
    cpu_times: options.CpuOption = None,
    tolerance: Annotated[
        str | None,
        declare_option(
            "--tolerance PERCENT",
            "Search until the maximum load is known within this margin.",
            hidden=True,
        ),
    ] = None,
    max_runs: Annotated[
        int,
        declare_option(
            "--max-runs N",
            "Maximum number of runs for each load or node count. Default: 40.",
            hidden=True,
            min=2,
            max=options.MAX_RUNS,
        ),
    ] = 40,
    max_time: Annotated[
        str | None,
        declare_option(
            "--max-time DURATION",
            "End after this time, such as 2m, with the best plan so far.",
            PLANNING_HELP_HEADING,
        ),
    ] = None,
    seed: options.SeedOption = None,
    engine: options.EngineOption = "auto",
    jobs: options.JobsOption = 0,
    no_cache: options.NoCacheOption = False,
    dask: options.DaskOption = None,
    out: Annotated[
        Path | None, options.declare_out_directory_option("report.html, plan.json and plan.patch")
    ] = None,
    output_format: options.FormatOption = OutputFormat.TEXT,
    verbose: options.VerboseOption = False,
    quiet: options.QuietOption = False,
) -> None:
    """Find what to change and what to buy: for a load, or by when.

    With --load, it lists the free changes and then the purchases, verifies them, and writes a patch
    and a page to forward. Exits with code 0 if it finds an answer, 98 if the result is
    inconclusive, and 99 if the thresholds cannot be met. For today's max load, use netsim run.

    Examples:
        netsim plan scenario.yaml --load 3x --zone-down -o out
        netsim plan scenario.yaml --growth 8%/month -o out
        netsim plan scenario.yaml --min-nodes worker --n-plus 1 --threshold "p99 < 200ms"
        netsim plan scenario.yaml --cheapest --zone-down -o out
        netsim plan scenario.yaml --cheapest worker --catalog hetzner --n-plus 1
    """
    from netsim.analysis.capacity.search import TOLERANCE
    from netsim.analysis.plan.planner import SearchOptions
    from netsim.analysis.plan.result import ALL_GROUPS, PlanPoint
    from netsim.analysis.progress import ProgressCallbacks
    from netsim.api.plan import plan
    from netsim.core.units import parse_relative_precision
    from netsim.report.messages import render
    from netsim.report.text.plan import describe_verdict, render_plan_text
    from netsim.report.text.purchase import describe_stage

    precision = None
    if tolerance is not None:
        precision = options.parse_quantity("--tolerance", tolerance, parse_relative_precision)
    create_output_directory(out)
    has_search = max_load or min_nodes or cheapest or growth
    has_steps = cheapest == ALL_GROUPS or (bool(loads) and not has_search)
    with (
        show_search_progress(precision or TOLERANCE, quiet=quiet or has_steps) as show_point,
        show_steps(quiet=quiet or not has_steps) as show_step,
        prepare_report_in_background(out, "plan.html.j2") as prepare_report,
    ):

        def on_point(point: PlanPoint) -> None:
            prepare_report()
            if show_point:
                show_point(point)

        result = plan(
            files,
            max_load=max_load,
            min_nodes=min_nodes,
            cheapest=cheapest,
            catalog=catalog,
            margin=None if margin is None else _parse_margin(margin),
            n_plus=n_plus,
            zone_down=zone_down,
            spine_down=spine_down,
            accept=accept or (),
            thresholds=thresholds or (),
            growth=None if growth is None else _parse_growth_rate(growth),
            months=months,
            start=None if start is None else _parse_date(start),
            zero_downtime=zero_downtime,
            overrides=options.parse_overrides(
                set_values, add_values, loads, nodes, cpu_times, managers, zones, labels
            ),
            search=SearchOptions(
                tolerance=precision,
                max_runs=max_runs,
                seed=seed,
                engine=engine,
                on_point=on_point,
                on_step=lambda step: show_step(render(step)) if show_step else None,
                on_stage=None if quiet else lambda *stage: print_stderr(describe_stage(*stage)),
                max_time_s=None
                if max_time is None
                else options.parse_seconds("--max-time", max_time),
            ),
            execution=options.choose_execution(jobs, dask, no_cache=no_cache, quiet=quiet),
            progress=ProgressCallbacks(on_compile=None if quiet else CompileProgress()),
        )
    report_path = save_report(result, out)
    print_result(
        result.to_json,
        lambda: render_plan_text(result, report_path, verbose=verbose),
        output_format,
        quiet=quiet,
    )
    raise typer.Exit(get_exit_code(describe_verdict(result)[0]))


def _parse_date(text: str) -> date:
    if re.fullmatch(r"2[0-9]{3}-[0-9]{2}-[0-9]{2}", text):
        with suppress(ValueError):
            return date.fromisoformat(text)
    raise UsageError(f"invalid --start {text}: expected a date, such as 2030-01-31")


def _parse_margin(text: str) -> float:
    """Parse `20%` to 0.2."""
    if match := re.fullmatch(r"([0-9]{1,4}(?:\.[0-9]{1,6})?)\s*%|0", text.strip()):
        return float(match[1] or 0) / 100
    raise UsageError(f"invalid --margin {text}: expected a percentage, such as 20%")


def _parse_growth_rate(text: str) -> tuple[float, str]:
    """Parse `3%/month` to `(0.03, "month")`."""
    match = _GROWTH_RATE_PATTERN.fullmatch(text.strip())
    if match is None or float(match[1]) == 0:
        raise UsageError(
            f"invalid --growth {text}: expected a percentage per day, week, month, quarter or "
            "year, such as 3%/month"
        )
    return float(match[1]) / 100, match[2]
