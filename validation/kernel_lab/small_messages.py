"""Compares the CPU costs of small messages with Linux: a receive queue's time, and request rates.

Usage: `python -m validation.kernel_lab.small_messages score|predict|measure queue|rates`

Measuring needs root, gcc, ethtool, nftables and two CPUs, which it takes for about a second for
each case. Predict a new case before you measure it.
"""

from __future__ import annotations

import argparse
import json
import os
from statistics import median
from typing import Any

import netsim
from netsim.analysis.inputs.loading import loads
from validation.kernel_lab import echo_trial
from validation.kernel_lab.echo_trial import Case
from validation.kernel_lab.recordings import FOLDER

ROUNDS = 5
TOLERANCE = 0.25
#: The client's network, and the server's network and node.
NETWORKS = {
    "host": ("host", "host", "n-2"),
    "published": ("host", "local", "n-2"),
    "bridge": ("local", "local", "n-1"),
    "overlay": ("overlay", "overlay", "n-2"),
    "macvlan": ("macvlan", "macvlan", "n-2"),
}
Row = dict[str, Any]


def read_rows(series: str) -> list[Row]:
    """Return the cases of a series, each with its first prediction and its trials."""
    lines = (FOLDER / f"small-{series}.jsonl").read_text().splitlines()
    return [json.loads(line) for line in lines]


def predict_interval_us(case: Case) -> float:
    """Return the time between two responses in netsim, if the case's CPUs are the limit."""
    client_network, server_network, server_node = NETWORKS[case.path]
    cores = 1 + (case.path == "bridge")
    offloads = ["gso", "gro", "rx-checksum", "tx-checksum"]
    is_published = case.path == "published"
    scenario = {
        "netsim": 1,
        "duration": "40ms",
        "warmup": "40ms",
        "runs": 2,
        "nodes": {
            "n": {
                "count": 2,
                "role": "manager",
                "cores": 16 if case.has_own_queue_cpu else cores,
                "nic": {"rate": "400Gbit", "rx_queues": 1, "offloads": offloads},
            }
        },
        "networks": {
            "overlay": {"driver": "overlay", "attachable": True},
            "local": {"driver": "bridge"},
            "macvlan": {"driver": "macvlan", "parent": "eth0"},
        },
        "containers": {
            "client": {"node": "n-1", "networks": [client_network]},
            "server": {
                "node": server_node,
                "networks": [server_network],
                "ports": ["80:80"] if is_published else [],
                "work": {"cpu": "1ns", "workers": case.connections},
            },
        },
        "load": {
            "echo": {
                "from": "n-1" if is_published else "client",
                "to": "server:80" if is_published else "server",
                "users": case.connections,
                "connection": {"pool": case.connections},
                "request_size": f"{case.request_bytes}B",
                "response_size": f"{case.response_bytes}B",
            }
        },
    }
    execution = netsim.Execution(jobs=1)
    result = netsim.run(loads(json.dumps(scenario)), effort="verdict", execution=execution)
    return 1e6 / result.workload_metrics["echo"].throughput_per_s.value


def get_measured_us(row: Row) -> float:
    """Return the time per request: that of the queue's own CPU, or between responses.

    The fastest trial counts, because the other guests of a hypervisor can only slow one down.
    """
    name = "server_queue_us" if row["case"].get("has_own_queue_cpu") else "interval_us"
    return min(trial[name] for trial in row["trials"])


def score(rows: list[Row]) -> None:
    """Print the predicted rate of each case next to the measured one."""
    count = 0
    for row in rows:
        case = Case(**row["case"])
        measured_us = get_measured_us(row)
        if case.protocol == "udp":  # netsim has no responses to datagrams.
            print(f"     {row['case']}: Linux {measured_us:.1f} us")
            continue
        predicted_us = predict_interval_us(case)
        ratio = measured_us / predicted_us
        is_close = abs(ratio - 1) <= TOLERANCE
        count += is_close
        print(
            f"{'ok  ' if is_close else 'MISS'} {row['case']}: netsim {predicted_us:.1f} us, "
            f"Linux {measured_us:.1f} us, rate {ratio:.2f}x"
        )
    print(f"{count} rates are within {TOLERANCE:.0%}")
    if repeated := [row for row in rows if "idle_intervals_us" in row]:
        ratios = [median(row["idle_intervals_us"]) / row["predicted_us"] for row in repeated]
        count = sum(abs(ratio - 1) <= TOLERANCE for ratio in ratios)
        print(f"On an idle guest, by the median trial: {count} of {len(repeated)}")


def measure(rows: list[Row]) -> None:
    """Add the trials of the rows that have none. Real-time priority keeps other work out."""
    queue_threads = echo_trial.build_lab()
    for thread in (0, *queue_threads):
        os.sched_setscheduler(thread, os.SCHED_RR, os.sched_param(1))
    new = [row for row in rows if "trials" not in row]
    for _ in range(ROUNDS):
        for row in new:
            trial = echo_trial.measure(Case(**row["case"]), queue_threads)
            row.setdefault("trials", []).append(trial)


def main() -> None:
    """Run the command on the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=("score", "predict", "measure"))
    parser.add_argument("series", choices=("queue", "rates"))
    arguments = parser.parse_args()
    rows = read_rows(arguments.series)
    if arguments.command == "score":
        score(rows)
        return
    if arguments.command == "measure":
        measure(rows)
    else:
        for row in (each for each in rows if "trials" not in each):
            row["predicted_us"] = round(predict_interval_us(Case(**row["case"])), 2)
    text = "".join(json.dumps(row) + "\n" for row in rows)
    (FOLDER / f"small-{arguments.series}.jsonl").write_text(text)


if __name__ == "__main__":
    main()
