"""Record the scheduling decisions of the kernel's IPVS. This script runs inside user-mode Linux.

Usage: `python record_ipvs_traces.py CASES.json TRACES.json`

A case has the keys `scheduler`, `dests` and `ops`, and optionally:

- `flags`: scheduler flags (ipvsadm -b).
- `u`: upper connection threshold of the initial destinations.
- `udp`: use UDP instead of TCP.
- `persistent` and `mask`: persistence timeout in seconds (-p) and prefix length (-M).
- `sysctls`: settings under net.ipv4.vs.

With `persistent` or `sysctls`, the trace also has the time of each operation in seconds.

The operations are `open`, `close`, `weight`, `add`, `del`, `hang_up` (the server closes first),
`wait` (seconds), `templates` (list the persistence templates) and `entries` (count connections).
Each case has its own /24 of destinations, so that entries of earlier cases do not affect it.
"""

from __future__ import annotations

import json
import selectors
import socket
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Any

VIP, PORT = "10.0.0.100", 80
CLOSE_REQUEST = b"bye"
#: The kernel's default sysctls, which a case can override.
DEFAULT_SYSCTLS = {
    "conn_reuse_mode": 1,
    "expire_nodest_conn": 0,
    "expire_quiescent_template": 0,
    "drop_entry": 0,
}
SYSCTL_DIR = Path("/proc/sys/net/ipv4/vs")


class UdpBackends:
    """A UDP server for all destinations that replies with the number of the one addressed."""

    def __init__(self) -> None:
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.setsockopt(socket.IPPROTO_IP, 8, 1)  # IP_PKTINFO
        self.socket.bind(("0.0.0.0", PORT))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            _, control, _, client = self.socket.recvmsg(64, 256)
            reached = next(data[8:12] for level, kind, data in control if (level, kind) == (0, 8))
            # IPVS matches the reply to its entry only if it comes from the request's destination.
            info = struct.pack("@I4s4s", 0, reached, bytes(4))
            self.socket.sendmsg([str(reached[3]).encode()], [(0, 8, info)], 0, client)


class TcpBackends:
    """A TCP server for all destinations that records which one each client reached."""

    def __init__(self) -> None:
        self.address_by_client: dict[tuple[str, int], str] = {}
        self.accepted = threading.Condition()
        self.socket = socket.create_server(("0.0.0.0", PORT), backlog=1024)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        ready = selectors.DefaultSelector()
        ready.register(self.socket, selectors.EVENT_READ)
        while True:
            for key, _ in ready.select():
                if key.fileobj is self.socket:
                    conn, client = self.socket.accept()
                    ready.register(conn, selectors.EVENT_READ)
                    with self.accepted:
                        self.address_by_client[client] = conn.getsockname()[0]
                        self.accepted.notify_all()
                elif key.fileobj.recv(64) in (b"", CLOSE_REQUEST):
                    ready.unregister(key.fileobj)
                    key.fileobj.close()

    def wait_for_destination(self, client: tuple[str, int]) -> int | None:
        """Return the number of the destination that the client reached, or None after 1 s."""
        with self.accepted:
            self.accepted.wait_for(lambda: client in self.address_by_client, 1)
            found = self.address_by_client.pop(client, None)
        return None if found is None else int(found.rpartition(".")[2])


def run_command(*argv: str) -> None:
    process = subprocess.run(argv, capture_output=True, text=True, check=False)
    if process.returncode:
        print("failed:", *argv, process.stderr.strip(), flush=True)


def read_connection_table(subnet: str) -> list[list[str]]:
    """Return the fields of each line of ip_vs_conn whose destination is in the subnet."""
    prefix = "".join(f"{int(part):02X}" for part in subnet.split("."))
    lines = [line.split() for line in Path("/proc/net/ip_vs_conn").read_text().splitlines()[1:]]
    return [fields for fields in lines if fields[5].startswith(prefix)]


def list_templates(subnet: str) -> list[list[int]]:
    """Return [last byte of client network, destination, seconds left] for each template."""
    rows = [fields for fields in read_connection_table(subnet) if fields[2] == "0000"]
    return sorted(
        [int(fields[1], 16) & 255, int(fields[5], 16) & 255, int(fields[8])] for fields in rows
    )


def count_connections(subnet: str) -> int:
    """Return the number of IPVS connections to the subnet, excluding templates."""
    return sum(fields[2] != "0000" for fields in read_connection_table(subnet))


def read_destination_counters() -> dict[int, list[int]]:
    """Return [weight, active connections, inactive connections] by destination number."""
    counters = {}
    for line in Path("/proc/net/ip_vs").read_text().splitlines():
        fields = line.split()
        if len(fields) == 6 and fields[0] == "->" and fields[1] != "RemoteAddress:Port":
            counters[int(fields[1].partition(":")[0], 16) & 255] = [
                int(word) for word in fields[3:6]
            ]
    return counters


class CaseRunner:
    """The virtual service of one case, and the client connections that are open to it."""

    def __init__(self, case: dict, subnet: str, servers: TcpBackends) -> None:
        self.case = case
        self.subnet = subnet
        self.servers = servers
        self.service = f"{VIP}:{PORT}"
        self.kind = "-u" if case.get("udp") else "-t"
        self.conns: dict[int, socket.socket] = {}

    def create_service(self) -> None:
        case = self.case
        run_command("ipvsadm", "-C")
        for name, value in {**DEFAULT_SYSCTLS, **case.get("sysctls", {})}.items():
            (SYSCTL_DIR / name).write_text(str(value))
        flags = ["-b", case["flags"]] if case.get("flags") else []
        if case.get("persistent"):
            mask = ((1 << 32) - (1 << (32 - case.get("mask", 32)))).to_bytes(4, "big")
            flags += ["-p", str(case["persistent"]), "-M", socket.inet_ntoa(mask)]
        run_command("ipvsadm", "-A", self.kind, self.service, "-s", case["scheduler"], *flags)
        upper = ["-x", str(case["u"]), "-y", "0"] if case.get("u") else []
        for number, weight in case["dests"]:
            self.edit("-a", number, "-m", "-w", str(weight), *upper)

    def edit(self, verb: str, number: int, *extra: str) -> None:
        destination = f"{self.subnet}.{number}:{PORT}"
        run_command("ipvsadm", verb, self.kind, self.service, "-r", destination, *extra)

    def open(self, conn: int, source: int, port: int) -> Any:
        """Open a connection, and return its destination or the name of the error."""
        case = self.case
        client = socket.socket(type=socket.SOCK_DGRAM if case.get("udp") else socket.SOCK_STREAM)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        client.settimeout(1)
        try:
            client.bind((f"10.2.0.{source}", port))
            client.connect((VIP, PORT))
            if case.get("udp"):
                client.send(b"?")
                destination = int(client.recv(64))
            else:
                destination = self.servers.wait_for_destination(client.getsockname())
        except OSError as error:
            # Without a destination, sending a local datagram fails with EPERM.
            refused = isinstance(error, PermissionError)
            return "ConnectionRefusedError" if refused else type(error).__name__
        self.conns[conn] = client
        if "sysctls" in case and case["sysctls"].get("drop_entry", 0) == 0:
            # The entry of a reused port is still counted until the next timer tick.
            time.sleep(0.03)
        return destination

    def close(self, conn: int, *, server_first: bool) -> None:
        if conn not in self.conns:
            return
        client = self.conns.pop(conn)
        if server_first:
            client.send(CLOSE_REQUEST)
            client.recv(64)
        client.close()
        time.sleep(0.01)

    def perform(self, verb: str, operands: list[Any]) -> Any:
        """Perform an operation, and return its result if it has one."""
        if verb == "open":
            return self.open(*operands)
        if verb == "templates":
            return list_templates(self.subnet)
        if verb == "entries":
            return count_connections(self.subnet)
        if verb in ("close", "hang_up"):
            self.close(operands[0], server_first=verb == "hang_up")
        elif verb == "wait":
            time.sleep(operands[0])
        elif verb == "weight":
            self.edit("-e", operands[0], "-m", "-w", str(operands[1]))
        elif verb == "add":
            self.edit("-a", operands[0], "-m", "-w", str(operands[1]))
        elif verb == "del":
            self.edit("-d", operands[0])
        return None


def record_trace(case: dict, subnet: str, servers: TcpBackends) -> dict:
    """Run a case with destinations in the given /24, and return it with the kernel's results."""
    runner = CaseRunner(case, subnet, servers)
    runner.create_service()
    results = []
    start_s = time.monotonic()
    times = []
    for verb, *operands in case["ops"]:
        times.append(round(time.monotonic() - start_s, 3))
        results.append(runner.perform(verb, operands))
    final = read_destination_counters()
    for conn in runner.conns.values():
        conn.close()
    time.sleep(0.1)
    extra: dict[str, Any] = {
        "vip": runner.service,
        "dest_ip": subnet + ".{dest}",
        "src_ip": "10.2.0.{src}",
    }
    if "sysctls" in case or "persistent" in case:
        extra["times"] = times
    return {**case, **extra, "results": results, "final": final}


def main(cases_path: str, traces_path: str) -> None:
    run_command("ip", "addr", "add", f"{VIP}/32", "dev", "lo")
    run_command("ip", "addr", "add", "10.1.255.254/16", "dev", "lo")
    for i in range(1, 25):
        run_command("ip", "addr", "add", f"10.2.0.{i}/32", "dev", "lo")
    servers = TcpBackends()
    UdpBackends()
    recorded = [
        record_trace(case, f"10.1.{i % 250}", servers)
        for i, case in enumerate(json.loads(Path(cases_path).read_text()))
    ]
    Path(traces_path).write_text(json.dumps(recorded))


if __name__ == "__main__":
    main(*sys.argv[1:])
