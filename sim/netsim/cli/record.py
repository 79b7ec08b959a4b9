"""``netsim record``: a running swarm in a folder, without secrets."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from netsim.cli.common import Quiet, guarded, prepare_folder, say, writing
from netsim.cli.live import For, Hosts, LogFormat, Prometheus, Requests, look_at


@guarded
def command(
    folder: Annotated[
        Path, typer.Argument(metavar="FOLDER", help="Where to write; it is made if it is missing.")
    ],
    hosts: Hosts = None,
    seconds: For = "60s",
    prometheus: Prometheus = None,
    log: Requests = None,
    log_format: LogFormat = None,
    hide: Annotated[
        bool,
        typer.Option(
            "--hide-names",
            help="Give nodes, services, networks, labels, own images and paths of requests other names.",
        ),
    ] = False,
    quiet: Quiet = False,
) -> None:
    """Write what a running swarm is and does into a folder, for netsim import and verify, here or on another machine.

    Values of variables, tokens, commands and addresses of clients are never written.
    """
    from netsim.importers.live.anonymize import anonymize_routes, anonymize_swarm
    from netsim.importers.live.recording import Recording
    from netsim.results.io import write_texts

    prepare_folder(folder)
    recording = look_at(hosts, seconds, prometheus, log, log_format, quiet)
    if hide:
        recording = Recording(
            anonymize_swarm(recording.swarm),
            recording.traffic and anonymize_routes(recording.traffic),
        )
    with writing(folder):
        write_texts(folder, recording.serialize_files())
    if not quiet:
        say(
            f"{folder} is written: {len(recording.swarm.nodes)} nodes, {len(recording.swarm.services)} services"
        )
        say(f"Next: netsim import {folder} -o swarm.yaml")
