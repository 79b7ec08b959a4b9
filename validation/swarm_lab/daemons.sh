#!/bin/bash
# Runs a command next to a swarm of real Docker daemons, without installing them and without a registry.
#
#   daemons.sh NODES COMMAND...
#
# node-1 is the manager. Each node has its own network namespace, one CPU, the BusyBox image `app`, and
# the socket $NODES_DIR/node-N/docker.sock. Everything ends with the command. The Debian packages of
# ENGINE_SUITE (default: sid) are unpacked into $LAB once. Needs root, apt lists and iproute2.
# DOCKERD_FLAGS replaces the daemons' option --iptables=false.
set -eu
LAB=${LAB:-${TMPDIR:-/tmp}/swarm-lab}
ENGINE=$LAB/${ENGINE_SUITE:-sid}

unpack_engine() {
  local apt=$ENGINE/apt each
  mkdir -p "$ENGINE"/{usr/{bin,sbin,lib,lib64},proc,sys,dev,run,tmp,etc,mnt,var/lib/docker} "$apt"/{lists,archives}/partial
  for each in bin sbin lib lib64; do ln -sfn "usr/$each" "$ENGINE/$each"; done
  ln -sfn /run "$ENGINE/var/run"
  echo "deb $(apt-get indextargets --format '$(SITE)' 'Label: Debian' | head -1) ${ENGINE_SUITE:-sid} main" > "$apt/list"
  local options=(-qq -o "Dir::Etc::sourcelist=$apt/list" -o Dir::Etc::sourceparts=/dev/null -o "Dir::State=$apt"
    -o Dir::State::status=/dev/null -o "Dir::Cache=$apt" -o Acquire::Languages=none)
  apt-get "${options[@]}" update
  apt-get "${options[@]}" -y -d --no-install-recommends install docker.io docker-cli busybox-static crun
  for each in "$apt"/archives/*.deb; do
    dpkg --fsys-tarfile "$each" | tar -x --keep-directory-symlink --exclude=./usr/share -C "$ENGINE"
  done
  for each in iptables ip6tables; do ln -sf "$each-nft" "$ENGINE/usr/sbin/$each"; done
  echo nameserver 127.0.0.1 > "$ENGINE/etc/resolv.conf"
  rm -rf "$apt"
}

docker() {  # NODE ARGS...: the CLI needs the C library of its own Debian release.
  "$ENGINE"/lib64/ld-linux*.so.? --library-path "$ENGINE"/usr/lib/*-linux-gnu "$ENGINE/usr/bin/docker" \
    -H "unix://$NODES_DIR/node-$1/docker.sock" "${@:2}"
}

run_daemon() {  # NODE, in the namespaces of that node
  hostname "node-$1"
  mount --bind "$ENGINE" "$ENGINE"
  cd "$ENGINE"
  mount --bind "$NODES_DIR/node-$1" run
  mount -t tmpfs data var/lib/docker
  mount -t proc proc proc
  mount -t sysfs sys sys
  mount --rbind /sys/fs/cgroup sys/fs/cgroup
  mount --rbind /dev dev
  umount sys/fs/cgroup/unified 2> /dev/null || true
  pivot_root . mnt
  busybox umount -l /mnt
  export DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1  # Otherwise each task first waits for a registry.
  exec dockerd ${DOCKERD_FLAGS---iptables=false} --add-runtime crun=/usr/bin/crun --default-runtime crun --cgroup-parent "/${NODES_DIR##*/}"
}

boot() {  # NODE
  mkdir "$NODES_DIR/node-$1"
  ip netns add "node-$1"
  ip link add "port$1" master br0 up type veth peer name eth0 netns "node-$1"
  ip -n "node-$1" addr add "10.77.0.1$1/24" dev eth0
  ip -n "node-$1" link set lo up
  ip -n "node-$1" link set eth0 up
  nsenter --net="/run/netns/node-$1" unshare --mount --uts bash "$0" run_daemon "$1" > "$NODES_DIR/node-$1.log" 2>&1 &
  for _ in $(seq 120); do docker "$1" version > /dev/null 2>&1 && return; sleep 0.5; done
  tail "$NODES_DIR/node-$1.log" >&2
  return 1
}

run_swarm() {  # NODES COMMAND..., in the namespaces of the switch
  mount -t tmpfs run /run
  ip link add br0 up type bridge
  mkdir -p "$NODES_DIR/image/bin"
  cp "$ENGINE/bin/busybox" "$NODES_DIR/image/bin"
  for each in sh sleep test; do ln -s busybox "$NODES_DIR/image/bin/$each"; done
  for node in $(seq "$1"); do
    boot "$node"
    tar -C "$NODES_DIR/image" -c . | docker "$node" import - app > /dev/null
  done
  # Rare heartbeats keep a busy machine from marking nodes down.
  docker 1 swarm init --advertise-addr 10.77.0.11 --dispatcher-heartbeat 20s > /dev/null
  for node in $(seq 2 "$1"); do
    docker "$node" swarm join --token "$(docker 1 swarm join-token -q worker)" 10.77.0.11:2377 > /dev/null
  done
  "${@:2}"
}

clean_up() {
  sleep 2  # A cgroup can be removed once its processes have exited.
  rm -rf "$NODES_DIR"
  find /sys/fs/cgroup -depth -type d -path "*/${NODES_DIR##*/}*" -delete 2> /dev/null || true
}

case ${1:-} in
  run_daemon | run_swarm) "$@" ;;
  [1-9])
    [ -e "$ENGINE/etc/resolv.conf" ] || unpack_engine > /dev/null
    NODES_DIR=$(mktemp -d)
    export NODES_DIR
    trap clean_up EXIT
    taskset -c $(($(nproc) - 1)) unshare --net --mount --pid --fork --mount-proc --kill-child bash "$0" run_swarm "$@"
    ;;
  *) sed -n '2,/^set/{/^set/d;s/^# \?//;p}' "$0"; exit 64 ;;
esac
