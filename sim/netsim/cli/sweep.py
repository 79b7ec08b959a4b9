"""``netsim sweep``: many points of one scenario, as one table."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from netsim.cli.common import (
    Additions,
    Code,
    Dask,
    Engine,
    Format,
    Jobs,
    Output,
    Overrides,
    Quiet,
    Seed,
    UsageError,
    guarded,
    parse_overrides,
    prepare_folder,
    say,
    terminal,
    writing,
)

if TYPE_CHECKING:
    from netsim.analysis.sweep.run import Progress
    from netsim.analysis.sweep.table import Sweep


@guarded
def command(
    file: Annotated[Path, typer.Argument(metavar="FILE", help="The sweep, a YAML file.")],
    out: Annotated[
        Path | None,
        typer.Option(metavar="DIR", help="Write points.csv, sweep.json and report.html here."),
    ] = None,
    seed: Seed = None,
    replications: Annotated[
        int | None, typer.Option(min=1, max=10_000, help="Repetitions of each point.")
    ] = None,
    engine: Engine = "auto",
    jobs: Jobs = 0,
    dask: Dask = None,
    overrides: Overrides = None,
    additions: Additions = None,
    no_cache: Annotated[
        bool, typer.Option("--no-cache", help="Run points again that were run before.")
    ] = False,
    parquet: Annotated[
        bool, typer.Option("--parquet", help="Write points.parquet as well (needs pyarrow).")
    ] = False,
    sensitivity: Annotated[
        str | None,
        typer.Option(
            metavar="METHOD",
            help="Which fields explain a metric? morris (few points) or sobol (shares).",
        ),
    ] = None,
    of: Annotated[
        str | None,
        typer.Option(metavar="METRIC", help="The metric to explain; without it the first p99."),
    ] = None,
    size: Annotated[
        int | None,
        typer.Option(help="Ways through the space (morris, 10) or base points (sobol, 64)."),
    ] = None,
    output: Output = Format.TEXT,
    quiet: Quiet = False,
) -> None:
    """Run a scenario at many points: all combinations of values, or a sample of ranges.

    A sweep that was interrupted goes on where it was; what was run before is not run again.
    """
    from netsim.analysis.sweep.run import sweep
    from netsim.analysis.sweep.sensitivity import sensitivity as explain
    from netsim.core.process_pool import count_usable_cores

    if sensitivity is None and (of is not None or size is not None):
        raise UsageError("--of and --size go with --sensitivity morris or --sensitivity sobol")
    if parquet:
        _need_pyarrow()
    if out is not None:
        prepare_folder(out)
    with _progress(not quiet and terminal()) as progress:
        run = (
            partial(explain, method=sensitivity, of=of, size=size)
            if sensitivity is not None
            else sweep
        )
        swept = run(
            file,
            seed=seed,
            replications=replications,
            engine=engine,
            jobs=jobs or count_usable_cores(),
            dask_address=dask,
            overrides=parse_overrides(overrides, additions),
            cache=not no_cache,
            on_progress=progress,
        )
    with writing(out):
        paths = swept.save(out, parquet) if out is not None else []
    if output is Format.JSON:
        from netsim.analysis.sweep.table import json_text

        typer.echo(json_text(swept), nl=False)
    elif not quiet:
        typer.echo(summary(swept, paths))
    if swept.interrupted:
        say("netsim: interrupted; the same command goes on where it was")
        raise typer.Exit(Code.INTERRUPTED)
    raise typer.Exit(
        Code.DONE if any(point.status == "ok" for point in swept.points) else Code.INVALID
    )


def _need_pyarrow() -> None:
    from importlib.util import find_spec

    if find_spec("pyarrow") is None:
        raise UsageError("--parquet needs pyarrow: pip install 'swarm-netsim[parquet]'")


def summary(sweep: Sweep, paths: list[str]) -> str:
    """How many points ended how, the cheapest size for each load, and where the table is."""
    from netsim.analysis.sweep.sizing import sizes, sizes_table, values_text
    from netsim.analysis.sweep.summaries import answer
    from netsim.report.text.terminal import table

    counts = sweep.counts()
    lines = [f"{sweep.scenario}: {len(sweep.points)} points over {', '.join(sweep.varied)}"]
    told = {
        "ok": "ran",
        "invalid": "are invalid",
        "limit": "exceed a limit",
        "error": "failed",
        "not run": "were not run",
    }
    for status, text in told.items():
        if counts.get(status):
            lines.append(
                f"  {counts[status]} {text}"
                + (f" ({counts['cached']} known from before)" if status == "ok" else "")
            )
    for point in sweep.points:
        if point.status not in ("ok", "not run"):
            lines.append(f"  point {point.number} ({values_text(point.values)}): {point.reason}")
    so_far = "Of what was run so far: " if sweep.interrupted else ""
    lines += ["", f"{so_far}{answer(sweep)}"]
    best = sizes(sweep)
    if len(best) > 1 and any(one.point for one in best):
        lines += ["", *table(sizes_table(best)).splitlines(), ""]
    if sweep.sensitivity is not None:
        lines += explained(sweep.sensitivity)
    return "\n".join([*lines, *(f"wrote {path}" for path in paths)])


def explained(ranking: dict[str, Any]) -> list[str]:
    """Which fields explain the metric, the most important first."""
    from netsim.report.text.terminal import table

    morris = ranking["method"] == "morris"
    keys = (
        ("mu_star", "mu_star_half", "sigma")
        if morris
        else ("total", "total_half", "first", "first_half")
    )
    head = ("", "mu*", "+-", "sigma") if morris else ("", "total", "+-", "alone", "+-")
    what = "share of the variance that goes with a field, in total and alone (95 %)"
    if morris:
        what = "mean change over the whole range of a field (mu*, 95 %), and its spread with the others (sigma)"
    rows = [
        (f["path"], *(f"{f[k]:.3g}" if morris else f"{100 * f[k]:.3g} %" for k in keys))
        for f in ranking["fields"]
    ]
    return [
        "",
        f"{ranking['of']}: {what}",
        *table([head, *rows], right=range(1, len(head))).splitlines(),
    ]


@contextmanager
def _progress(shown: bool) -> Iterator[Progress | None]:
    """A bar with points done and time left on standard error, or nothing."""
    if not shown:
        yield None
        return
    from rich.console import Console
    from rich.progress import (
        BarColumn,
        MofNCompleteColumn,
        Progress,
        TaskID,
        TextColumn,
        TimeRemainingColumn,
    )

    columns = (TextColumn("points"), BarColumn(), MofNCompleteColumn(), TimeRemainingColumn())
    with Progress(*columns, console=Console(stderr=True), transient=True) as bar:
        tasks: list[TaskID] = []

        def told(done: int, total: int, known: int) -> None:
            if tasks:
                bar.update(tasks[0], completed=done)
            else:  # what was known before took no time, and says nothing of the time left
                tasks.append(bar.add_task("points", total=total, completed=done))

        yield told
