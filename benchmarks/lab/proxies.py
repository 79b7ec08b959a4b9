"""What users of six reverse proxies meet when one of three back ends goes away, and writes it down.

    python benchmarks/lab/proxies.py --out tests/data/lab/proxies.json

nginx, HAProxy, Apache httpd, Caddy, Varnish and Squid as they are delivered, each with a list of the same three back ends, which need 300 ms for an
answer. Proxies and back ends have network namespaces of their own. The first back end refuses from the beginning (nobody listens there), or 5 s after the
first request it is silent (its address is gone, as that of a task that Swarm has removed) or killed in the middle of requests (what comes later is
refused). Each proxy gets 10 requests a second, each over a connection of its own, for
85 s; clients wait for 100 s. The three experiments run side by side; on a busy machine `chrt -r 1` before the command keeps their times true. Needs root, `ip`, and the programs in PATH; none of it touches the machine's
own network.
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

EVENTS = ("refused", "silent", "killed")
SERVERS = [f"10.98.{k}.2" for k in (1, 2, 3)]
PORT, ANSWER_S, RATE_PER_S, SENDS_S, EVENT_S, PATIENCE_S = 8000, 0.3, 10, 85, 5, 100
PROXIES = {
    "nginx": 8101,
    "haproxy": 8102,
    "apache": 8103,
    "caddy": 8104,
    "varnish": 8105,
    "squid": 8106,
}

NGINX = """daemon off; pid {folder}/nginx.pid; error_log stderr;
events {{ worker_connections 1024; }}
http {{ access_log off; client_body_temp_path {folder}; proxy_temp_path {folder}; fastcgi_temp_path {folder}; uwsgi_temp_path {folder}; scgi_temp_path {folder};
upstream app {{ {servers} }}
server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass http://app; }} }} }}
"""
HAPROXY = """defaults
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
APACHE = """ServerName localhost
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
MODULES = (
    "mpm_event",
    "authz_core",
    "proxy",
    "proxy_http",
    "proxy_balancer",
    "slotmem_shm",
    "lbmethod_byrequests",
)
CADDY = """{{
  admin off
}}
http://127.0.0.1:{port} {{
  reverse_proxy {servers}
}}
"""
VARNISH = """vcl 4.1;
import directors;
{servers}
sub vcl_init {{ new app = directors.round_robin(); {members} }}
sub vcl_recv {{ set req.backend_hint = app.backend(); return (pass); }}
"""
SQUID = """http_port 127.0.0.1:{port} accel defaultsite=localhost no-vhost
{servers}
http_access allow all
never_direct allow all
cache deny all
access_log none
cache_log /dev/stderr
pid_filename {folder}/squid.pid
coredump_dir {folder}
"""


def sh(*words: str) -> None:
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def command(name: str, folder: Path, modules: str) -> list[str]:
    """Writes a proxy's configuration; how it is started."""
    port, config = PROXIES[name], folder / f"{name}.conf"
    lines: dict[str, tuple[str, list[str]]] = {
        "nginx": (NGINX, [f"server {one}:{PORT};" for one in SERVERS]),
        "haproxy": (HAPROXY, [f"  server s{i} {one}:{PORT}\n" for i, one in enumerate(SERVERS)]),
        "apache": (APACHE, [f"BalancerMember http://{one}:{PORT}\n" for one in SERVERS]),
        "caddy": (CADDY, [f"{one}:{PORT}" for one in SERVERS]),
        "varnish": (
            VARNISH,
            [
                f'backend s{i} {{ .host = "{one}"; .port = "{PORT}"; }}\n'
                for i, one in enumerate(SERVERS)
            ],
        ),
        "squid": (
            SQUID,
            [
                f"cache_peer {one} parent {PORT} 0 no-query no-digest originserver round-robin\n"
                for one in SERVERS
            ],
        ),
    }
    text, servers = lines[name]
    loaded = "\n".join(f"LoadModule {one}_module {modules}/mod_{one}.so" for one in MODULES)
    members = " ".join(f"app.add_backend(s{i});" for i in range(len(SERVERS)))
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


async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """A back end: every request on a connection is answered after a while."""
    with contextlib.suppress(OSError, asyncio.IncompleteReadError):
        while True:
            await reader.readuntil(b"\r\n\r\n")
            await asyncio.sleep(ANSWER_S)
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
            await writer.drain()
    writer.close()


async def serve() -> None:
    """Until SIGTERM, which closes the socket alone."""
    server = await asyncio.start_server(answer, "0.0.0.0", PORT)
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, server.close)
    await asyncio.sleep(3600)


async def ask(port: int, begun: float) -> tuple[float, int, float]:
    """One request: when it was sent, its status (0: cut off, -1: no answer in time), and how long that took (s)."""
    sent, status = time.monotonic(), 0
    with contextlib.suppress(OSError):
        try:
            async with asyncio.timeout(PATIENCE_S):
                reader, writer = await asyncio.open_connection("127.0.0.1", port)
                writer.write(b"GET / HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n")
                line = await reader.readline()
                await reader.read()
                status = int(line.split()[1]) if line else 0
                writer.close()
        except TimeoutError:
            status = -1
    return round(sent - begun, 3), status, round(time.monotonic() - sent, 3)


async def load(port: int) -> list[tuple[float, int, float]]:
    begun, asked = time.monotonic(), []
    for k in range(RATE_PER_S * SENDS_S):
        await asyncio.sleep(max(0.0, begun + k / RATE_PER_S - time.monotonic()))
        asked.append(asyncio.create_task(ask(port, begun)))
    return list(await asyncio.gather(*asked))


@contextlib.contextmanager
def back_ends() -> Iterator[list[subprocess.Popen[bytes]]]:
    """Three in namespaces of their own, each behind a pair of cards whose neighbours are known, so that a lost address is silent."""
    found: list[subprocess.Popen[bytes]] = []
    holders: list[
        subprocess.Popen[bytes]
    ] = []  # of namespaces, which would go with a killed back end
    try:
        for k, address in enumerate(SERVERS, 1):
            one = subprocess.Popen(["unshare", "-n", "sleep", "3600"])
            holders.append(one)
            time.sleep(1)
            near, far, inside = f"n{k}", f"f{k}", ["nsenter", "-t", str(one.pid), "-n"]
            found.append(subprocess.Popen([*inside, sys.executable, __file__, "--serve"]))
            sh(
                "ip",
                "link",
                "add",
                near,
                "address",
                f"02:00:00:00:01:0{k}",
                "type",
                "veth",
                "peer",
                "name",
                far,
                "address",
                f"02:00:00:00:02:0{k}",
                "netns",
                str(one.pid),
            )
            sh("ip", "address", "add", f"10.98.{k}.1/24", "dev", near)
            sh("ip", "link", "set", near, "up")
            sh(*inside, "ip", "address", "add", f"{address}/24", "dev", far)
            sh(*inside, "ip", "link", "set", far, "up")
            sh(
                "ip",
                "neigh",
                "replace",
                address,
                "lladdr",
                f"02:00:00:00:02:0{k}",
                "dev",
                near,
                "nud",
                "permanent",
            )
        time.sleep(2)
        yield found
    finally:
        for one in (*found, *holders):
            one.kill()


def strike(event: str, first: subprocess.Popen[bytes]) -> None:
    """What happens to the first back end."""
    if event == "silent":
        sh("nsenter", "-t", str(first.pid), "-n", "ip", "address", "flush", "dev", "f1")
    else:
        first.send_signal(
            signal.SIGTERM if event == "refused" else signal.SIGKILL
        )  # SIGTERM closes its socket alone


async def experiment(event: str, first: subprocess.Popen[bytes]) -> dict[str, Any]:
    loads = {name: asyncio.create_task(load(port)) for name, port in PROXIES.items()}
    if event != "refused":
        await asyncio.sleep(EVENT_S)
        strike(event, first)
    return {name: await one for name, one in loads.items()}


def inside(event: str, modules: str) -> dict[str, Any]:
    """One experiment, in a network namespace that is nobody else's."""
    sh("ip", "link", "set", "lo", "up")
    with tempfile.TemporaryDirectory() as name, back_ends() as servers:
        folder = Path(name)
        folder.chmod(0o755)
        own = {**os.environ, "XDG_CONFIG_HOME": name, "XDG_DATA_HOME": name}
        running = []
        if event == "refused":
            strike(event, servers[0])
        try:
            for proxy in PROXIES:
                with (folder / f"{proxy}.log").open("w") as log:
                    words = command(proxy, folder, modules)
                    running.append(
                        subprocess.Popen(words, stdout=log, stderr=log, cwd=folder, env=own)
                    )
            time.sleep(20)  # Varnish compiles
            for proxy, one in zip(PROXIES, running, strict=True):
                if one.poll() is not None:
                    raise SystemExit(
                        f"{proxy} ended: {(folder / f'{proxy}.log').read_text()[-500:]}"
                    )
            return asyncio.run(experiment(event, servers[0]))
        finally:
            for one in running:
                one.terminate()
            for one in running:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    one.wait(5)
                one.kill()


def told(asked: list[list[float]]) -> dict[str, Any]:
    """What is kept of a proxy's requests: how many, the median time of an answer, and each that failed or took a second longer (when it was
    sent, its status, how long it took)."""
    usual = statistics.median(took for _, status, took in asked if status == 200)
    others = [one for one in asked if one[1] != 200 or one[2] > usual + 1]
    return {"sent": len(asked), "usual_s": round(usual, 3), "others": others}


def version(*words: str) -> str:
    found = subprocess.run(words, capture_output=True, text=True)
    known = re.search(r"\d+\.\d+(\.\d+)?", found.stdout + found.stderr)
    return known[0] if known else "?"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--out", type=Path)
    parser.add_argument("--modules", default="/usr/lib/apache2/modules", help="of Apache httpd")
    parser.add_argument("--serve", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--event", choices=EVENTS, help=argparse.SUPPRESS)
    asked = parser.parse_args()
    if asked.serve:
        asyncio.run(serve())
        return
    if asked.event:
        print(json.dumps(inside(asked.event, asked.modules)))
        return
    missing = [
        name
        for name in ("ip", "nginx", "haproxy", "apache2", "caddy", "varnishd", "squid")
        if not shutil.which(name)
    ]
    if missing or os.geteuid():
        raise SystemExit(f"needs root, and in PATH: {', '.join(missing)}")
    running = {
        event: subprocess.Popen(
            [
                "unshare",
                "-n",
                sys.executable,
                __file__,
                "--event",
                event,
                "--modules",
                asked.modules,
            ],
            stdout=subprocess.PIPE,
        )
        for event in EVENTS
    }
    found = {
        event: {name: told(asked) for name, asked in json.loads(one.communicate()[0]).items()}
        for event, one in running.items()
    }
    versions = {
        "nginx": version("nginx", "-v"),
        "haproxy": version("haproxy", "-v"),
        "apache": version("apache2", "-v"),
        "caddy": version("caddy", "version"),
        "varnish": version("varnishd", "-V"),
        "squid": version("squid", "-v"),
    }
    record = {
        "how": "benchmarks/lab/proxies.py",
        "date": str(date.today()),
        "kernel": platform.release().partition("-")[0],
        "versions": versions,
        "found": found,
    }
    text = json.dumps(record, separators=(",", ":")).replace("],[", "],\n[")
    if asked.out is None:
        print(text)
    else:
        asked.out.write_text(text + "\n")


if __name__ == "__main__":
    main()
