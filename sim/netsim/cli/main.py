"""The entry point of the `netsim` command."""

from __future__ import annotations

import gc
import io
import os
import sys
from collections.abc import Callable
from typing import Annotated

import typer

import netsim
from netsim.cli.base import NetsimCommand, NetsimGroup
from netsim.cli.calibrate import calibrate_profile
from netsim.cli.check import check_scenario
from netsim.cli.compare import compare_scenarios
from netsim.cli.errors import ExitCode, report_error
from netsim.cli.explain import explain_name
from netsim.cli.fix import fix_scenario
from netsim.cli.import_ import import_scenario
from netsim.cli.init import create_scenario
from netsim.cli.plan import plan_capacity
from netsim.cli.record import record_swarm
from netsim.cli.report import regenerate_report
from netsim.cli.run import run_scenario
from netsim.cli.schema import print_schema
from netsim.cli.serve import serve_what_if_page
from netsim.cli.sweep import run_sweep
from netsim.cli.trace import trace_request
from netsim.cli.verify import verify_scenario
from netsim.cli.warmup import compile_engine
from netsim.core.crash import catch_crashes
from netsim.core.portability import IS_WINDOWS
from netsim.core.process_pool import GC_THRESHOLDS
from netsim.core.watchdog import start_watchdog

# Click does not rewrap a paragraph that starts with \b.
_HELP_EPILOG = """\b
Get started:
  netsim run docker-stack.yml   Simulate an existing stack file
  netsim init                   Create an example scenario
  netsim explain NAME           Explain a finding, cause, key, metric or term
  netsim COMMAND -h             Show the options of a command

\b
Exit codes:
  0   success                   4    hard limit exceeded (such as subnet size)
  1   internal error            5    out of memory
  2   invalid command line      98   inconclusive
  3   invalid input file        99   a threshold or check failed
                                130  interrupted
"""

app = typer.Typer(
    name="netsim",
    cls=NetsimGroup,
    epilog=_HELP_EPILOG,
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    rich_markup_mode=None,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
)
_COMMANDS_BY_HEADING: dict[str, dict[str, Callable[..., None]]] = {
    "Main commands": {
        "run": run_scenario,
        "check": check_scenario,
        "sweep": run_sweep,
        "fix": fix_scenario,
        "plan": plan_capacity,
    },
    "Model a real swarm": {
        "import": import_scenario,
        "record": record_swarm,
        "verify": verify_scenario,
        "calibrate": calibrate_profile,
    },
    "Other commands": {
        "init": create_scenario,
        "explain": explain_name,
        "compare": compare_scenarios,
        "trace": trace_request,
        "serve": serve_what_if_page,
        "report": regenerate_report,
        "schema": print_schema,
    },
}
for _heading, _commands in _COMMANDS_BY_HEADING.items():
    for _name, _function in _commands.items():
        app.command(_name, cls=NetsimCommand, rich_help_panel=_heading)(_function)
app.command("warmup", cls=NetsimCommand, hidden=True)(compile_engine)


def _print_version(*, requested: bool) -> None:
    if requested:
        typer.echo(f"netsim {netsim.__version__}")
        raise typer.Exit


@app.callback()
def declare_global_options(
    context: typer.Context,
    *,
    allow_read: Annotated[
        list[str] | None,
        typer.Option(
            "--allow-read",
            metavar="DIR",
            help="Let input files name files in DIR, outside their repository.",
        ),
    ] = None,
    debug: Annotated[
        bool, typer.Option("--debug", help="Print the traceback of an internal error.", hidden=True)
    ] = False,
    version: Annotated[
        bool,
        typer.Option(
            "--version", callback=_print_version, is_eager=True, help="Print the version and exit."
        ),
    ] = False,
) -> None:
    """Simulate a Docker Swarm cluster to predict its capacity, bottlenecks and failover."""
    if allow_read:
        from netsim.scenario.file_scope import ALLOWED_FOLDERS_VARIABLE

        old = os.environ.get(ALLOWED_FOLDERS_VARIABLE, "")
        os.environ[ALLOWED_FOLDERS_VARIABLE] = os.pathsep.join([old, *allow_read])
        context.call_on_close(lambda: os.environ.update({ALLOWED_FOLDERS_VARIABLE: old}))


def main(argv: list[str] | None = None) -> int:
    """Run a command and return its exit code.

    Args:
        argv: The arguments. If None, they come from `sys.argv`, and the command assumes that it
            owns the process and may change global settings.
    """
    if argv is None:
        start_watchdog()
        catch_crashes()
        gc.set_threshold(*GC_THRESHOLDS)
        # OpenBLAS threads otherwise spin for a long time after NumPy is imported.
        os.environ.setdefault("OPENBLAS_THREAD_TIMEOUT", "16")
        for stream in (sys.stdout, sys.stderr):
            if isinstance(stream, io.TextIOWrapper):
                if IS_WINDOWS and not stream.isatty() and "PYTHONIOENCODING" not in os.environ:
                    # Redirected output would be in a legacy code page, which netsim cannot read.
                    stream.reconfigure(encoding="utf-8", newline="\n")
                stream.reconfigure(errors="replace")  # Some terminals cannot encode µ or ±.
    exit_code = _run_app(argv)
    if argv is None:
        _end_optimizer(exit_code)
        gc.freeze()  # Skips the collection at shutdown, which takes about 0.3 s.
    return exit_code


def _run_app(argv: list[str] | None) -> int:
    try:
        app(args=argv, prog_name="netsim")
    except SystemExit as exit_request:
        return int(exit_request.code or ExitCode.OK)
    except BrokenPipeError:
        sys.stderr.close()  # Keeps Python from complaining about the pipe at shutdown.
    except (Exception, KeyboardInterrupt) as error:
        return report_error(error)
    return ExitCode.OK


def _end_optimizer(exit_code: int) -> None:
    """Say why a first command does not exit at once after its answer, or exit after Ctrl-C."""
    tiers = sys.modules.get("netsim.core.jit.tiers")  # Most commands do not import the compiler.
    if tiers is None:
        return
    if exit_code == ExitCode.INTERRUPTED or sys.stderr.closed:
        tiers.stop_optimizing()
    elif tiers.is_filling_cache() and sys.stderr.isatty():
        typer.echo("Optimizing the simulation engine for later runs. Ctrl-C skips this.", err=True)
