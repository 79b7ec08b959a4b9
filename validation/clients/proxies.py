"""Measures how six reverse proxies behave when one of three backends fails.

Usage: `python -m validation.clients.proxies --out tests/data/lab/proxies.json`

nginx, HAProxy, Apache httpd, Caddy, Varnish and Squid run with their default settings and the same
three backends, which respond after 300 ms. Each proxy receives 10 req/s for 85 s, with a new
connection per request and a client timeout of 100 s. The first backend fails in one of three ways:

- refused: nothing listens on its port from the start.
- silent: its IP address is removed after 5 s, like that of a task that Swarm has removed.
- killed: it is killed after 5 s with requests in progress, and then refuses connections.

The three experiments run in parallel in separate network namespaces. On a busy machine, use `chrt
-r 1` to keep the timing accurate. Requires root, `ip` and the six proxies in PATH.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import os
import platform
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from datetime import date
from pathlib import Path
from typing import Any

FAILURE_MODES = ("refused", "silent", "killed")
BACKEND_ADDRESSES = [f"10.98.{k}.2" for k in (1, 2, 3)]
BACKEND_PORT = 8000
RESPONSE_TIME_S = 0.3
RATE_PER_S = 10
LOAD_DURATION_S = 85
FAILURE_TIME_S = 5
CLIENT_TIMEOUT_S = 100
PORT_BY_PROXY = {
    "nginx": 8101,
    "haproxy": 8102,
    "apache": 8103,
    "caddy": 8104,
    "varnish": 8105,
    "squid": 8106,
}

NGINX_CONFIG = """daemon off; pid {folder}/nginx.pid; error_log stderr;
events {{ worker_connections 1024; }}
http {{ access_log off; client_body_temp_path {folder}; proxy_temp_path {folder};
fastcgi_temp_path {folder}; uwsgi_temp_path {folder}; scgi_temp_path {folder};
upstream app {{ {servers} }}
server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass http://app; }} }} }}
"""
HAPROXY_CONFIG = """defaults
  mode http
  timeout connect 5s
  timeout client 50s
  timeout server 50s
frontend web
  bind 127.0.0.1:{port}
  default_backend app
backend app
{servers}
"""
APACHE_CONFIG = """ServerName localhost
Listen 127.0.0.1:{port}
PidFile {folder}/apache.pid
ErrorLog /dev/stderr
DefaultRuntimeDir {folder}
User nobody
Group nogroup
{modules}
<Proxy balancer://app>
{servers}
</Proxy>
ProxyPass / balancer://app/
"""
APACHE_MODULES = (
    "mpm_event",
    "authz_core",
    "proxy",
    "proxy_http",
    "proxy_balancer",
    "slotmem_shm",
    "lbmethod_byrequests",
)
CADDY_CONFIG = """{{
  admin off
}}
http://127.0.0.1:{port} {{
  reverse_proxy {servers}
}}
"""
VARNISH_CONFIG = """vcl 4.1;
import directors;
{servers}
sub vcl_init {{ new app = directors.round_robin(); {members} }}
sub vcl_recv {{ set req.backend_hint = app.backend(); return (pass); }}
"""
SQUID_CONFIG = """http_port 127.0.0.1:{port} accel defaultsite=localhost no-vhost
{servers}
http_access allow all
never_direct allow all
cache deny all
access_log none
cache_log /dev/stderr
pid_filename {folder}/squid.pid
coredump_dir {folder}
"""


def run_silently(*command: str) -> None:
    """Run a command and discard its output."""
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


def configure_proxy(name: str, folder: Path, module_dir: str) -> list[str]:
    """Write the configuration of a proxy and return the command that starts it."""
    port = PORT_BY_PROXY[name]
    config = folder / f"{name}.conf"
    lines: dict[str, tuple[str, list[str]]] = {
        "nginx": (NGINX_CONFIG, [f"server {item}:{BACKEND_PORT};" for item in BACKEND_ADDRESSES]),
        "haproxy": (
            HAPROXY_CONFIG,
            [f"  server s{i} {item}:{BACKEND_PORT}\n" for i, item in enumerate(BACKEND_ADDRESSES)],
        ),
        "apache": (
            APACHE_CONFIG,
            [f"BalancerMember http://{item}:{BACKEND_PORT}\n" for item in BACKEND_ADDRESSES],
        ),
        "caddy": (CADDY_CONFIG, [f"{item}:{BACKEND_PORT}" for item in BACKEND_ADDRESSES]),
        "varnish": (
            VARNISH_CONFIG,
            [
                f'backend s{i} {{ .host = "{item}"; .port = "{BACKEND_PORT}"; }}\n'
                for i, item in enumerate(BACKEND_ADDRESSES)
            ],
        ),
        "squid": (
            SQUID_CONFIG,
            [
                f"cache_peer {item} parent {BACKEND_PORT} 0 "
                "no-query no-digest originserver round-robin\n"
                for item in BACKEND_ADDRESSES
            ],
        ),
    }
    text, servers = lines[name]
    loaded = "\n".join(
        f"LoadModule {item}_module {module_dir}/mod_{item}.so" for item in APACHE_MODULES
    )
    members = " ".join(f"app.add_backend(s{i});" for i in range(len(BACKEND_ADDRESSES)))
    config.write_text(
        text.format(
            port=port, folder=folder, servers=" ".join(servers), modules=loaded, members=members
        )
    )
    return {
        "nginx": ["nginx", "-c", str(config), "-p", str(folder), "-e", "stderr"],
        "haproxy": ["haproxy", "-db", "-f", str(config)],
        "apache": ["apache2", "-DFOREGROUND", "-f", str(config)],
        "caddy": ["caddy", "run", "--adapter", "caddyfile", "--config", str(config)],
        "varnish": [
            "varnishd",
            "-F",
            "-j",
            "none",
            "-a",
            f"127.0.0.1:{port}",
            "-f",
            str(config),
            "-n",
            str(folder / "varnish"),
            "-s",
            "malloc,16m",
        ],
        "squid": ["squid", "-N", "-f", str(config)],
    }[name]


async def handle_backend_connection(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    """Respond to each request on a backend connection after `RESPONSE_TIME_S`."""
    with contextlib.suppress(OSError, asyncio.IncompleteReadError):
        while True:
            await reader.readuntil(b"\r\n\r\n")
            await asyncio.sleep(RESPONSE_TIME_S)
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
            await writer.drain()
    writer.close()


async def run_backend() -> None:
    """Run a backend. SIGTERM closes the listening socket but keeps the process alive."""
    server = await asyncio.start_server(handle_backend_connection, "0.0.0.0", BACKEND_PORT)
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, server.close)
    await asyncio.sleep(3600)


async def send_request(port: int, start_s: float) -> tuple[float, int, float]:
    """Send one request and return its start time, HTTP status and latency in seconds.

    The status is 0 if the connection was closed, and -1 after a timeout.
    """
    sent = time.monotonic()
    status = 0
    with contextlib.suppress(OSError):
        try:
            async with asyncio.timeout(CLIENT_TIMEOUT_S):
                reader, writer = await asyncio.open_connection("127.0.0.1", port)
                writer.write(b"GET / HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n")
                line = await reader.readline()
                await reader.read()
                status = int(line.split()[1]) if line else 0
                writer.close()
        except TimeoutError:
            status = -1
    return round(sent - start_s, 3), status, round(time.monotonic() - sent, 3)


async def generate_load(port: int) -> list[tuple[float, int, float]]:
    """Send requests to a proxy at a constant rate and return their outcomes."""
    start_s = time.monotonic()
    requests = []
    for k in range(RATE_PER_S * LOAD_DURATION_S):
        await asyncio.sleep(max(0.0, start_s + k / RATE_PER_S - time.monotonic()))
        requests.append(asyncio.create_task(send_request(port, start_s)))
    return list(await asyncio.gather(*requests))


@contextlib.contextmanager
def start_backends() -> Iterator[list[subprocess.Popen[bytes]]]:
    """Start three backends, each in a network namespace behind a veth pair.

    The neighbor entries are static, so packets to a removed address are dropped silently.
    """
    backends: list[subprocess.Popen[bytes]] = []
    # These processes keep the namespaces alive when a backend is killed.
    holders: list[subprocess.Popen[bytes]] = []
    try:
        for k, address in enumerate(BACKEND_ADDRESSES, 1):
            process = subprocess.Popen(["unshare", "-n", "sleep", "3600"])
            holders.append(process)
            time.sleep(1)
            near = f"n{k}"
            far = f"f{k}"
            nsenter = ["nsenter", "-t", str(process.pid), "-n"]
            backends.append(subprocess.Popen([*nsenter, sys.executable, __file__, "--serve"]))
            near_mac = f"02:00:00:00:01:0{k}"
            far_mac = f"02:00:00:00:02:0{k}"
            peer = f"peer name {far} address {far_mac} netns {process.pid}"
            run_silently(*f"ip link add {near} address {near_mac} type veth {peer}".split())
            run_silently("ip", "address", "add", f"10.98.{k}.1/24", "dev", near)
            run_silently("ip", "link", "set", near, "up")
            run_silently(*nsenter, "ip", "address", "add", f"{address}/24", "dev", far)
            run_silently(*nsenter, "ip", "link", "set", far, "up")
            run_silently(
                *f"ip neigh replace {address} lladdr {far_mac} dev {near} nud permanent".split()
            )
        time.sleep(2)
        yield backends
    finally:
        for process in (*backends, *holders):
            process.kill()


def inject_failure(failure_mode: str, backend: subprocess.Popen[bytes]) -> None:
    """Make a backend fail in one of the `FAILURE_MODES`."""
    if failure_mode == "silent":
        run_silently("nsenter", "-t", str(backend.pid), "-n", "ip", "address", "flush", "dev", "f1")
    else:
        backend.send_signal(signal.SIGTERM if failure_mode == "refused" else signal.SIGKILL)


async def measure_failure(failure_mode: str, backend: subprocess.Popen[bytes]) -> dict[str, Any]:
    """Send load to all proxies, inject the failure, and return the outcomes by proxy."""
    loads = {name: asyncio.create_task(generate_load(port)) for name, port in PORT_BY_PROXY.items()}
    if failure_mode != "refused":
        await asyncio.sleep(FAILURE_TIME_S)
        inject_failure(failure_mode, backend)
    return {name: await task for name, task in loads.items()}


def run_experiment(failure_mode: str, module_dir: str) -> dict[str, Any]:
    """Start the backends and proxies in the current namespace and run one experiment."""
    run_silently("ip", "link", "set", "lo", "up")
    with tempfile.TemporaryDirectory() as name, start_backends() as servers:
        folder = Path(name)
        folder.chmod(0o755)
        env = {**os.environ, "XDG_CONFIG_HOME": name, "XDG_DATA_HOME": name}
        running = []
        if failure_mode == "refused":
            inject_failure(failure_mode, servers[0])
        try:
            for proxy in PORT_BY_PROXY:
                with (folder / f"{proxy}.log").open("w") as log:
                    command = configure_proxy(proxy, folder, module_dir)
                    running.append(
                        subprocess.Popen(command, stdout=log, stderr=log, cwd=folder, env=env)
                    )
            time.sleep(20)  # Varnish needs time to compile its configuration.
            for proxy, process in zip(PORT_BY_PROXY, running, strict=True):
                if process.poll() is not None:
                    raise SystemExit(
                        f"{proxy} exited: {(folder / f'{proxy}.log').read_text()[-500:]}"
                    )
            return asyncio.run(measure_failure(failure_mode, servers[0]))
        finally:
            for process in running:
                process.terminate()
            for process in running:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(5)
                process.kill()


def summarize_requests(requests: list[list[float]]) -> dict[str, Any]:
    """Return the request count, the median latency, and all failed or 1 s slower requests."""
    median_s = statistics.median(latency_s for _, status, latency_s in requests if status == 200)
    outliers = [outcome for outcome in requests if outcome[1] != 200 or outcome[2] > median_s + 1]
    return {"sent": len(requests), "usual_s": round(median_s, 3), "others": outliers}


def read_version(*command: str) -> str:
    """Return the version number that a command prints, or "?"."""
    result = subprocess.run(command, capture_output=True, text=True)
    match = re.search(r"\d+\.\d+(\.\d+)?", result.stdout + result.stderr)
    return match[0] if match else "?"


def main() -> None:
    """Run the experiments and save or print the results."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--out", type=Path)
    parser.add_argument(
        "--modules", default="/usr/lib/apache2/modules", help="Apache module directory"
    )
    parser.add_argument("--serve", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--event", choices=FAILURE_MODES, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.serve:
        asyncio.run(run_backend())
        return
    if options.event:
        print(json.dumps(run_experiment(options.event, options.modules)))
        return
    missing = [
        name
        for name in ("ip", "nginx", "haproxy", "apache2", "caddy", "varnishd", "squid")
        if not shutil.which(name)
    ]
    if missing:
        raise SystemExit(f"These programs are not in PATH: {', '.join(missing)}")
    if os.geteuid():
        raise SystemExit("This script requires root.")
    running = {
        failure_mode: subprocess.Popen(
            [
                "unshare",
                "-n",
                sys.executable,
                __file__,
                "--event",
                failure_mode,
                "--modules",
                options.modules,
            ],
            stdout=subprocess.PIPE,
        )
        for failure_mode in FAILURE_MODES
    }
    result = {
        failure_mode: {
            name: summarize_requests(options)
            for name, options in json.loads(process.communicate()[0]).items()
        }
        for failure_mode, process in running.items()
    }
    versions = {
        "nginx": read_version("nginx", "-v"),
        "haproxy": read_version("haproxy", "-v"),
        "apache": read_version("apache2", "-v"),
        "caddy": read_version("caddy", "version"),
        "varnish": read_version("varnishd", "-V"),
        "squid": read_version("squid", "-v"),
    }
    record = {
        "how": "validation/clients/proxies.py",
        "date": str(date.today()),
        "kernel": platform.release().partition("-")[0],
        "versions": versions,
        "found": result,
    }
    text = json.dumps(record, separators=(",", ":")).replace("],[", "],\n[")
    if options.out is None:
        print(text)
    else:
        options.out.write_text(text + "\n")


if __name__ == "__main__":
    main()
