"""The behavior that all commands share: help layout and error handling."""

from __future__ import annotations

from collections import defaultdict
from typing import Any

import typer
from typer.core import TyperCommand

from netsim.cli.errors import report_error


class NetsimCommand(TyperCommand):
    """A subcommand of `netsim`.

    The docstring of the command's function is its help. The `Examples:` section is printed
    verbatim after the options, which are grouped by their `rich_help_panel`.
    """

    # The context and formatter are typed as Any because Typer 0.29 has a private copy of Click.

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.help, _, self._examples = (self.help or "").partition("\nExamples:\n")
        self.short_help = self.help.partition("\n")[0]  # Click would truncate it.

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parse the arguments. For an option of another command, the error names that command."""
        try:
            return super().parse_args(ctx, args)
        except Exception as error:
            option = getattr(error, "option_name", None)
            commands = ctx.find_root().command.commands
            owners = [k for k, x in commands.items() if any(option in p.opts for p in x.params)]
            if len(owners) == 1 and self.name not in owners:
                ctx.fail(f"No such option: {option}. It is an option of netsim {owners[0]}.")
            raise

    def invoke(self, ctx: Any) -> Any:
        """Run the command, and turn any exception into a message and an exit code."""
        try:
            return super().invoke(ctx)
        except (typer.Exit, typer.Abort, BrokenPipeError):
            raise
        except (Exception, KeyboardInterrupt) as error:
            raise typer.Exit(report_error(error, debug=ctx.find_root().params["debug"])) from None

    def collect_usage_pieces(self, ctx: Any) -> list[str]:
        """Return the parts of the usage line, which Typer formats differently in each version."""
        arguments = (param for param in self.params if param.param_type_name == "argument")
        return ["[OPTIONS]", *(str(argument.metavar) for argument in arguments)]

    def format_options(self, ctx: Any, formatter: Any) -> None:
        """Write the arguments, each group of options and the examples."""
        panels = defaultdict(list)
        for param in self.get_params(ctx):
            if param.param_type_name == "argument":
                title = "Arguments"
                label = param.metavar
            else:
                title = getattr(param, "rich_help_panel", None) or "General options"
                label = f"{', '.join(sorted(param.opts, key=len))} {param.metavar or ''}".rstrip()
            panels[title].append((label, getattr(param, "help", "")))
        for title, rows in panels.items():
            with formatter.section(title):
                formatter.write_dl(rows)
        examples = "".join(f"  {line.strip()}\n" for line in self._examples.splitlines())
        formatter.write(f"\nExamples:\n{examples}")
