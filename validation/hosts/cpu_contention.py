"""Measures the delay of requests on a CPU that the server shares with busy processes.

Usage: `python -m validation.hosts.cpu_contention --busy 0 1 2 4 --work-ms 0.1 1 5`

The server and the busy processes are pinned to one CPU, and the client runs on the others. Requests
arrive at random times. Each output line has these keys, among others:

- late: the response time minus the work.
- before_read: the part of that delay before the server read the request.
- cpu_ms: the server's CPU time per request, including system calls.
- turns_of_others: how long the busy processes ran without interruption.
- share: the fraction of the CPU that the experiment received. It should be close to 1.

Requires root, the cgroup v1 cpu controller and an otherwise idle machine.
"""

from __future__ import annotations

import argparse
import json
import multiprocessing
import os
import random
import socket
import time
from multiprocessing.queues import Queue
from pathlib import Path

CGROUP_PATH = Path("/sys/fs/cgroup/cpu/netsim-turns")
CPU_SHARES = 262_144  # The highest weight in cgroup v1.
PREEMPTION_GAP_S = 100e-6  # Longer than an interrupt and shorter than a time slice.


def pin_to_core(core: int) -> None:
    """Move this process into the experiment's cgroup and pin it to a CPU."""
    (CGROUP_PATH / "cgroup.procs").write_text(str(os.getpid()))
    os.sched_setaffinity(0, {core})


def record_time_slices(core: int, results: Queue[list[float]], duration_s: float) -> None:
    """Spin, then report the total CPU time followed by the length of each time slice."""
    pin_to_core(core)
    slices_s: list[float] = []
    start_s = last = time.monotonic()
    end = start_s + duration_s
    while last < end:
        now = time.monotonic()
        if now - last > PREEMPTION_GAP_S:
            slices_s.append(last - start_s)
            start_s = now
        last = now
    results.put([time.process_time(), *slices_s])


def spin_for(duration_s: float) -> None:
    """Spin until this thread has used the given CPU time."""
    start_s = time.thread_time()
    while time.thread_time() - start_s < duration_s:
        pass


def serve_requests(
    core: int, listener: socket.socket, work_s: float, count: int, results: Queue[list[float]]
) -> None:
    """Serve requests, then report the CPU time followed by each read and response time."""
    pin_to_core(core)
    times: list[float] = []
    start_s = time.process_time()
    while len(times) < 2 * count:
        conn, _ = listener.accept()
        conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while conn.recv(64):
            times.append(time.monotonic())
            spin_for(work_s)
            conn.send(b"x")
            times.append(time.monotonic())
        conn.close()
    results.put([time.process_time() - start_s, *times])


def send_requests(port: int, count: int, rate_per_s: float, *, reconnect: bool) -> list[float]:
    """Send requests one at a time and return their send times."""
    rng = random.Random(1)
    sent = []
    due_s = time.monotonic() + 0.5
    conn: socket.socket | None = None
    for _ in range(count):
        due_s = max(due_s + rng.expovariate(rate_per_s), time.monotonic())
        time.sleep(max(0.0, due_s - time.monotonic()))
        sent.append(time.monotonic())
        if conn is None:
            conn = socket.create_connection(("127.0.0.1", port))
            conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        conn.send(b"x")
        conn.recv(64)
        if reconnect:
            conn.close()
            conn = None
    if conn is not None:
        conn.close()
    return sent


def summarize_ms(values_s: list[float]) -> dict[str, float]:
    """Return the mean and percentiles in milliseconds."""
    ordered = sorted(values_s)
    summary = {"mean_ms": sum(ordered) / len(ordered)}
    for k in (10, 50, 90, 99):
        summary[f"p{k}_ms"] = ordered[min(len(ordered) - 1, k * len(ordered) // 100)]
    return {name: round(1e3 * value, 3) for name, value in summary.items()}


def measure_delays(
    busy_count: int, work_s: float, count: int, rate_per_s: float, core: int, *, reconnect: bool
) -> dict[str, object]:
    """Run one experiment and return its line of output."""
    listener = socket.create_server(("127.0.0.1", 0), backlog=16)
    from_server: Queue[list[float]] = multiprocessing.Queue()
    from_busy: Queue[list[float]] = multiprocessing.Queue()
    duration_s = 1.0 + count * (1 / rate_per_s + work_s * (busy_count + 1))
    busy_processes = [
        multiprocessing.Process(target=record_time_slices, args=(core, from_busy, duration_s))
        for _ in range(busy_count)
    ]
    server = multiprocessing.Process(
        target=serve_requests, args=(core, listener, work_s, count, from_server)
    )
    server.start()
    start_s = time.monotonic()
    for process in busy_processes:
        process.start()
    sent = send_requests(listener.getsockname()[1], count, rate_per_s, reconnect=reconnect)
    server_cpu_s, *times = from_server.get()
    busy_cpu_s = []
    slices_s = []
    for _ in busy_processes:
        cpu_s, *process_slices_s = from_busy.get()
        busy_cpu_s.append(cpu_s)
        slices_s.extend(process_slices_s[1:])
    elapsed_s = time.monotonic() - start_s
    for process in (server, *busy_processes):
        process.join()
    listener.close()
    delays_s = [b - a - work_s for a, b in zip(sent, times[1::2], strict=True)]
    return {
        "busy": busy_count,
        "work_ms": 1e3 * work_s,
        "anew": reconnect,
        "requests": count,
        "rate_per_s": rate_per_s,
        "cpu_ms": round(1e3 * server_cpu_s / count, 3),
        "late": summarize_ms(delays_s),
        "before_read": summarize_ms([b - a for a, b in zip(sent, times[::2], strict=True)]),
        "turns_of_others": summarize_ms(slices_s) if slices_s else None,
        "share": round((sum(busy_cpu_s) + server_cpu_s) / elapsed_s, 3),
        "loadavg": round(os.getloadavg()[0], 2),
    }


def main() -> None:
    """Print a line of JSON for each combination of busy processes and work."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--busy", type=int, nargs="+", default=[0, 1, 2, 4])
    parser.add_argument("--work-ms", type=float, nargs="+", default=[0.1, 1, 5])
    parser.add_argument("--reconnect", action="store_true", help="open a connection per request")
    parser.add_argument("--count", type=int, default=300)
    parser.add_argument("--rate", type=float, default=20)
    parser.add_argument("--core", type=int, default=1)
    options = parser.parse_args()
    CGROUP_PATH.mkdir()
    try:
        (CGROUP_PATH / "cpu.shares").write_text(str(CPU_SHARES))
        os.sched_setaffinity(0, set(range(os.cpu_count() or 1)) - {options.core})
        for busy_count in options.busy:
            for work_ms in options.work_ms:
                row = measure_delays(
                    busy_count,
                    work_ms / 1e3,
                    options.count,
                    options.rate,
                    options.core,
                    reconnect=options.reconnect,
                )
                print(json.dumps(row), flush=True)
    finally:
        time.sleep(0.2)
        CGROUP_PATH.rmdir()


if __name__ == "__main__":
    main()
