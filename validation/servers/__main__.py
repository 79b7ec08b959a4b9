"""Records what the servers of `servers.yaml` do, in `tests/data/servers.json`.

Usage: `python -m validation.servers SECTION [NAME...]`

The sections are `options`, `presets`, `loads`, `users` and `departures`. Each program must be on
the PATH, as must `tini`, `ss` and `pgrep`. It needs Linux and root, and about five minutes for
`presets`.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import re
import subprocess
import sys
from collections.abc import Mapping
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import yaml

from validation.servers import probes
from validation.servers.process import UPSTREAM_PORT_OFFSET, run_server

TABLE = Path(__file__).with_name("servers.yaml")
RECORDINGS = Path(__file__).parents[2] / "tests" / "data" / "servers.json"
FIRST_PORT = 21000
#: More servers that start or stop at once would delay each other.
CONCURRENT_STARTS, CONCURRENT_STOPS = 2, 6
#: The time for a server to start its other workers after its first response.
SETTLING_TIME_S = 3
#: The names at the start of a line of help, such as `-b ADDRESS, --bind ADDRESS`.
_OPTION_LINE_PATTERN = re.compile(r"(?m)^ {1,8}(-\S.*?)(?:  |$)")


def load_table() -> dict[str, dict[str, dict[str, Any]]]:
    """Return the entries of `servers.yaml` by section and name."""
    return dict(yaml.safe_load(TABLE.read_text(encoding="utf-8")))


def _run(command: str) -> str:
    environment = os.environ | {"NO_COLOR": "1", "COLUMNS": "200"}
    output = subprocess.run(
        ["sh", "-c", command], capture_output=True, check=False, env=environment
    )
    return (output.stdout + output.stderr).decode()


def list_options(entry: Mapping[str, Any]) -> dict[str, str]:
    """Return a program's version, and the flags and variables that its help names."""
    text = _run(entry["help"])
    lines = " ".join(_OPTION_LINE_PATTERN.findall(text)).replace("[no-]", "")
    names = re.findall(r"(?<!\S)--?[A-Za-z][\w.-]*\w|(?<!\S)-[A-Za-z]\b", lines)
    names += re.findall(r"env\s+var:\s+(\w+)[;\]]", text)
    version = re.findall(r"\d+(?:\.\d+)+", _run(entry["version"]))[0]
    return {"version": version, "names": " ".join(dict.fromkeys(names))}


async def measure_all(
    section: str, entries: Mapping[str, Mapping[str, Any]]
) -> dict[str, dict[str, Any]]:
    """Measure the servers side by side. Leave out those that do not start."""
    starts = asyncio.Semaphore(CONCURRENT_STARTS)
    stops = asyncio.Semaphore(CONCURRENT_STOPS)
    all_started = asyncio.Barrier(len(entries))
    results = {}

    async def measure(port: int, name: str) -> None:
        entry = entries[name]
        application = None
        async with AsyncExitStack() as stack:
            try:
                async with starts:
                    if command := entry.get("upstream"):
                        upstream = run_server({"command": command}, port + UPSTREAM_PORT_OFFSET)
                        application = await stack.enter_async_context(upstream)
                    server = await stack.enter_async_context(run_server(entry, port))
                    await probes.request(server, 0)
            except ChildProcessError as error:
                print(error, file=sys.stderr)
                return
            finally:
                await all_started.wait()
            await asyncio.sleep(SETTLING_TIME_S)
            if section == "departures":
                results[name] = await probes.measure_departures(server, application or server)
                return
            if "load" in entry:
                results[name] = await probes.measure_load(server, entry["load"])
                return
            if "users" in entry:
                results[name] = await probes.measure_users(server, entry["users"])
                return
            result: dict[str, Any] = {"backlog": server.read_backlog()}
            result |= await probes.measure_workers(server)
            result |= await probes.measure_timeouts(server)
            async with stops:
                result |= await probes.measure_stop(server, entry.get("stop_signal", "SIGTERM"))
            results[name] = result

    await asyncio.gather(*(measure(*each) for each in enumerate(entries, FIRST_PORT)))
    return results


def main() -> None:
    """Measure the named entries of a section, or all of them, and update their recordings."""
    table = load_table()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("section", choices=table)
    parser.add_argument("names", nargs="*")
    arguments = parser.parse_args()
    section = table[arguments.section]
    entries = {name: section[name] for name in arguments.names or section}
    if arguments.section == "options":
        results = {name: list_options(entry) for name, entry in entries.items()}
    else:
        results = asyncio.run(measure_all(arguments.section, entries))
    recordings = json.loads(RECORDINGS.read_text(encoding="utf-8"))
    results = recordings.get(arguments.section, {}) | results
    recordings[arguments.section] = {name: results[name] for name in section if name in results}
    RECORDINGS.write_text(json.dumps(recordings, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
