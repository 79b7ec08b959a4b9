"""Generates scenarios of any size for the benchmarks, as YAML text."""

from __future__ import annotations

from typing import Any

import yaml

CONTAINERS_PER_NODE = 50
CONTAINERS_PER_SERVICE_PAIR = 250
REQUEST_RATE_PER_CONTAINER = 40


def generate_two_tier(container_count: int, duration_s: float = 1, load_factor: float = 1) -> str:
    """Return a swarm of web and db service pairs with the same load on every container."""
    pair_count = max(1, container_count // CONTAINERS_PER_SERVICE_PAIR)
    node_count = max(2, container_count // CONTAINERS_PER_NODE)
    replicas = max(1, container_count // pair_count // 2)
    prefix_length = 32 - (container_count + 2 * pair_count + 2 * node_count).bit_length()
    rate_per_s = round(REQUEST_RATE_PER_CONTAINER * load_factor * 2 * replicas)
    services = {}
    load = {}
    for pair in range(pair_count):
        services[f"web{pair}"] = {
            "replicas": replicas,
            "networks": ["shop"],
            "ports": [f"{8000 + pair}:80"],
            "work": {"cpu": "100us", "workers": 16},
            "calls": [{"to": f"db{pair}"}],
        }
        services[f"db{pair}"] = {
            "replicas": replicas,
            "networks": ["shop"],
            "work": {"cpu": {"exponential": {"mean": "100us"}}, "workers": 16},
        }
        load[f"users{pair}"] = {
            "from": "outside",
            "to": f"web{pair}:{8000 + pair}",
            "rate": {"poisson": f"{rate_per_s}/s"},
            "request_size": "600B",
            "response_size": "4KiB",
            "connection": {"pool": 400},
        }
    return _format_scenario(
        name=f"scale-{container_count}",
        duration=f"{duration_s}s",
        warmup="200ms",
        runs=1,
        swarm={"default_addr_pool_mask_length": prefix_length},
        outside={"clients": 10000, "rtt": "20ms"},
        nodes={
            "manager": {"role": "manager", "cores": 4},
            "worker": {
                "count": node_count,
                "cores": 32,
                "nic": {"rate": "25Gbit", "rx_queues": 16},
            },
        },
        networks={"shop": {"driver": "overlay", "subnet": f"10.64.0.0/{prefix_length}"}},
        services=services,
        load=load,
    )


def generate_single_service(
    worker_count: int, tasks_per_node: int = 10, rate_per_s: int = 1000, crash: str | None = None
) -> str:
    """Return a swarm with one published service under load. `crash` selects nodes that fail."""
    return _format_web_swarm(
        {
            "manager": _make_node_group(5, "m", "manager"),
            "worker": _make_node_group(worker_count, "b"),
        },
        worker_count * tasks_per_node,
        duration="20s",
        load={"users": _make_workload(rate_per_s)},
        faults=_make_crash_faults(crash),
    )


def generate_rack_failure(node_count: int) -> str:
    """Return an idle swarm that loses a rack with 4% of its nodes."""
    lost_count = node_count // 25
    nodes = {
        "manager": _make_node_group(5, "m", "manager"),
        "worker": _make_node_group(node_count - 5 - lost_count, "b"),
        "lost": _make_node_group(lost_count, "a"),
    }
    return _format_web_swarm(
        nodes, 10 * node_count, duration="60s", faults=_make_crash_faults("rack=a")
    )


def generate_leader_failure(node_count: int) -> str:
    """Return an idle swarm with three managers that loses its leader."""
    nodes = {
        "manager": _make_node_group(3, "m", "manager"),
        "worker": _make_node_group(node_count - 3, "b"),
    }
    return _format_web_swarm(
        nodes, 10 * node_count, duration="60s", faults=_make_crash_faults("leader")
    )


def generate_four_services(worker_count: int, tasks_per_node: int, crash: str | None = None) -> str:
    """Return a swarm in ten racks, where web calls api and api calls db and cache."""

    def define_service(replicas: int, cpu: str, *callees: str) -> dict[str, Any]:
        calls = [{"to": callee} for callee in callees]
        return {"replicas": replicas, "networks": ["app"], "work": {"cpu": cpu}, "calls": calls}

    task_count = tasks_per_node * worker_count
    return _format_scenario(
        duration="30s",
        warmup="2s",
        swarm={"default_addr_pool_mask_length": 14},
        nodes={
            "manager": {"count": 5, "role": "manager", "cores": 8},
            "worker": {"count": worker_count, "cores": 8, "labels": {"rack": list("abcdefghij")}},
        },
        networks={"app": {"subnet": "10.64.0.0/14"}},
        services={
            "web": define_service(task_count, "1ms", "api") | {"ports": ["8080:80"]},
            "api": define_service(task_count, "1ms", "db", "cache"),
            "cache": define_service(worker_count // 3, "100us"),
            "db": define_service(worker_count // 6, "1ms"),
        },
        load={"users": _make_workload(500) | {"timeout": "2s"}},
        faults=_make_crash_faults(crash),
    )


def _format_web_swarm(nodes: dict[str, Any], replicas: int, **sections: Any) -> str:
    prefix_length = min(14, 32 - (replicas * 2).bit_length())
    web = {"replicas": replicas, "networks": ["app"], "ports": ["8080:80"], "work": {"cpu": "1ms"}}
    return _format_scenario(
        warmup="5s",
        runs=1,
        swarm={"default_addr_pool_mask_length": prefix_length},
        nodes=nodes,
        networks={"app": {"subnet": f"10.64.0.0/{prefix_length}"}},
        services={"web": web},
        **sections,
    )


def _make_node_group(count: int, rack: str, role: str = "worker") -> dict[str, Any]:
    return {"count": count, "role": role, "cores": 8, "labels": {"rack": rack}}


def _make_workload(rate_per_s: int) -> dict[str, Any]:
    rate = {"poisson": f"{rate_per_s}/s"}
    return {"from": "outside", "to": "web:8080", "rate": rate, "connection": "new"}


def _make_crash_faults(target: str | None) -> list[dict[str, str]]:
    return [{"at": "5s", "crash": target}] if target else []


def _format_scenario(**sections: Any) -> str:
    return yaml.safe_dump({"netsim": 1, **sections}, sort_keys=False)
