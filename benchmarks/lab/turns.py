"""How late a real kernel's threads answer requests on a core where others always compute, and how long these run at a time.

A server and the computing processes are held on one core, the client on another. Each request comes at a random time over a kept connection
or, with ``--anew``, over one of its own; the server's thread takes it, works for a while and answers, and does not sleep in between. Told is how
much later than its work takes a request was answered, what of that was before the server had read it, and the processor time that the server took for one,
system calls and all (``cpu_ms``). Needs root and cgroup v1's cpu
controller, of which it makes a group of its own and removes it; nothing else should run meanwhile. The group has nearly the whole core (``share``: of the
core's time what its processes had), so what runs beside it all the same is seen in the figures.
``python benchmarks/lab/turns.py --busy 0 1 2 4 --work-ms 0.1 1 5``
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

GROUP = Path("/sys/fs/cgroup/cpu/netsim-turns")
SHARES = 262_144  # the most that cgroup v1 gives
NEW_TURN_S = 100e-6  # an interrupt is shorter, another thread's turn is not


def hold(core: int) -> None:
    (GROUP / "cgroup.procs").write_text(str(os.getpid()))
    os.sched_setaffinity(0, {core})


def compute(core: int, told: Queue[list[float]], seconds: float) -> None:
    """Computes for so long; tells how long each of its turns on the core was (s)."""
    hold(core)
    turns: list[float] = []
    began = last = time.monotonic()
    end = began + seconds
    while last < end:
        now = time.monotonic()
        if now - last > NEW_TURN_S:
            turns.append(last - began)
            began = now
        last = now
    told.put([time.process_time(), *turns])


def work(seconds: float) -> None:
    began = time.thread_time()
    while time.thread_time() - began < seconds:
        pass


def serve(
    core: int, listener: socket.socket, seconds: float, count: int, told: Queue[list[float]]
) -> None:
    """Answers one request after the other; tells its processor time, then when it had read and answered each."""
    hold(core)
    times: list[float] = []
    began = time.process_time()
    while len(times) < 2 * count:
        conn, _ = listener.accept()
        conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while conn.recv(64):
            times.append(time.monotonic())
            work(seconds)
            conn.send(b"x")
            times.append(time.monotonic())
        conn.close()
    told.put([time.process_time() - began, *times])


def ask(port: int, count: int, rate_per_s: float, anew: bool) -> list[float]:
    """When each request was sent; what happens on the client's own core after that does not count."""
    rng, sent = random.Random(1), []
    at = time.monotonic() + 0.5
    conn: socket.socket | None = None
    for _ in range(count):
        at = max(at + rng.expovariate(rate_per_s), time.monotonic())
        time.sleep(max(0.0, at - time.monotonic()))
        sent.append(time.monotonic())
        if conn is None:
            conn = socket.create_connection(("127.0.0.1", port))
            conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        conn.send(b"x")
        conn.recv(64)
        if anew:
            conn.close()
            conn = None
    if conn is not None:
        conn.close()
    return sent


def spread(values_s: list[float]) -> dict[str, float]:
    """Mean and quantiles in ms."""
    ordered = sorted(values_s)
    found = {"mean_ms": sum(ordered) / len(ordered)}
    for k in (10, 50, 90, 99):
        found[f"p{k}_ms"] = ordered[min(len(ordered) - 1, k * len(ordered) // 100)]
    return {name: round(1e3 * value, 3) for name, value in found.items()}


def measure(
    busy: int, work_s: float, anew: bool, count: int, rate_per_s: float, core: int
) -> dict[str, object]:
    listener = socket.create_server(("127.0.0.1", 0), backlog=16)
    from_server: Queue[list[float]] = multiprocessing.Queue()
    from_others: Queue[list[float]] = multiprocessing.Queue()
    seconds = 1.0 + count * (1 / rate_per_s + work_s * (busy + 1))
    others = [
        multiprocessing.Process(target=compute, args=(core, from_others, seconds))
        for _ in range(busy)
    ]
    server = multiprocessing.Process(
        target=serve, args=(core, listener, work_s, count, from_server)
    )
    server.start()
    began = time.monotonic()
    for one in others:
        one.start()
    sent = ask(listener.getsockname()[1], count, rate_per_s, anew)
    worked, *times = from_server.get()
    used, turns = [], []
    for _ in others:
        one_used, *its_turns = from_others.get()
        used.append(one_used)
        turns.extend(its_turns[1:])
    took = time.monotonic() - began
    for process in (server, *others):
        process.join()
    listener.close()
    late = [b - a - work_s for a, b in zip(sent, times[1::2], strict=True)]
    return {
        "busy": busy,
        "work_ms": 1e3 * work_s,
        "anew": anew,
        "requests": count,
        "rate_per_s": rate_per_s,
        "cpu_ms": round(1e3 * worked / count, 3),
        "late": spread(late),
        "before_read": spread([b - a for a, b in zip(sent, times[::2], strict=True)]),
        "turns_of_others": spread(turns) if turns else None,
        "share": round((sum(used) + worked) / took, 3),
        "loadavg": round(os.getloadavg()[0], 2),
    }


def main() -> None:
    words = argparse.ArgumentParser(description=__doc__)
    words.add_argument("--busy", type=int, nargs="+", default=[0, 1, 2, 4])
    words.add_argument("--work-ms", type=float, nargs="+", default=[0.1, 1, 5])
    words.add_argument("--anew", action="store_true")
    words.add_argument("--count", type=int, default=300)
    words.add_argument("--rate", type=float, default=20)
    words.add_argument("--core", type=int, default=1)
    asked = words.parse_args()
    GROUP.mkdir()
    try:
        (GROUP / "cpu.shares").write_text(str(SHARES))
        os.sched_setaffinity(0, set(range(os.cpu_count() or 1)) - {asked.core})
        for busy in asked.busy:
            for work_ms in asked.work_ms:
                row = measure(busy, work_ms / 1e3, asked.anew, asked.count, asked.rate, asked.core)
                print(json.dumps(row), flush=True)
    finally:
        time.sleep(0.2)
        GROUP.rmdir()


if __name__ == "__main__":
    main()
