#!/bin/sh
# docker-cli 26.1.5 (Debian 13): `docker stack config` substitutes variables as `docker stack deploy`
# does.
#
# Expected: `${NAME:?message}` stops the command if NAME is not set, wherever it is in a value.
# Actual: Only the last variable of a value can stop it. Each later variable clears the error, and
#   the required one becomes an empty string.
# Impact: `${HOST:?}:${PORT:-5432}` is deployed as `:5432`.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
mkdir -p "$dir/lists/partial" "$dir/cache/archives/partial"
site=$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | head -n 1)
echo "deb ${site:-http://deb.debian.org/debian} trixie main" > "$dir/list"
apt() {
    apt-get -qq -o Dir::Etc::sourcelist="$dir/list" -o Dir::Etc::sourceparts=/dev/null -o Dir::State::lists="$dir/lists" \
        -o Dir::Cache="$dir/cache" -o Acquire::Languages=none -o APT::Sandbox::User=root "$@"
}
apt update
(cd "$dir" && apt download 'docker-cli=26.1.5*')
dpkg -x "$dir"/docker-cli_*.deb "$dir/root"

config() {
    printf 'services: {web: {image: example/web, environment: {DB: "%s"}}}\n' "$1" > "$dir/stack.yml"
    env -u HOST -u PORT "$dir/root/usr/bin/docker" stack config -c "$dir/stack.yml" 2>&1
}
"$dir/root/usr/bin/docker" --version
alone=$(config '${HOST:?missing}:5432' || true)
followed=$(config '${HOST:?missing}:${PORT:-5432}' | grep DB:)
echo "alone: $alone"
echo "before another variable: $followed"
echo "$alone" | grep -q 'required variable HOST is missing'
echo "$followed" | grep -q "DB: .\?:5432"
