#!/bin/bash
# Performs a scenario on real Docker daemons, and prints one line of JSON: lab.sh SCENARIO
# Needs root, gcc, iproute2 and apt lists. Everything runs in new namespaces and ends with the script.
set -eu
here=$(dirname "$(realpath "$0")")
export ENGINE=${ENGINE:-${TMPDIR:-/tmp}/wan-lab-engine}

install_engine() {
  mkdir -p "$ENGINE"/{usr/{bin,sbin,lib,lib64},proc,sys,dev,run,tmp,etc,mnt,var/lib/docker}
  mkdir -p "$ENGINE"/apt/{lists,archives}/partial
  for each in bin sbin lib lib64; do ln -sfn "usr/$each" "$ENGINE/$each"; done
  ln -sfn /run "$ENGINE/var/run"
  mirror=$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | head -1)
  echo "deb $mirror sid main" > "$ENGINE/apt/list"
  apt=(apt-get -qq -o "Dir::Etc::sourcelist=$ENGINE/apt/list" -o Dir::Etc::sourceparts=/dev/null
    -o "Dir::State=$ENGINE/apt" -o Dir::State::status=/dev/null -o "Dir::Cache=$ENGINE/apt"
    -o Acquire::Languages=none)
  "${apt[@]}" update >&2
  "${apt[@]}" -y -d --no-install-recommends install 'docker.io=28.5.2*' busybox-static crun >&2
  for each in "$ENGINE"/apt/archives/*.deb; do
    dpkg --fsys-tarfile "$each" | tar -x --keep-directory-symlink --exclude=./usr/share -C "$ENGINE"
  done
  for each in iptables ip6tables; do ln -sf "$each-nft" "$ENGINE/usr/sbin/$each"; done
  echo nameserver 127.0.0.1 > "$ENGINE/etc/resolv.conf"
}

clean_up() {
  sleep 2
  rm -rf "$WORK"
  find /sys/fs/cgroup -depth -type d -path "*/${WORK##*/}*" -delete 2> /dev/null || true
}

[ -e "$ENGINE/etc/resolv.conf" ] || install_engine
for each in app switch; do
  [ "$ENGINE/$each" -nt "$here/$each.c" ] || gcc -O2 -w -static -o "$ENGINE/$each" "$here/$each.c"
done
WORK=$(mktemp -d)
export WORK PYTHONPATH=$here/../..
trap clean_up EXIT
timeout -s KILL 900 unshare --net --mount --pid --fork --mount-proc --kill-child \
  "${PYTHON:-python3}" -m validation.wan_lab.trial "$1"
