"""Generates storms: swarms with many short faults and operations that overlap.

Every fault ends, and a no-fault period follows. The load is light, as the checked engine is slow.
Most swarms are tiny. The others have so many connections or tasks that every table must grow.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from netsim.network.linux.ipvs.dispatch import SCHEDULER_NAMES
from tools.consistency.scenarios import SESSION_CLIENTS, Generator, Keys, make_impatient

#: Events start within the first time. The rates drop at the second, when nearly all have ended.
STORM_S, NO_FAULT_FROM_S = 20, 35
ONE_WAY_VALUES = True, "in"
#: Most storms are short, which is cheap. The others outlast TIME_WAIT and the retries of a SYN.
SHORT_DURATION_S, LONG_DURATION_S = 40, 180
LONG_SHARE = 0.2
STORM_RPS, NO_FAULT_RPS = 5, 0.4
#: The last of every so many seeds gives a large storm.
SEEDS_PER_LARGE_STORM = 4
#: This outlasts the 15 minutes after which IPVS forgets an idle connection, and all shorter timers.
IDLE_DURATION_S = 1000
#: At this rate, the largest pool uses each connection before the shortest idle timeout.
PAST_RPS = 300
WORKLOADS_WITH_LARGE_POOLS = "kept", "spread"


def generate_storm(seed: int) -> Keys:
    """Return the keys of a scenario file. The same seed always gives the same storm."""
    is_large = (seed + 1) % SEEDS_PER_LARGE_STORM == 0
    generator = LargeStormGenerator(seed) if is_large else StormGenerator(seed)
    return {"netsim": 1, "seed": seed, **generator.draw_scenario()}


class StormGenerator(Generator):
    """Draws the parts of one storm."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.duration_s = LONG_DURATION_S if self.chance(LONG_SHARE) else SHORT_DURATION_S
        self.rps = STORM_RPS
        self.utilization = self.pick(0.05, 0.2, 0.5, 0.9)
        self.manager_count, self.worker_count = self.pick((1, 0), (1, 1), (1, 2), (1, 2), (3, 0))
        self.nodes = [f"manager-{number + 1}" for number in range(self.manager_count)]
        self.nodes += [f"worker-{number + 1}" for number in range(self.worker_count)]
        self.scenario |= {"duration": f"{self.duration_s}s", "warmup": "1s"}

    def draw_scenario(self) -> Keys:
        """Draw a swarm, its load and its events."""
        self.add_cluster()
        self.add_call_chain()
        if self.chance(0.2):
            self.add_queue()
        if self.chance(0.12):
            self.add_replica_set()
        self.add_routes_and_port()
        self.add_load()
        for add in (self.add_containers, self.add_datagrams, self.add_external, self.add_job):
            if self.chance(0.15):
                add()
        self.vary_services()
        self.add_needs()
        if self.chance(0.3):
            make_impatient(self.scenario, self)
        self.scenario["faults"] = [self.draw_storm_fault() for _ in range(self.rng.randint(2, 7))]
        self.scenario["operations"] = []
        for _ in range(self.rng.randint(0, 3)):
            self.add_operations()
        return self.scenario

    # The swarm

    def add_cluster(self) -> None:
        """Add the nodes, the network between them, and the way in."""
        super().add_cluster()
        groups = self.scenario["nodes"]
        if not self.worker_count:
            del groups["worker"]
        for group in groups.values():
            group["boot_time"] = self.pick("1s", "5s", "20s")
            group["labels"] = {"rack": ["a", "b"]}
            group |= self.some(0.12, kernel="5.4", sysctls={"nf_conntrack_max": self.pick(30, 200)})
            nic = self.some(0.1, qdisc="fq_codel", bond={"links": 2}, ring=64, rate="10Mbit")
            group |= {"nic": nic} if nic else {}
        if len(self.nodes) > 1 and self.chance(0.25):
            racks = {"leaf_spine": {"label": "rack", "spines": 2}}
            self.scenario["fabric"] = self.pick(
                racks, {"wan": {"label": "rack", "latency": "20ms"} | self.some(0.5, jitter="15ms")}
            )
        self.scenario["swarm"] = self.some(0.08, autolock=True, dispatcher_heartbeat="1s")
        if self.chance(0.08):
            self.scenario["swarm"] |= {"firewall_backend": "nftables", "engine": "29.10"}
        self.scenario["outside"] |= self.some(0.06, rate="5Mbit", reorder="1%", clients=2)
        self.scenario |= self.some(0.1, start="cold")

    def draw_service(self, presets: tuple[str, ...], *, is_bottleneck: bool = False) -> Keys:
        """Draw a service that can run on any node."""
        service = super().draw_service(presets, is_bottleneck=is_bottleneck)
        service.pop("placement", None)
        return service

    def draw_client(self) -> Keys:
        """Draw a client that often gives up while its kernel still retransmits."""
        client = super().draw_client()
        client |= self.some(0.4, timeout=self.pick("30ms", "300ms"))
        return client | self.some(0.06, request_size="200KiB", response_size="300KiB")

    def draw_call(self, target: str) -> Keys:
        """Draw a call that may wait at a limit, or choose its backend itself."""
        call = super().draw_call(target)
        if self.chance(0.2):
            call |= self.draw_waiting_places(call)
        if target in self.services and "client" not in call and self.chance(0.15):
            call.pop("dns", None)
            call |= {"to": f"tasks.{target}", "discovery": self.pick("once", "2s")}
            call |= self.some(
                0.4,
                algorithm=self.pick("random", "two-choices", "least-connections"),
                active_check={"interval": "5s"},
                passive_check={"max_fails": 1},
            )
        return call

    def add_routes_and_port(self) -> None:
        """Publish the port of `web`."""
        replicas = self.services["web"]["replicas"]
        super().add_routes_and_port()
        self.services["web"]["replicas"] = min(replicas, len(self.nodes))

    def draw_rate(self, share: float = 1.0) -> Keys:
        """Draw a rate that drops when the storm is over."""
        high, low = f"{share * STORM_RPS:g}/s", f"{NO_FAULT_RPS}/s"
        return {
            "poisson": [["0s", high], [f"{NO_FAULT_FROM_S}s", high], [f"{NO_FAULT_FROM_S}s", low]]
        }

    def add_load(self) -> None:
        """Add the users, and sometimes sessions, a second workload or a transfer."""
        outside = {"from": "outside", "to": "web:80"}
        inside = {"from": "web", "to": "api"} if "api" in self.services else outside
        load = self.scenario["load"] = {}
        load["users"] = outside | {"rate": self.draw_rate()} | self.draw_client()
        load |= self.some(
            0.12,
            loop=self.pick(outside, inside) | {"users": 2, "think_time": "3s"} | self.draw_client(),
            browsers=outside | {"sessions": 4, "client": self.pick(*SESSION_CLIENTS)},
            copy=inside | {"bulk": "2MiB", "start": self.draw_time()},
        )

    def add_containers(self) -> None:
        """Add standalone containers, one of which calls the other or a service."""
        network = self.pick(
            {"driver": "bridge"},
            {"driver": "macvlan", "parent": "eth0"},
            {"driver": "ipvlan", "parent": "eth0"},
            {"attachable": True},
        )
        self.scenario["networks"] |= {"side": network, "spare": {"attachable": True}}
        self.scenario["networks"]["app"]["attachable"] = True
        node = self.pick_node()
        common = {"networks": ["side"], "restart": self.pick("always", "always", "no")}
        other = node if network.get("driver") == "bridge" else self.pick_node()
        self.scenario["containers"] = {
            "tool": common | {"node": node, "networks": ["side", "app"]},
            "box": common | {"node": other, "work": {"cpu": "1ms"}},
        }
        target = {"from": "tool", "to": self.pick("box", "box", "web")}
        self.scenario["load"]["side"] = target | {"rate": self.draw_rate(0.5)} | self.draw_client()

    def add_datagrams(self) -> None:
        """Add a service that receives UDP."""
        port = {"published": 514, "target": 514, "protocol": "udp"}
        work = {"cpu": self.pick("1ms", "100ms"), "workers": 1}
        self.services["logs"] = {"replicas": 2, "networks": ["app"], "ports": [port], "work": work}
        ends = self.pick({"from": "outside", "to": "logs:514"}, {"from": "web", "to": "logs"})
        sizes = {"datagram": self.pick("200B", "1200B"), "flows": 2}
        self.scenario["load"]["syslog"] = ends | sizes | {"rate": self.draw_rate()}

    def add_external(self) -> None:
        """Add a service on the internet, sometimes behind a NAT gateway."""
        limits = self.some(0.3, addresses=2, connections=3, rate_limit="2/s")
        self.scenario["external"] = {"payments": {"rtt": "20ms", "response_time": "50ms"} | limits}
        self.scenario["outside"] |= self.some(0.5, nat_gateway=self.pick("aws", "azure", "gcp"))
        call = {"to": "payments", **self.draw_client()}
        self.add_call(["api" if "api" in self.services else "web"], call)

    def add_job(self) -> None:
        """Add a service without requests: a job, or one task on each node."""
        job = {"mode": "replicated-job", "replicas": 3, "image": {"job_duration": "4s"}}
        self.services["agent"] = self.pick(job, {"mode": "global"})

    def vary_services(self) -> None:
        """Give some services another scheduler, restart policy or range of ports."""
        for service in self.services.values():
            ipvs = {"scheduler": self.pick(*SCHEDULER_NAMES)} | self.some(0.4, persistence="10s")
            is_ipvs = "firewall_backend" not in self.scenario["swarm"]
            if is_ipvs and "endpoint_mode" not in service:
                service |= self.some(0.2, ipvs=ipvs)
            ports = {"ip_local_port_first": 40_000, "ip_local_port_last": 40_020}
            service |= self.some(
                0.08,
                sysctls=self.pick(ports, {"tcp_keepalive_time": 5}),
                restart_policy=self.pick({"delay": "0s"}, {"max_attempts": 1}),
                stop_grace_period="1s",
            )

    def add_needs(self) -> None:
        """Let some tasks need other services, replace their workers, or have a backup."""
        providers = [*self.scenario.get("external", ())]
        providers += [name for name in ("db", "api", "broker") if name in self.services]
        for name in ("web", "api", "consumer"):
            service = self.services.get(name)
            needed = [each for each in providers if each != name]
            if service is None:
                continue
            if self.chance(0.25):
                service["work"] |= self.draw_worker_life()
            if needed and self.chance(0.2):
                waiting = {"if_unavailable": "wait"} | self.some(0.5, max_wait="3s")
                image = service.get("image", {}) | {"needs": [self.pick(*needed)]}
                service["image"] = image | self.pick({}, waiting)
            if needed and "healthcheck" in service and self.chance(0.5):
                service["healthcheck"] |= {"needs": [self.pick(*needed)]}
        if "api" in self.services and self.chance(0.1):
            self.services["spare"] = {"networks": ["app"], "work": {"cpu": "1ms"}}
            self.add_call(["web"], {"to": ["api", "spare"], "backups": ["spare"]})

    def draw_worker_life(self) -> Keys:
        """Draw how a task starts, ends and replaces its processes."""
        recycle = {"requests": self.pick(1, 5, 20)}
        recycle |= self.some(0.3, jitter=3, delay="1s", preload=True, exits=True)
        spare = {"workers": 8, "spare_workers": {"start": self.pick(1, 2)}}
        return dict(self.pick(spare, {"recycle": recycle}, spare | {"recycle": recycle}))

    # The events

    def pick_node(self) -> str:
        """Return the name of a node."""
        return str(self.pick(*self.nodes))

    def pick_task(self) -> str:
        """Return a selector of one task or container."""
        tasks = [f"random({name})" for name in self.services]
        return str(self.pick(*tasks, *self.scenario.get("containers", ())))

    def draw_time(self) -> str:
        """Draw a time in the storm."""
        return f"{self.rng.uniform(0, STORM_S):.2f}s"

    def list_faults(self) -> dict[str, Callable[[], Keys | None]]:
        """Return, by kind, a function that draws a fault, or None if the swarm cannot have it."""
        node = self.pick(self.pick_node(), self.pick_node(), self.pick_node(), "leader", "manager")
        first, *others = self.rng.sample(self.nodes, len(self.nodes))
        checked = [name for name, service in self.services.items() if "healthcheck" in service]
        managers = self.nodes[: self.manager_count]
        random_nodes = {"random": "manager", "mttr": "2s"}
        times = self.some(0.3, times=3)
        delay = self.some(0.5, delay="1s")
        one_way = self.some(0.3, one_way=self.pick(*ONE_WAY_VALUES))
        return {
            "crash": lambda: {"crash": node},
            "reboot": lambda: {"reboot": node},
            "kill_daemon": lambda: {"kill_daemon": node},
            "restart_daemon": lambda: {"restart_daemon": node},
            "pause_daemon": lambda: {"pause_daemon": node},
            "link_down": lambda: self.draw_link_down(node),
            "flap": lambda: {"flap": node, "period": self.pick("0.2s", "2s")} | one_way | times,
            "link": lambda: {"link": node} | self.draw_degradation() | one_way,
            "block": lambda: {"block": node, "traffic": self.draw_traffic()} | one_way,
            "restart_vpn": lambda: {"restart_vpn": node} if "underlay" in self.scenario else None,
            "partition": lambda: {"partition": [[first], others]} if others else None,
            "cut": lambda: {"cut": [first, others[0]]} if others else None,
            "switch_down": self.draw_switch_down,
            "kill_task": lambda: {"kill_task": self.pick_task()},
            "unhealthy": lambda: (
                {"unhealthy": f"random({checked[0]})"} | delay if checked else None
            ),
            "degrade_task": self.draw_degraded_task,
            "random": lambda: self.pick({"random": "web"}, random_nodes) | {"mtbf": "4s"},
            "steal": lambda: {"steal": node, "share": self.pick("50%", "100%")},
            "freeze": lambda: {"freeze": node},
            "slow_disk": lambda: {"slow_disk": self.pick(*managers), "factor": 1000} | delay,
            "registry_down": lambda: {"registry_down": True},
        }

    def draw_link_down(self, node: str) -> Keys:
        """Draw the failure of a node's link, of one cable of its bond, or of an uplink."""
        faults: list[Keys] = [
            {"link_down": node} | self.some(0.3, one_way=self.pick(*ONE_WAY_VALUES))
        ]
        if "bond" in self.scenario["nodes"]["manager"].get("nic", ()):
            faults.append({"link_down": "manager-1", "cable": 1})
        if "leaf_spine" in self.scenario.get("fabric", ()):
            faults.append({"link_down": "a/spine-1", "silent": self.chance(0.5)})
        if "wan" in self.scenario.get("fabric", ()):
            faults.append({"link_down": "a/wan"})
        return dict(self.pick(*faults))

    def draw_degradation(self) -> Keys:
        """Draw what is wrong with a link."""
        loss, delay = {"loss": self.pick("5%", "40%")}, {"delay": self.pick("50ms", "2s")}
        jitter = delay | {"jitter": "100ms"}
        selective = loss | {"traffic": self.pick("vxlan", "esp", "gossip", "gossip_udp", "control")}
        return dict(self.pick(loss, delay, loss | delay, jitter, selective, {"rate": "200kbit"}))

    def draw_traffic(self) -> str:
        """Draw a kind of traffic that a firewall can drop."""
        return str(self.pick("vxlan", "vxlan", "esp", "gossip", "gossip_udp", "control", "icmp"))

    def draw_switch_down(self) -> Keys:
        """Draw the failure of all switches, of a leaf or of a spine."""
        if "leaf_spine" not in self.scenario.get("fabric", ()):
            return {"switch_down": True}
        spine = {"switch_down": "spine-1", "silent": self.chance(0.5)}
        return dict(self.pick({"switch_down": "a"}, spine))

    def draw_degraded_task(self) -> Keys:
        """Draw a task or an external service that serves badly."""
        target = self.pick(self.pick_task(), *self.scenario.get("external", ()))
        how = self.pick({"refuse": True}, {"errors": "50%"}, {"delay": "2s"})
        return {"degrade_task": target, **how}

    def draw_storm_fault(self) -> Keys:
        """Draw a fault that ends. Those that make a node forget its state are the most likely."""
        fault = None
        while fault is None:
            faults = self.list_faults()
            fault = faults[self.pick(*faults, "crash", "crash", "crash", "reboot", "link")]()
        if not fault.keys() & {"kill_task", "times"}:
            fault["for"] = self.pick("0.2s", "1s", "3s", "5s", "8s", "20s")
        return {"at": self.draw_time(), **fault}

    def list_operations(self) -> dict[str, list[Keys]]:
        """Return, by kind, an operation and the one that undoes it. Empty if it is not possible."""
        node = self.pick_node()
        name = self.pick(*(name for name in self.services if name != "agent"))
        image = {"name": "next"} | self.some(0.3, startup_time="3s", fails_after="1s")
        update = {"update": {name: self.pick({"force": True}, {"image": image})}}
        is_manual = "autoscale" not in self.services[name] and not name.startswith("store")
        counts = self.pick(0, 1, 3), self.services[name].get("replicas", 1)
        is_locked = "autolock" in self.scenario["swarm"]
        has_containers = "containers" in self.scenario
        attachment: Any = {"box": "spare"}
        roles = [{"promote": "worker-1"}, {"demote": "worker-1"}]
        links = [{"connect": attachment}, {"disconnect": attachment}]
        return {
            "drain": [{"drain": node}, {"activate": node}],
            "pause": [{"pause": node}, {"activate": node}],
            "promote": roles if self.worker_count else [],
            "unlock": [{"unlock": "manager"}] if is_locked else [],
            "scale": [{"scale": {name: count}} for count in counts] if is_manual else [],
            "update": [update],
            "rollback": [update, {"rollback": name}],
            "reload": [{"reload": "web"}],
            "connect": links if has_containers else [],
        }

    def add_operations(self) -> None:
        """Add an operation, and soon afterward the one that undoes it."""
        operations = self.list_operations()
        if any("connect" in each for each in self.scenario["operations"]):
            del operations["connect"]
        at_s = self.rng.uniform(0, STORM_S)
        for step in self.pick(*filter(None, operations.values())):
            self.scenario["operations"].append({"at": f"{at_s:.2f}s", **step})
            at_s += self.pick(0.2, 2, 8)


class LargeStormGenerator(StormGenerator):
    """Draws a storm with thousands of connections, and sometimes with hundreds of tasks."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        if self.chance(0.1):
            self.duration_s = IDLE_DURATION_S
            self.scenario["duration"] = f"{self.duration_s}s"

    def draw_scenario(self) -> Keys:
        """Draw a storm, and add a service with many connections to it."""
        scenario = super().draw_scenario()
        scenario.pop("start", None)  # Opening them all during the run would take too long.
        for group in scenario["nodes"].values():
            group.pop("sysctls", None)
        self.services["hub"] = {
            "replicas": self.pick(1, 2, 3),
            "networks": ["app"],
            "ports": ["81:80"],
            "ulimits": {"nofile": 65_536},
            "work": {"cpu": "100us"} | self.some(0.5, keepalive_timeout="35s", connections=20_000),
        }
        count = self.rng.randint(5200, 7000)
        add = self.pick(*[self.add_kept_pool] * 6, self.add_many_callers, self.add_sessions)
        add(count)
        scenario["faults"].append({"at": self.draw_time(), "kill_task": "random(hub)"})
        if self.chance(0.3):
            update = {"update": {"hub": {"force": True}}}
            scenario["operations"].append({"at": self.draw_time(), **update})
        return scenario

    def draw_large_pool(self, size: int) -> Keys:
        """Draw a pool whose idle timers may fall due during the run."""
        keepalive = {"interval": f"{self.duration_s // 2}s", "timeout": "2s", "tcp": True}
        idle = self.some(0.5, idle=f"{self.duration_s - 5}s")
        return {"pool": size} | self.some(0.1, keepalive=keepalive, detect_close="on_use") | idle

    def draw_early_peak(self) -> Keys:
        """Draw a rate that has kept thousands of connections in use until the run begins."""
        return {"poisson": [["0s", f"{PAST_RPS}/s"], *self.draw_rate()["poisson"]]}

    def add_kept_pool(self, count: int) -> None:
        """Add a workload that keeps its connections."""
        self.scenario["load"]["kept"] = {
            "from": "outside",
            "to": "hub:81",
            "rate": self.draw_early_peak(),
            "timeout": "2s",
            "connection": self.draw_large_pool(count),
        }

    def add_many_callers(self, count: int) -> None:
        """Add hundreds of tasks that each have a pool."""
        replicas = self.rng.randint(100, 240)
        size = count // replicas + 1
        pool = self.draw_large_pool(size) | {"min_size": size}
        call = {"to": "hub", "timeout": "1s", "connection": pool}
        self.scenario["networks"]["app"]["subnet"] = "10.1.0.0/21"
        self.services["crowd"] = {"replicas": replicas, "networks": ["app"], "calls": [call]}
        load = {"from": "hub", "to": "crowd", "rate": self.draw_early_peak(), "timeout": "2s"}
        self.scenario["load"]["spread"] = load

    def add_sessions(self, count: int) -> None:
        """Add long-lived sessions."""
        sessions = {"sessions": count, "client": self.pick(*SESSION_CLIENTS)}
        self.scenario["load"]["crowd"] = {"from": "outside", "to": "hub:81", **sessions}
