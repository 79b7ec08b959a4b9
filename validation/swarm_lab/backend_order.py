"""Records the order of a new service's tasks in each node's IPVS, and when the tasks started.

Usage: `python -m validation.swarm_lab.backend_order REPLICAS...`

It starts four guests, and prints one line of JSON for each number of replicas. `lists` has the node
of each task, in the order of each node's list. `started_s` has the start times on each node.
"""

from __future__ import annotations

import json
import re
import sys
import time
from datetime import datetime
from typing import Any

import docker

from validation.swarm_lab.lab import get_docker_url, run_script, start_swarm, wait_until

NODES, GOSSIP_WAIT_S = (1, 2, 3, 4), 5
LIST_COMMAND = "nsenter --net=/var/run/docker/netns/ingress_sbox cat /proc/net/ip_vs"


def read_list(node: int) -> list[str]:
    """Return the addresses behind a node's routing mesh, from the head of the list."""
    found = re.findall(r"-> ([0-9A-F]{8}):", run_script("shell", node, LIST_COMMAND))
    return [".".join(map(str, bytes.fromhex(each))) for each in found]


def measure(replicas: int) -> dict[str, Any]:
    """Create a service, read the lists and remove it again."""
    api = docker.APIClient(get_docker_url(1), version="1.47")
    options = f"-d --name web -p 80:80 --no-resolve-image --stop-signal KILL --replicas {replicas}"
    command = f"service create {options} --entrypoint busybox nginx:1.26 sleep 9999"
    run_script("docker", 1, *command.split())

    def list_running() -> list[dict[str, Any]]:
        return [each for each in api.tasks() if each["Status"]["State"] == "running"]

    wait_until(lambda: len(list_running()) == replicas, "the tasks")
    time.sleep(GOSSIP_WAIT_S)
    numbers = {x["ID"]: int(x["Description"]["Hostname"][-1]) for x in api.nodes()}
    tasks = {x["NetworksAttachments"][0]["Addresses"][0].split("/")[0]: x for x in list_running()}
    hosts = {ip: numbers[x["NodeID"]] for ip, x in tasks.items()}
    times = {ip: datetime.fromisoformat(x["Status"]["Timestamp"]) for ip, x in tasks.items()}
    times_s = {ip: round((x - min(times.values())).total_seconds(), 2) for ip, x in times.items()}
    lists = ["".join(str(hosts[ip]) for ip in read_list(node)) for node in NODES]
    api.remove_service("web")
    wait_until(lambda: not api.tasks(), "the removal")
    started_s = [sorted(times_s[ip] for ip in tasks if hosts[ip] == node) for node in NODES]
    return {"replicas": replicas, "lists": lists, "started_s": started_s}


if __name__ == "__main__":
    with start_swarm(len(NODES), 1):
        for count in sys.argv[1:]:
            print(json.dumps(measure(int(count))), flush=True)
