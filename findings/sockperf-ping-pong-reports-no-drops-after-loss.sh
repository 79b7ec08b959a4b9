#!/bin/sh
# sockperf 3.7 (Debian bookworm) measures network latency. Its `ping-pong` test uses UDP by default,
# and prints the number of dropped messages.
#
# Expected: One lost datagram counts as one dropped message, and the test goes on.
# Actual: The client sends nothing more, and exits with code 0 at the usual time. Its statistics end
#   before the loss, so it prints "dropped messages = 0" and no warning. Only the short
#   "Valid Duration" and the message totals show it. `under-load` counts the same loss.
# Impact: A lossy path looks lossless, and its percentiles rest only on the messages before the
#   first loss, however long the test is.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
apt-get -qq -o APT::Sandbox::User=root download sockperf=3.7-1
dpkg -x sockperf_*.deb "$dir"
python3 -B - <<'PY'
import re
import socket
import subprocess
import threading

LOST = 200


def measure(mode, server):
    """Return the datagrams sent through a relay that loses one, and the reported drops."""
    relay, sent = socket.socket(type=socket.SOCK_DGRAM), []
    relay.bind(("127.0.0.1", 0))

    def forward():
        while True:
            data, source = relay.recvfrom(2000)
            if source == server:
                relay.sendto(data, sent[-1])
                continue
            sent.append(source)
            if len(sent) != LOST:
                relay.sendto(data, server)

    threading.Thread(target=forward, daemon=True).start()
    command = f"usr/bin/sockperf {mode} -i 127.0.0.1 -p {relay.getsockname()[1]} --mps 100 -t 5"
    output = subprocess.check_output(command.split(), text=True, timeout=60)
    dropped = int(re.search(r"dropped messages = (\d+)", output)[1])
    print(f"{mode}: sent {len(sent)}, lost 1, reported {dropped} dropped")
    return len(sent), dropped


with socket.socket(type=socket.SOCK_DGRAM) as free:
    free.bind(("127.0.0.1", 0))
    address = free.getsockname()
command = f"stdbuf -oL usr/bin/sockperf server -i 127.0.0.1 -p {address[1]}"
with subprocess.Popen(command.split(), stdout=subprocess.PIPE, text=True) as process:
    try:
        next(line for line in process.stdout if "to block on socket" in line)
        sent, dropped = measure("under-load --reply-every 1", address)
        assert sent > 2 * LOST and dropped == 1
        assert measure("ping-pong", address) == (LOST, 0)
    finally:
        process.kill()
PY
