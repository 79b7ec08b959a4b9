"""``netsim run``: simulate a scenario and tell the answer."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from netsim.cli.common import (
    Additions,
    Code,
    Dask,
    Engine,
    Factor,
    Format,
    Jobs,
    Output,
    Overrides,
    Quiet,
    ScenarioFile,
    Seed,
    UsageError,
    guarded,
    parse_overrides,
    prepare_folder,
    print_scenario_warnings,
    say,
    terminal,
    writing,
)
from netsim.cli.progress import Compiling, progress_bar

if TYPE_CHECKING:
    from netsim.network.model.entities import Model
    from netsim.results.result import Result
    from netsim.scenario.schema.root import Scenario


@guarded
def command(
    file: ScenarioFile,
    out: Annotated[
        Path | None,
        typer.Option(metavar="DIR", help="Write result.json, tables and report.html here."),
    ] = None,
    seed: Seed = None,
    replications: Annotated[
        int | None, typer.Option(min=1, max=10_000, help="Repetitions, instead of the scenario's.")
    ] = None,
    precision: Annotated[
        str | None,
        typer.Option(
            metavar="SHARE",
            help="Repeat until throughput, mean latency and p99 are known to this share, like 5%.",
        ),
    ] = None,
    max_replications: Annotated[
        int | None,
        typer.Option(min=2, max=10_000, help="Most repetitions for --precision; without it 100."),
    ] = None,
    max_time: Annotated[
        str | None,
        typer.Option(
            metavar="TIME", help="Begin no repetition for --precision after this time, like 10m."
        ),
    ] = None,
    engine: Engine = "auto",
    jobs: Jobs = 1,
    dask: Dask = None,
    overrides: Overrides = None,
    additions: Additions = None,
    load_factor: Factor = None,
    baseline: Annotated[
        Path | None,
        typer.Option(metavar="FILE", help="A stored result for expectations against a baseline."),
    ] = None,
    summary_file: Annotated[
        Path | None,
        typer.Option("--summary", metavar="FILE", help="Write a summary in Markdown here."),
    ] = None,
    sarif: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE",
            help="Write failed expectations and the bottleneck here, as SARIF 2.1.0.",
        ),
    ] = None,
    advice: Annotated[
        str | None,
        typer.Option(
            metavar="LEVEL",
            help="What is tried to say what limits the load and what to change: none, quick or full; without it quick.",
        ),
    ] = None,
    override: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE",
            help="Write advice that was tried here, as a second stack file: docker stack deploy -c docker-stack.yml -c FILE.",
        ),
    ] = None,
    ignore_limits: Annotated[
        bool, typer.Option("--ignore-limits", help="Simulate although a hard limit is exceeded.")
    ] = False,
    output: Output = Format.TEXT,
    quiet: Quiet = False,
) -> None:
    """Simulate a scenario and tell throughput, latency, errors and what is busiest.

    What cannot work is refused first (exit code 4), as netsim check tells it.
    """
    from netsim.analysis.loading import load
    from netsim.analysis.run import Execution, ProgressCallbacks, Stopping, resolve_advice
    from netsim.api.run import run as run_scenario
    from netsim.cli.ci import tell_servers
    from netsim.core.process_pool import count_usable_cores
    from netsim.results.io import load_result
    from netsim.simulation.runner.run import resolve_engine

    resolve_engine(engine)
    resolve_advice(advice)
    stored = load_result(baseline) if baseline is not None else None
    scenario = load(str(file), parse_overrides(overrides, additions, load_factor))
    print_scenario_warnings(scenario)
    budget = read_budget(scenario, precision, max_replications, max_time)
    model = model_that_can_work(str(file), scenario, ignore_limits)
    if out is not None:
        prepare_folder(out)
    with progress_bar(not quiet and terminal()) as progress:
        result = run_scenario(
            model,
            seed=seed,
            runs=replications,
            engine=engine,
            advice=advice,
            baseline=stored,
            stopping=Stopping(precision=budget[0], max_runs=budget[1], max_time_s=budget[2]),
            execution=Execution(jobs=jobs or count_usable_cores(), dask_address=dask),
            progress=ProgressCallbacks(
                on_progress=progress,
                on_compile=None if quiet else Compiling().told,
                on_forecast=None if progress is None else progress.expect,
            ),
        )
    with writing(out):
        paths = result.save(out) if out is not None else []
    tell_servers(result, summary_file, sarif)
    if override is not None:
        write_override(scenario, result, override)
    for warning in result.warnings:
        say(f"netsim: {warning}")
    if output is Format.JSON:
        from netsim.results.io import json_text

        typer.echo(json_text(result), nl=False)
    elif not quiet:
        from netsim.report.text.terminal import summary

        typer.echo(summary(result, paths))
    raise typer.Exit(exit_code(result))


def write_override(scenario: Scenario, result: Result, file: Path) -> None:
    """Advice of a result as a second stack file. Raises `UsageError` where there is no stack to add it to."""
    from netsim.importers.stack.include import read_scenario_stack
    from netsim.importers.stack.override import build_override_file
    from netsim.results.io import write_atomic

    stack = read_scenario_stack(scenario)
    if stack is None:
        raise UsageError(
            "--override goes with a stack file, or with a scenario that has stack: docker-stack.yml"
        )
    override = build_override_file(stack, (result.data.get("answer") or {}).get("advice", ()))
    for text in override.omitted:
        say(f"netsim: no stack file can say this: {text}")
    if not override.text:
        say(
            f"netsim: {file} is not written: nothing was tried that a stack file says; --advice full tries more"
        )
        return
    with writing(file):
        write_atomic(file, override.text)
    say(
        f"netsim: {file} is written: docker stack deploy -c {' -c '.join(stack.files)} -c {file} STACK"
    )


def read_budget(
    scenario: Scenario, precision: str | None, most: int | None, time: str | None
) -> tuple[float | None, int | None, float | None]:
    """Precision (share), most replications (count) and time (s). Raises `UsageError`."""
    from netsim.core.time_units import PS_PER_S
    from netsim.core.units import UnitError, parse_duration, parse_precision

    if precision is None and scenario.precision is None and (most is not None or time is not None):
        raise UsageError(
            "--max-replications and --max-time go with --precision, like --precision 5%"
        )
    try:
        share = None if precision is None else parse_precision(precision)
        seconds = None if time is None else parse_duration(time, positive=True) / PS_PER_S
    except UnitError as error:
        given = (
            f"--precision {precision}"
            if error.expected.startswith("a precision")
            else f"--max-time {time}"
        )
        raise UsageError(f"expected {error.expected}, got {given}") from None
    return share, most, seconds


def model_that_can_work(file: str, scenario: Scenario, ignore: bool) -> Model:
    """Exits with the limits that are exceeded. If they are to be ignored, the scenario is told so instead."""
    from netsim.cli.check import tell_exceeded
    from netsim.network.build import ModelError, build_model
    from netsim.network.limits import check_limits

    try:
        model, whole = build_model(scenario), True
    except ModelError:  # what is a matter of limits is told as such
        model, whole = build_model(scenario, audit=True), False
    if ignore:
        scenario.tolerate()
        if model.tasks_without_address:
            names = ", ".join(model.tasks_without_address[:3]) + (
                " ..." if len(model.tasks_without_address) > 3 else ""
            )
            say(
                f"netsim: {len(model.tasks_without_address)} tasks get no address and do not run: {names}"
            )
    elif tell_exceeded(
        file,
        [limit.model_dump(mode="json") for limit in check_limits(model) if limit.blocks_simulation],
    ):
        say("netsim run --ignore-limits goes on as far as it can")
        raise typer.Exit(Code.LIMIT)
    return model if whole else build_model(scenario)


def exit_code(result: Result) -> Code:
    """What the shell gets: interrupted, then the verdict on the expectations."""
    if result.interrupted:
        return Code.INTERRUPTED
    return {"pass": Code.DONE, "inconclusive": Code.INCONCLUSIVE, "fail": Code.FAILED}[
        result.status
    ]
