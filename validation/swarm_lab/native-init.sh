#!/bin/sh
# PID 1 of a node that shares the host's kernel. Usage: native-init.sh NODE NETNS DIRECTORY
set -eu
ip link add eth0 type veth peer name "tap$1" netns "$2"
ip -n "$2" link set "tap$1" master br0 up
ip link set lo up
ip addr add "10.77.0.1$1/24" dev eth0
ip link set eth0 up
ip route add default via 10.77.0.1
hostname "node-$1"
echo nameserver 127.0.0.1 > "$3/resolv.conf"
mount --bind "$3/resolv.conf" /etc/resolv.conf
mount -t tmpfs run /run

# The node gets one CPU and the highest weight, so that other work delays it little.
cd /sys/fs/cgroup
mkdir -p "cpu/$2/node-$1" "cpuset/$2/node-$1"
echo 262144 > "cpu/$2/cpu.shares"
cat cpuset/cpuset.cpus > "cpuset/$2/cpuset.cpus"
echo $(($1 % $(nproc))) > "cpuset/$2/node-$1/cpuset.cpus"
tee "cpuset/$2/cpuset.mems" "cpuset/$2/node-$1/cpuset.mems" < cpuset/cpuset.mems
echo $$ | tee "cpu/$2/node-$1/cgroup.procs" "cpuset/$2/node-$1/cgroup.procs"

# This shell runs as root on the host's files. Only the lab's own network namespace can reach it.
busybox nc -ll -p 2323 -e /bin/sh &
dockerd --data-root "$3/data" --cgroup-parent "/$2/node-$1/containers" -H tcp://0.0.0.0:2375 --tls=false &
wait
