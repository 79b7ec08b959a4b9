#!/bin/sh
# tc from iproute2 6.1.0 (Debian bookworm) shows the kernel's traffic shapers. `-j` selects JSON
# output.
#
# Expected: For a link shaped to `rate 8Mbit`, the JSON has the same number as the text output, or
#   states its unit.
# Actual: The JSON has `"rate": 1000000`, in bytes per second, although tc's input and text output
#   use bits. For classes (htb), `-j` has no effect: tc prints text and exits with code 0.
# Impact: A program that reads the rate of shaped links underestimates it by a factor of eight.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
apt-get -qq -o APT::Sandbox::User=root download iproute2=6.1.0-3 libbpf1
for package in *.deb; do dpkg -x "$package" "$dir"; done
LD_LIBRARY_PATH="$dir/usr/lib/x86_64-linux-gnu" PATH="$dir/bin:$dir/sbin:$PATH" unshare --user --map-root-user --net sh -eu <<'SHAPED'
ip link add name left type veth peer name right
tc qdisc add dev left root tbf rate 8mbit burst 15k latency 50ms
tc qdisc add dev right root handle 1: htb
tc class add dev right parent 1: classid 1:1 htb rate 8mbit
tc qdisc show dev left | tee text
tc -j qdisc show dev left | tee json
echo
tc -j class show dev right | tee classes
SHAPED
grep -q 'rate 8Mbit' text
grep -q '"rate":1000000,' json
grep -q '^class htb .* rate 8Mbit' classes
