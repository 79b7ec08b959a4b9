"""Converts the output of validation/applications/load_series.py to recordings and load tests.

Usage: `python -m validation.applications.pack_load_series NAME MEASUREMENTS.json`

It writes tests/data/lab/applications/NAME. The programs ran in plain cgroups, so this script stands
in for the Docker daemon: it describes them as the services of a swarm with one node. The rest is
the code of `netsim record`. Cgroups have no network counters, so those are 0. The slices of each
load are joined as if they had followed each other.
"""

from __future__ import annotations

import json
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.importers.live import api_models as api
from netsim.importers.live.recording import SwarmRecording
from netsim.importers.logs.sources import read_traffic
from netsim.importers.logs.traffic import compute_mean_and_percentiles
from validation.applications.forecasts import DATA
from validation.applications.load_series import CPU_LIMITS, RECORDED_LOAD_FRACTIONS
from validation.applications.program_costs import CONFIG

LOG_FORMAT = 'nginx=$msec $request_time "$request" $status $body_bytes_sent $connection_requests'
SERVICE_BY_CGROUP = {"web": "web", "app": "app", "backend": "db"}
NODE = api.RecordedNode("lab", "lab", "manager", 1, 16 << 30, "26.1.5")
#: How often `netsim record` samples a recording of less than 40 s.
STEP_S = 2


def describe_service(name: str, cgroup: str) -> dict[str, Any]:
    """Return what Docker's `GET /services` would say about the processes in a cgroup."""
    program = CONFIG["programs"][name]
    owner = CONFIG["backends"][program["backend"]] if cgroup == "backend" else program
    container = {"Image": "nginx:1.22"} if cgroup == "web" else owner["container"]
    port = {"TargetPort": 80, "PublishedPort": 8000, "Protocol": "tcp", "PublishMode": "host"}
    spec = {
        "Name": f"{name}_{SERVICE_BY_CGROUP[cgroup]}",
        "Labels": {"com.docker.stack.namespace": name},
        "Mode": {"Replicated": {"Replicas": 1}},
        "EndpointSpec": {"Mode": "dnsrr", "Ports": [port] if cgroup == "web" else []},
        "TaskTemplate": {
            "ContainerSpec": container,
            "Resources": {"Limits": {"NanoCPUs": CPU_LIMITS[cgroup] * 1e9}},
        },
    }
    return {"Spec": spec}


def join_cpu_times(slices: list[dict[str, Any]], cgroup: str) -> Float64Array:
    """Return the CPU time that a cgroup has used after each second of a load, starting with 0."""
    used_s = [np.diff([sample[cgroup] for sample in each["samples"]]) for each in slices]
    return np.cumsum(np.concatenate([[0], *used_s]))


def join_access_log(log: str, slices: list[dict[str, Any]], start_s: float) -> Iterator[str]:
    """Yield the log lines of a load, with the times that they would have without the pauses."""
    for each in slices:
        begin_s, end_s = (each["samples"][index]["time_s"] for index in (0, -1))
        for line in log.splitlines(keepends=True):
            finish_s, rest = line.split(" ", 1)
            if begin_s < float(finish_s) and float(finish_s) - float(rest.split()[0]) < end_s:
                yield f"{float(finish_s) - begin_s + start_s:.3f} {rest}"
        start_s += len(each["samples"]) - 1


def build_recording(name: str, series: dict[str, Any], phase: str) -> SwarmRecording:
    """Return the recording of one load."""
    memory_mib = series["memory_mib"]
    slices = series["phases"][phase]
    start_s = round(slices[0]["samples"][0]["time_s"])
    services = api.parse_services_response([describe_service(name, key) for key in memory_mib], {})
    swarm = api.RecordedSwarm([NODE], services, {}, dict.fromkeys(services, 1), [name])
    for cgroup, mib in memory_mib.items():
        service = f"{name}_{SERVICE_BY_CGROUP[cgroup]}"
        samples = [
            api.ContainerStatsSample(start_s + second, round(cpu_s, 5), 0, 0, round(mib * 2**20))
            for second, cpu_s in enumerate(join_cpu_times(slices, cgroup).tolist())
        ]
        swarm.containers.append(
            api.RecordedContainer(cgroup, f"{service}.1", service, NODE.hostname, samples[::STEP_S])
        )
    with tempfile.NamedTemporaryFile("w") as log:
        log.writelines(join_access_log(series["access_log"], slices, start_s))
        log.flush()
        return SwarmRecording(
            swarm, read_traffic(log.name, LOG_FORMAT, swarm.get_sampling_period())
        )


def summarize_load_test(name: str, slices: list[dict[str, Any]]) -> dict[str, Any]:
    """Return the latencies of a load, and the rate of responses and the CPU usage in each slice."""
    succeeded = np.concatenate([each["outcomes"] for each in slices])[:, 2]
    step_s = len(slices[0]["samples"]) - 1

    def summarize_latency(part: list[dict[str, Any]]) -> dict[str, float] | None:
        times_s = [took for each in part for _, took, ok in each["outcomes"] if ok]
        return compute_mean_and_percentiles(np.array(times_s))

    def compute_response_rate(each: dict[str, Any]) -> float:
        """The first second is left out, because a slice starts with empty queues."""
        begin_s, end_s = (each["samples"][index]["time_s"] for index in (1, -1))
        count = sum(ok and begin_s <= at + took < end_s for at, took, ok in each["outcomes"])
        return float(round(count / (end_s - begin_s), 2))

    return {
        "name": name,
        "rps": slices[0]["rps"],
        "seeds": [each["seed"] for each in slices],
        "requests": len(succeeded),
        "failed": int((succeeded == 0).sum()),
        "latency_s": summarize_latency(slices),
        "latency_s_by_half": [summarize_latency(slices[first::2]) for first in (0, 1)],
        "step_s": step_s,
        "responses_per_s_by_step": list(map(compute_response_rate, slices)),
        "cpus_by_step": {
            service: (np.diff(join_cpu_times(slices, key)[::step_s]) / step_s).round(4).tolist()
            for key, service in SERVICE_BY_CGROUP.items()
            if key in slices[0]["samples"][0]
        },
    }


def main() -> None:
    """Convert the file that is named on the command line."""
    name, path = sys.argv[1:]
    series = json.loads(Path(path).read_text())
    folder = DATA / "applications" / name
    for phase in RECORDED_LOAD_FRACTIONS:
        (folder / phase).mkdir(parents=True, exist_ok=True)
        for file_name, text in build_recording(name, series, phase).serialize_files().items():
            (folder / phase / file_name).write_text(text)
    tests = [
        summarize_load_test(key, phase)
        for key, phase in series["phases"].items()
        if key not in RECORDED_LOAD_FRACTIONS
    ]
    (folder / "load-tests.jsonl").write_text("".join(f"{json.dumps(each)}\n" for each in tests))


if __name__ == "__main__":
    main()
