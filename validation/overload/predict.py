"""Describes a case to netsim, as a user would: a stack file with its configuration, and a load."""

from __future__ import annotations

from pathlib import Path, PurePosixPath
from typing import Any

import yaml

from validation.overload import cases, configs
from validation.overload.cases import EVENT_START_S, Case
from validation.overload.grading import Summary, summarize

RUNS = 3
Keys = dict[str, Any]
_SLEEP = {
    "uniform": {
        "low": f"{500 * cases.MEAN_SLEEP_S:g}ms",
        "high": f"{1500 * cases.MEAN_SLEEP_S:g}ms",
    }
}


def _describe_load(case: Case) -> Keys:
    rate: Any = f"{case.rate_per_s}/s"
    if case.burst_per_s:
        burst = f"{case.burst_per_s}/s"
        end_s = EVENT_START_S + cases.BURST_S
        rate = [
            ["0s", rate],
            [f"{EVENT_START_S}s", rate],
            [f"{EVENT_START_S}.001s", burst],
            [f"{end_s}s", burst],
            [f"{end_s}.001s", rate],
        ]
    arrivals = "poisson" if case.link_percent else "constant"
    load = {"rate": {arrivals: rate}, "timeout": f"{case.timeout_s}s", "retries": case.retries}
    if case.resets:
        load["connection"] = {"reset_on_close": True}
    return load


def _describe_run(case: Case) -> Keys:
    return {
        "netsim": 1,
        "duration": f"{case.duration_s + case.patience_s + 1}s",
        "runs": RUNS,
        "thresholds": ["users.errors < 1%"],
    }


def describe_link(case: Case) -> Keys:
    """Return the scenario of a link case, from which `kernel_lab` also builds the real network."""
    size: Any = f"{cases.TRANSFER_BYTES}B"
    if case.size_cv:
        size = {"lognormal": {"mean": size, "cv": case.size_cv}}
    request, response = (size, "100B") if case.is_upload else ("100B", size)
    node = {"kernel": "7.3", "nic": {"rate": "1000Mbit", "qdisc": "pfifo_fast"}}
    racks = {
        "spines": 2 if case.loses_spine else 1,
        "uplink": f"{cases.UPLINK_BPS // 10**6}Mbit",
        "buffer": case.buffer,
        "convergence": "200ms",
    }
    users = {"from": "client", "to": "server", "dns": {"cache": True}}
    users |= {"request_size": request, "response_size": response}
    return _describe_run(case) | {
        "start": "cold",
        "warmup": "0s",
        "nodes": {
            "a": node | {"labels": {"rack": "a"}, "role": "manager"},
            "b": node | {"labels": {"rack": "b"}},
        },
        "fabric": {"latency": "500us", "leaf_spine": racks},
        "networks": {"nw": {"driver": "overlay", "attachable": True}},
        "containers": {
            "client": {"node": "a-1", "networks": ["nw"]},
            "server": {"node": "b-1", "networks": ["nw"]},
        },
        "load": {"users": users | _describe_load(case)},
        "faults": [{"at": f"{EVENT_START_S}s", "switch_down": "spine-1"}]
        if case.loses_spine
        else [],
    }


class Stack:
    """The services of a case.

    Attributes:
        services: Their entries in the stack file.
        keys: Their entries in the scenario.
        files: The content of their configuration files, by service and path.
        entry: The service that gets the load.
    """

    def __init__(self, case: Case) -> None:
        self.services: dict[str, Keys] = {}
        self.keys: dict[str, Keys] = {}
        self.files: dict[tuple[str, str], str] = {}
        self._add_servers(case)
        self.entry = case.apps[0]
        port = configs.SERVER_PORT
        if case.has_middle:
            call = {"to": self.entry, "client": "node-fetch", "timeout": "1s", "retries": 1}
            self._add("web", configs.MIDDLE.image, {"calls": [call]}, configs.MIDDLE.command)
            self.entry = "web"
        if case.proxy:
            self._add_proxy(case)
            self.entry, port = "proxy", configs.PROXY_PORT
        self.services[self.entry]["ports"] = [f"80:{port}"]

    def _add(
        self, name: str, image: str, keys: Keys, command: Any = None, node: str = "manager-1"
    ) -> None:
        self.services[name] = {
            "image": image,
            "ulimits": {"nofile": 65536},
            "deploy": {"placement": {"constraints": [f"node.hostname == {node}"]}},
        }
        if command:
            self.services[name]["command"] = command
        self.keys[name] = keys | {"work": {"cpu": "500us"} | keys.get("work", {})}

    def _add_servers(self, case: Case) -> None:
        server = configs.SERVERS[case.server]
        keys = dict(server.keys or {})
        if case.has_database:
            keys["calls"] = [self._add_database(case)]
        else:
            keys["work"] = keys.get("work", {}) | {"io_wait": _SLEEP}
        command = server.format_command("0.0.0.0", case.flags)
        image = "python:3.13" if case.has_vip else server.image
        for number, name in enumerate(case.apps, 1):
            self._add(name, image, keys, command, f"worker-{number}")
        if case.has_vip:
            self.services["app"]["deploy"]["replicas"] = case.backends

    def _add_database(self, case: Case) -> Keys:
        """Add PostgreSQL and its pooler, and return the call to them."""
        target = "db"
        self._add(target, "postgres:15", {"work": {"io_wait": _SLEEP}})
        if case.bouncer is not None:
            target = "bouncer"
            self._add(target, "edoburu/pgbouncer:1.26.1", {"calls": [{"to": "db"}]})
            self.files[target, "/etc/pgbouncer/pgbouncer.ini"] = configs.format_bouncer_config(case)
        if case.server == "pg":
            client = "node-postgres"
            options = {key: x if key == "max" else f"{x}ms" for key, x in case.pool.items()}
        else:
            client = "sqlalchemy"
            options = {"pool_size": 4, "max_overflow": 0}
            options |= {key: f"{x}s" for key, x in case.pool.items()}
        return {"to": target, "client": client, "client_options": options}

    def _add_proxy(self, case: Case) -> None:
        proxy = configs.PROXIES[case.proxy]
        command = None
        if case.proxy == "traefik":
            command = ["--entrypoints.web.address=:8080", f"--providers.file.filename={proxy.path}"]
        hosts = case.upstreams
        keys = {"calls": [{"to": hosts if len(hosts) > 1 else hosts[0]}]}
        self._add("proxy", proxy.swarm_image if case.has_vip else proxy.image, keys, command)
        self.files["proxy", proxy.path] = configs.format_proxy_config(case)

    def write(self, folder: Path) -> Path:
        """Write the stack file and the configuration files, and return the path of the former."""
        sources = {}
        for (service, path), text in self.files.items():
            name = PurePosixPath(path).name
            (folder / name).write_text(text, encoding="utf-8")
            sources[service] = {"file": name}
            self.services[service]["configs"] = [{"source": service, "target": path}]
        return _write_yaml(folder / "stack.yml", {"services": self.services, "configs": sources})


def _write_yaml(path: Path, keys: Keys) -> Path:
    path.write_text(yaml.safe_dump(keys, sort_keys=False), encoding="utf-8")
    return path


def _describe_faults(case: Case) -> list[Keys]:
    if case.fault is None:
        return []
    kind, target, duration_s = case.fault
    task = f"app.{target[-1]}" if case.has_vip else f"{target}.1"
    keys_by_kind: dict[str, Keys] = {
        "slow": {"degrade_task": task, "delay": f"{cases.SLOW_S}s"},
        "refuse": {"degrade_task": task, "refuse": True},
        "silent": {"block": f"worker-{target[-1]}", "traffic": "vxlan"},
    }
    return [{"at": f"{EVENT_START_S}s", "for": f"{duration_s}s"} | keys_by_kind[kind]]


def write_scenario(case: Case, folder: Path) -> Path:
    """Write netsim's input for a case to a folder, and return the path of the scenario."""
    folder.mkdir(parents=True, exist_ok=True)
    if case.link_percent:
        return _write_yaml(folder / "scenario.yaml", describe_link(case))
    stack = Stack(case)
    users = {"from": "outside", "to": f"{stack.entry}:80", "response_size": "200B"}
    scenario = _describe_run(case) | {
        "stack": stack.write(folder).name,
        "nodes": {"manager": {"role": "manager"}, "worker": {"count": len(case.apps)}},
        "outside": {"rtt": "1ms", "load_balancer": {"nodes": ["manager-1"]}},
        "services": stack.keys,
        "load": {"users": users | _describe_load(case)},
        "faults": _describe_faults(case),
    }
    return _write_yaml(folder / "scenario.yaml", scenario)


def predict(case: Case, folder: Path) -> list[Summary]:
    """Write a case's input to a folder, and return the summary of each of its runs."""
    # A trial imports this module too, and must not depend on the simulator.
    import netsim
    from netsim.core.time_units import PS_PER_S
    from netsim.network.build import build_model
    from netsim.simulation.run import simulate

    scenario = netsim.load(write_scenario(case, folder))
    summaries = []
    for run in range(RUNS):
        record = simulate(scenario, build_model(scenario), 1, run, keep_requests=True)
        log = record.workloads["users"].log
        assert log is not None
        rows = zip(log.start_ps.tolist(), log.finish_ps.tolist(), log.outcome.tolist(), strict=True)
        requests = [
            (start_ps / PS_PER_S, None if has_failed else (finish_ps - start_ps) / PS_PER_S)
            for start_ps, finish_ps, has_failed in rows
        ]
        summaries.append(summarize(case, requests))
    return summaries
