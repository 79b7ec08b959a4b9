"""Swarms in which the way of packets is the limit: lines, what kernels count, receiving cores; and what never arrives in time."""

from __future__ import annotations

import math

from tests.analysis.advice.limit_case import LimitCase, by_laws, stated
from tests.analysis.advice.operational_laws import (
    OUTER_WIRE,
    OVERLAY_WIRE,
    Load,
    Nodes,
    Service,
    Swarm,
)

#: Of a limit that every load exceeds.
NEVER = math.inf
#: Bits of a KiB, and bit/s of a Mbit/s.
KIB, MBIT = 8 * 1024, 1e6


def _links() -> list[LimitCase]:
    """Lines of nodes, racks and sites."""
    entry = {"outside": {"load_balancer": {"nodes": ["manager-1"]}}}
    downloads = {"files": Service("worker", 0.5, 2, workers=500)}
    return [
        stated(
            "downloads-from-two-small-lines",
            "link",
            "worker",
            100 * 100 * KIB * OVERLAY_WIRE / (2 * 100 * MBIT),
            "100/s x 100 KiB over two lines of 100 Mbit/s",
            Swarm(
                {"worker": Nodes(2, gbit=0.1)},
                downloads,
                {"downloads": Load("files", 100, response_kib=100)},
                more=entry,
            ),
        ),
        stated(
            "entry-node-with-a-small-line",
            "link",
            "entry",
            60 * 64 * KIB * OUTER_WIRE / (100 * MBIT),
            "60/s x 64 KiB through one entry of 100 Mbit/s",
            Swarm(
                {"entry": Nodes(1, gbit=0.1, role="manager"), "storage": Nodes(4)},
                {"files": Service("storage", 0.5, 4, workers=500)},
                {"downloads": Load("files", 60, response_kib=64)},
                more={"outside": {"load_balancer": {"nodes": ["entry-1"]}}},
            ),
        ),
        stated(
            "uploads-into-one-node",
            "link",
            "storage",
            40 * 100 * KIB * OVERLAY_WIRE / (100 * MBIT),
            "40/s x 100 KiB into one line of 100 Mbit/s",
            Swarm(
                {"app": Nodes(2), "storage": Nodes(1, gbit=0.1)},
                {
                    "web": Service("app", 3, 2, workers=100),
                    "minio": Service("storage", 1, 1, workers=500),
                },
                {
                    "pages": Load("web", 100),
                    "backups": Load("minio", 40, "web", more={"request_size": "100KiB"}),
                },
            ),
        ),
        stated(
            "answers-of-the-database",
            "link",
            "data",
            100 * 4 * 128 * KIB * OVERLAY_WIRE / (1000 * MBIT),
            "100/s x 4 answers of 128 KiB from one line of 1 Gbit/s",
            Swarm(
                {"app": Nodes(2), "data": Nodes(1, cores=8, gbit=1)},
                {
                    "web": Service(
                        "app",
                        6,
                        4,
                        workers=200,
                        calls={"mongo": 4},
                        call={"response_size": "128KiB"},
                    ),
                    "mongo": Service("data", 1, 1, workers=500),
                },
                {"users": Load("web", 100)},
            ),
        ),
    ]


def _more_links() -> list[LimitCase]:
    """Lines between racks and sites, and what clouds give of a line."""
    entry = {"outside": {"load_balancer": {"nodes": ["manager-1"]}}}
    office = {
        "hq": Nodes(2, role="manager", more={"labels": {"tier": "hq", "site": "hq"}}),
        "branch": Nodes(2, more={"labels": {"tier": "branch", "site": "branch"}}),
    }
    racks = {
        "front": Nodes(
            2, role="manager", more={"labels": {"tier": "front", "rack": ["left", "right"]}}
        ),
        "back": Nodes(2, more={"labels": {"tier": "back", "rack": "cellar"}}),
    }
    return [
        stated(
            "line-between-two-sites",
            "link",
            "branch",
            30 * 64 * KIB * OVERLAY_WIRE / (50 * MBIT),
            "30/s x 64 KiB over a line of 50 Mbit/s",
            Swarm(
                office,
                {
                    "web": Service(
                        "hq",
                        5,
                        2,
                        workers=200,
                        calls={"archive": 1},
                        call={"response_size": "64KiB"},
                    ),
                    "archive": Service("branch", 2, 2, workers=200),
                },
                {"users": Load("web", 30)},
                more={
                    "fabric": {"wan": {"label": "site", "latency": "8ms", "rate": "50Mbit"}},
                    "outside": {"load_balancer": {"nodes": ["hq-1", "hq-2"]}},
                },
            ),
        ),
        stated(
            "uplink-of-a-rack",
            "link",
            "cellar",
            120 * 64 * KIB * OVERLAY_WIRE / (200 * MBIT),
            "120/s x 64 KiB over one uplink of 200 Mbit/s",
            Swarm(
                racks,
                {
                    "web": Service(
                        "front",
                        5,
                        2,
                        workers=200,
                        calls={"store": 1},
                        call={"response_size": "64KiB"},
                    ),
                    "store": Service("back", 2, 2, workers=200),
                },
                {"users": Load("web", 120)},
                more={
                    "fabric": {"leaf_spine": {"label": "rack", "spines": 1, "uplink": "200Mbit"}},
                    "outside": {"load_balancer": {"nodes": ["front-1", "front-2"]}},
                },
            ),
        ),
        stated(
            "burst-credit-runs-out",
            "burst_credit",
            "worker",
            80 * 64 * KIB * OVERLAY_WIRE / (100 * MBIT),
            "80/s x 64 KiB over one card with a baseline of 100 Mbit/s",
            Swarm(
                {
                    "worker": Nodes(
                        1,
                        more={
                            "nic": {
                                "rate": "5Gbit",
                                "burst": {"baseline": "100Mbit", "credit": "4MB"},
                            }
                        },
                    )
                },
                {"files": Service("worker", 1, 1, workers=500)},
                {"downloads": Load("files", 80, response_kib=64)},
                more=entry,
            ),
        ),
    ]


def _tables() -> list[LimitCase]:
    """What kernels count."""
    late = {
        "warmup": "125s",
        "duration": "120s",
        "outside": {"load_balancer": {"nodes": ["manager-1"]}},
    }
    small = "name: small\nbase: stock\nkernel: {nf_conntrack_max: 8192}\n"
    few = "name: few-ports\nbase: stock\nkernel: {ip_local_port_first: 50000, ip_local_port_last: 51999}\n"
    return [
        stated(
            "table-of-connections",
            "conntrack",
            "manager",
            30 * 120 / 8192,
            "30/s x 120 s = 3600 entries of 8192",
            Swarm(
                {
                    "manager": Nodes(1, role="manager", more={"profile": "small.yaml"}),
                    "worker": Nodes(2),
                },
                {"web": Service("worker", 3, 2, workers=50)},
                {"users": Load("web", 30)},
                more=late,
            ),
            small=small,
        ),
        stated(
            "ports-towards-one-task",
            "ports",
            "web",
            300 * 120 / 64512,
            "300/s x 120 s = 36000 ports of 64512",
            Swarm(
                {"worker": Nodes(2)},
                {"web": Service("worker", 1, 1, workers=50)},
                {"users": Load("web", 300)},
                more=late,
            ),
        ),
        stated(
            "ports-of-a-caller",
            "ports",
            "web",
            25 * 60 / 2000,
            "25/s x 60 s = 1500 ports of 2000",
            Swarm(
                {"worker": Nodes(1, more={"profile": "few-ports.yaml"})},
                {
                    "web": Service(
                        "worker", 3, 1, workers=50, calls={"redis": 1}, call={"connection": "new"}
                    ),
                    "redis": Service("worker", 0.1, 1, workers=100),
                },
                {"users": Load("web", 25, pool=50)},
                more=late | {"warmup": "70s"},
            ),
            **{"few-ports": few},
        ),
    ]


def _receiving() -> list[LimitCase]:
    """Cores that a card's receive queues keep busy."""
    slow = "name: without-aes\nbase: stock\nstages:\n  esp.encrypt: {per_packet: 1300, per_byte: 20}\n  esp.decrypt: {per_packet: 1300, per_byte: 20}\n"
    pi = {"profile": "without-aes.yaml"}
    nic = {"nic": {"rate": "1Gbit", "rx_queues": 1}}
    return [
        stated(
            "one-queue-decrypts",
            "receive_queue",
            "app",
            300 * 1.393e-3,
            "300/s x 1.39 ms to decrypt 64 KiB = 0.418 of the one core that receives",
            Swarm(
                {"app": Nodes(1, more=pi | nic), "storage": Nodes(4, more=pi)},
                {"viewer": Service("app", 0, 1), "minio": Service("storage", 0.1, 4, workers=500)},
                {"images": Load("minio", 300, "viewer", pool=200, response_kib=64)},
                more={"networks": {"shop": {"driver": "overlay", "encrypted": True}}},
            ),
            **{"without-aes": slow},
        ),
        by_laws(
            "datagrams-for-one-thread",
            "workers",
            "statsd",
            Swarm(
                {"worker": Nodes(2)},
                {"web": Service("worker", 1, 4), "statsd": Service("worker", 0.5, 1, workers=1)},
                {"metrics": Load("statsd", 800, "web", more={"datagram": "300B"})},
            ),
        ),
    ]


def _never() -> list[LimitCase]:
    """Swarms with time to spare in which more than 1 % of the requests fail whatever the load: the factor is 0."""
    race = "name: racing\nbase: stock\nkernel: {insert_race: 0.05}\n"
    return [
        stated(
            "client-gives-up-too-early",
            "timeout",
            "reports",
            NEVER,
            "exp(-500 / 200) = 8 % of the answers take longer than 500 ms",
            Swarm(
                {"worker": Nodes(2)},
                {"metabase": Service("worker", 2, 4, wait_ms=200, workers=400)},
                {"reports": Load("metabase", 50, more={"timeout": "500ms"})},
            ),
        ),
        stated(
            "caller-gives-up-too-early",
            "timeout",
            "web",
            NEVER,
            "exp(-150 / 60) = 8 % of the answers of api take longer than 150 ms",
            Swarm(
                {"worker": Nodes(2)},
                {
                    "web": Service(
                        "worker", 2, 4, workers=400, calls={"api": 1}, call={"timeout": "150ms"}
                    ),
                    "api": Service("worker", 2, 4, wait_ms=60, workers=400),
                },
                {"users": Load("web", 100)},
            ),
        ),
        stated(
            "lookups-that-get-lost",
            "dns",
            "web",
            NEVER,
            "5 % of the look-ups wait 5 s for an answer",
            Swarm(
                {"worker": Nodes(2, more={"profile": "racing.yaml"})},
                {
                    "web": Service(
                        "worker", 2, 4, workers=2000, calls={"api": 1}, call={"connection": "new"}
                    ),
                    "api": Service("worker", 2, 4, workers=400),
                },
                {"users": Load("web", 50, more={"timeout": "4s"})},
            ),
            racing=race,
        ),
        stated(
            "uploads-larger-than-the-cards-take",
            "mtu",
            "door",
            NEVER,
            "1500 B of door do not fit through cards of 1450 B",
            Swarm(
                {
                    "manager": Nodes(3, role="manager"),
                    "worker": Nodes(2, more={"nic": {"rate": "10Gbit", "mtu": 1450}}),
                },
                {"web": Service("worker", 2, 4, workers=2000)},
                {
                    "pages": Load("web", 60, response_kib=1, more={"timeout": "3s"}),
                    "uploads": Load(
                        "web", 20, response_kib=1, more={"request_size": "40KiB", "timeout": "3s"}
                    ),
                },
                more={
                    "networks": {
                        "shop": {"driver": "overlay"},
                        "door": {"driver": "overlay", "ingress": True},
                    }
                },
            ),
        ),
    ]


def cases() -> list[LimitCase]:
    """All of them."""
    return [*_links(), *_more_links(), *_tables(), *_receiving(), *_never()]
