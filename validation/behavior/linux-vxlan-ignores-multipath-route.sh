#!/bin/sh
# User-mode Linux 6.1 (Debian bookworm), with one CPU, sends 200 UDP flows over a route with two next
# hops and fib_multipath_hash_policy=1, first directly and then through a VXLAN device.
#
# Expected: Both uplinks carry about half of the flows. VXLAN gives each flow its own outer source
#   port for that purpose.
# Actual: The direct flows are spread, but all VXLAN flows take one uplink. The device caches one
#   route for each peer and CPU. With "tos inherit" and a nonzero TOS, it skips that cache, and the
#   same flows are spread.
# Impact: On a host with routed uplinks, overlay traffic that one CPU sends to a peer gets only one.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
apt-get -qq -o APT::Sandbox::User=root download \
  user-mode-linux=6.1um4+b13 iproute2=6.1.0-3 busybox-static libbpf1 libelf1 libmnl0 libbsd0 libmd0
for package in *.deb; do dpkg -x "$package" "$dir"; done
cat > measure.py <<'PY'
import socket
import subprocess


def ip(*commands):
    subprocess.run(["ip", "-b", "-"], input="\n".join(commands) + "\n", text=True, check=True)


def count_kilobytes():
    rows = [line.split() for line in open("/proc/net/dev")]
    return [int(row[9]) // 1000 for row in rows if row[0] in ("up1:", "up2:")]


ip("link set lo up", "addr add 10.0.0.1/32 dev lo")
for n, option in (1, ""), (2, "tos inherit"):
    ip(f"link add up{n} up type dummy", f"addr add 10.1.{n}.1/24 dev up{n}")
    ip(f"link add vx{n} up arp off type vxlan id {n} local 10.0.0.1 remote 10.0.0.2 dstport 4789 {option}")
    ip(f"addr add 10.2.{n}.1/24 dev vx{n}")
ip("route add 10.0.0.2 src 10.0.0.1 nexthop via 10.1.1.2 nexthop via 10.1.2.2")
for name, address in ("direct", "10.0.0.2"), ("vxlan", "10.2.1.2"), ("uncached", "10.2.2.2"):
    before = count_kilobytes()
    for port in range(2000, 2200):
        with socket.socket(type=socket.SOCK_DGRAM) as sock:
            sock.setsockopt(socket.IPPROTO_IP, socket.IP_TOS, 32)
            sock.sendto(bytes(1000), (address, port))
    sent = [new - old for old, new in zip(before, count_kilobytes())]
    print(name, sum(kilobytes > 10 for kilobytes in sent), "of 2 uplinks, kB:", sent)
PY
cat > init <<GUEST
#!/bin/sh
export PATH=$dir/bin:$dir/sbin LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu:$dir/lib/x86_64-linux-gnu
busybox mount -t proc none /proc
for name in crc-ccitt ipv6 dummy udp_tunnel ip6_udp_tunnel vxlan; do
  busybox find $dir/usr/lib/uml -name \$name.ko -exec busybox insmod {} \;
done
echo 1 > /proc/sys/net/ipv4/fib_multipath_hash_policy
$(python3 -c 'import sys; print(sys.executable)') -B $dir/measure.py > $dir/result 2>&1
busybox poweroff -f
GUEST
chmod +x init
timeout 300 usr/bin/linux.uml mem=256M rootfstype=hostfs rootflags=/ rw "init=$dir/init" con=null con0=null,fd:1 ssl=null quiet > console 2>&1 || true
cat result
grep -q '^direct 2' result
grep -q '^vxlan 1' result
grep -q '^uncached 2' result
