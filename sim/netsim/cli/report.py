"""`netsim report`: regenerate the HTML report of a saved result."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from netsim.cli import options
from netsim.cli.errors import print_warning
from netsim.cli.options import OUTPUT_HELP_HEADING, declare_option
from netsim.cli.output import create_output_directory, write_output


def regenerate_report(
    source: Annotated[
        Path, typer.Argument(metavar="DIR", help="A directory written by netsim run --out.")
    ],
    *,
    out: Annotated[
        Path | None,
        declare_option(
            "-o --out DIR",
            "Write report.html to this directory. Default: the result's directory.",
            OUTPUT_HELP_HEADING,
        ),
    ] = None,
    open_browser: Annotated[
        bool,
        declare_option("--open", "Open the report in the default browser.", OUTPUT_HELP_HEADING),
    ] = False,
    quiet: options.QuietOption = False,
) -> None:
    """Regenerate the HTML report of a saved result, without simulating.

    Examples:
        netsim report out --open
    """
    import webbrowser

    from netsim.report.html.run_page import render_run
    from netsim.results.io import REPORT_FILE, load_result

    result = load_result(source)
    page = (out or (source if source.is_dir() else source.parent)) / REPORT_FILE
    create_output_directory(page.parent)
    write_output(render_run(result), page)
    if not quiet:
        typer.echo(f"Report: {page}")
    if open_browser and not webbrowser.open(page.resolve().as_uri()):
        print_warning(f"cannot open {page}: no browser was found")
