# A long-term kernel older than 5.9, with the kernel's default conn_reuse_mode instead of Docker's
# 0.
name: kernel-5.4
description: Linux 5.4 with net.ipv4.vs.conn_reuse_mode=1
base: stock
kernel: {version: 5.4, conn_reuse_mode: 1}
