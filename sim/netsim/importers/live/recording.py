"""Reads and writes recordings: directories with the state and traffic of a swarm.

`swarm.json` holds the nodes, services and container statistics, and `requests.json` the summary of
an access log. Neither contains variable values, tokens or client addresses: see `api_models`.
"""

from __future__ import annotations

import json
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from netsim.importers.live.api_models import RecordedSwarm
from netsim.importers.live.errors import SwarmReadError
from netsim.importers.logs.traffic import Traffic
from netsim.scenario.sanitize import sanitize_strings

#: The version of the file format.
RECORDING_FORMAT_VERSION = 1
SWARM_FILE_NAME, REQUESTS_FILE_NAME = "swarm.json", "requests.json"


@dataclass(frozen=True, slots=True)
class SwarmRecording:
    """The saved state of a running swarm and its requests, as written by `netsim record`.

    `traffic` is None if no requests were recorded.
    """

    swarm: RecordedSwarm
    traffic: Traffic | None = None

    def serialize_files(self) -> dict[str, str]:
        """Return the contents of the recording's files by name."""
        files = {SWARM_FILE_NAME: _format_versioned_json(self.swarm)}
        if self.traffic is not None:
            files[REQUESTS_FILE_NAME] = _format_versioned_json(self.traffic)
        return files


def is_recording_directory(path: str | os.PathLike[str]) -> bool:
    """Return whether a path is a directory that `netsim record` wrote."""
    return (Path(path) / SWARM_FILE_NAME).is_file()


def read_recording(path: str | os.PathLike[str]) -> SwarmRecording:
    """Read the directory that `netsim record` wrote.

    Raises:
        SwarmReadError: The directory is not a recording, or has another format version.
    """
    try:
        swarm = TypeAdapter(RecordedSwarm).validate_python(
            _read_versioned_json(Path(path) / SWARM_FILE_NAME)
        )
        requests = Path(path) / REQUESTS_FILE_NAME
        if not requests.exists():
            return SwarmRecording(swarm)
        return SwarmRecording(
            swarm, TypeAdapter(Traffic).validate_python(_read_versioned_json(requests))
        )
    except OSError as error:
        reason = (error.strerror or "unknown error").lower()
        raise SwarmReadError(
            f"{path} is not a recording ({SWARM_FILE_NAME}: {reason}): create one with "
            "`netsim record`"
        ) from None
    except (ValueError, TypeError, KeyError, AttributeError):
        raise SwarmReadError(
            f"the recording {path} is damaged or from another version: record it again"
        ) from None


def _read_versioned_json(path: Path) -> dict[str, Any]:
    data = sanitize_strings(json.loads(path.read_text(encoding="utf-8")))
    if data.pop("netsim-recording") != RECORDING_FORMAT_VERSION:
        raise ValueError("another version")
    return dict(data)


def _format_versioned_json(content: RecordedSwarm | Traffic) -> str:
    data = TypeAdapter(type(content)).dump_python(content, by_alias=True)
    return (
        json.dumps(
            {"netsim-recording": RECORDING_FORMAT_VERSION, **data}, ensure_ascii=False, indent=1
        )
        + "\n"
    )
