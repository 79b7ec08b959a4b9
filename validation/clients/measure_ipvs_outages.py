"""Measures how long grpcio and SQLAlchemy fail behind real IPVS after a backend goes silent.

    python -m validation.clients.measure_ipvs_outages OUT.json

It boots user-mode Linux, with Docker's IPVS sysctls, and takes about ten minutes on an idle
machine. It needs the
packages of `validation/uml.py`, PostgreSQL, and `pip install grpcio sqlalchemy
"psycopg[binary]"`. The results are in `tests/data/client_outages/ipvs.yaml`.

Each client calls its own VIP every 250 ms. The VIP's only backend address stops answering, and
after a delay IPVS gets a new address instead. One server of each kind listens on all addresses.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

TRIALS = 3
REPLACEMENT_DELAYS_S = (5, 15, 30)
GRPC_PORT, POSTGRES_PORT = 5000, 5432
CALLS_BEFORE_FAULT, MAX_OUTAGE_S = 20, 90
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
    """Make one call, and return whether it succeeded."""
    try:
        call()
    except Exception:  # Each library has its own errors.
        return False
    return True


def measure_outage_s(call: Callable[[], object], fault_s: float) -> float | None:
    """Call every 250 ms, and return the time until the first success, or None if there is none."""
    while time.monotonic() < fault_s + MAX_OUTAGE_S:
        time.sleep(0.25)
        if try_call(call):
            return round(time.monotonic() - fault_s, 1)
    return None


def run_trial(trial: int, delay_s: int) -> dict[str, float | None]:
    """Silence the backends of all four clients at once, and return each client's outage."""
    calls = {}
    setup = []
    faults = []
    replacements = []
    for number, (name, port, connect, is_tuned) in enumerate(CLIENTS, 4 * trial + 1):
        vip = f"10.1.1.{number}"
        old = f"10.2.1.{number}"
        service = f"-t {vip}:{port}"
        # The static neighbor entry keeps ICMP errors away, as on an overlay network.
        setup += [
            f"ip -n lb addr add {vip}/32 dev front; ip -n backend addr add {old}/32 dev eth0",
            f"ip -n lb neigh add {old} lladdr 02:00:00:00:00:02 dev back",
            f"echo '-A {service} -s rr\n-a {service} -r {old} -m' | ip netns exec lb ipvsadm -R",
        ]
        faults.append(f"addr del {old}/32 dev eth0\n")
        replacements.append(f"-a {service} -r 10.2.0.2 -m\n-d {service} -r {old}\n")
        calls[name] = partial(connect, vip, is_tuned=is_tuned)
    shell("\n".join(setup))
    connected = {name: connect() for name, connect in calls.items()}
    # Starting a process can take seconds in the guest, so these two start early.
    ip, ipvsadm = (
        subprocess.Popen(command.split(), stdin=subprocess.PIPE, text=True)
        for command in ("ip -n backend -batch -", "ip netns exec lb ipvsadm -R")
    )
    for call in connected.values():
        while sum(try_call(call) for _ in range(CALLS_BEFORE_FAULT)) < CALLS_BEFORE_FAULT:
            pass
    ip.communicate("".join(faults))
    fault_s = time.monotonic()
    with ThreadPoolExecutor(len(calls)) as pool:
        outages = {name: pool.submit(measure_outage_s, c, fault_s) for name, c in connected.items()}
        time.sleep(max(0, fault_s + delay_s - time.monotonic()))
        ipvsadm.communicate("".join(replacements))
    return {name: outage.result() for name, outage in outages.items()}


def run_in_guest(out: Path) -> None:
    """Run all trials inside user-mode Linux, and write their outages in seconds to `out`."""
    shell(NETWORK_SETUP + POSTGRES_SETUP)
    command = [sys.executable, __file__, "--serve", os.pathsep.join(sys.path)]
    subprocess.Popen(["ip", "netns", "exec", "backend", *command])
    results: dict[str, list[float | None]] = {}
    for trial, delay_s in enumerate(REPLACEMENT_DELAYS_S * TRIALS):
        for name, outage_s in run_trial(trial, delay_s).items():
            results.setdefault(f"{name}/{delay_s}s", []).append(outage_s)
        out.write_text(json.dumps(results, indent=1))


CLIENTS = (
    ("grpcio/default", GRPC_PORT, connect_grpc, False),
    ("grpcio/tuned", GRPC_PORT, connect_grpc, True),
    ("sqlalchemy/default", POSTGRES_PORT, connect_sqlalchemy, False),
    ("sqlalchemy/tuned", POSTGRES_PORT, connect_sqlalchemy, True),
)

if __name__ == "__main__":
    if sys.argv[1] in ("--guest", "--serve"):
        sys.path += sys.argv[2].split(os.pathsep)
        serve_grpc() if sys.argv[1] == "--serve" else run_in_guest(Path(sys.argv[3]))
    else:
        from validation.uml import run_script

        arguments = (
            "--guest",
            os.pathsep.join(filter(None, sys.path)),
            str(Path(sys.argv[1]).resolve()),
        )
        print(run_script(Path(__file__), *arguments, timeout_s=1800))
