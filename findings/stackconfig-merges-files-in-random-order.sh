#!/bin/sh
# stackconfig 1.1.0 (PyPI) merges Compose files for `docker stack deploy`, here with docker-cli
# 26.1.5 (Debian 13).
#
# Expected: With `-f base.yaml -f production.yaml`, values in the second file override those in the
#   first, as in `docker compose` and `docker stack` and as the tool's own override example
#   suggests.
# Actual: The files are put into a set before merging, so their order changes randomly with each
#   invocation. The same command gives 10 replicas one time and 1 the next.
# Impact: About half of all production deployments use the development values, and rerunning the
#   command may show nothing wrong.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
mkdir -p lists/partial cache/archives/partial
site=$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | head -n 1)
echo "deb ${site:-http://deb.debian.org/debian} trixie main" > list
apt() {
    apt-get -qq -o Dir::Etc::sourcelist="$dir/list" -o Dir::Etc::sourceparts=/dev/null -o Dir::State::lists="$dir/lists" \
        -o Dir::Cache="$dir/cache" -o Acquire::Languages=none -o APT::Sandbox::User=root "$@"
}
apt update
apt download 'docker-cli=26.1.5*'
dpkg -x docker-cli_*.deb "$dir"
python3 -m venv env
env/bin/pip install --quiet stackconfig==1.1.0

cat > base.yaml <<'YAML'
services:
  web:
    image: nginx:1.27
    deploy:
      replicas: 1
YAML
cat > production.yaml <<'YAML'
services:
  web:
    deploy:
      replicas: 10
YAML
# Python picks a new hash seed at each start. Fixed seeds make this script reproducible.
for seed in 0 1 2 3 4 5 6 7 8 9; do
    PATH="$dir/usr/bin:$PATH" PYTHONHASHSEED=$seed env/bin/stackconfig -f base.yaml -f production.yaml -o merged.yaml > said
    sed -n 's/ *replicas: //p' merged.yaml
done > replicas
echo "replicas in ten runs: $(paste -s -d ' ' replicas)"
grep -qx 10 replicas
grep -qx 1 replicas
