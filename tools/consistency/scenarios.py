"""Generates small, valid scenarios that cross netsim's features with faults and operations.

A scenario has a few nodes and services and one or two thousand requests, so one run is cheap.
Service times follow from a drawn utilization, which ranges from light load to overload.
"""

from __future__ import annotations

import random
from typing import Any

Keys = dict[str, Any]

PROXIES = ("nginx", "haproxy", "traefik", "caddy")
SERVERS = ("gunicorn", "node", "puma", "uvicorn", "php-fpm", "tomcat")
CONSUMERS = ("celery", "bullmq", "rq", "sidekiq")
CLIENTS = ("grpcio", "grpc-js", "sqlalchemy", "asyncpg", "ioredis", "redis-py", "pymongo", "nats")
SESSION_CLIENTS = ("socket-io", "websockets", "eventsource", "ws")
THRESHOLDS = (
    ("users.latency.p99 < 500ms", "users.latency.p95 < 2s", "users.latency.mean < 200ms"),
    ("users.errors < 0.5%", "users.errors < 10%", "users.failed < 1"),
    ("users.throughput > 8/s", "bottleneck.utilization < 80%"),
)


def generate_scenario(seed: int) -> Keys:
    """Return the keys of a scenario file. The same seed always gives the same scenario.

    The main workload is named `users`, and sends to the service `web`.
    """
    return {"netsim": 1, "name": f"generated-{seed}", **Generator(seed).draw_scenario()}


def generate_impatient_scenario(seed: int) -> Keys:
    """Return a generated scenario in which clients give up early, and calls wait in every place."""
    scenario = generate_scenario(seed)
    make_impatient(scenario, Generator(-seed - 1))
    return scenario


def make_impatient(scenario: Keys, draws: Generator) -> None:
    """Let the clients of a scenario give up early, and its calls wait in every place."""
    users = scenario["load"]["users"]
    users["timeout"] = draws.pick("5ms", "30ms", "150ms", "1s")
    has_sessions = any("sessions" in load for load in scenario["load"].values())
    for service in scenario["services"].values():
        work = service.setdefault("work", {})
        work["on_disconnect"] = draws.pick("finish", "skip-queued", "cancel", "cancel")
        work |= draws.some(0.2, queue=3, queue_timeout="50ms", connections=12)
        for call in service.get("calls", ()):
            if "to" in call:
                call |= draws.draw_waiting_places(call)
            if has_sessions and isinstance(call.get("connection"), dict):
                call["connection"].pop("timeout_from", None)  # A proxy could not pass them on.


class Generator:
    """Draws the parts of one scenario."""

    def __init__(self, seed: int) -> None:
        self.rng = random.Random(seed)
        # The longest duration outlasts TIME_WAIT and the SYN retries.
        self.duration_s, self.rps = self.pick((30, 40), (30, 20), (40, 20), (60, 10), (150, 5))
        self.utilization = self.pick(0.05, 0.1, 0.2, 0.3, 0.5, 0.7, 0.9, 1.4)
        self.worker_count = self.pick(2, 3)
        self.manager_count = self.pick(1, 1, 3)
        self.services: dict[str, Keys] = {}
        self.scenario: Keys = {"duration": f"{self.duration_s}s", "services": self.services}

    def pick(self, *choices: Any) -> Any:
        """Return one of the choices."""
        return self.rng.choice(choices)

    def chance(self, probability: float) -> bool:
        """Return True with the given probability."""
        return self.rng.random() < probability

    def some(self, probability: float, **keys: Any) -> Keys:
        """Keep each key with the given probability."""
        return {key: value for key, value in keys.items() if self.chance(probability)}

    def draw_scenario(self) -> Keys:
        """Draw a swarm, its load and its events."""
        self.add_cluster()
        self.add_call_chain()
        if self.chance(0.25):
            self.add_queue()
        if self.chance(0.12):
            self.add_replica_set()
        self.add_routes_and_port()
        self.add_load()
        for _ in range(self.pick(0, 0, 0, 1, 1, 2, 3)):
            at_s = self.rng.randint(4, 15)
            if self.chance(0.6):
                self.scenario.setdefault("faults", []).append(self.draw_fault(at_s))
            else:
                self.scenario.setdefault("operations", []).extend(self.draw_operations(at_s))
        if thresholds := [self.pick(*group) for group in THRESHOLDS if self.chance(0.25)]:
            self.scenario["thresholds"] = thresholds
        return self.scenario

    def add_cluster(self) -> None:
        """Add the nodes, the network between them, and the way in."""
        self.scenario["nodes"] = {
            "manager": {"role": "manager", "count": self.manager_count, "cores": 2},
            "worker": {"count": self.worker_count, "cores": self.pick(1, 2, 4)}
            | self.some(0.1, memory="1GiB", nic={"rate": "100Mbit"}),
        }
        self.scenario["networks"] = {"app": self.some(0.15, encrypted=True)}
        self.scenario |= self.some(0.08, underlay={"vpn": "wireguard", "mtu": 1500})
        balancer = self.pick({"healthcheck": "none"}, {"algorithm": "random"}, {"vrrp": {}})
        self.scenario["outside"] = self.some(0.2, load_balancer=balancer, rtt="2ms")
        self.scenario["outside"] |= self.some(0.05, loss="1%")

    def draw_duration(self, mean_s: float) -> Any:
        """Draw a distribution with this mean."""
        mean_us = max(1, round(mean_s * 1e6))
        return self.pick(
            f"{mean_us}us",
            {"exponential": {"mean": f"{mean_us}us"}},
            {"lognormal": {"mean": f"{mean_us}us", "cv": self.pick(0.5, 2)}},
            {"uniform": {"high": f"{2 * mean_us}us"}},
        )

    def draw_service(self, presets: tuple[str, ...], *, is_bottleneck: bool = False) -> Keys:
        """Draw a service, which may be one of the programs in `presets`."""
        replicas = self.pick(1, 2, 2, 3)
        workers = self.pick(1, 2, 8)
        busy_s = self.utilization * replicas / self.rps
        work: Keys = {"cpu": self.draw_duration(0.001), "io_wait": self.draw_duration(0.005)}
        limits = self.some(0.15, cpus=0.5)
        if not is_bottleneck:
            work |= self.some(0.3, workers=self.pick(4, 32))
        elif self.chance(0.5):
            work |= {"workers": workers, "io_wait": self.draw_duration(busy_s * workers)}
        else:
            limits = self.some(0.5, cpus=0.25)
            work |= {"cpu": self.draw_duration(busy_s * limits.get("cpus", 1))}
            work |= {} if limits else self.some(0.7, threads=1)
        work |= self.some(0.15, blocking=False, on_disconnect="cancel")
        work |= self.some(0.06, backlog=4, connections=30, connect_cpu="2ms")
        service = {"replicas": replicas, "networks": ["app"], "work": work}
        if self.chance(0.1):
            service["memory"] = {"base": "100M", "per_request": self.pick("2M", "20M")}
            limits |= self.some(0.7, memory="512M")
        service |= {"resources": {"limits": limits}} if limits else {}
        return service | self.some(
            0.25,
            software=self.pick(*presets),
            placement={"constraints": ["node.role == worker"]},
            healthcheck={"interval": self.pick("2s", "5s"), "timeout": "2s", "retries": 2},
            image=self.some(0.6, startup_time="2s", shutdown_time=self.pick("0s", "1s")),
            update_config={"order": "start-first", "parallelism": self.pick(1, 2)},
        )

    def draw_connection(self) -> Any:
        """Draw how a client keeps its connections."""
        keepalive = {"interval": "5s", "timeout": "2s", "tcp": self.chance(0.5)}
        common = self.some(0.15, tls=True, idle="1s", requests=20, max_age="8s")
        common |= self.some(0.15, keepalive=keepalive, user_timeout="3s")
        pool = {"pool": self.pick(2, 8, 32)}
        pool |= self.some(0.2, order="lifo", on_error="discard_all", detect_close="on_use")
        channel = {"streams": self.pick(4, 100)} | self.some(
            0.4, balance="round_robin", on_timeout="close", reconnect={"offline_queue": True}
        )
        return self.pick("new", pool | common, pool | common, channel | common)

    def draw_client(self) -> Keys:
        """Draw the keys that workloads and calls share."""
        retries = {"max": self.pick(1, 3)} | self.some(
            0.4, backoff="100ms", jitter=0.5, retry_on=self.pick("no-response", "no-connection")
        )
        return {
            **self.some(0.6, connection=self.draw_connection()),
            **self.some(0.75, timeout=self.pick("500ms", "2s", "5s")),
            **self.some(0.25, retries=retries),
            **self.some(0.1, connect_timeout="1s", response_size="64KiB", request_size="16KiB"),
        }

    def draw_call(self, target: str) -> Keys:
        """Draw a call of a service or a replica set."""
        call = {"to": target, **self.draw_client(), **self.some(0.12, share="50%", count=2)}
        if self.chance(0.25):
            call.pop("connection", None)
            call["client"] = self.pick(*CLIENTS)
        elif self.chance(0.15):
            call["dns"] = self.pick({"cache": True}, {"once": True})
        mode: Keys = self.pick({}, {}, {}, {"wait": False}, {"optional": True}, {"parallel": True})
        return call | mode

    def draw_waiting_places(self, call: Keys) -> Keys:
        """Draw further keys that make a call wait at a limit, for a pool or in a backoff."""
        limit = {"concurrency": 2, "queue": 50, "per": self.pick("task", "backend")}
        rate_limit = {"rate": f"{self.rps / 2}/s", "max_delay": "1s"}
        retries = {"max": 3, "backoff": "200ms", "same_backend": self.chance(0.3)}
        keys = self.some(0.3, limit=limit, rate_limit=rate_limit, retries=retries, timeout="10ms")
        if "client" not in call and self.chance(0.4):
            keys["connection"] = {"pool": 2} | self.some(
                0.5, pool_timeout=self.pick("0s", "20ms"), timeout_from="send", reset_on_close=True
            )
        return keys

    def add_call(self, callers: list[str], call: Keys) -> None:
        """Give one of the callers a call."""
        caller = self.services[self.pick(*callers)]
        if caller.get("software") in PROXIES:  # A proxy has its own way to connect.
            call = {key: call[key] for key in ("to", "publish", "timeout") if key in call}
        caller.setdefault("calls", []).append(call)

    def add_call_chain(self) -> None:
        """Add `web`, and up to two services behind it."""
        presets = {"web": PROXIES + SERVERS, "api": SERVERS, "db": ("postgres", "redis")}
        names = list(presets)[: self.pick(1, 2, 2, 3, 3)]
        bottleneck = self.pick(*names)
        for index, name in enumerate(names):
            self.services[name] = self.draw_service(presets[name], is_bottleneck=name == bottleneck)
            if index:
                self.services[name] |= self.some(0.3, endpoint_mode="dnsrr")
                self.add_call(names[:index], self.draw_call(name))
        autoscale = {"target": {"requests": "8/s"}, "max": 4, "interval": "5s", "cooldown": "5s"}
        self.services[bottleneck] |= self.some(0.04, autoscale=autoscale)

    def add_queue(self) -> None:
        """Add a queue with its broker and its consumer."""
        queue = {"at": "broker", **self.some(0.3, ack=self.pick("early", "late"), prefetch=2)}
        if self.chance(0.4):
            queue |= {"size": 20, "overflow": self.pick("reject", "block", "drop")}
        self.scenario["queues"] = {"jobs": queue}
        self.add_call(["web"], {"publish": "jobs", **self.some(0.7, timeout="2s")})
        self.services["broker"] = {"networks": ["app"], "work": {"cpu": "100us"}}
        consumer = self.draw_service(CONSUMERS, is_bottleneck=self.chance(0.7))
        self.services["consumer"] = consumer | {"consume": "jobs"}
        if "db" in self.services and self.chance(0.5):
            self.add_call(["consumer"], self.draw_call("db"))

    def add_replica_set(self) -> None:
        """Add a store with three members."""
        members = ["store-1", "store-2", "store-3"]
        for name in members:
            self.services[name] = {"networks": ["app"], "work": {"cpu": "500us"}}
        election = self.pick({"software": "mongodb"}, {"failover": "3s"})
        self.scenario["replica_sets"] = {"store": {"members": members, **election}}
        self.add_call(["api" if "api" in self.services else "web"], self.draw_call("store"))

    def add_routes_and_port(self) -> None:
        """Publish the port of `web`."""
        web = self.services["web"]
        balancer = self.scenario["outside"].get("load_balancer", {})
        mode = "host" if self.chance(0.15) and "vrrp" not in balancer else "ingress"
        web["ports"] = [{"published": 80, "target": 80, "mode": mode}]
        if mode == "host":
            web["replicas"] = min(web["replicas"], self.worker_count)
        static = {"share": "30%", "work": {"cpu": "200us"}, "calls": []}
        web |= self.some(0.2, routes={"/static": static, "/page": {}})

    def add_load(self) -> None:
        """Add the users, and sometimes sessions or a second workload."""
        rate = f"{self.rps}/s"
        think_s = self.pick(1, 5)
        ramp = [["0s", f"{self.rps / 4}/s"], [f"{self.duration_s // 2}s", rate]]
        ramp += self.pick([], [[f"{self.duration_s}s", f"{self.rps / 4}/s"]])
        arrivals = self.pick(
            *[{"rate": rate}] * 3,
            {"rate": self.pick({"constant": rate}, {"lognormal": {"rate": rate, "cv": 2}})},
            {"rate": {"poisson": ramp}},
            {"users": self.rps * think_s, "think_time": self.draw_duration(think_s)},
        )
        external = {"from": "outside", "to": "web:80"}
        load = self.scenario["load"] = {"users": external | arrivals | self.draw_client()}
        if self.chance(0.2):
            source = {"from": "web", "to": "api"} if "api" in self.services else external
            load["batch"] = source | {"rate": f"{self.rps / 5}/s"} | self.draw_client()
        sessions = {"sessions": 12, "client": self.pick(*SESSION_CLIENTS)}
        load |= self.some(0.12, browsers=external | sessions)

    def pick_node(self) -> str:
        """Return the name of a node."""
        return str(self.pick("manager-1", "worker-1", "worker-1", "worker-2"))

    def draw_fault(self, at_s: int) -> Keys:
        """Draw a fault that starts at this time."""
        node = self.pick_node()
        service = self.pick(*self.services)
        others = [name for name in ("manager-1", "worker-1", "worker-2") if name != node]
        faults: list[Keys] = [
            *({verb: node} for verb in ("crash", "crash", "reboot", "kill_daemon", "flap")),
            {"link_down": node} | self.some(0.3, one_way=True),
            {"link": node, "loss": self.pick("5%", "30%")},
            {"link": node} | self.pick({"delay": "200ms"}, {"rate": "1Mbit"}),
            {"block": node, "traffic": self.pick("vxlan", "esp", "gossip", "control")},
            {"partition": [[node], others]},
            {"steal": node, "share": self.pick("50%", "99%")},
            {"random": "worker", "mtbf": "30s", "mttr": "5s"},
            self.pick({"switch_down": True}, {"registry_down": True}, {"slow_disk": "manager-1"}),
        ]
        faults += [{"unhealthy": f"{service}.1"}] * 3 * ("healthcheck" in self.services[service])
        faults += [{"restart_vpn": node}] * 3 * ("underlay" in self.scenario)
        fault = self.pick(*faults) | self.some(0.75, **{"for": self.pick("2s", "5s", "15s")})
        return {"at": f"{at_s}s", **({"kill_task": f"{service}.1"} if self.chance(0.15) else fault)}

    def draw_operations(self, at_s: int) -> list[Keys]:
        """Draw an operation, and sometimes the one that undoes it."""
        node = self.pick_node()
        service = self.pick(*self.services)
        change = self.pick({"force": True}, {"image": {"name": "next", "startup_time": "1s"}})
        is_manual = "autoscale" not in self.services[service]
        steps = self.pick(
            *[[{"update": {service: change}}, {"rollback": service}]] * 3,
            *[[{verb: node}, {"activate": node}] for verb in ("drain", "drain", "pause")],
            *[[{"scale": {service: self.pick(0, 1, 4)}}, {"scale": {service: 2}}]] * 2 * is_manual,
            [{"promote": "worker-1"}, {"demote": "worker-1"}],
            [{"reload": "web"}],
        )[: self.pick(1, 2)]
        return [{"at": f"{at_s + 8 * index}s", **step} for index, step in enumerate(steps)]
