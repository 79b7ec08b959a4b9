"""Swarms in which services or the machines under them are the limit."""

from __future__ import annotations

from dataclasses import replace

from tests.analysis.advice.limit_case import LimitCase, by_laws, stated
from tests.analysis.advice.operational_laws import INNER_MS, Load, Nodes, Service, Swarm


def _cores() -> list[LimitCase]:
    """Processors of nodes: where in a chain, shared by whom, asked from where."""
    two = {"front": Nodes(2), "back": Nodes(2)}
    three = {"edge": Nodes(2), "app": Nodes(4, cores=2), "data": Nodes(1, cores=8)}
    return [
        by_laws(
            "web-alone",
            "cpu",
            "worker",
            Swarm(
                {"worker": Nodes(2)},
                {"web": Service("worker", 20, 4, workers=32)},
                {"users": Load("web", 200)},
            ),
        ),
        by_laws(
            "web-nearly-idle",
            "cpu",
            "worker",
            Swarm(
                {"worker": Nodes(2, cores=2)},
                {"web": Service("worker", 10, 4, workers=32)},
                {"users": Load("web", 20)},
            ),
        ),
        by_laws(
            "web-overloaded",
            "cpu",
            "worker",
            Swarm(
                {"worker": Nodes(2, cores=2)},
                {"web": Service("worker", 20, 2, workers=64)},
                {"users": Load("web", 250, more={"timeout": "5s"})},
            ),
        ),
        by_laws(
            "global-proxy-before-api",
            "cpu",
            "front",
            Swarm(
                two,
                {
                    "nginx": Service("front", 20, None, workers=256, calls={"api": 1}),
                    "api": Service("back", 12, 4, workers=64),
                },
                {"users": Load("nginx", 240)},
            ),
        ),
        by_laws(
            "api-behind-global-proxy",
            "cpu",
            "back",
            Swarm(
                two,
                {
                    "traefik": Service("front", 2, None, workers=512, calls={"api": 1}),
                    "api": Service("back", 25, 4, workers=32),
                },
                {"users": Load("traefik", 150, pool=400)},
            ),
        ),
        by_laws(
            "api-in-the-middle",
            "cpu",
            "app",
            Swarm(
                three,
                {
                    "web": Service("edge", 12, 4, workers=200, calls={"api": 1}),
                    "api": Service("app", 24, 4, workers=100, calls={"postgres": 2}),
                    "postgres": Service("data", 6, 1, workers=200),
                },
                {"users": Load("web", 200, pool=800, more={"timeout": "10s"})},
            ),
        ),
        by_laws(
            "postgres-last-of-three",
            "cpu",
            "data",
            Swarm(
                three,
                {
                    "web": Service("edge", 5, 4, workers=200, calls={"api": 1}),
                    "api": Service("app", 8, 8, workers=100, calls={"postgres": 5}),
                    "postgres": Service("data", 6, 1, workers=300, spread="lognormal"),
                },
                {"shoppers": Load("web", 120)},
            ),
        ),
        by_laws(
            "last-of-four",
            "cpu",
            "search",
            Swarm(
                {"edge": Nodes(2, cores=2), "app": Nodes(2), "search": Nodes(1)},
                {
                    "traefik": Service("edge", 0.5, None, workers=1000, calls={"shop": 1}),
                    "shop": Service("app", 6, 4, workers=200, calls={"catalog": 1}),
                    "catalog": Service("app", 6, 4, workers=200, calls={"elasticsearch": 1}),
                    "elasticsearch": Service("search", 18, 1, workers=400),
                },
                {"visitors": Load("traefik", 110, more={"timeout": "10s"})},
            ),
        ),
        by_laws(
            "two-services-share-nodes",
            "cpu",
            "worker",
            Swarm(
                {"worker": Nodes(4, cores=2)},
                {
                    "web": Service("worker", 10, 4, workers=100, calls={"api": 1}),
                    "api": Service("worker", 14, 4, workers=100),
                },
                {"users": Load("web", 200)},
            ),
        ),
        by_laws(
            "fan-out-one-slow",
            "cpu",
            "recommend",
            Swarm(
                {"front": Nodes(2), "stock": Nodes(2, cores=2), "recommend": Nodes(2, cores=2)},
                {
                    "gateway": Service(
                        "front",
                        3,
                        2,
                        workers=500,
                        calls={"inventory": 1, "recommender": 1},
                        call={"parallel": True},
                    ),
                    "inventory": Service("stock", 10, 2, workers=100),
                    "recommender": Service("recommend", 18, 2, workers=200),
                },
                {"app": Load("gateway", 150)},
            ),
        ),
        by_laws(
            "two-workloads-one-node-group",
            "cpu",
            "worker",
            Swarm(
                {"worker": Nodes(3)},
                {
                    "web": Service("worker", 15, 3, workers=100),
                    "images": Service("worker", 60, 3, workers=100),
                },
                {"pages": Load("web", 240), "thumbnails": Load("images", 60)},
            ),
        ),
        by_laws(
            "reports-from-within",
            "cpu",
            "data",
            Swarm(
                {"app": Nodes(2), "data": Nodes(1)},
                {
                    "cron": Service("app", 1, 2, workers=50),
                    "mysql": Service("data", 40, 1, workers=200),
                },
                {"reports": Load("mysql", 30, "cron")},
            ),
        ),
        by_laws(
            "two-workloads-two-places",
            "cpu",
            "media",
            Swarm(
                {"app": Nodes(2), "media": Nodes(2)},
                {
                    "web": Service("app", 10, 4, workers=100),
                    "thumbnails": Service("media", 50, 2, workers=100, spread="lognormal"),
                },
                {"pages": Load("web", 300), "uploads": Load("thumbnails", 90)},
            ),
        ),
    ]


def _processor_limits() -> list[LimitCase]:
    """Limits that a stack file sets for each task, on nodes with cores to spare."""
    wide = {"worker": Nodes(4, cores=8)}
    return [
        by_laws(
            "limit-half-a-core",
            "cpu_limit",
            "web",
            Swarm(
                {"worker": Nodes(2)},
                {"web": Service("worker", 5, 4, cpus=0.5, workers=64)},
                {"users": Load("web", 200)},
            ),
        ),
        by_laws(
            "limit-of-api",
            "cpu_limit",
            "api",
            Swarm(
                wide,
                {
                    "web": Service("worker", 5, 4, workers=128, cpus=2, calls={"api": 1}),
                    "api": Service("worker", 15, 4, workers=128, cpus=1),
                },
                {"users": Load("web", 80)},
            ),
        ),
        by_laws(
            "limit-of-sidekiq-nearly-full",
            "cpu_limit",
            "sidekiq",
            Swarm(
                wide,
                {
                    "rails": Service("worker", 10, 4, workers=64),
                    "sidekiq": Service("worker", 45, 2, workers=64, cpus=1.5),
                },
                {"pages": Load("rails", 100), "jobs": Load("sidekiq", 60, "rails")},
            ),
        ),
        by_laws(
            "limit-of-auth-called-thrice",
            "cpu_limit",
            "auth",
            Swarm(
                wide,
                {
                    "gateway": Service("worker", 4, None, workers=300, calls={"auth": 3}),
                    "auth": Service("worker", 4, 2, workers=300, cpus=1),
                },
                {"clients": Load("gateway", 70, pool=600, more={"timeout": "10s"})},
            ),
        ),
        by_laws(
            "limit-exceeded-already",
            "cpu_limit",
            "php",
            Swarm(
                {"worker": Nodes(2)},
                {"php": Service("worker", 25, 4, cpus=0.75, workers=100)},
                {"users": Load("php", 150, more={"timeout": "5s"})},
            ),
        ),
    ]


def _workers() -> list[LimitCase]:
    """Requests that a task serves at the same time, on processors that have little to do."""
    return [
        by_laws(
            "node-single-thread",
            "workers",
            "node-app",
            Swarm(
                {"worker": Nodes(2)},
                {"node-app": Service("worker", 8, 2, workers=1)},
                {"users": Load("node-app", 100)},
            ),
        ),
        by_laws(
            "gunicorn-waits-for-a-partner",
            "workers",
            "gunicorn",
            Swarm(
                {"worker": Nodes(2)},
                {"gunicorn": Service("worker", 5, 4, wait_ms=120, workers=9)},
                {"users": Load("gunicorn", 60)},
            ),
        ),
        by_laws(
            "php-fpm-holds-while-db-reads",
            "workers",
            "php-fpm",
            Swarm(
                {"front": Nodes(2), "data": Nodes(1)},
                {
                    "php-fpm": Service("front", 4, 4, workers=5, calls={"mariadb": 4}),
                    "mariadb": Service("data", 1, 1, wait_ms=12, workers=150),
                },
                {"users": Load("php-fpm", 180)},
            ),
        ),
        by_laws(
            "db-connections-of-disk",
            "workers",
            "postgres",
            Swarm(
                {"front": Nodes(2), "data": Nodes(1)},
                {
                    "web": Service("front", 6, 4, workers=300, calls={"postgres": 1}),
                    "postgres": Service("data", 1, 1, wait_ms=39, workers=20),
                },
                {"users": Load("web", 250, more={"timeout": "10s"})},
            ),
        ),
        by_laws(
            "middle-of-three-waits",
            "workers",
            "payment",
            Swarm(
                {"worker": Nodes(4)},
                {
                    "shop": Service("worker", 5, 4, workers=400, calls={"payment": 1}),
                    "payment": Service(
                        "worker", 2, 4, wait_ms=250, workers=10, calls={"ledger": 1}
                    ),
                    "ledger": Service("worker", 5, 2, workers=100),
                },
                {"buyers": Load("shop", 30)},
            ),
        ),
        by_laws(
            "workers-overloaded",
            "workers",
            "mailer",
            Swarm(
                {"worker": Nodes(2)},
                {"mailer": Service("worker", 2, 2, wait_ms=98, workers=8)},
                {"mails": Load("mailer", 180, more={"timeout": "5s"})},
            ),
        ),
    ]


def _pools() -> list[LimitCase]:
    """Connections that a caller keeps: requests wait at home while the service has time."""
    return [
        by_laws(
            "jmeter-with-ten-connections",
            "client_pool",
            "jmeter",
            Swarm(
                {"worker": Nodes(2)},
                {"web": Service("worker", 5, 4, wait_ms=25, workers=64, spread="constant")},
                {"jmeter": Load("web", 120, pool=10)},
            ),
        ),
        by_laws(
            "balancer-keeps-sixteen",
            "client_pool",
            "haproxy",
            Swarm(
                {"front": Nodes(2), "back": Nodes(2)},
                {
                    "web": Service("front", 4, 4, workers=64, spread="constant", calls={"api": 1}),
                    "api": Service("back", 10, 4, wait_ms=30, workers=64, spread="constant"),
                },
                {"haproxy": Load("web", 160, pool=16)},
                more={"outside": {"rtt": "2ms"}},
            ),
        ),
        by_laws(
            "two-database-connections-a-task",
            "client_pool",
            "api",
            Swarm(
                {"app": Nodes(2), "data": Nodes(1)},
                {
                    "api": Service(
                        "app",
                        4,
                        4,
                        workers=200,
                        calls={"postgres": 2},
                        call={"connection": {"pool": 2}},
                    ),
                    "postgres": Service("data", 2, 1, wait_ms=18, workers=100),
                },
                {"users": Load("api", 100)},
            ),
        ),
        by_laws(
            "pool-of-the-middle-service",
            "client_pool",
            "orders",
            Swarm(
                {"worker": Nodes(4)},
                {
                    "web": Service("worker", 4, 4, workers=400, calls={"orders": 1}),
                    "orders": Service(
                        "worker",
                        6,
                        4,
                        workers=200,
                        calls={"stripe-proxy": 1},
                        call={"connection": {"pool": 5}},
                    ),
                    "stripe-proxy": Service("worker", 1, 4, wait_ms=150, workers=100),
                },
                {"buyers": Load("web", 40)},
            ),
        ),
        by_laws(
            "pool-already-too-small",
            "client_pool",
            "crawler",
            Swarm(
                {"worker": Nodes(2)},
                {"search": Service("worker", 10, 4, wait_ms=50, workers=64, spread="constant")},
                {"crawler": Load("search", 125, pool=8)},
            ),
        ),
    ]


def _machines() -> list[LimitCase]:
    """Processors that are not what they seem, or that something else uses."""
    return [
        stated(
            "hardware-threads",
            "cpu",
            "worker",
            120 * 25e-3 / (2 * 4 * 0.6),
            "120/s x 25 ms = 3 cores of 8 threads that are worth 4.8",
            Swarm(
                {"worker": Nodes(2, more={"smt": 0.6})},
                {"web": Service("worker", 25, 4, workers=100)},
                {"users": Load("web", 120)},
            ),
        ),
        stated(
            "guests-share-a-machine",
            "cpu",
            "proxmox",
            120 * 20e-3 / 6,
            "120/s x 20 ms = 2.4 cores of 6 under three guests of 4",
            Swarm(
                {"worker": Nodes(3)},
                {"web": Service("worker", 20, 3, workers=100)},
                {"users": Load("web", 120)},
                more={
                    "hypervisors": {
                        "proxmox": {"cores": 6, "nodes": ["worker-1", "worker-2", "worker-3"]}
                    }
                },
            ),
        ),
    ]


def _closed() -> list[LimitCase]:
    """Users who wait for the answer: the interactive response time law, latency = users / throughput - thinking."""
    return [
        stated(
            "office-clicks",
            "cpu",
            "worker",
            300 / (200 * (2 + 0.5)),
            "8 cores / 40 ms = 200/s; 200/s x (2 s + 500 ms) = 500 users, now 300",
            Swarm(
                {"worker": Nodes(2)},
                {"erp": Service("worker", 40, 4, workers=400)},
                {
                    "clerks": Load(
                        "erp",
                        145,
                        more={"users": 300, "think_time": {"exponential": {"mean": "2s"}}},
                    )
                },
                more={"warmup": "8s", "thresholds": ["clerks.latency.mean < 500ms"]},
            ),
        ),
        stated(
            "terminals-and-one-thread-each",
            "workers",
            "booking",
            60 / (50 * (1 + 1)),
            "2 workers / 40 ms = 50/s; 50/s x (1 s + 1 s) = 100 terminals, now 60",
            Swarm(
                {"worker": Nodes(2)},
                {"booking": Service("worker", 40, 2, workers=1)},
                {
                    "terminals": Load(
                        "booking",
                        50,
                        more={"users": 60, "think_time": {"exponential": {"mean": "1s"}}},
                    )
                },
                more={"warmup": "8s", "thresholds": ["terminals.latency.mean < 1s"]},
            ),
        ),
    ]


def _unwritten() -> list[LimitCase]:
    """Eight workers are what a scenario has that says nothing of them: a default that nobody wrote is no limit."""
    return [
        by_laws(
            "proxy-without-workers",
            "cpu",
            "back",
            Swarm(
                {"front": Nodes(2), "back": Nodes(4, cores=2)},
                {
                    "traefik": Service("front", 0.3, None, calls={"web": 1}),
                    "web": Service("back", 15, 4, wait_ms=60, workers=200),
                },
                {"shoppers": Load("traefik", 160, pool=600)},
            ),
        ),
        by_laws(
            "waits-without-workers",
            "cpu_limit",
            "api",
            Swarm(
                {"worker": Nodes(2)},
                {"api": Service("worker", 10, 4, wait_ms=250, cpus=0.5)},
                {"users": Load("api", 60)},
            ),
        ),
        by_laws(
            "chain-without-workers",
            "cpu",
            "data",
            Swarm(
                {"app": Nodes(2), "data": Nodes(1)},
                {
                    "nginx": Service("app", 0.5, 2, calls={"django": 1}),
                    "django": Service("app", 8, 4, calls={"postgres": 3}),
                    "postgres": Service("data", 8, 1),
                },
                {"users": Load("nginx", 50)},
            ),
        ),
    ]


def _uneven() -> list[LimitCase]:
    """Balancers count connections, not cores: the node with the largest share for its size is full first."""
    app = {"labels": {"tier": "app"}}
    return [
        stated(
            "three-tasks-on-two-nodes",
            "cpu",
            "worker",
            100 * 2 / 3 * 20e-3 / 4,
            "two of three tasks on one node: 100/s x 2/3 x 20 ms = 1.33 cores of 4",
            Swarm(
                {"worker": Nodes(2)},
                {"web": Service("worker", 20, 3, workers=200)},
                {"users": Load("web", 100)},
            ),
        ),
        stated(
            "old-node-beside-new-ones",
            "cpu",
            "old",
            120 / 4 * 20e-3 / 2,
            "a quarter of 120/s x 20 ms = 0.6 cores of 2 of old-1",
            Swarm(
                {"app": Nodes(3, cores=8), "old": Nodes(1, cores=2, more=app)},
                {"web": Service("app", 20, 4, workers=200)},
                {"users": Load("web", 120)},
            ),
        ),
        stated(
            "one-host-for-all",
            "cpu",
            "host",
            (90 * 12 + 90 * 2 * 4) * 1e-3 / 4,
            "90/s x (12 ms of wordpress + 2 x 4 ms of mysql) = 1.8 cores of 4 of host",
            Swarm(
                {"host": Nodes(1, role="manager")},
                {
                    "wordpress": Service("host", 12, 2, workers=100, calls={"mysql": 2}),
                    "mysql": Service("host", 4, 1, workers=200),
                },
                {"readers": Load("wordpress", 90)},
            ),
        ),
    ]


def _chains() -> list[LimitCase]:
    """Chains of two to four services, each on eight cores: the limit stands at each place in turn, and the others are half as full."""
    names, groups = ("traefik", "shop", "catalog", "postgres"), ("edge", "app", "search", "data")
    fills = (0.05, 0.3, 0.9, 0.15, 0.6, 1.25)
    codes, found = ("workers", "cpu", "cpu_limit"), list[LimitCase]()
    for length, place in ((n, k) for n in (2, 3, 4) for k in range(n)):
        full, code = fills[len(found) % len(fills)], codes[len(found) % len(codes)]
        rate = 20 if full < 0.2 else 80 if full < 0.5 else 160
        busy_ms = full * 8 / rate * 1e3
        services, behind_ms = dict[str, Service](), 0.0
        for k in reversed(range(length)):
            one = Service(
                groups[k],
                busy_ms / 2,
                4,
                workers=400,
                calls=dict.fromkeys(names[k + 1 : length][:1], 1),
            )
            if k == place and code == "workers":
                one = replace(
                    one, workers=8, wait_ms=full * 32 / rate * 1e3 - busy_ms / 2 - behind_ms
                )
            elif k == place:
                one = replace(one, cpu_ms=busy_ms) if code == "cpu" else replace(one, cpus=1.0)
            services = {names[k]: one, **services}
            behind_ms += one.cpu_ms + one.wait_ms + INNER_MS
        swarm = Swarm(
            {group: Nodes(2) for group in groups[:length]},
            services,
            {"users": Load("traefik", rate)},
        )
        found.append(
            by_laws(
                f"{code}-at-{place + 1}-of-{length}",
                code,
                (groups if code == "cpu" else names)[place],
                swarm,
            )
        )
    return found


def cases() -> list[LimitCase]:
    """All of them."""
    calm = [*_cores(), *_processor_limits(), *_workers(), *_pools()]
    return [*calm, *_machines(), *_closed(), *_unwritten(), *_uneven(), *_chains()]
