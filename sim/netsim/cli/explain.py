"""`netsim explain`: print what a name means."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated, Any

import typer

from netsim.cli import options
from netsim.cli.errors import UsageError
from netsim.cli.output import write_output

if TYPE_CHECKING:
    from netsim.report.text.explain import Entry


def explain_name(
    ctx: typer.Context,
    words: Annotated[
        list[str],
        typer.Argument(
            metavar="NAME",
            help="A finding, cause, scenario key, metric, result field, exit code or term, or an "
            "option without its dashes.",
        ),
    ],
    out: options.OutFileOption = None,
) -> None:
    """Explain a finding, cause, key, metric, result field or term.

    Examples:
        netsim explain dead_connection
        netsim explain services.web.update_config.order
        netsim explain max load
        netsim explain hang
    """
    from netsim.report.text import explain

    name = " ".join(words)
    entries = [*explain.list_entries(), *_iter_options(ctx.find_root().command)]
    found = explain.find_entries(name, entries)
    related = explain.find_related_entries(name, entries)
    if not found:
        entries += explain.list_result_fields()
        found = explain.find_entries(name, entries)
    found += related
    if not found:
        close = ", ".join(explain.suggest_names(name, entries))
        hint = f"; similar names: {close}" if close else ""
        raise UsageError(f"no finding, cause, key, metric, field or term is called {name!r}{hint}")
    write_output(explain.render_entries(found), out)


def _iter_options(group: Any) -> Iterator[Entry]:
    from netsim.report.text.explain import Entry

    for name, command in group.commands.items():
        for param in command.params:
            if param.param_type_name == "option":
                yield Entry(param.opts[-1], f"option of {name}", (param.help,), "commands.md")
