"""A recorded swarm: a folder with what its engines and logs told, to be imported, compared with or sent along with a question.

``swarm.json`` has machines, services and looks at containers, ``requests.json`` the sums of a log. Neither holds values of variables, tokens or
addresses of clients: they are never kept, see `answers`.
"""

from __future__ import annotations

import json
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from netsim.importers.live.api_models import Swarm
from netsim.importers.live.errors import LiveError
from netsim.importers.logs.traffic import Traffic
from netsim.scenario.sanitize import sanitize_strings

#: Version of the files.
VERSION = 1
SWARM, REQUESTS = "swarm.json", "requests.json"


@dataclass(frozen=True, slots=True)
class Recording:
    """``traffic``: None where there was no log."""

    swarm: Swarm
    traffic: Traffic | None = None

    def texts(self) -> dict[str, str]:
        """The files, by name."""
        files = {SWARM: _text(self.swarm.to_dict())}
        if self.traffic is not None:
            files[REQUESTS] = _text(self.traffic.to_dict())
        return files


def is_recording(path: str | os.PathLike[str]) -> bool:
    """Whether it is such a folder."""
    return (Path(path) / SWARM).is_file()


def read_recording(path: str | os.PathLike[str]) -> Recording:
    """Read a folder. Raises `LiveError` for anything else."""
    try:
        swarm = Swarm.from_dict(_read(Path(path) / SWARM))
        requests = Path(path) / REQUESTS
        return Recording(swarm, Traffic.from_dict(_read(requests)) if requests.exists() else None)
    except OSError as error:
        raise LiveError(
            f"{path} is no recorded swarm: {(error.strerror or 'an error').lower()} ({SWARM})"
        ) from None
    except (ValueError, TypeError, KeyError, AttributeError):
        raise LiveError(f"{path} is no recorded swarm of this version: record it again") from None


def _read(path: Path) -> dict[str, Any]:
    data = sanitize_strings(json.loads(path.read_text(encoding="utf-8")))
    if data.pop("netsim-recording") != VERSION:
        raise ValueError("another version")
    return dict(data)


def _text(data: dict[str, Any]) -> str:
    return json.dumps({"netsim-recording": VERSION, **data}, ensure_ascii=False, indent=1) + "\n"
