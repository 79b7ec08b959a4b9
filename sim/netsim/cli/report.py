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
        Path,
        typer.Argument(
            metavar="DIR", help="A directory written with --out, or a JSON file of any answer."
        ),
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
    """Regenerate the HTML report of a run, plan, sweep, comparison or fix, without simulating.

    Examples:
        netsim report out --open
    """
    import webbrowser

    from netsim.api.stored import list_documents, load_result
    from netsim.report.html.documents import render_document
    from netsim.results.io import REPORT_FILE

    result = load_result(source)
    documents = list_documents(source)
    for other in documents[1:]:
        print_warning(f"this is the report of {documents[0]}; name {other} to get that of it")
    page = (out or (source if source.is_dir() else source.parent)) / REPORT_FILE
    create_output_directory(page.parent)
    write_output(render_document(result), page)
    if not quiet:
        typer.echo(f"Report: {page}")
    if open_browser and not webbrowser.open(page.resolve().as_uri()):
        print_warning(f"cannot open {page}: no browser was found")
