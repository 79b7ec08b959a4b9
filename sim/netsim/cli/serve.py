"""`netsim serve`: explore changes to a scenario in a web browser."""

from __future__ import annotations

import errno
import socket
from contextlib import suppress
from typing import Annotated

import typer

from netsim.cli import options
from netsim.cli.errors import UsageError
from netsim.cli.progress import CompileProgress
from netsim.core.extras import require_extra
from netsim.core.process_pool import freeze_long_lived_objects

DEFAULT_PORT = 8765


def serve_what_if_page(
    files: options.ScenarioArgument,
    *,
    port: Annotated[
        int,
        options.declare_option(
            "--port N",
            f"Port to listen on, or 0 for any free port. Default: {DEFAULT_PORT}.",
            "Server options",
            min=0,
            max=65535,
        ),
    ] = DEFAULT_PORT,
) -> None:
    """Try changes and failures on a local web page.

    Change the load, nodes, replicas and limits, crash a node or deploy a service, and see the
    result. The page reloads when you save the file. The server listens only on 127.0.0.1
    and never changes your files. It requires the "serve" extra.

    Examples:
        netsim serve docker-stack.yml
        netsim serve scenario.yaml --port 9000
    """
    require_extra("serve", "netsim serve")
    from netsim.report.server.app import WhatIfServer
    from netsim.scenario.validation.file_kind import read_scenario_or_stack_file
    from netsim.simulation.runner.precompile import precompile_engine

    # A missing file is an error now. The page shows any other problem.
    for file in files:
        read_scenario_or_stack_file(str(file))
    try:
        listener = socket.create_server(("127.0.0.1", port))
    except OSError as error:
        reason = "it is in use" if error.errno == errno.EADDRINUSE else error
        raise UsageError(
            f"cannot listen on port {port}: {reason}; choose another with --port"
        ) from None
    with listener, suppress(KeyboardInterrupt):
        precompile_engine(CompileProgress(), everything=True)
        freeze_long_lived_objects()
        typer.echo(f"Open http://127.0.0.1:{listener.getsockname()[1]}/ (press Ctrl-C to stop)")
        WhatIfServer(*map(str, files)).serve(listener)
