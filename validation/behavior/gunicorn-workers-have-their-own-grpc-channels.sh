#!/bin/sh
# gunicorn 27.0.1 with grpcio 1.86.1 opens one gRPC connection for each worker process.
#
# Expected: A task has one channel to its callee, so a VIP sends all its calls to one task.
# Actual: Each process has its own. With four workers, a round robin gives each of four servers one.
# Impact: The number of processes decides how many tasks of the callee get calls.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install -q gunicorn==27.0.1 grpcio==1.86.1
cat > app.py <<'PY'
import os
import grpc

call = grpc.insecure_channel(os.environ["TARGET"]).unary_unary("/pricing/Get")

def app(environ, start_response):
    start_response("200 OK", [])
    return [call(b"")]
PY
env/bin/python - <<'PY'
import collections, concurrent.futures, contextlib, socket, subprocess, time, urllib.request
import grpc

def answer(request, context):
    time.sleep(0.02)
    return context.peer().encode()  # The client's address names the connection.

threads = concurrent.futures.ThreadPoolExecutor
handlers = {"Get": grpc.unary_unary_rpc_method_handler(answer)}
server = grpc.server(threads(32), [grpc.method_handlers_generic_handler("pricing", handlers)])
target = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
server.start()

def count_calls_by_connection(workers):
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    command = f"env/bin/gunicorn -w {workers} --threads 8 -b {address} --log-level error app:app"
    web = subprocess.Popen(command.split(), env={"TARGET": target, "HOME": "."})
    get = lambda _: urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}").read()
    try:
        for _ in range(300):
            with contextlib.suppress(OSError):
                get(0)
                break
            time.sleep(0.1)
        time.sleep(5)
        counts = collections.Counter(threads(32).map(get, range(400)))
    finally:
        web.terminate()
        web.wait()
    print(f"{workers} workers: {sorted(counts.values())} calls on {len(counts)} connections")
    return counts

assert len(count_calls_by_connection(1)) == 1
assert len(count_calls_by_connection(4)) == 4
PY
