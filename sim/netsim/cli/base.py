"""The behavior that all commands share: help layout and error handling."""

from __future__ import annotations

import os
from collections import defaultdict
from itertools import zip_longest
from typing import Any

import typer
from typer.core import TyperCommand, TyperGroup

from netsim.cli.ci import CiOutputs
from netsim.cli.command_files import COMMANDS_WITHOUT_GATE_FILES, list_command_files
from netsim.cli.errors import ExitCode, UsageError, print_stderr, print_warning, report_error
from netsim.core.crash import earlier_crashes
from netsim.core.data_files import find_manual
from netsim.core.errors import CrashError
from netsim.core.output_files import PREVIOUS_SUFFIX, CommandOutputs

_EXIT_CODES_WITH_RESULT = (ExitCode.OK, ExitCode.INCONCLUSIVE, ExitCode.FAIL)


class NetsimGroup(TyperGroup):
    """The `netsim` command itself. Its help groups the subcommands by their `rich_help_panel`."""

    def format_options(self, ctx: Any, formatter: Any) -> None:
        """Write each group of commands, and then the global options."""
        panels = defaultdict(list)
        width = max(map(len, self.commands))
        for name, command in self.commands.items():
            if isinstance(command, NetsimCommand) and not command.hidden:
                panels[command.rich_help_panel].append((name.ljust(width), command.short_help))
        for param in self.get_params(ctx):
            if record := param.get_help_record(ctx):
                panels["Options"].append(record)
        for title, rows in panels.items():
            with formatter.section(title):
                formatter.write_dl(rows)

    def format_epilog(self, ctx: Any, formatter: Any) -> None:
        """Write the epilog, and where the manual is."""
        super().format_epilog(ctx, formatter)
        formatter.write(f"\nManual: {find_manual()}\n")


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
        args = self._add_omitted_values(args)
        try:
            return super().parse_args(ctx, list(args))  # The parser empties its list.
        except Exception as error:
            if hasattr(error, "format_message"):  # Unlike the exit after --help.
                self._report_usage_error(ctx, args, error.format_message())
            option = getattr(error, "option_name", None)
            commands = ctx.find_root().command.commands
            owners = [k for k, x in commands.items() if any(option in p.opts for p in x.params)]
            if 0 < len(owners) <= 2 and self.name not in owners:
                names = " and ".join(f"netsim {owner}" for owner in owners)
                ctx.fail(f"No such option: {option}. It is an option of {names}.")
            raise

    def _add_omitted_values(self, args: list[str]) -> list[str]:
        """Give `*` to each option whose value is in brackets and left out. Typer has no such."""
        optional = {x for p in self.params if (p.metavar or "").startswith("[") for x in p.opts}
        completed = []
        for arg, following in zip_longest(args, args[1:], fillvalue="-"):
            is_omitted = arg in optional and (following[:1] == "-" or os.path.isfile(following))
            completed.append(f"{arg}=*" if is_omitted and arg.startswith("--") else arg)
        return completed

    def _report_usage_error(self, ctx: Any, args: list[str], text: str) -> None:
        """Send an error in the command line to the CI outputs that the rest of it names."""
        parser = self.make_parser(ctx)
        parser.ignore_unknown_options = True
        ctx.resilient_parsing = True
        values, _, _ = parser.parse_args(list(args))
        ctx.resilient_parsing = False
        files = list_command_files(str(self.name), values)
        files.set_earlier_results_aside()
        CiOutputs(str(self.name), values).report_ending(UsageError(text), ExitCode.USAGE)
        self._keep_earlier_results(files, ExitCode.USAGE)

    def _keep_earlier_results(self, files: CommandOutputs, exit_code: int) -> None:
        if exit_code == ExitCode.USAGE and self.name in COMMANDS_WITHOUT_GATE_FILES:
            files.restore_earlier_results()
        _print_moved_files(files)

    def invoke(self, ctx: Any) -> Any:
        """Run the command. The earlier result is removed only if the command has a new one."""
        files = list_command_files(str(self.name), ctx.params)
        files.set_earlier_results_aside()
        exit_code = self._run(ctx, files)
        if exit_code in _EXIT_CODES_WITH_RESULT and files.is_rewritten:
            files.remove_earlier_results()
        else:
            self._keep_earlier_results(files, exit_code)
        for path, backup in files.backups.items():
            print_warning(f"netsim did not write {path}, so that file is now {backup}")
        raise typer.Exit(exit_code)

    def _run(self, ctx: Any, files: CommandOutputs) -> int:
        """Run the command's function, and turn any exception into messages and an exit code."""
        try:
            # A sweep starts over in worker processes, so that a crash costs only its point.
            if len(earlier_crashes) > (1 if self.name == "sweep" else 0):
                raise CrashError(earlier_crashes[-1])  # noqa: TRY301
            with files.protect_inputs():
                super().invoke(ctx)
        except typer.Exit as ending:
            return int(ending.exit_code)
        except (typer.Abort, BrokenPipeError):
            raise
        except (Exception, KeyboardInterrupt) as error:
            exit_code = report_error(error, debug=ctx.find_root().params["debug"])
            CiOutputs(str(self.name), ctx.params).report_ending(error, exit_code)
            return exit_code
        return ExitCode.OK

    def collect_usage_pieces(self, ctx: Any) -> list[str]:
        """Return the parts of the usage line, which Typer formats differently in each version."""
        arguments = (param for param in self.params if param.param_type_name == "argument")
        return ["[OPTIONS]", *(str(argument.metavar) for argument in arguments)]

    def format_options(self, ctx: Any, formatter: Any) -> None:
        """Write the arguments, each group of options and the examples."""
        panels = defaultdict(list)
        for param in self.get_params(ctx):
            if getattr(param, "hidden", False):
                continue
            if param.param_type_name == "argument":
                title = "Arguments"
                label = param.metavar
            else:
                title = getattr(param, "rich_help_panel", None) or "General options"
                names = sorted([*param.opts, *param.secondary_opts], key=len)
                label = f"{', '.join(names)} {param.metavar or ''}".rstrip()
            panels[title].append((label, getattr(param, "help", "")))
        for title, rows in panels.items():
            with formatter.section(title):
                formatter.write_dl(rows)
        examples = "".join(f"  {line.strip()}\n" for line in self._examples.splitlines())
        formatter.write(f"\nExamples:\n{examples}")


def _print_moved_files(files: CommandOutputs) -> None:
    if folders := sorted({str(path.parent) for path in files.moved}):
        print_stderr(
            f"note: the earlier files in {' and '.join(folders)} are kept as *{PREVIOUS_SUFFIX}"
        )
