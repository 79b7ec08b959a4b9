#!/bin/sh
# SALib 1.6.0 (PyPI) computes Sobol indices, with confidence intervals from a bootstrap.
#
# Expected: The same data and the same `seed` give the same intervals.
# Actual: That holds for seed=1, but seed=0 is taken for no seed.
# Impact: An analysis with the common seed 0 cannot be reproduced.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --target "$dir" SALib==1.6.0
PYTHONPATH=$dir python3 -B - <<'PY'
from SALib.analyze import sobol
from SALib.sample import sobol as sampling

problem = {"num_vars": 2, "names": ["a", "b"], "bounds": [[0, 1], [0, 1]]}
points = sampling.sample(problem, 64, seed=1)
values = points[:, 0] + 2 * points[:, 1]
widths = {
    seed: [float(sobol.analyze(problem, values, seed=seed)["ST_conf"][0]) for _ in range(2)]
    for seed in (0, 1)
}
print("half widths of two calls, by seed:", widths)
assert widths[1][0] == widths[1][1]
assert widths[0][0] != widths[0][1]
PY
