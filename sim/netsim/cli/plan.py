"""``netsim plan``: the most load, the fewest nodes, whether it holds with nodes gone, and how long it will do."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from netsim.cli.common import (
    Additions,
    Code,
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
    terminal,
    writing,
)
from netsim.cli.progress import Narrowing

if TYPE_CHECKING:
    from netsim.analysis.plan.search import Plan, Told

_GROWTH = re.compile(r"\+?([0-9]{1,4}(?:\.[0-9]{1,6})?)\s*%\s*/\s*(day|week|month|quarter|year)")
MAX_NOTES = 6


@guarded
def command(
    file: ScenarioFile,
    max_load: Annotated[
        str | None,
        typer.Option(
            "--max-load", metavar="WORKLOAD", help="How much of this workload can be carried?"
        ),
    ] = None,
    min_nodes: Annotated[
        str | None,
        typer.Option("--min-nodes", metavar="GROUP", help="How few nodes of this group will do?"),
    ] = None,
    n_plus: Annotated[
        int,
        typer.Option(
            "--n-plus", min=0, max=10, help="With any so many nodes gone; alone: does it hold?"
        ),
    ] = 0,
    keep: Annotated[
        list[str] | None,
        typer.Option(
            "--keep",
            metavar="EXPECTATION",
            help='What has to hold, like "p99 < 50ms"; may be given many times. Without it what the scenario expects.',
        ),
    ] = None,
    growth: Annotated[
        str | None,
        typer.Option(
            metavar="SHARE/PERIOD", help="How long is there with this growth, like 3%/month?"
        ),
    ] = None,
    tolerance: Annotated[
        str, typer.Option(metavar="SHARE", help="How well the load has to be known, to each side.")
    ] = "2%",
    max_replications: Annotated[
        int, typer.Option(min=2, max=10_000, help="Most repetitions of one point.")
    ] = 40,
    seed: Seed = None,
    engine: Engine = "auto",
    jobs: Jobs = 0,
    overrides: Overrides = None,
    additions: Additions = None,
    load_factor: Factor = None,
    out: Annotated[
        Path | None, typer.Option(metavar="DIR", help="Write plan.json and report.html here.")
    ] = None,
    output: Output = Format.TEXT,
    quiet: Quiet = False,
) -> None:
    """Answer a question of capacity by search over runs, and say how sure the answer is and what limits it.

    Exit codes: 0 found or holds, 98 inconclusive, 99 it does not hold, or never.
    """
    from netsim.analysis.plan.search import plan
    from netsim.cli.progress import Compiling
    from netsim.core.process_pool import count_usable_cores

    rate, share = read_growth(growth), read_tolerance(tolerance)
    if out is not None:
        prepare_folder(out)
    with _progress(not quiet and terminal(), share) as told:
        planned = plan(
            file,
            max_load=max_load,
            min_nodes=min_nodes,
            n_plus=n_plus,
            keep=keep or (),
            growth=rate,
            overrides=parse_overrides(overrides, additions, load_factor),
            seed=seed,
            engine=engine,
            jobs=jobs or count_usable_cores(),
            tolerance=share,
            max_replications=max_replications,
            on_point=told,
            on_compile=None if quiet else Compiling().told,
        )
    with writing(out):
        paths = planned.save(out) if out is not None else []
    if output is Format.JSON:
        typer.echo(planned.json(), nl=False)
    elif not quiet:
        typer.echo(plan_text(planned))
        if paths:
            typer.echo(f"\nReport: {paths[-1]}")
    raise typer.Exit(exit_code(planned))


def exit_code(plan: Plan) -> Code:
    """What the shell gets."""
    if plan.interrupted:
        return Code.INTERRUPTED
    if plan.status in ("found", "holds"):
        return Code.DONE
    return Code.INCONCLUSIVE if plan.status == "inconclusive" else Code.FAILED


def read_growth(text: str | None) -> tuple[float, str] | None:
    """``3%/month`` as (0.03, "month"). Raises `UsageError`."""
    if text is None:
        return None
    match = _GROWTH.fullmatch(text.strip())
    if match is None or float(match[1]) == 0:
        raise UsageError(
            f"expected --growth like 3%/month (day, week, month, quarter or year), got --growth {text}"
        )
    return float(match[1]) / 100, match[2]


def read_tolerance(text: str) -> float:
    """A share like ``2%``. Raises `UsageError`."""
    from netsim.core.units import UnitError, parse_precision

    try:
        return parse_precision(text)
    except UnitError:
        raise UsageError(
            f"expected a share between 0 and 100 %, like 2%, got --tolerance {text}"
        ) from None


def plan_text(plan: Plan) -> str:
    """Question, answer, what limits it, price and time, and what the reader has to know."""
    from netsim.report.text import plan as words

    manifest = plan.manifest
    implied = len(plan.kept.texts) - plan.kept.implied
    keep = [f"{text} (implied)" if k >= implied else text for k, text in enumerate(plan.kept.texts)]
    lines = [words.question_text(plan), f"Kept: {'; '.join(keep)}", "", words.answer_text(plan)]
    lines += [
        line
        for line in (words.limited_text(plan), words.growth_text(plan), words.price_text(plan))
        if line
    ]
    looked = sum(
        point.outcome.replications > 0 or point.outcome.side == "bad" for point in plan.points
    )
    points = f"{looked} point{'' if looked == 1 else 's'}"
    lines += [
        "",
        f"{points}, {manifest['replications']} replications, seed {manifest['seed']}, engine "
        f"{manifest['engine']}, {manifest['wall_s']:.1f} s of computing",
    ]
    if plan.value is not None and not plan.contradictions:
        lines[-1] += (
            "; less was better and more was worse wherever looked" if words.is_load(plan) else ""
        )
    return "\n".join([*lines, *(f"Note: {note}" for note in plan.notes[:MAX_NOTES])])


@contextmanager
def _progress(shown: bool, tolerance: float) -> Iterator[Told | None]:
    """A line on standard error with the last point that was decided, how far the search is, and the time left; or nothing."""
    if not shown:
        yield None
        return
    from rich.console import Console

    search = Narrowing(tolerance)
    with Console(stderr=True).status("the first point") as line:
        yield lambda text, side, at: line.update(search.told(text, side, at))
