#!/bin/sh
# promtool from Prometheus 2.42.0 (Debian bookworm) converts OpenMetrics files to storage blocks.
# OpenMetrics timestamps can have any resolution, but Prometheus stores milliseconds.
#
# Expected: For ten samples that are 0.4 ms apart, promtool stores all of them or reports a problem.
# Actual: It stores only the first of each millisecond, prints no warning and exits with code 0.
# Impact: A backfill of fine-grained measurements silently loses most of its values.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
apt-get -qq -o APT::Sandbox::User=root download prometheus=2.42.0+ds-5+deb12u1
dpkg -x prometheus_*.deb .
{
    echo '# TYPE depth gauge'
    for n in 0 1 2 3 4 5 6 7 8 9; do printf 'depth %d 1700000000.%04d\n' "$n" $((4 * n + 1)); done
    echo '# EOF'
} >metrics.txt
usr/bin/promtool tsdb create-blocks-from openmetrics metrics.txt blocks >table 2>errors
cat table errors
test ! -s errors
test "$(awk 'NR == 2 { print $5 }' table)" = 4
