"""Finds the files that a command reads and writes, from the values of its parameters."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from netsim.core.output_files import CommandOutputs, Output

_REPORT = {"report.html": "report"}
_JUNIT = {"junit.xml": "junit"}
_RESULT = {"result.json": "document", "timeseries.csv": "table", "resources.csv": "table"}
_RECORDING = {"swarm.json": "recording", "requests.json": "recording"}
#: The commands whose `--out` is a directory, and the kind of each file that they write there.
FILES_BY_COMMAND = {
    "run": _JUNIT | _REPORT | _RESULT,
    "sweep": _JUNIT | _REPORT | {"sweep.json": "document", "points.csv": "table"},
    "compare": _REPORT | {"comparison.json": "document"},
    "plan": _REPORT | {"plan.json": "document", "plan.patch": "patch"},
    "fix": _REPORT | {"fix.json": "document", "fix.patch": "patch"},
    "verify": _REPORT | {"verification.json": "document"},
    "record": _RECORDING,
}
#: People read their files, and no gate does. So a usage error leaves the earlier ones in place.
COMMANDS_WITHOUT_GATE_FILES = ("plan", "fix")
_FILE_BY_EXPORT = {"otlp": "traces.jsonl", "openmetrics": "metrics.txt"}
_KIND_BY_PARAMETER = {"summary_file": "summary", "sarif_file": "sarif", "patch_file": "patch"}
#: They refuse any existing file, except that `import` reads and updates its own.
_COMMANDS_WITH_OWN_GUARD = ("init", "import")


def list_command_files(command: str, params: Mapping[str, Any]) -> CommandOutputs:
    """Return the outputs of a command, whose `params` may be only partly parsed."""
    return CommandOutputs(_iter_outputs(command, params), _iter_inputs(params))


def get_path(params: Mapping[str, Any], name: str) -> Path | None:
    """Return the path in a parameter, or the first one if it has several."""
    return next(map(Path, _list_texts(params.get(name))), None)


def _iter_outputs(command: str, params: Mapping[str, Any]) -> Iterator[Output]:
    for name, kind in _KIND_BY_PARAMETER.items():
        if path := get_path(params, name):
            yield Output(path, kind)
    out = get_path(params, "out") or get_path(params, "directory")
    if out is None or command in _COMMANDS_WITH_OWN_GUARD:
        return
    if command not in FILES_BY_COMMAND:
        yield Output(out)
        return
    for name, kind in FILES_BY_COMMAND[command].items():
        yield Output(out / name, kind)
    exports = _list_texts(params.get("exports"))
    yield from (Output(out / name) for key, name in _FILE_BY_EXPORT.items() if key in exports)


def _iter_inputs(params: Mapping[str, Any]) -> Iterator[Path]:
    """Yield the existing files that the other parameters name, also by their directory."""
    for name, value in params.items():
        if name in ("out", "directory", *_KIND_BY_PARAMETER):
            continue
        for path in map(Path, _list_texts(value)):
            files = [path, *(path / each for each in _RESULT | _RECORDING)]
            yield from filter(os.path.isfile, files)


def _list_texts(value: object) -> list[str]:
    values = value if isinstance(value, (list, tuple)) else [value]
    return [str(each) for each in values if isinstance(each, (str, Path))]
