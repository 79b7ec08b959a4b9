#!/bin/sh
# consistent-hash 1.2.2 (npm) is a hash ring that maps keys to servers.
#
# Expected: Adding the same servers in the same order gives the same mapping in every process and
#   after every restart. That is the purpose of consistent hashing.
# Actual: By default, each ring picks its points at random when it is created. Two proxies with the
#   same four servers agree on about one key in four, which is no better than random. With
#   `distribution: "uniform"` they agree on all keys.
# Impact: If you run several proxies in front of caches or session stores, or restart a proxy,
#   nearly all lookups go to the wrong server. A single process, as in a test, does not show the
#   problem.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
npm install --silent --no-audit --no-fund --prefix "$dir" consistent-hash@1.2.2
cat > proxy.js <<'JS'
const ConsistentHash = require("consistent-hash");

const ring = new ConsistentHash(JSON.parse(process.argv[2]));
for (const server of ["cache1", "cache2", "cache3", "cache4"]) ring.add(server);
for (let user = 0; user < 20000; user++) console.log(ring.get("user" + user));
JS
for options in '{}' '{"distribution": "uniform"}'; do
    node proxy.js "$options" > first
    node proxy.js "$options" > second
    echo "$(paste first second | awk '$1 == $2' | wc -l) of 20000 keys on the same server in both, with $options"
done | tee agreed
# The expected value is a quarter, or 5000 keys. The bound is wide because the points are random.
awk 'NR == 1 && $1 < 10000 || NR == 2 && $1 == 20000 { ok++ } END { exit ok != 2 }' agreed
