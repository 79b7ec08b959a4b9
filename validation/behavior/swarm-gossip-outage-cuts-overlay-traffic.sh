#!/bin/bash
# Docker Engine 28.5.2 (Debian), in swarm mode. Needs root, apt lists and iproute2.
#
# Expected: Port 7946 is for discovery. While it is blocked, containers that already talk to each
#   other by address go on, because VXLAN on port 4789 still works.
# Actual: After about 5 s, each node deletes the neighbor and forwarding entries of the other node's
#   containers, so their addresses go silent. `docker node ls` shows both nodes as Ready.
# Impact: Open connections hang, and proxies that get their backends from a manager keep using them.
set -eu
if [ "${1:-}" != inside ]; then
    dir=$(mktemp -d)
    chmod 755 "$dir"
    trap 'sleep 2; rm -rf "$dir"; find /sys/fs/cgroup -depth -type d -path "*/${dir##*/}*" -delete 2> /dev/null || true' EXIT
    trap 'exit 1' INT TERM
    mkdir -p "$dir"/{usr/{bin,sbin,lib,lib64},proc,sys,dev,run,tmp,etc,mnt,var/lib/docker,apt/{lists,archives}/partial}
    for each in bin sbin lib lib64; do ln -s "usr/$each" "$dir/$each"; done
    ln -s /run "$dir/var/run"
    echo nameserver 127.0.0.1 > "$dir/etc/resolv.conf"
    echo "deb $(apt-get indextargets --format '$(SITE)' 'Label: Debian' | head -1) sid main" > "$dir/apt/list"
    apt=(apt-get -qq -o "Dir::Etc::sourcelist=$dir/apt/list" -o Dir::Etc::sourceparts=/dev/null
        -o "Dir::State=$dir/apt" -o Dir::State::status=/dev/null -o "Dir::Cache=$dir/apt" -o Acquire::Languages=none)
    "${apt[@]}" update
    "${apt[@]}" -y -d --no-install-recommends install 'docker.io=28.5.2*' 'docker-cli=28.5.2*' busybox-static crun > /dev/null
    for each in "$dir"/apt/archives/*.deb; do
        dpkg --fsys-tarfile "$each" | tar -x --keep-directory-symlink --exclude=./usr/share -C "$dir"
    done
    unshare --net --mount --pid --fork --mount-proc --kill-child bash "$0" inside "$dir"
    exit
fi

# Each node is a daemon in its own namespaces, with an image that holds only BusyBox.
dir=$2
export DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1
on() { chroot "$dir" docker -H "unix:///tmp/$1/docker.sock" "${@:2}"; }
docker() { on 1 "$@"; }
wait_for() { for _ in $(seq 90); do "$@" > /dev/null 2>&1 && return; sleep 1; done; echo "timed out: $*"; exit 1; }
mount -t tmpfs run /run
ip link add br0 up type bridge
for n in $(seq 2); do
    mkdir "$dir/tmp/$n"
    ip netns add "n$n"
    ip link add "port$n" master br0 up type veth peer name eth0 netns "n$n"
    printf 'addr add 10.77.0.1%s/24 dev eth0\nlink set eth0 up\nlink set lo up\n' "$n" | ip -n "n$n" -batch -
    nsenter --net="/run/netns/n$n" unshare --mount --uts sh -ec 'hostname "node-$1"; mount --bind "$0" "$0"; cd "$0"
        mount --bind "tmp/$1" run; mount -t tmpfs data var/lib/docker; mount -t proc proc proc; mount -t sysfs sys sys
        mount --rbind /sys/fs/cgroup sys/fs/cgroup; mount --rbind /dev dev; umount sys/fs/cgroup/unified || true
        pivot_root . mnt; busybox umount -l /mnt
        exec dockerd --iptables=false --add-runtime crun=/usr/bin/crun --default-runtime crun --cgroup-parent "/${0##*/}"
        ' "$dir" "$n" > /dev/null 2>&1 &
    wait_for on "$n" version
    tar -C "$dir/usr/bin" -c busybox | on "$n" import - app > /dev/null
    if [ "$n" = 1 ]; then docker swarm init --advertise-addr 10.77.0.11
    else on "$n" swarm join --token "$(docker swarm join-token -q worker)" 10.77.0.11:2377; fi > /dev/null
done
docker version --format 'Docker {{.Server.Version}}'
start() { on "$1" run --detach --name "box$1" --network net --ip "10.9.0.10$1" app /busybox sleep 1d > /dev/null; }
answers() { docker exec box1 /busybox ping -c 1 -W 2 10.9.0.102 > /dev/null; }
block() { ip netns exec n2 chroot "$dir" iptables-nft "$1" INPUT -p "$2" -m multiport --ports 7946 -j DROP; }

docker network create --driver overlay --attachable --subnet 10.9.0.0/24 net > /dev/null
start 1
start 2
wait_for answers
block -A tcp
block -A udp
answers
sleep 15
if answers; then result=answers; else result=silent; fi
nodes=$(docker node ls --format '{{.Status}}' | xargs)
echo "with port 7946 blocked: $result, nodes $nodes"
[ "$result $nodes" = "silent Ready Ready" ]
block -D tcp
block -D udp
wait_for answers
echo "with port 7946 open again: answers"
