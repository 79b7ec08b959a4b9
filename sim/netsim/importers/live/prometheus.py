"""Reads container statistics (from cAdvisor) and request counters from Prometheus.

The queries fetch raw samples, because `rate()` extrapolates to the ends of its range.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import combinations
from typing import Any

import numpy as np

from netsim.core.grouping import group_by_key
from netsim.importers.live.api_models import (
    ContainerStatsSample,
    RecordedContainer,
    RecordedSwarm,
    count_payload_bytes,
)
from netsim.importers.live.docker_client import describe_connection_error
from netsim.importers.live.errors import SwarmReadError
from netsim.importers.logs.traffic import Traffic

QUERY_TIMEOUT_S = 30.0
_SWARM_LABEL_PREFIX = "container_label_com_docker_swarm_"
#: The cAdvisor metric for each counter in a sample.
_CADVISOR_METRICS = {
    "cpu": "container_cpu_usage_seconds_total",
    "memory": "container_memory_working_set_bytes",
    "received": "container_network_receive_bytes_total",
    "received packets": "container_network_receive_packets_total",
    "sent": "container_network_transmit_bytes_total",
    "sent packets": "container_network_transmit_packets_total",
}

#: Labels in which various programs store the HTTP status.
_HTTP_STATUS_LABELS = ("code", "status", "status_code", "http_response_status_code")

#: Labels that differ between the targets of one task.
_TARGET_PATTERN = re.compile("instance|job|network")

SamplesByContainer = dict[str, dict[float, float]]


def add_prometheus_samples(swarm: RecordedSwarm, url: str, duration_s: float) -> int:
    """Add CPU, memory and network usage samples from Prometheus to a recorded swarm.

    The samples are cAdvisor metrics. Tasks that were sampled through the Docker API are skipped.

    Returns:
        The number of tasks for which samples were added.

    Raises:
        SwarmReadError: The query fails, or Prometheus has no cAdvisor metrics of services.
    """
    seen = {container.name for container in swarm.containers if len(container.samples) > 1}
    hosts = {node.id: node.hostname for node in swarm.nodes}
    labels: dict[str, dict[str, str]] = {}
    series = {
        kind: _query_container_metric(url, metric, duration_s, labels)
        for kind, metric in _CADVISOR_METRICS.items()
    }
    if not series["cpu"]:
        raise SwarmReadError(
            f"{url} has no {_CADVISOR_METRICS['cpu']} for any service: scrape cAdvisor on the nodes"
        )
    swarm.containers = [
        container
        for container in swarm.containers
        if container.name in seen or container.name not in series["cpu"]
    ]
    added = 0
    for name, cpu in sorted(series["cpu"].items()):
        values = labels[name]
        if name in seen or len(cpu) < 2:
            continue
        times = sorted(cpu)
        rest = {
            kind: _interpolate_samples(samples.get(name, {}), times)
            for kind, samples in series.items()
        }
        samples = []
        for k, at in enumerate(times):
            received, sent = (
                count_payload_bytes(rest[way][k], rest[f"{way} packets"][k])
                for way in ("received", "sent")
            )
            samples.append(
                ContainerStatsSample(at, cpu[at], received, sent, int(rest["memory"][k]))
            )
        service = values[f"{_SWARM_LABEL_PREFIX}service_name"]
        host = hosts.get(values.get(f"{_SWARM_LABEL_PREFIX}node_id", ""), "")
        identity = values.get("id", name).rpartition("/")[2]
        swarm.containers.append(RecordedContainer(identity, name, service, host, samples))
        added += 1
    return added


def read_request_counter(url: str, counter: str, duration_s: float) -> Traffic:
    """Read a request counter from Prometheus, and return the number of requests over time.

    All time series that match the selector are added up, but a task with several targets only once.

    `counter` is a selector such as `traefik_entrypoint_requests_total{entrypoint="web"}`.

    Raises:
        SwarmReadError: The query fails or returns fewer than two samples.
    """
    series = [x for x in _query_series(url, counter, duration_s) if x["values"][1:]]
    caveat = ""
    alike = group_by_key(
        (frozenset(x for x in each["metric"].items() if not _TARGET_PATTERN.search(x[0])), each)
        for each in series
    )
    pairs = (pair for group in alike.values() for pair in combinations(group, 2))
    if twins := list(filter(_rise_as_one_counter, pairs)):
        # Replicas behind a round robin count alike too, but they have not started together.
        starts = _query_series(url, "process_start_time_seconds", duration_s)
        start_by_target = {x["metric"].get("instance"): x["values"][-1][1] for x in starts}
        for pair in twins:
            first, second = (start_by_target.get(x["metric"].get("instance")) for x in pair)
            if first is None or second is None:
                caveat = "two targets may be one task that Prometheus scrapes on two networks"
            elif first == second:
                series = [each for each in series if each is not pair[1]]
    samples = [np.array(each["values"], float) for each in series]
    if not samples:
        raise SwarmReadError(
            f"{url} has fewer than two samples of {counter} in the last {duration_s:.0f} s: "
            "check the selector, or increase --duration"
        )
    step = float(np.median(np.concatenate([np.diff(item[:, 0]) for item in samples])))
    edges = np.arange(
        min(item[0, 0] for item in samples), max(item[-1, 0] for item in samples) + step / 2, step
    )
    counts = np.zeros(len(edges) - 1)
    errors = 0.0
    for about, (times, values) in zip(series, (item.T for item in samples), strict=True):
        # A counter that decreases was reset to 0.
        risen = np.concatenate(
            [[0.0], np.cumsum(np.where(np.diff(values) < 0, values[1:], np.diff(values)))]
        )
        counts += np.diff(np.interp(edges, times, risen))
        if any(about["metric"].get(label, "").startswith("5") for label in _HTTP_STATUS_LABELS):
            errors += float(risen[-1])
    hint = "a counter has no response sizes or response times: use an access log for those"
    arrivals = np.diff(np.concatenate([[0.0], np.cumsum(counts)]).round()).astype(int).tolist()
    return Traffic(
        "prometheus",
        sum(arrivals),
        errors=round(errors),
        start_s=float(edges[0]),
        step_s=step,
        counts=arrivals,
        hints=[hint],
        rate_caveat=caveat,
    )


def _rise_as_one_counter(series: Sequence[dict[str, Any]]) -> bool:
    samples = np.array([sample for each in series for sample in each["values"]], float)
    steps = np.diff(samples[np.lexsort(samples.T[::-1]), 1])
    return bool(steps.min() >= 0 < steps.max())


def _query_container_metric(
    url: str, metric: str, duration_s: float, labels: dict[str, dict[str, str]]
) -> SamplesByContainer:
    """Query Prometheus for a cAdvisor metric, and return each container's values by timestamp.

    The series of a container's individual CPUs or network interfaces are added up.

    `labels` is an output: it receives the Prometheus labels of each container, by container name.
    """
    by_target: dict[str, dict[tuple[object, ...], dict[float, float]]] = {}
    selector = f'{metric}{{{_SWARM_LABEL_PREFIX}service_name!=""}}'
    for series in _query_series(url, selector, duration_s):
        about = series["metric"]
        labels.setdefault(about["name"], about)
        target = tuple(
            item for item in sorted(about.items()) if item[0] not in ("cpu", "interface")
        )
        mine = by_target.setdefault(about["name"], {}).setdefault(target, {})
        for at, value in series["values"]:
            mine[float(at)] = mine.get(float(at), 0.0) + float(value)
    # Prometheus scrapes a cAdvisor once for each of its networks.
    return {name: max(targets.values(), key=len) for name, targets in by_target.items()}


def _query_series(url: str, selector: str, duration_s: float) -> list[dict[str, Any]]:
    """Query Prometheus for the time series that match a PromQL selector.

    Each series contains its samples from the last `duration_s` seconds.
    """
    import requests

    query = f"{selector}[{max(1, round(duration_s))}s]"
    try:
        response = requests.get(
            f"{url.rstrip('/')}/api/v1/query", {"query": query}, timeout=QUERY_TIMEOUT_S
        )
        data: Any = response.json()
    except ValueError:
        raise SwarmReadError(f"{url} is not a Prometheus API: check the URL") from None
    except requests.RequestException as error:
        raise SwarmReadError(
            f"cannot query Prometheus at {url}: {describe_connection_error(error)}"
        ) from None
    if data.get("status") != "success":
        reason = data.get("error", response.status_code)
        raise SwarmReadError(f"Prometheus at {url} rejected the query {selector}: {reason}")
    return list(data["data"]["result"])


def _interpolate_samples(samples: dict[float, float], times: list[float]) -> Any:
    known = sorted(samples)
    return np.interp(times, known, [samples[at] for at in known]) if known else np.zeros(len(times))
