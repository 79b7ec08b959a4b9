"""``netsim verify``: a model beside what was measured at the running swarm."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from netsim.cli.common import (
    Code,
    Engine,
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
    say,
    writing,
)

if TYPE_CHECKING:
    from netsim.analysis.verify import Verification


@guarded
def command(
    file: ScenarioFile,
    against: Annotated[
        Path, typer.Option(metavar="SOURCE", help="What was measured: a folder of netsim record.")
    ],
    within: Annotated[
        str,
        typer.Option(metavar="SHARE", help="Errors above this end the command with exit code 99."),
    ] = "20%",
    seed: Seed = None,
    replications: Annotated[
        int | None, typer.Option(min=1, max=10_000, help="Repetitions, instead of the scenario's.")
    ] = None,
    engine: Engine = "auto",
    jobs: Jobs = 1,
    overrides: Overrides = None,
    out: Annotated[
        Path | None,
        typer.Option(metavar="DIR", help="Write verification.json and report.html here."),
    ] = None,
    output: Output = Format.TEXT,
    quiet: Quiet = False,
) -> None:
    """Tell how far a scenario is from what was measured: use of services and nodes, requests and latency.

    Where a log was recorded, the scenario is run at the load of that time. What is far off comes with the guess that explains it best.
    """
    from netsim.analysis.loading import load
    from netsim.analysis.run import run
    from netsim.analysis.verify import verify
    from netsim.core.process_pool import count_usable_cores
    from netsim.core.units import UnitError, parse_fraction
    from netsim.importers.live.recording import read_recording

    try:
        most = parse_fraction(within)
    except UnitError as error:
        raise UsageError(f"expected {error.expected}, got --within {within}") from None
    if out is not None:
        prepare_folder(out)
    recording, scenario = read_recording(against), load(str(file), parse_overrides(overrides))
    simulate = partial(
        run,
        seed=seed,
        replications=replications,
        engine=engine,
        jobs=jobs or count_usable_cores(),
        advice="none",
    )
    verified = verify(scenario, recording, against.name or str(against), most, simulate)
    if not verified.rows:
        raise UsageError(
            f"{file} and {against} have no service or load in common: nothing can be compared"
        )
    if verified.load_factor is None and not quiet:
        say(f"netsim: {verified.load}")
    with writing(out):
        paths = verified.save(out) if out is not None else []
    if output is Format.JSON:
        typer.echo(verified.json(), nl=False)
    elif not quiet:
        typer.echo(_text(verified))
        if paths:
            typer.echo(f"\nReport: {paths[-1]}")
    raise typer.Exit(Code.FAILED if verified.wrong else Code.DONE)


def _text(verified: Verification) -> str:
    from netsim.report.text.terminal import table

    lines = [(*row.texts, row.guess) for row in verified.rows]
    return f"{table([('', 'model', 'measured', 'error', ''), *lines], right=(1, 2, 3))}\n\n{verified.verdict}"
