#!/bin/sh
# Jaeger 1.31.0 (conda-forge) accepts Zipkin v2 spans, whose kind can be CLIENT, SERVER, PRODUCER or
# CONSUMER.
#
# Expected: The query API returns each span with its kind in the tag `span.kind`.
# Actual: Only CLIENT and SERVER spans have the tag. PRODUCER and CONSUMER spans have none.
# Impact: A program that reads traces from Jaeger takes messages and jobs for internal spans.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
micromamba create -q -y -p "$dir/env" -c conda-forge jaeger-all-in-one=1.31.0 >/dev/null
PATH="$dir/env/bin:$PATH" unshare --user --map-root-user --net python3 -B - <<'PY'
import fcntl, json, socket, struct, subprocess, time, urllib.request

fcntl.ioctl(socket.socket(), 0x8914, struct.pack("16sH14x", b"lo", 1))  # ip link set lo up
urlopen = urllib.request.build_opener(urllib.request.ProxyHandler({})).open


def fetch(*request):
    for _ in range(100):
        try:
            return urlopen(urllib.request.Request(*request)).read()
        except OSError:
            time.sleep(0.3)
    raise TimeoutError(request[0])


spans = [
    {"traceId": "a" * 16, "id": f"{n:016x}", "name": kind.lower(), "kind": kind, "duration": 1000}
    | {"timestamp": 1700000000000000 + n, "localEndpoint": {"serviceName": "shop"}}
    for n, kind in enumerate(("CLIENT", "SERVER", "PRODUCER", "CONSUMER"), 1)
]
command = ["jaeger-all-in-one", "--collector.zipkin.host-port", "127.0.0.1:9411"]
jaeger = subprocess.Popen(command, stderr=subprocess.DEVNULL)
try:
    headers = {"Content-Type": "application/json"}
    fetch("http://127.0.0.1:9411/api/v2/spans", json.dumps(spans).encode(), headers)
    time.sleep(2)
    (trace,) = json.loads(fetch(f"http://127.0.0.1:16686/api/traces/{'a' * 16}"))["data"]
finally:
    jaeger.terminate()
kinds = {
    span["operationName"]: {tag["key"]: tag["value"] for tag in span["tags"]}.get("span.kind")
    for span in trace["spans"]
}
print(kinds)
assert kinds == {"client": "client", "server": "server", "producer": None, "consumer": None}
PY
