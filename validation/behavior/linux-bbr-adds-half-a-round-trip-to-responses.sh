#!/bin/sh
# User-mode Linux 6.1 (Debian bookworm) answers requests on one kept-alive TCP connection with 200 kB
# each. The path has a round trip of 200 ms, no loss and no rate limit.
#
# Expected: Once the congestion window holds a whole response, each takes one round trip, with BBR
#   as with CUBIC.
# Actual: CUBIC settles at about 1.0 round trips, and BBR at about 1.5. BBR measures at most one
#   response per round trip, takes that for the bandwidth, and paces the next response accordingly.
# Impact: On a fast path with a long round trip, BBR makes a busy connection's medium-sized responses
#   about 50% slower, however old the connection is.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
apt-get -qq -o APT::Sandbox::User=root download \
  user-mode-linux=6.1um4+b13 iproute2=6.1.0-3 busybox-static libbpf1 libelf1 libmnl0 libxtables12 libbsd0 libmd0
for package in *.deb; do dpkg -x "$package" "$dir"; done
cat > measure.py <<'PY'
import socket
import statistics
import time

SIZE, RTT_S = 200_000, 0.2
for algorithm in ("cubic", "bbr"):
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, algorithm.encode())
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    client = socket.create_connection(listener.getsockname())
    server, times = listener.accept()[0], []
    for _ in range(25):
        start = time.monotonic()
        client.send(b"?")
        server.recv(1)
        server.sendall(bytes(SIZE))
        assert len(client.recv(SIZE, socket.MSG_WAITALL)) == SIZE
        times.append((time.monotonic() - start) / RTT_S)
    print(f"{algorithm} {statistics.median(times[-10:]):.2f} round trips")
PY
cat > init <<GUEST
#!/bin/sh
export PATH=$dir/bin:$dir/sbin LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu:$dir/lib/x86_64-linux-gnu
busybox mount -t proc none /proc
for name in sch_netem tcp_bbr tcp_cubic; do
  busybox find $dir/usr/lib/uml -name \$name.ko -exec busybox insmod {} \;
done
for buffer in rmem wmem; do echo 4096 2000000 4000000 > /proc/sys/net/ipv4/tcp_\$buffer; done
busybox ip link set lo mtu 1500 up
tc qdisc add dev lo root netem delay 100ms
$(python3 -c 'import sys; print(sys.executable)') -B $dir/measure.py > $dir/result 2>&1
busybox poweroff -f
GUEST
chmod +x init
timeout 300 usr/bin/linux.uml mem=256M rootfstype=hostfs rootflags=/ rw "init=$dir/init" con=null con0=null,fd:1 ssl=null quiet > console 2>&1 || true
cat result
grep -q '^cubic 1\.[01]' result
grep -q '^bbr 1\.[456]' result
