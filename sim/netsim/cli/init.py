"""`netsim init`: create an example scenario."""

from __future__ import annotations

from importlib.resources import files
from pathlib import Path
from typing import Annotated

import typer

from netsim.cli import options
from netsim.cli.errors import UsageError
from netsim.cli.output import write_output
from netsim.core.portability import quote_arguments


def read_starter_scenario(*, large: bool = False) -> str:
    """Return a commented example scenario that `netsim init` writes."""
    name = "starter_large.yaml" if large else "starter.yaml"
    return (files("netsim") / "data" / name).read_text(encoding="utf-8")


def create_scenario(
    file: Annotated[
        Path, typer.Argument(metavar="[FILE]", help="The file to create. Default: scenario.yaml.")
    ] = Path("scenario.yaml"),
    *,
    out: Annotated[
        Path | None,
        options.declare_option(
            "-o --out FILE", "Same as the FILE argument.", options.OUTPUT_HELP_HEADING
        ),
    ] = None,
    large: Annotated[
        bool,
        options.declare_option(
            "--large",
            "Write a shop on 60 cloud machines in three zones, with their prices.",
            options.SCENARIO_HELP_HEADING,
        ),
    ] = False,
    quiet: options.QuietOption = False,
) -> None:
    """Create a commented example scenario to start from.

    An existing file is never overwritten.

    Examples:
        netsim init shop.yaml
        netsim init --large swarm.yaml
    """
    file = out or file
    if file.exists():
        raise UsageError(f"{file} already exists; choose another file name")
    write_output(read_starter_scenario(large=large), file)
    if not quiet:
        command = quote_arguments("netsim", "run", file, "-o", "out")
        typer.echo(f"Created {file}. Edit it, then simulate it:\n  {command}")
