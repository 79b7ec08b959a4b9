"""Forecasts a real application's max load from a proxy's log and its CPU time, then measures it.

Usage: `python -m validation.applications.logged_forecast STACK PATH RATE -- COMMAND...`

COMMAND starts the application on port 8000, and gets one CPU. STACK describes it as the service
`web`, with a limit of one CPU. nginx logs RATE requests for PATH per second. It needs two CPUs,
nginx and wrk. Run it in a network namespace of its own.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import random
import re
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.request import urlopen

LOG_FORMAT = '$msec $request_time "$request" $status $body_bytes_sent'
NGINX_CONFIG = """daemon off; pid {folder}/nginx.pid; error_log stderr; events {{}}
http {{
  log_format timed '{log_format}';
  upstream web {{ server 127.0.0.1:8000; keepalive 32; }}
  proxy_http_version 1.1; proxy_set_header Connection "";
  server {{ listen 8080; access_log off; location / {{ proxy_pass http://web; }} }}
  server {{ listen 8081; access_log {log} timed; location / {{ proxy_pass http://web; }} }}
}}
"""
WARMUP_S, LOG_S, SATURATION_S, CONNECTIONS = 5, 40, 10, 16


@contextlib.contextmanager
def start(command: Sequence[str], cpu: int) -> Iterator[int]:
    """Run a program on one CPU, and yield the ID of its process group."""
    pinned = ["taskset", "-c", str(cpu), *command]
    process = subprocess.Popen(pinned, start_new_session=True, stdout=subprocess.DEVNULL)
    try:
        yield process.pid
    finally:
        os.killpg(process.pid, signal.SIGKILL)


def read_cpu_s(group: int) -> float:
    """Return the CPU time of a process group so far."""
    ticks = 0
    for file in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            fields = file.read_text().rpartition(")")[2].split()
            if int(fields[2]) == group:
                ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def send_poisson(url: str, rps: float) -> int:
    """Send requests for `LOG_S`, and return their number."""
    rng = random.Random(1)
    count = round(rps * LOG_S)
    due = time.monotonic()
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        for _ in range(count):
            due += rng.expovariate(rps)
            time.sleep(max(0.0, due - time.monotonic()))
            pool.submit(lambda: urlopen(url).read())
    return count


def saturate(url: str, duration_s: int) -> float:
    """Return the throughput of a closed loop, in req/s."""
    command = ["wrk", "-t1", f"-c{CONNECTIONS}", f"-d{duration_s}", url]
    output = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    if "Non-2xx" in output:
        raise RuntimeError(output)
    return float(re.findall(r"Requests/sec: +(\S+)", output)[0])


def measure(command: Sequence[str], path: str, rps: float, log: Path) -> tuple[float, float]:
    """Write the log, and return the CPU seconds per logged request and the real max load."""
    os.sched_setaffinity(0, {0})
    with TemporaryDirectory() as folder:
        config = Path(folder, "nginx.conf")
        config.write_text(NGINX_CONFIG.format(folder=folder, log=log, log_format=LOG_FORMAT))
        with start(command, 1) as group, start(["nginx", "-c", str(config)], 0):
            time.sleep(WARMUP_S)
            saturate(f"http://127.0.0.1:8080{path}", WARMUP_S)
            time.sleep(1)
            before_s = read_cpu_s(group)
            count = send_poisson(f"http://127.0.0.1:8081{path}", rps)
            cpu_s = (read_cpu_s(group) - before_s) / count
            return cpu_s, saturate(f"http://127.0.0.1:8080{path}", SATURATION_S)


def main() -> None:
    """Print the commands for the forecast, and the figure that it must hold."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stack", type=Path)
    parser.add_argument("path")
    parser.add_argument("rate", type=float)
    parser.add_argument("command", nargs="+")
    options = parser.parse_args()
    log = options.stack.with_suffix(".log").resolve()
    log.unlink(missing_ok=True)
    cpu_s, max_rps = measure(options.command, options.path, options.rate, log)
    out = options.stack.with_suffix(".scenario.yaml")
    source = f"--requests {log} --log-format 'nginx={LOG_FORMAT}'"
    print(f"netsim import {options.stack} --nodes 1x2 {source} -o {out}")
    print(f"netsim run {out} --cpu web={1e6 * cpu_s:.0f}us --no-failure-matrix")
    print(f"# The real max load is {max_rps:.0f} req/s.")


if __name__ == "__main__":
    main()
