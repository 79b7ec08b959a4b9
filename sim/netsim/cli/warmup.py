"""`netsim warmup`: compile the simulation engine ahead of time."""

from __future__ import annotations

import typer

from netsim.cli import options
from netsim.cli.errors import print_warning
from netsim.cli.progress import CompileProgress
from netsim.core.formatting import format_duration


def compile_engine(*, quiet: options.QuietOption = False) -> None:
    """Compile the simulation engine now instead of during the first run.

    Use it when you build a container image or a CI cache. Set NETSIM_CACHE_DIR to choose where the
    compiled code is stored.

    Examples:
        NETSIM_CACHE_DIR=/var/cache/netsim netsim warmup
    """
    from netsim.core.jit.compiled import CODE_CACHE_DIR
    from netsim.simulation.runner.precompile import precompile_engine

    elapsed_s = precompile_engine(None if quiet else CompileProgress(), everything=True)
    if not CODE_CACHE_DIR:
        print_warning("the compiled engine was not saved; set NETSIM_CACHE_DIR to a writable path")
    elif not quiet:
        typer.echo(f"The engine is ready ({format_duration(elapsed_s)}). Cache: {CODE_CACHE_DIR}")
