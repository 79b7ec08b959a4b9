#!/bin/bash
# Docker Engine 28.5.2 (Debian), in swarm mode. Needs root, apt lists and iproute2.
#
# Expected: A service that spreads over zones has 6 tasks in one zone and none in two others.
#   Scaling it to 10 gives each empty zone 2 tasks.
# Actual: The zones get 6, 4 and 0. The scheduler fills one zone up to the mean of all zones before
#   it looks at the next, and then has no task left.
# Impact: After an outage of two zones, scaling up does not bring the service back to all of them.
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
for n in $(seq 3); do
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
server=(app /busybox sh -c "trap 'exit 0' TERM; /busybox sleep 1d & wait")
create() { docker service create --quiet --detach --no-resolve-image "$@" > /dev/null; }
update() { docker service update --quiet --detach --no-resolve-image "$@" > /dev/null; }
running() { docker service ps "$1" --format '{{.Node}} {{.CurrentState}}' | grep -c "${2:-} Running" || true; }
runs() { [ "$(running "$1")" = "$2" ]; }

for n in 1 2 3; do docker node update --label-add "zone=z$n" "node-$n" > /dev/null; done
for n in 2 3; do docker node update --availability drain "node-$n" > /dev/null; done
create --name web --replicas 6 --placement-pref spread=node.labels.zone "${server[@]}"
wait_for runs web 6
for n in 2 3; do docker node update --availability active "node-$n" > /dev/null; done
sleep 1
update --replicas 10 web
wait_for runs web 10
counts=$(for n in 2 3; do running web "node-$n"; done | sort -n | xargs)
echo "tasks in the two empty zones: $counts"
[ "$counts" = "0 4" ]
