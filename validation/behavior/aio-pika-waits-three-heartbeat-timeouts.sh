#!/bin/sh
# aio-pika 10.2.1 (PyPI) with RabbitMQ 4.2.5 (conda-forge).
#
# Expected: A client gives a silent broker up after about one heartbeat timeout, which is two missed
#   heartbeats (https://www.rabbitmq.com/docs/heartbeats), and at the latest after two timeouts.
# Actual: It waits for 3 x (timeout + 1 s), and then for its next check. With `heartbeat=2`, the
#   connection closes after 8 to 11 s.
# Impact: With the default of 60 s, a publisher uses a lost node for over three minutes, although
#   the queue has had a new leader since the first ten seconds.
set -eu
dir=$(mktemp -d)
trap 'for each in "$dir"/*.pid; do kill -KILL "$(cat "$each")" || true; done; rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
micromamba create -q -y -p "$dir/env" -c conda-forge rabbitmq-server=4.2.5 > /dev/null
python3 -m pip install --quiet --no-compile --target "$dir/lib" aio-pika==10.2.1
export PATH="$PATH:$dir/env/bin" HOME="$dir" ERL_EPMD_ADDRESS=127.0.0.1 ERL_EPMD_PORT=24369
export RABBITMQ_NODENAME=finding@localhost RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 RABBITMQ_NODE_PORT=25673
export RABBITMQ_MNESIA_BASE="$dir" RABBITMQ_LOG_BASE="$dir" RABBITMQ_PID_FILE="$dir/broker.pid"
export RABBITMQ_ENABLED_PLUGINS_FILE="$dir/plugins" RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+S 1:1'
epmd &
echo $! > "$dir/epmd.pid"
rabbitmq-server > "$dir/output" 2>&1 &
for _ in $(seq 120); do grep -qs 'Starting broker... completed' "$dir/output" && break; sleep 1; done
PYTHONPATH=$dir/lib python3 -B - "$(cat "$dir/broker.pid")" <<'PY'
import asyncio
import logging
import os
import signal
import sys
import time

import aio_pika


async def main():
    connection = await aio_pika.connect("amqp://guest:guest@127.0.0.1:25673/?heartbeat=2")
    closed = asyncio.Event()
    connection.close_callbacks.add(lambda *_: closed.set())
    await connection.channel()
    os.kill(int(sys.argv[1]), signal.SIGSTOP)
    start_s = time.monotonic()
    await asyncio.wait_for(closed.wait(), 30)
    waited_s = time.monotonic() - start_s
    print(f"heartbeat=2: closed after {waited_s:.1f} s of silence")
    assert waited_s > 8


logging.disable(logging.CRITICAL)
asyncio.run(main())
PY
