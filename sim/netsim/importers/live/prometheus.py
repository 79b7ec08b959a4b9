"""Use of containers whose engines were not asked, from a Prometheus that keeps cAdvisor's numbers; and requests, from any counter of them.

Raw samples are asked for, each with the time when it was taken: rates that Prometheus works out are extrapolated to the ends of their range.
"""

from __future__ import annotations

from typing import Any

import numpy as np

from netsim.importers.live.api_models import HEADERS, Container, Look, Swarm
from netsim.importers.live.errors import LiveError
from netsim.importers.logs.traffic import Traffic

_LABEL = "container_label_com_docker_swarm_"
#: cAdvisor's names for what a look has.
_METRICS = {
    "cpu": "container_cpu_usage_seconds_total",
    "memory": "container_memory_working_set_bytes",
    "received": "container_network_receive_bytes_total",
    "received packets": "container_network_receive_packets_total",
    "sent": "container_network_transmit_bytes_total",
    "sent packets": "container_network_transmit_packets_total",
}

#: Labels that have the status of an answer, by several programs.
_STATUS = ("code", "status", "status_code", "http_response_status_code")

Samples = dict[str, dict[float, float]]


def add_from_prometheus(swarm: Swarm, url: str, seconds: float, patience: float = 30.0) -> int:
    """Add looks of the last ``seconds`` at tasks that no engine told of; returns how many tasks were added. Raises `LiveError`."""
    seen = {box.name for box in swarm.containers if len(box.looks) > 1}
    hosts = {node.id: node.hostname for node in swarm.nodes}
    labels: dict[str, dict[str, str]] = {}
    series = {
        kind: _asked(url, metric, seconds, patience, labels) for kind, metric in _METRICS.items()
    }
    if not series["cpu"]:
        raise LiveError(
            f"{url} has no {_METRICS['cpu']} of any service: does it scrape cAdvisor on the nodes?"
        )
    swarm.containers = [
        box for box in swarm.containers if box.name in seen or box.name not in series["cpu"]
    ]
    added = 0
    for name, cpu in sorted(series["cpu"].items()):
        said = labels[name]
        if name in seen or len(cpu) < 2:
            continue
        times = sorted(cpu)
        rest = {kind: _at(samples.get(name, {}), times) for kind, samples in series.items()}
        received, sent = (
            np.maximum(0, rest[way] - HEADERS * rest[f"{way} packets"])
            for way in ("received", "sent")
        )
        looks = [
            Look(at, cpu[at], int(received[k]), int(sent[k]), int(rest["memory"][k]))
            for k, at in enumerate(times)
        ]
        host = hosts.get(said.get(f"{_LABEL}node_id", ""), "")
        identity = said.get("id", name).rpartition("/")[2]
        swarm.containers.append(
            Container(identity, name, said[f"{_LABEL}service_name"], host, looks)
        )
        added += 1
    return added


def requests_counted(url: str, counter: str, seconds: float, patience: float = 30.0) -> Traffic:
    """The requests of the last ``seconds`` by a counter like ``traefik_entrypoint_requests_total{entrypoint="web"}``, all of its series together.
    Raises `LiveError`."""
    series = _series(url, counter, seconds, patience)
    samples = [
        np.array([(float(at), float(value)) for at, value in one["values"]]) for one in series
    ]
    series = [one for one, its in zip(series, samples, strict=True) if len(its) > 1]
    samples = [one for one in samples if len(one) > 1]
    if not samples:
        raise LiveError(f"{url} has no two samples of {counter} within {seconds:.0f} s")
    step = float(np.median(np.concatenate([np.diff(one[:, 0]) for one in samples])))
    edges = np.arange(
        min(one[0, 0] for one in samples), max(one[-1, 0] for one in samples) + step / 2, step
    )
    counts, errors = np.zeros(len(edges) - 1), 0.0
    for about, (times, values) in zip(series, (one.T for one in samples), strict=True):
        # A counter that falls began again at 0.
        risen = np.concatenate(
            [[0.0], np.cumsum(np.where(np.diff(values) < 0, values[1:], np.diff(values)))]
        )
        counts += np.diff(np.interp(edges, times, risen))
        if any(about["metric"].get(label, "").startswith("5") for label in _STATUS):
            errors += float(risen[-1])
    hint = "a counter tells neither sizes of answers nor how long they take: an access log does"
    arrivals = np.diff(np.concatenate([[0.0], np.cumsum(counts)]).round()).astype(int).tolist()
    return Traffic(
        "prometheus",
        sum(arrivals),
        0,
        0,
        round(errors),
        0,
        0,
        start=float(edges[0]),
        step=step,
        counts=arrivals,
        hints=[hint],
    )


def _asked(
    url: str, metric: str, seconds: float, patience: float, labels: dict[str, dict[str, str]]
) -> Samples:
    """Samples by time, of each container: those of its processors or interfaces together."""
    samples: Samples = {}
    for series in _series(url, f'{metric}{{{_LABEL}service_name!=""}}', seconds, patience):
        about = series["metric"]
        labels.setdefault(about["name"], about)
        mine = samples.setdefault(about["name"], {})
        for at, value in series["values"]:
            mine[float(at)] = mine.get(float(at), 0.0) + float(value)
    return samples


def _series(url: str, selector: str, seconds: float, patience: float) -> list[dict[str, Any]]:
    """All series that a selector finds, with their samples of the last seconds."""
    import requests

    query = f"{selector}[{max(1, round(seconds))}s]"
    try:
        answer = requests.get(f"{url.rstrip('/')}/api/v1/query", {"query": query}, timeout=patience)
        data: Any = answer.json()
    except (requests.RequestException, ValueError):
        raise LiveError(f"{url} does not answer as a Prometheus does") from None
    if data.get("status") != "success":
        raise LiveError(
            f"{url} refuses the question for {selector}: {data.get('error', answer.status_code)}"
        )
    return list(data["data"]["result"])


def _at(samples: dict[float, float], times: list[float]) -> Any:
    known = sorted(samples)
    return np.interp(times, known, [samples[at] for at in known]) if known else np.zeros(len(times))
