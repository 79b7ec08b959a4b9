#!/bin/bash
# Measures the round trip beside a bulk flow on an overlay of a real dockerd, behind 20 Mbit/s.
# It needs what validation/swarm_lab/swarm.sh needs.
set -eu
swarm=$(dirname "$0")/../../validation/swarm_lab/swarm.sh
trap '"$swarm" down' EXIT
"$swarm" up 2 1
"$swarm" docker 1 network create -d overlay --attachable lab
"$swarm" docker 2 run -d --name sink --network lab base busybox nc -ll -p 80 -e dd of=/dev/null bs=64k
"$swarm" docker 1 run -d --name source --network lab base sleep 1000
setting=/proc/sys/net/bridge/bridge-nf-call-iptables
in_overlays() { "$swarm" shell 1 "for ns in /run/docker/netns/1-*; do nsenter --net=\$ns sh -c '$1'; done"; }

measure() {  # QDISC...
  echo "== $*, bridge-nf-call-iptables:" $(in_overlays "cat $setting")
  "$swarm" shell 1 "exec 2>&1; /usr/sbin/modprobe -a sch_htb sch_fq_codel
    /usr/sbin/tc qdisc del dev eth0 root 2> /dev/null
    /usr/sbin/tc qdisc add dev eth0 root handle 1: htb default 1
    /usr/sbin/tc class add dev eth0 parent 1: classid 1:1 htb rate 20mbit quantum 1514
    /usr/sbin/tc qdisc add dev eth0 parent 1:1 $*"
  "$swarm" docker 1 exec source sh -c '
    timeout 16 dd if=/dev/zero bs=64k | busybox nc sink 80 &
    sleep 10; busybox ping -q -c 20 -i 0.25 sink | tail -2; sleep 4'
}

measure pfifo limit 1000
measure fq_codel
in_overlays "echo 0 > $setting"
measure pfifo limit 1000
