#!/bin/sh
# docker-cli 26.1.5 (Debian 13): `docker stack config` and `docker stack deploy` merge files in the
# same way.
#
# Expected: If one file publishes a DNS server's port 53 over TCP and another over UDP, the service
#   publishes both. It does when both are in one file.
# Actual: Ports from two files are matched by target port number only, ignoring the protocol. The
#   second file's entry silently replaces the first, so one protocol is lost.
# Impact: Adding UDP (DNS, syslog, HTTP/3) in a production override file unpublishes the existing
#   TCP port.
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
  dns:
    image: example/dns
    ports: ["53:53/tcp"]
YML
cat > "$dir/two.yml" <<'YML'
services:
  dns:
    ports: ["53:53/udp"]
YML
cat > "$dir/both.yml" <<'YML'
services:
  dns:
    image: example/dns
    ports: ["53:53/tcp", "53:53/udp"]
YML
published() { "$dir/root/usr/bin/docker" stack config "$@" | sed -n 's/ *protocol: //p' | sort | xargs; }
"$dir/root/usr/bin/docker" --version
one=$(published -c "$dir/both.yml")
two=$(published -c "$dir/one.yml" -c "$dir/two.yml")
echo "both in one file: $one"
echo "one in each of two files: $two"
[ "$one" = "tcp udp" ] && [ "$two" = "udp" ]
