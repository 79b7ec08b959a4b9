#!/bin/sh
# runlike 1.5.4 (PyPI) prints the `docker run` command that recreates a running container.
#
# Expected: The volume name is printed, so a database started with
#   `--volume shop:/var/lib/postgresql/data` is recreated with its data. Bind mounts are printed
#   with both source and target.
# Actual: It prints `--volume /var/lib/postgresql/data`, which creates a new, empty volume.
#   `--use-volume-id` prints the name, although its help text refers to automatically assigned
#   volumes.
# Impact: If you remove a container and recreate it with this command to change an option, the
#   database starts empty. The data remains in the old volume until `docker volume prune --all`
#   deletes it as unused.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m pip install --quiet --no-compile --no-deps --target "$dir/packages" runlike==1.5.4 click==8.1.7
# The `docker inspect` output for such a container, reduced to the fields that runlike reads.
cat > inspected.json <<'JSON'
[{
  "Name": "/db", "Image": "sha256:0",
  "Config": {"Image": "postgres:17", "Hostname": "c1", "User": "", "Env": [], "Cmd": ["postgres"], "Labels": {}},
  "HostConfig": {"NetworkMode": "bridge", "PidMode": "", "CpusetCpus": "", "CpusetMems": "",
    "LogConfig": {"Type": "json-file", "Config": {}}, "RestartPolicy": {"Name": "always", "MaximumRetryCount": 0}},
  "Mounts": [
    {"Type": "volume", "Name": "shop", "Source": "/var/lib/docker/volumes/shop/_data",
     "Destination": "/var/lib/postgresql/data", "Driver": "local", "Mode": "z", "RW": true},
    {"Type": "bind", "Source": "/srv/backup", "Destination": "/backup", "Mode": "", "RW": true}
  ],
  "NetworkSettings": {"Networks": {"bridge": {}}}
}]
JSON
PYTHONPATH=$dir/packages python3 -B -m runlike.runlike --stdin --pretty < inspected.json | tee printed
grep -q -e '--volume /var/lib/postgresql/data ' printed
grep -q -e '--volume /srv/backup:/backup ' printed
