"""``netsim import``: from stack files or a running swarm to a scenario."""

from __future__ import annotations

import json
import os
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from netsim.cli.common import Format, Output, Quiet, UsageError, guarded, say
from netsim.cli.live import (
    For,
    Hosts,
    Live,
    LogFormat,
    Prometheus,
    Requests,
    look_at,
    read_requests,
)

if TYPE_CHECKING:
    from netsim.importers.logs.traffic import Traffic
    from netsim.importers.stack.importer import ImportedStack


@guarded
def command(
    sources: Annotated[
        list[Path] | None,
        typer.Argument(
            metavar="SOURCE...",
            help="Stack files, in the order of docker stack deploy -c A -c B, or a folder of netsim record. With --live they may be left out.",
        ),
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option(
            "--out",
            "-o",
            metavar="FILE",
            help="Where to write the scenario; without it, to standard output.",
        ),
    ] = None,
    nodes: Annotated[
        str | None,
        typer.Option(metavar="3x4", help="Machines, and cores of each; without it, a guess."),
    ] = None,
    load: Annotated[
        str | None,
        typer.Option(metavar="RATE", help="Requests of all users, like 50/s; without it, a guess."),
    ] = None,
    env_files: Annotated[
        list[Path] | None,
        typer.Option(
            "--env-file",
            metavar="FILE",
            help="Variables for the stack files, beside the environment.",
        ),
    ] = None,
    live: Live = False,
    hosts: Hosts = None,
    seconds: For = "60s",
    prometheus: Prometheus = None,
    log: Requests = None,
    log_format: LogFormat = None,
    output: Output = Format.TEXT,
    quiet: Quiet = False,
) -> None:
    """Write a scenario beside stack files, or of a running swarm: what they do not say, with a comment at each guess.

    Importing again into the same file keeps what you changed in it.
    """
    from netsim.core.units import UnitError, parse_per_second

    if not live and (hosts or prometheus or not sources):
        raise UsageError(
            "expected stack files, or --live for a running swarm"
            if not sources
            else "--host and --prometheus go with --live"
        )
    try:
        rate = None if load is None else parse_per_second(load)
    except UnitError as error:
        raise UsageError(f"expected {error.expected}, got --load {load}") from None
    folders = [one for one in sources or () if one.is_dir()]
    files = [one for one in sources or () if one not in folders]
    if len(folders) + live > 1:
        raise UsageError("expected one swarm: --live, or one folder of netsim record")
    if folders or live:
        if nodes is not None:
            raise UsageError("--nodes goes with stack files alone: the nodes of a swarm are known")
        from netsim.importers.live.importer import import_swarm
        from netsim.importers.live.recording import read_recording

        known = (
            look_at(hosts, seconds, prometheus, log, log_format, quiet)
            if live
            else read_recording(folders[0])
        )
        traffic = known.traffic if live or log is None else read_requests(log, log_format, quiet)
        imported: ImportedStack = import_swarm(
            known.swarm, *files, load=rate, env_files=env_files or (), traffic=traffic
        )
    else:
        imported = _from_files(
            files,
            nodes,
            rate,
            env_files or (),
            None if log is None else read_requests(log, log_format, quiet),
        )
    kept = _write(imported, out) if out is not None else []
    if output is Format.JSON:
        typer.echo(json.dumps(imported.to_dict(), indent=1, ensure_ascii=False))
    elif out is None:
        typer.echo(imported.to_yaml(os.getcwd())[0], nl=False)
    if not quiet and out is not None:
        _tell(imported, out, kept)


def _from_files(
    files: list[Path],
    nodes: str | None,
    rate: float | None,
    env_files: Sequence[Path],
    traffic: Traffic | None,
) -> ImportedStack:
    """Stack files alone, or with the requests of a log."""
    from netsim.importers.live.load import apply_traffic
    from netsim.importers.stack.importer import import_stack

    known = rate if traffic is None else rate or traffic.find_peak_rate()[0] or None
    try:
        imported = import_stack(*files, nodes=nodes, load=known, env_files=env_files)
    except ValueError as error:
        if not str(error).startswith("expected nodes"):
            raise
        raise UsageError(str(error)) from None
    if traffic is not None:
        apply_traffic(imported.draft, traffic, rate)
    return imported


def _write(imported: ImportedStack, out: Path) -> list[str]:
    """Write the scenario; returns the parts of an earlier one that stayed as somebody changed them."""
    from netsim.results.io import write_atomic
    from netsim.scenario.yaml_tree import read_text

    before = read_text(os.fspath(out)) if out.exists() else None
    if before is not None and "# import: " not in before:
        raise UsageError(f"{out} exists and was not written by import: name another file")
    text, kept = imported.to_yaml(os.path.dirname(os.path.abspath(out)), before)
    try:
        write_atomic(out, text)
    except OSError as error:
        raise UsageError(f"cannot write {out}: {(error.strerror or 'an error').lower()}") from None
    return kept


def _tell(imported: ImportedStack, out: Path, kept: list[str]) -> None:
    from netsim.report.messages import render

    services, guesses = len(imported.stack.services), len(imported.assumptions)
    say(
        f"{out} is written: {services} services, {len(imported.graph)} calls between them, {guesses} guesses"
    )
    if kept:
        say(f"as you changed them: {', '.join(kept)}")
    if imported.is_standalone:
        for note in imported.findings:
            say(f"- {render(note.detail)}")
    elif imported.findings:
        say(f"{len(imported.findings)} remarks on the stack: netsim check {out} tells them")
    say(f"Next: netsim run {out}")
