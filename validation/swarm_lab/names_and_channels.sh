#!/bin/bash
# Checks two rules of the stack importer with Docker's own DNS and VIPs, on a swarm of one guest:
#
# - nginx and HAProxy exit while a service in their configuration has no healthy task, unless they
#   look its name up at run time.
# - Each process of gunicorn has its own gRPC channel, so a VIP gives its calls to as many tasks.
#
# It exits with code 0 if both hold. The images must have been built with PACKAGES=python3-grpcio.
set -eu
export PACKAGES=python3-grpcio DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1
lab() { "$(dirname "$0")/swarm.sh" "$@"; }
docker() { lab docker 1 "$@"; }
create() { docker service create --quiet --detach --no-resolve-image --network app --name "$@" > /dev/null; }
logs() { docker logs "$(docker ps -aql --filter "label=com.docker.swarm.service.name=$1")" 2>&1; }
wait_for() { for _ in $(seq 90); do "$@" > /dev/null 2>&1 && return; sleep 1; done; echo "timed out: $*"; exit 1; }
has_logged() { logs "$1" | grep -E "$2"; }
serves() { docker exec "$(docker ps -q --filter name=shop)" curl -fsm 2 "http://$1/"; }

trap 'lab down' EXIT
trap 'exit 1' INT TERM
lab up 1 1 > /dev/null
docker version --format 'Docker {{.Server.Version}}'
docker network create -d overlay app > /dev/null

server=(python:3.13 python3 -m http.server 80)
create shop "${server[@]}"
create parked --replicas 0 "${server[@]}"
create starting --health-cmd false --health-start-period 1h "${server[@]}"
wait_for serves shop

create_proxy() {  # NAME IMAGE FILE, with the configuration on the standard input
  docker config create "$1" - > /dev/null
  create "$1" --config "source=$1,target=$3" --restart-delay 20s "$2"
}
nginx() {  # NAME LOCATION: only /other depends on the missing service
  echo "user root; events {} http { resolver 127.0.0.11;
    server { listen 80; location / { proxy_pass http://shop; } location /other { $2 } } }" |
    create_proxy "$1" nginx:1.26 /etc/nginx/nginx.conf
}
haproxy() {  # NAME SERVER: no route leads to the missing service
  printf '%s\n' 'resolvers docker' ' nameserver dns 127.0.0.11:53' 'frontend all' ' bind :80' \
    ' default_backend shop' 'backend shop' ' server shop shop:80' 'backend other' " server other $2" |
    create_proxy "$1" haproxy:3.0 /usr/local/etc/haproxy/haproxy.cfg
}
nginx nginx-parked 'proxy_pass http://parked;'
nginx nginx-starting 'proxy_pass http://starting;'
nginx nginx-variable 'set $name parked; proxy_pass http://$name;'
haproxy haproxy-parked parked:80
haproxy haproxy-starting starting:80
haproxy haproxy-none 'parked:80 init-addr libc,none'
haproxy haproxy-resolvers 'parked:80 resolvers docker'

for name in nginx-variable haproxy-none haproxy-resolvers; do
  wait_for serves "$name"
  echo "$name serves"
done
for name in {nginx,haproxy}-{parked,starting}; do
  wait_for has_logged "$name" 'host not found|could not resolve'
  if serves "$name" > /dev/null; then exit 1; fi
  echo "$name exits"
done
docker service scale --detach parked=1 > /dev/null
for name in {nginx,haproxy}-parked; do
  wait_for serves "$name"
  echo "$name serves once parked has a task"
done
docker service rm starting parked {nginx,haproxy}-{parked,starting} nginx-variable haproxy-{none,resolvers} > /dev/null

docker config create pricing - > /dev/null <<'PY'
import concurrent.futures, socket, time
import grpc

def answer(request, context):
    time.sleep(0.1)  # Keeps a sync worker busy, so that the others get requests too.
    return socket.gethostname().encode() + b"\n"

handlers = {"Get": grpc.unary_unary_rpc_method_handler(answer)}
threads = concurrent.futures.ThreadPoolExecutor(8)
server = grpc.server(threads, [grpc.method_handlers_generic_handler("pricing", handlers)])
server.add_insecure_port("0.0.0.0:50051")
server.start()
server.wait_for_termination()
PY
docker config create web - > /dev/null <<'PY'
import grpc

call = grpc.insecure_channel("pricing:50051").unary_unary("/pricing/Get")

def app(environ, start_response):
    start_response("200 OK", [])
    return [call(b"")]
PY
create pricing --replicas 4 --config source=pricing,target=/pricing.py \
  --health-cmd 'nc -z 127.0.0.1 50051' --health-interval 3s --health-start-period 1m python:3.13 python3 /pricing.py
are_running() { [ "$(docker service ps "$1" --format '{{.CurrentState}}' | grep -c ^Running)" = "$2" ]; }
wait_for are_running pricing 4
for workers in 1 4; do
  create "web-$workers" --config source=web,target=/web.py python:3.13 gunicorn -w "$workers" -b :80 web:app
  wait_for serves "web-$workers"
  sleep 5  # The other workers are still importing grpc.
  counts=$(docker exec "$(docker ps -q --filter name=shop)" \
    curl -fs --no-progress-meter -Z --parallel-immediate --parallel-max 8 "http://web-$workers/[1-100]" |
    sort | uniq -c | awk '{print $1}' | xargs)
  echo "calls of $workers workers, by task: $counts"
  [ "$(wc -w <<< "$counts")" = "$workers" ]
done
