#!/bin/sh
# PID 1 of a guest. NODE comes from the kernel command line.
export PATH=/usr/sbin:/usr/bin
mkdir -p /dev/pts /dev/shm
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t cgroup2 cgroup /sys/fs/cgroup
mount -t devpts devpts /dev/pts
mount -t tmpfs run /run
mount --make-rshared /
ln -sfn /run /var/run
/usr/sbin/modprobe -a ipv6 overlay br_netfilter veth vxlan ip_vs ip_vs_rr iptable_nat xt_ipvs nf_conntrack_netlink
hostname "node-$NODE"
echo nameserver 127.0.0.1 > /etc/resolv.conf
ip link set lo up
ip addr add "10.77.0.1$NODE/24" dev eth0
ip link set eth0 up
ip route add default via 10.77.0.1
ulimit -n 65536
# Neither this shell nor the Docker API asks for a password: only the lab's own network namespace
# can reach them.
busybox nc -ll -p 2323 -e /bin/sh &
# crun needs fewer system calls than runc, and they are slow here.
while :; do  # Restart the daemon as systemd would.
  GODEBUG=asyncpreemptoff=1 DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1 dockerd --ip6tables=false \
    -H unix:///run/docker.sock -H tcp://0.0.0.0:2375 --tls=false \
    --add-runtime crun=/usr/bin/crun --default-runtime crun
  sleep 2
done
