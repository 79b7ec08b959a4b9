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

import numpy as np
from pydantic import TypeAdapter, ValidationError
from pydantic_core import from_json

from netsim.core.arrays import Float64Array
from netsim.core.text import decode
from netsim.importers.live.api_models import RecordedSwarm
from netsim.importers.live.errors import SwarmFileError
from netsim.importers.logs.traffic import Traffic
from netsim.scenario.problems import format_key_path
from netsim.scenario.sanitize import sanitize_strings

#: The version of the file format.
RECORDING_FORMAT_VERSION = 1
SWARM_FILE_NAME, REQUESTS_FILE_NAME = "swarm.json", "requests.json"
#: A load is steady if its coefficient of variation, beyond that of Poisson arrivals, is below this.
MAX_STEADY_LOAD_CV = 0.2
#: A varying load is split into levels whose rates differ by this factor.
LOAD_LEVEL_RATIO = 1.5
INTERVALS_TO_FIND_PEAK = 20
#: A p99 needs five slower requests, and a log that has few requests from outside the recording.
MIN_REQUESTS_FOR_P99, MAX_FRACTION_OUTSIDE_PERIOD = 500, 0.25


@dataclass(frozen=True, slots=True)
class SwarmRecording:
    """The saved state of a running swarm and its requests, as written by `netsim record`.

    `traffic` is None if no requests were recorded.
    """

    swarm: RecordedSwarm
    traffic: Traffic | None = None

    def find_period_with_requests(self) -> tuple[float, float] | None:
        """Return the Unix times between which both CPU usage and requests were recorded.

        Returns None if the requests cover less than half of the CPU samples.
        """
        period = self.swarm.get_sampling_period()
        traffic = self.traffic
        if period is None or traffic is None:
            return None
        begin = max(period[0], traffic.start_s)
        end = min(period[1], traffic.start_s + traffic.step_s * len(traffic.counts))
        return (begin, end) if end - begin >= (period[1] - period[0]) / 2 else None

    def compute_rps(self) -> float | None:
        """Return the mean request rate while CPU usage was recorded, or None if it is unknown."""
        period = self.find_period_with_requests()
        if self.traffic is None or period is None:
            return None
        before, after = self.traffic.count_arrivals_before(period)
        return float(after - before) / (period[1] - period[0]) or None

    def compute_peak_rps(self) -> float | None:
        """Return the request rate in the busiest part of the recording, or None if it is unknown.

        For a steady load, this is the mean rate.
        """
        period = self.find_period_with_requests()
        if self.traffic is None or period is None:
            return None
        times = np.linspace(*period, INTERVALS_TO_FIND_PEAK + 1)
        duration_s = np.diff(times)
        requests = np.diff(self.traffic.count_arrivals_before(times))
        labels = label_load_levels(duration_s, requests)
        peak = labels == labels.max()
        if peak.all():
            return self.compute_rps()
        return float(requests[peak].sum() / duration_s[peak].sum())

    def count_requests_outside_period(self) -> int:
        """Return how many logged requests arrived before or after CPU usage was sampled.

        Such requests can distort the response time percentiles. The result is 0 if `netsim record`
        has already limited the log to the sampling period.
        """
        period = self.find_period_with_requests()
        if self.traffic is None or period is None:
            return 0
        before, after = self.traffic.count_arrivals_before(
            [np.floor(period[0]), np.ceil(period[1])]
        )
        return max(0, round(self.traffic.requests - after + before))

    def list_reliable_percentiles(self, share: float = 1.0) -> list[str]:
        """Return the names of the latency percentiles that the recorded requests can support.

        "p50" and "p90" are always included. "p99" needs enough requests, and few from outside the
        sampling period, since those can include a cold start. `share` is the fraction of all
        requests that the percentiles describe, such as that of one URL route.
        """
        requests = self.traffic.requests if self.traffic else 0
        is_filtered = self.count_requests_outside_period() <= MAX_FRACTION_OUTSIDE_PERIOD * requests
        has_tail = is_filtered and share * requests >= MIN_REQUESTS_FOR_P99
        return ["p50", "p90", "p99"] if has_tail else ["p50", "p90"]

    def get_cpu_limit(self, service: str) -> float | None:
        """Return the CPU limit of a service, given by its name in Docker, or None."""
        resources = self.swarm.services.get(service, {}).get("deploy", {}).get("resources", {})
        return float(resources.get("limits", {}).get("cpus") or 0) or None

    def get_max_cpus_per_task(self, service: str) -> float:
        """Return the most CPUs that a task of a service can use: its limit or a whole node."""
        return self.get_cpu_limit(service) or max(
            (node.cores for node in self.swarm.nodes), default=1
        )

    def serialize_files(self) -> dict[str, str]:
        """Return the contents of the recording's files by name."""
        files = {SWARM_FILE_NAME: _format_versioned_json(self.swarm)}
        if self.traffic is not None:
            files[REQUESTS_FILE_NAME] = _format_versioned_json(self.traffic)
        return files


def label_load_levels(duration_s: Float64Array, requests: Float64Array) -> Float64Array:
    """Number the intervals of a recording by their request rate, from the lowest to the highest.

    Intervals at about the same rate get the same number. All get 0 if the load is steady, which
    means that the counts vary little more than those of Poisson arrivals.
    """
    expected = duration_s * requests.sum() / duration_s.sum()
    if ((requests - expected) ** 2 - expected).sum() <= MAX_STEADY_LOAD_CV**2 * (expected**2).sum():
        return np.zeros(len(requests))
    rps = np.maximum(requests / duration_s, 1e-6)
    return np.asarray(np.ceil(np.log(rps / rps.max()) / np.log(LOAD_LEVEL_RATIO)) - 1)


def read_recording(path: str | os.PathLike[str]) -> SwarmRecording:
    """Read the directory that `netsim record` wrote.

    Raises:
        SwarmFileError: The directory is not a recording, or has another format version.
    """
    swarm = _read_versioned_json(Path(path, SWARM_FILE_NAME), RecordedSwarm)
    requests = Path(path, REQUESTS_FILE_NAME)
    traffic = _read_versioned_json(requests, Traffic) if requests.exists() else None
    return SwarmRecording(swarm, traffic)


def _read_versioned_json(path: Path, kind: type) -> Any:
    try:
        data = sanitize_strings(from_json(decode(path.read_bytes()), allow_inf_nan=False))
        if isinstance(data, dict) and data.get("netsim-recording") == RECORDING_FORMAT_VERSION:
            return TypeAdapter(kind).validate_python(data)
        cause = f"it is not in version {RECORDING_FORMAT_VERSION} of the format"
    except OSError as error:
        reason = (error.strerror or "unknown error").lower()
        raise SwarmFileError(
            f"{path.parent} is not a recording ({path.name}: {reason}): create one with "
            "`netsim record`"
        ) from None
    except ValidationError as error:
        first = error.errors()[0]
        cause = f"{format_key_path(first['loc'])}: {first['msg']}"
    except ValueError as error:
        cause = f"it is not valid JSON: {error}"
    raise SwarmFileError(f"{path} is damaged or from another version ({cause}): record it again")


def _format_versioned_json(content: RecordedSwarm | Traffic) -> str:
    data = TypeAdapter(type(content)).dump_python(content, by_alias=True)
    document = {"netsim-recording": RECORDING_FORMAT_VERSION, **data}
    return json.dumps(document, ensure_ascii=False, indent=1) + "\n"
