#!/bin/sh
# nginx 1.31.1 (conda-forge) and HAProxy 2.6 (Debian 12) look up their servers when they start.
#
# Expected: A name without an address affects only the route that uses it.
# Actual: Both exit, also for a backup, a server that is marked down, or a pool without a route.
# Impact: A proxy does not start while one service in its configuration has no healthy task.
#
# It needs Debian 12. The proxies run in an empty network namespace, where no name resolves.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
micromamba create -q -y -p "$dir/env" -c conda-forge nginx=1.31.1 >/dev/null
apt-get download -qq haproxy liblua5.3-0 libopentracing-c-wrapper0 libopentracing1 2>/dev/null
for package in *.deb; do dpkg -x "$package" deb; done
unshare --map-root-user --net sh -c 'ip link set lo up && python3 -' <<'PY'
import glob, os, socket, subprocess
from pathlib import Path

with socket.create_server(("127.0.0.1", 0)) as free:
    port = free.getsockname()[1]

def keeps_running(command, config):
    Path("config").write_text(config)
    libraries = {"LD_LIBRARY_PATH": ":".join(glob.glob("deb/usr/lib/*-linux-gnu"))}
    server = subprocess.Popen(command.split(), stderr=subprocess.PIPE, text=True, env=libraries)
    try:
        error = server.communicate(timeout=3)[1]
    except subprocess.TimeoutExpired:
        server.terminate()
        server.wait()
        return True
    assert "host not found" in error or "could not resolve" in error, error
    return False

def nginx(servers="", location="", other=""):
    config = """daemon off; master_process off; pid pid; user root root; events {}
    http { access_log off; resolver 127.0.0.1:9; %s
      upstream pool { zone pool 64k; server 127.0.0.1:9; %s }
      server { listen 127.0.0.1:%d; location / { proxy_pass http://pool; } location /b { %s } } }
    """ % (other, servers, port, location)
    is_running = keeps_running(f"env/bin/nginx -e stderr -c {os.getcwd()}/config", config)
    print(f"nginx with {servers or location or other}: {'runs' if is_running else 'exits'}")
    return is_running

def haproxy(options):
    config = f"""resolvers dns\n nameserver dns 127.0.0.1:9
frontend all\n bind 127.0.0.1:{port}\n default_backend a
backend a\n server a 127.0.0.1:9
backend unused\n server b b.invalid:80 {options}\n"""
    is_running = keeps_running("deb/usr/sbin/haproxy -db -f config", config)
    print(f"HAProxy with '{options}': {'runs' if is_running else 'exits'}")
    return is_running

assert not nginx(servers="server b.invalid backup;")
assert not nginx(servers="server b.invalid down;")
assert not nginx(location="proxy_pass http://b.invalid;")
assert not nginx(other="upstream unused { server b.invalid; }")
assert nginx(servers="server b.invalid resolve;")
assert nginx(location="set $b b.invalid; proxy_pass http://$b;")
assert not haproxy("")
assert not haproxy("disabled")
assert haproxy("init-addr libc,none")
assert haproxy("resolvers dns")
PY
