"""The lab's clients in Python, and the steps that set a store up.

    clients.py drive HOSTS SECONDS CLIENT...    Each starts 10 requests a second, and logs them.
    clients.py set_up_STORE [ARGUMENT]          Prints the members, with the primary first.

A client takes the list of hosts and returns a function that makes the request with a given number.
Each imports its own driver, so that only those of an experiment must be installed.
"""

import asyncio
import inspect
import logging
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

RATE_PER_S = 10
INSERT = "insert into t (i) values (1)"
#: One key for each shard of a Valkey Cluster.
SHARD_KEYS = "bca"
MEMBERS = ["m1", "m2", "m3"]


def valkey_cluster(hosts):
    from redis.cluster import ClusterNode, RedisCluster

    cluster = RedisCluster(startup_nodes=[ClusterNode(host, 6379) for host in hosts])
    return lambda number: cluster.incr(SHARD_KEYS[number % len(SHARD_KEYS)])


def valkey_sentinel(hosts):
    from redis.sentinel import Sentinel

    primary = Sentinel([(host, 26379) for host in hosts]).master_for("db")
    return lambda _: primary.incr("py")


def mongo(hosts, **options):
    from pymongo import MongoClient

    collection = MongoClient(hosts, replicaSet="rs", **options).d.t
    if "readPreference" in options:
        return lambda _: collection.find_one()
    return lambda number: collection.insert_one({"i": number})


def sqlalchemy(url, _):
    from sqlalchemy import create_engine, text

    engine = create_engine(url)

    def insert(_):
        with engine.begin() as connection:
            connection.execute(text(INSERT))

    return insert


def libpq(hosts, options=None):
    """Connect for each request, or use a pool with these options."""
    import psycopg
    from psycopg_pool import ConnectionPool

    address = f"host={','.join(hosts)} user=postgres target_session_attrs=read-write"
    connect = partial(psycopg.connect, address)
    if options:
        connect = ConnectionPool(f"{address} {options}", open=True).connection

    def insert(_):
        with connect() as connection:
            connection.execute(INSERT)

    return insert


async def asyncpg(hosts, **options):
    from asyncpg import create_pool

    options |= {"user": "postgres", "target_session_attrs": "read-write"}
    pool = await create_pool(host=hosts, **options)
    return lambda _: pool.execute(INSERT)


async def amqp(host, queue, _):
    from aio_pika import Message, connect_robust

    connection = await connect_robust(f"amqp://guest:guest@{host}/")
    channel = await connection.channel()
    return lambda _: channel.default_exchange.publish(Message(b"x", delivery_mode=2), queue)


async def nats(hosts, step=1, **options):
    from nats import connect

    urls = [f"nats://{host}:4222" for host in hosts[::step]]
    stream = (await connect(urls, dont_randomize=True, **options)).jetstream()
    return lambda _: stream.publish("s", b"x")


MYSQL_URL = "mysql+pymysql://u@127.0.0.1:{}/d?ssl_disabled=true"
LIBPQ_CURE = "tcp_user_timeout=5000 connect_timeout=2 keepalives_idle=2 keepalives_interval=1"
CLIENTS = {
    "rc_py": valkey_cluster,
    "rs_py": valkey_sentinel,
    "mg_py": mongo,
    "mg_py_cure": partial(mongo, heartbeatFrequencyMS=2000, connectTimeoutMS=2000),
    "mg_py_majority": partial(mongo, w="majority"),
    # The wide latency window keeps both secondaries in use on a busy machine.
    "mg_py_read": partial(mongo, readPreference="secondaryPreferred", localThresholdMS=1000),
    "pg_ha_sqla": partial(sqlalchemy, "postgresql+psycopg://postgres@127.0.0.1:5000/postgres"),
    "pg_asyncpg": asyncpg,
    "pg_asyncpg_cure": partial(asyncpg, command_timeout=5, timeout=2),
    "pg_pool_cure": partial(libpq, options=LIBPQ_CURE),
    "pg_new": libpq,
    "my_ha_writer": partial(sqlalchemy, MYSQL_URL.format(5000)),
    "my_ha_other": partial(sqlalchemy, MYSQL_URL.format(5000)),
    "my_ha_writer_cure": partial(sqlalchemy, MYSQL_URL.format(5001)),
    "mq_ha_leader": partial(amqp, "127.0.0.1:5000", "quorum-m1"),
    "mq_classic": partial(amqp, "m2", "classic-m1"),
    "nt_other": partial(nats, step=-1),
    "nt_own_cure": partial(nats, ping_interval=5),
}


async def run_client(name, hosts, duration_s):
    """Start requests at a fixed rate, whatever becomes of the earlier ones."""
    call = CLIENTS[name](hosts)
    if inspect.isawaitable(call):
        call = await call
    else:
        call = partial(asyncio.get_running_loop().run_in_executor, ThreadPoolExecutor(1000), call)
    with open(f"{name}.requests", "w", buffering=1, encoding="utf-8") as log:

        async def request(number):
            print(number, time.time(), "start", file=log)
            result = "ok"
            try:
                await call(number)
            except (Exception, asyncio.CancelledError) as error:
                result = type(error).__name__
            print(number, time.time(), result, file=log)

        start_s = time.monotonic()
        requests = []
        for number in range(RATE_PER_S * duration_s):
            requests.append(asyncio.create_task(request(number)))
            await asyncio.sleep(start_s + (number + 1) / RATE_PER_S - time.monotonic())


async def drive(hosts, duration_s, *names):
    await asyncio.gather(*(run_client(name, hosts.split(","), int(duration_s)) for name in names))


async def set_up_mongo(arbiter):
    from pymongo import MongoClient

    admin = MongoClient("m1", directConnection=True).admin
    members = [{"_id": i, "host": x, "arbiterOnly": x == arbiter} for i, x in enumerate(MEMBERS)]
    admin.command("replSetInitiate", {"_id": "rs", "members": members})
    states = []
    # 1 is a primary, 2 a secondary and 7 an arbiter.
    while [state for state, _ in states] not in ([1, 2, 2], [1, 2, 7]):
        await asyncio.sleep(1)
        status = admin.command("replSetGetStatus")["members"]
        states = sorted((each["state"], each["name"].partition(":")[0]) for each in status)
    await asyncio.sleep(5)  # New members get their votes a little later.
    print(*(name for _, name in states))


async def set_up_rabbit():
    from aio_pika import connect

    for host in MEMBERS[:2]:
        async with await connect(f"amqp://guest:guest@{host}/") as connection:
            channel = await connection.channel()
            for kind in ("quorum", "classic"):
                arguments = {"x-queue-type": kind}
                await channel.declare_queue(f"{kind}-{host}", durable=True, arguments=arguments)


async def set_up_nats():
    from nats import connect

    streams = (await connect("nats://m1:4222")).jetstream()
    await streams.add_stream(name="s", subjects=["s"], num_replicas=3)
    await asyncio.sleep(2)
    leader = (await streams.stream_info("s")).cluster.leader
    print(*sorted(MEMBERS, key=lambda host: host != leader))


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)
    asyncio.run(globals()[sys.argv[1]](*sys.argv[2:]))
