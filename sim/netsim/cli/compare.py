"""``netsim compare``: what differs between two results or scenarios, and how sure that is."""

from __future__ import annotations

from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from netsim.cli.common import (
    Additions,
    Code,
    Format,
    Jobs,
    Output,
    Overrides,
    Quiet,
    Seed,
    guarded,
    parse_overrides,
    prepare_folder,
    say,
    terminal,
    writing,
)

if TYPE_CHECKING:
    from netsim.analysis.compare.diff import Comparison

MAX_ROWS = 20
MAX_INPUTS = 12


class FailOn(StrEnum):
    """What makes the exit code 99."""

    NOTHING = "nothing"
    REGRESSION = "regression"


Side = Annotated[
    Path,
    typer.Argument(metavar="A", help="A scenario, a result.json or the folder that holds one."),
]


@guarded
def command(
    a: Side,
    b: Annotated[
        Path, typer.Argument(metavar="B", help="What to compare with it, of either kind.")
    ],
    fail_on: Annotated[
        FailOn,
        typer.Option(
            "--fail-on",
            help="regression: exit code 99 if anything is worse beyond doubt, by over 1 %.",
        ),
    ] = FailOn.NOTHING,
    seed: Seed = None,
    replications: Annotated[
        int | None, typer.Option(min=1, max=10_000, help="Repetitions of what is run.")
    ] = None,
    engine: Annotated[
        str | None,
        typer.Option(metavar="NAME", help="fast, reference, flow or auto, for what is run."),
    ] = None,
    jobs: Jobs = 1,
    overrides: Overrides = None,
    additions: Additions = None,
    summary: Annotated[
        Path | None, typer.Option(metavar="FILE", help="Write a summary in Markdown here.")
    ] = None,
    out: Annotated[
        Path | None, typer.Option(metavar="DIR", help="Write comparison.json and report.html here.")
    ] = None,
    output: Output = Format.TEXT,
    quiet: Quiet = False,
) -> None:
    """Tell what changed from A to B, the most important first, with 95 % intervals.

    Scenarios are run with common random numbers; --set changes the scenario B. Beside a stored result, a scenario is
    run with the seed and the replications of that result.
    """
    from netsim.analysis.compare.run import compare
    from netsim.cli.ci import write_summary
    from netsim.cli.progress import Compiling, progress_bar
    from netsim.core.process_pool import count_usable_cores
    from netsim.report.text.markdown import comparison_markdown

    if out is not None:
        prepare_folder(out)
    with progress_bar(not quiet and terminal()) as progress:
        comparison = compare(
            a,
            b,
            seed,
            replications,
            engine,
            jobs or count_usable_cores(),
            parse_overrides(overrides, additions),
            progress,
            None if quiet else Compiling().told,
        )
    for note in comparison.notes:
        say(f"netsim: {note}")
    write_summary(comparison_markdown(comparison), summary)
    with writing(out):
        paths = comparison.save(out) if out is not None else []
    if output is Format.JSON:
        typer.echo(comparison.json(), nl=False)
    elif not quiet:
        typer.echo(comparison_text(comparison))
        if paths:
            typer.echo(f"\nReport: {paths[-1]}")
    raise typer.Exit(exit_code(comparison, fail_on))


def exit_code(comparison: Comparison, fail_on: FailOn) -> Code:
    """99 for a regression if one is to fail."""
    return Code.FAILED if fail_on is FailOn.REGRESSION and comparison.regressions else Code.DONE


def comparison_text(comparison: Comparison) -> str:
    """The verdict in one line, what differs in the inputs, then in what came of it, what users feel first."""
    from netsim.analysis.compare.diff import input_rows, row_text, verdict_text
    from netsim.report.text.terminal import table

    how = "in pairs with common random numbers" if comparison.paired else "as independent runs"
    counts = " and ".join(str(n) for n in dict.fromkeys(comparison.replications))
    head = (
        f"{comparison.a} -> {comparison.b}: {counts} replications {how}; 95 % intervals in brackets"
    )
    given = input_rows(comparison)
    inputs = "Nothing differs in what went into them."
    if given:
        inputs = _cut(table([("input", "A", "B"), *given[:MAX_INPUTS]]), len(given) - MAX_INPUTS)
    if comparison.upgrade:
        inputs += "\n\nWhat the other Docker Engine changes here:\n" + "\n".join(
            f"  {line}" for line in comparison.upgrade
        )
    judged = [one for one in comparison.differences if one.judged][:MAX_ROWS]
    rows = table([("", "number", "A", "B", "change", ""), *map(row_text, judged)], right=(2, 3, 4))
    return f"{head}\n\n{inputs}\n\n{_cut(rows, len(comparison.differences) - len(judged))}\n\n{verdict_text(comparison)}"


def _cut(text: str, more: int) -> str:
    return f"{text}\n{more} more with --format json" if more > 0 else text
