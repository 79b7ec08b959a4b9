#!/bin/sh
# tdigest 0.5.2.2 (PyPI) estimates percentiles of a stream. It builds a small C extension, so this
# script needs a compiler.
#
# Expected: Percentiles increase monotonically and lie between the minimum and the maximum.
#   percentile(0) is the minimum.
# Actual: For ranks below half a sample, the line through the two smallest values is extrapolated
#   past the minimum. For 100 round trips, one on the same host (0.2 ms) and 99 across the network
#   (10 ms or more), percentile(0) is 0.2 ms but percentile(0.1) is -3.72 ms. The upper end is not
#   extrapolated.
# Impact: Using a low percentile to estimate a path's delay without queueing can give a negative
#   delay.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
CFLAGS=-O0 python3 -m pip install --quiet --no-compile --no-deps --target "$dir" \
    tdigest==0.5.2.2 accumulation-tree==0.6.4 pyudorandom==1.0.0
PYTHONPATH=$dir python3 -B - <<'PY'
from tdigest import TDigest

digest = TDigest()
digest.batch_update([0.2] + [10 + n / 100 for n in range(99)])
low = {p: round(digest.percentile(p), 6) for p in (0, 0.1, 0.5, 99.9, 100)}
print("percentiles in ms:", low)
assert low[0] == low[0.5] == 0.2
assert low[0.1] == -3.72
assert low[99.9] == low[100] == 10.98
PY
