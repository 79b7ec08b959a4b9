#!/bin/sh
# docker-cli 26.1.5 (Debian 13): `docker stack config` and `docker stack deploy` merge files in the
# same way.
#
# Expected: A health check in a second file replaces the one in the first file, just as a command
#   does.
# Actual: The two tests are concatenated into one command: `CMD a b CMD c d`. The first program runs
#   with the second test as extra arguments.
# Impact: If you override a health check in a production file, Swarm runs neither of the two checks
#   as written, and nothing in either file shows it.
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

cat > "$dir/one.yml" <<'YML'
services:
  web:
    image: example/web
    command: ["serve", "--port", "80"]
    healthcheck: {test: ["CMD", "check", "/old"]}
YML
cat > "$dir/two.yml" <<'YML'
services:
  web:
    command: ["serve", "--port", "8080"]
    healthcheck: {test: ["CMD", "check", "/new"]}
YML
merged=$("$dir/root/usr/bin/docker" stack config -c "$dir/one.yml" -c "$dir/two.yml")
words() { echo "$merged" | sed -n "/ $1:/,/^ *[a-z]*:/s/^ *- //p" | tr -d '"' | xargs; }
"$dir/root/usr/bin/docker" --version
echo "command: $(words command)"
echo "test: $(words test)"
[ "$(words command)" = "serve --port 8080" ] && [ "$(words test)" = "CMD check /old CMD check /new" ]
