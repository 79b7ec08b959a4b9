#!/bin/bash
# Does a response arrive after IPVS has forgotten its connection? Prints a line of JSON per request.
#   validation/late_response.sh >> tests/data/egress/measured.jsonl
# It runs on two nodes of validation/swarm_lab. All times are a 45th of the usual ones: IPVS waits 20 s
# instead of 900 s, and keepalive probes start after 13 s instead of 600 s. The server always has that
# sysctl, so `keepalive` says which end sets SO_KEEPALIVE.
set -eu
swarm=${SWARM:-$(dirname "$0")/../validation/swarm_lab/swarm.sh}
server='
import socket, socketserver, time
class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        wait, keepalive = self.request.recv(99).split()
        self.request.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, keepalive == b"server")
        time.sleep(int(wait))
        self.request.send(b"response")
socketserver.ThreadingTCPServer.request_queue_size = 99
socketserver.ThreadingTCPServer(("", 80), Handler).serve_forever()'
client='
import concurrent.futures, itertools, json, socket, sys
def ask(case):
    (path, host), (wait, keepalive) = case
    with socket.create_connection((host, 80), timeout=60) as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, keepalive == "client")
        s.setsockopt(socket.SOL_TCP, socket.TCP_KEEPIDLE, 13)
        s.setsockopt(socket.SOL_TCP, socket.TCP_KEEPINTVL, 2)
        s.send(f"{wait} {keepalive}".encode())
        try:
            got = s.recv(99).decode()
        except OSError as error:
            got = type(error).__name__
    return json.dumps(dict(experiment="late", path=path, wait_s=45 * wait, keepalive=keepalive, got=got))
waits = (16, "none"), (28, "none"), (28, "server"), (28, "client")
cases = itertools.product((each.split("=") for each in sys.argv[1:]), waits)
print(*concurrent.futures.ThreadPoolExecutor(99).map(ask, cases), sep="\n")'

trap '"$swarm" down' EXIT
{
  "$swarm" up 2 1
  "$swarm" docker 1 network create -d overlay --attachable back
  "$swarm" docker 1 service create -q --name slow --network back -p 80:80 --constraint node.role==worker \
    --sysctl net.ipv4.tcp_keepalive_time=13 --sysctl net.ipv4.tcp_keepalive_intvl=2 python:3.13 python3 -c "$server"
  "$swarm" docker 1 run -d --name client --network back python:3.13 sleep 600
  sleep 5
  "$swarm" shell 1 'uname -r; for ns in /run/docker/netns/*; do nsenter -n$ns ipvsadm --set 20 0 0; done'
} >&2
"$swarm" run python3 -c "$client" mesh=10.77.0.11 &
"$swarm" docker 1 exec client python3 -c "$client" vip=slow task=tasks.slow
wait
