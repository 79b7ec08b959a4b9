"""Measures how long grpcio and SQLAlchemy fail behind real IPVS after a backend goes silent.

    python -m tools.measure_ipvs_outages OUT.json

It boots user-mode Linux, with Docker's IPVS sysctls, and takes about five minutes. It needs the
packages of `tests/network/linux/conformance/uml.py`, PostgreSQL, and `pip install grpcio sqlalchemy
"psycopg[binary]"`. The results are in `tests/data/client_outages/ipvs.yaml`.

Each client calls its own VIP every 250 ms. The VIP's only backend address stops answering, and
after a delay IPVS gets a new address instead. One server of each kind listens on all addresses.
"""

from __future__ import annotations

import itertools
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from threading import Timer

TRIALS = 3
REPLACEMENT_DELAYS_S = (5, 15, 30)
GRPC_PORT, POSTGRES_PORT = 5000, 5432
CALLS_BEFORE_FAULT, MAX_OUTAGE_S = 12, 120
#: The client is in the root namespace, IPVS in `lb`, and the servers in `backend`.
NETWORK_SETUP = """
mkdir -p /dev/shm; mount -t tmpfs none /dev/shm
ip netns add lb; ip netns add backend
ip link add client type veth peer name front netns lb
ip -n lb link add back type veth peer name eth0 address 02:00:00:00:00:02 netns backend
ip addr add 10.1.0.2/16 dev client; ip link set client up
ip -n lb addr add 10.1.0.1/16 dev front; ip -n lb addr add 10.2.0.1/16 dev back
ip -n backend addr add 10.2.0.2/16 dev eth0
for link in lo front back; do ip -n lb link set $link up; done
for link in lo eth0; do ip -n backend link set $link up; done
ip -n backend route add default via 10.2.0.1
ip netns exec lb sysctl -qw net.ipv4.ip_forward=1 net.ipv4.vs.expire_nodest_conn=1 \
  net.ipv4.vs.conn_reuse_mode=0 net.ipv4.vs.expire_quiescent_template=1
"""
POSTGRES_SETUP = """
bin=$(ls -d /usr/lib/postgresql/*/bin | tail -1); install -d -o postgres /run/pg
as="ip netns exec backend setpriv --reuid postgres --regid postgres --clear-groups"
cd /; $as $bin/initdb -N -A trust /run/pg > /dev/null
echo 'host all all all trust' >> /run/pg/pg_hba.conf
$as $bin/pg_ctl -w -D /run/pg -l /run/pg/log -o "-h 0.0.0.0 -k /run/pg -c shared_buffers=8MB" start
"""


def shell(script: str) -> None:
    """Run shell commands, and stop at the first one that fails."""
    subprocess.run(["sh", "-ec", script], check=True)


def serve_grpc() -> None:
    """Run a gRPC server that echoes each request."""
    import grpc

    echo = grpc.unary_unary_rpc_method_handler(lambda request, context: request)
    handlers = [grpc.method_handlers_generic_handler("test", {"echo": echo})]
    server = grpc.server(ThreadPoolExecutor(4), handlers)
    server.add_insecure_port(f"0.0.0.0:{GRPC_PORT}")
    server.start()
    server.wait_for_termination()


def connect_grpc(vip: str, *, is_tuned: bool) -> Callable[[], object]:
    """Return a function that makes one gRPC call with a deadline of 1 s."""
    import grpc

    keepalive = [("grpc.keepalive_time_ms", 10_000), ("grpc.keepalive_timeout_ms", 5000)]
    channel = grpc.insecure_channel(f"{vip}:{GRPC_PORT}", keepalive if is_tuned else [])
    return partial(channel.unary_unary("/test/echo"), b"x", timeout=1)


def connect_sqlalchemy(vip: str, *, is_tuned: bool) -> Callable[[], object]:
    """Return a function that makes one query through SQLAlchemy's default pool."""
    import sqlalchemy

    options = "?tcp_user_timeout=5000&connect_timeout=2" if is_tuned else ""
    engine = sqlalchemy.create_engine(f"postgresql+psycopg://postgres@{vip}/postgres{options}")

    def query() -> None:
        with engine.connect() as connection:
            connection.exec_driver_sql("select 1")

    return query


def try_call(call: Callable[[], object]) -> bool:
    """Wait 250 ms, make one call, and return whether it succeeded."""
    time.sleep(0.25)
    try:
        call()
    except Exception:  # Each library has its own errors.
        return False
    return True


def measure_outage_s(number: int, case: tuple[str, bool, int]) -> float | None:
    """Run one trial on the addresses that `number` selects. None means that it never recovered."""
    client, is_tuned, delay_s = case
    port, connect = (
        (GRPC_PORT, connect_grpc) if client == "grpcio" else (POSTGRES_PORT, connect_sqlalchemy)
    )
    time.sleep((-number % 12) * 4)  # The guest has one CPU, so the trials start in turn.
    vip, old = f"10.1.1.{number}", f"10.2.1.{number}"
    ipvsadm, service = "ip netns exec lb ipvsadm", f"-t {vip}:{port}"
    # The static neighbor entry keeps ICMP errors away, as on an overlay network.
    shell(f"""ip -n lb addr add {vip}/32 dev front; ip -n backend addr add {old}/32 dev eth0
        ip -n lb neigh add {old} lladdr 02:00:00:00:00:02 dev back
        {ipvsadm} -A {service} -s rr; {ipvsadm} -a {service} -r {old} -m""")
    call = connect(vip, is_tuned=is_tuned)
    while sum(try_call(call) for _ in range(CALLS_BEFORE_FAULT)) < CALLS_BEFORE_FAULT:
        pass
    shell(f"ip -n backend addr del {old}/32 dev eth0")
    fault_s = time.monotonic()
    replace = f"{ipvsadm} -a {service} -r 10.2.0.2 -m; {ipvsadm} -d {service} -r {old}"
    Timer(delay_s, shell, [replace]).start()
    while time.monotonic() < fault_s + MAX_OUTAGE_S:
        if try_call(call):
            return round(time.monotonic() - fault_s, 1)
    return None


def run_in_guest(out: Path) -> None:
    """Run all trials inside user-mode Linux, and write their outages in seconds to `out`."""
    shell(NETWORK_SETUP + POSTGRES_SETUP)
    command = [sys.executable, __file__, "--serve", os.pathsep.join(sys.path)]
    subprocess.Popen(["ip", "netns", "exec", "backend", *command])
    import grpc  # noqa: F401  Importing takes seconds here, which must not count as an outage.
    import psycopg  # noqa: F401
    import sqlalchemy.dialects.postgresql.psycopg  # noqa: F401

    time.sleep(10)
    cases = list(itertools.product(("grpcio", "sqlalchemy"), (False, True), REPLACEMENT_DELAYS_S))
    numbers, results = itertools.count(1), dict[str, list[float | None]]()
    for _ in range(TRIALS):
        with ThreadPoolExecutor(len(cases)) as pool:
            trials = {case: pool.submit(measure_outage_s, next(numbers), case) for case in cases}
        for (client, is_tuned, delay_s), trial in trials.items():
            name = f"{client}/{'tuned' if is_tuned else 'default'}/{delay_s}s"
            results.setdefault(name, []).append(trial.result())
        out.write_text(json.dumps(results, indent=1))


if __name__ == "__main__":
    if sys.argv[1] in ("--guest", "--serve"):
        sys.path += sys.argv[2].split(os.pathsep)
        serve_grpc() if sys.argv[1] == "--serve" else run_in_guest(Path(sys.argv[3]))
    else:
        from tests.network.linux.conformance.uml import run_script

        arguments = (
            "--guest",
            os.pathsep.join(filter(None, sys.path)),
            str(Path(sys.argv[1]).resolve()),
        )
        print(run_script(Path(__file__), *arguments, timeout_s=900))
