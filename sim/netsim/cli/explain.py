"""`netsim explain`: print what a name means."""

from __future__ import annotations

from typing import Annotated

import typer

from netsim.cli import options
from netsim.cli.errors import UsageError
from netsim.cli.output import write_output


def explain_name(
    words: Annotated[
        list[str],
        typer.Argument(metavar="NAME", help="A finding, cause, scenario key, metric or term."),
    ],
    out: options.OutFileOption = None,
) -> None:
    """Explain a finding, cause, key, metric or term.

    Examples:
        netsim explain dead_connection
        netsim explain services.web.update_config.order
        netsim explain max load
    """
    from netsim.report.text.explain import find_entries, list_entries, render_entries, suggest_names

    name = " ".join(words)
    entries = list_entries()
    if not (found := find_entries(name, entries)):
        close = ", ".join(suggest_names(name, entries))
        hint = f"; similar names: {close}" if close else ""
        raise UsageError(f"no finding, cause, key, metric or term is called {name!r}{hint}")
    write_output(render_entries(found), out)
