#!/bin/sh
# docker 7.1.0 (PyPI) is the official Docker client for Python.
#
# Expected: RestartPolicy(max_attempts=5) restarts a service's tasks up to 5 times. Everywhere else
#   in Swarm, the default condition is `any`: in `docker service create --restart-max-attempts 5`,
#   in a stack file's `restart_policy: {max_attempts: 5}`, and in Docker Engine for a service
#   without a policy.
# Actual: The class sends Condition "none" (its reference does document this default). A crashed
#   task is never restarted and the number of attempts is ignored, so a service with this policy is
#   less resilient than one without any.
# Impact: Services deployed from Python lose their replicas one by one, with no error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" \
    docker==7.1.0 requests==2.32.3 urllib3==2.2.3 idna==3.10 certifi==2024.8.30 charset-normalizer==3.4.0
PYTHONPATH=$dir python3 -B - <<'PY'
from docker.types import ContainerSpec, RestartPolicy, TaskTemplate

policy = RestartPolicy(max_attempts=5)
with_policy = TaskTemplate(ContainerSpec("example/web:1"), restart_policy=policy)
without = TaskTemplate(ContainerSpec("example/web:1"))
print("sent with max_attempts=5:", with_policy["RestartPolicy"])
print("sent without a policy:", without.get("RestartPolicy", "nothing, so the engine takes 'any'"))
assert with_policy["RestartPolicy"]["Condition"] == "none"
assert with_policy["RestartPolicy"]["MaxAttempts"] == 5
assert "RestartPolicy" not in without
PY
