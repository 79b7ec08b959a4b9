#!/bin/sh
# PgBouncer 1.18.0 (Debian 12).
#
# Expected: As in most INI files, a value can have quotes around it, or a comment after it.
# Actual: Both become a part of the value. For a number, a mode or a database, PgBouncer logs
#   "cannot load config file" and exits.
# Impact: The pooler never starts, and Swarm restarts it forever.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
apt-get -qq -o APT::Sandbox::User=root download 'pgbouncer=1.18.0*' libevent-2.1-7 libc-ares2
for package in *.deb; do dpkg -x "$package" root; done
chmod a+rwx .
[ "$(id -u)" != 0 ] || user="--user=nobody"

start() {
    printf '[pgbouncer]\nunix_socket_dir = %s\nauth_type = any\n%b\n' "$dir" "$1" > pgbouncer.ini
    LD_LIBRARY_PATH=$(echo root/usr/lib/*-linux-gnu) timeout 1 root/usr/sbin/pgbouncer ${user:-} pgbouncer.ini 2>&1
}
start 'pool_mode = transaction' | grep "process up"
start 'pool_mode = "transaction"' | grep "cannot load config file"
start 'default_pool_size = 5 ; five' | grep "cannot load config file"
start '[databases]\nshop = "host=127.0.0.1"' | grep "cannot load config file"
