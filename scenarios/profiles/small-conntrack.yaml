# A machine with 1 GiB of memory, for which the kernel chooses a small conntrack table.
name: small-conntrack
description: nf_conntrack_max of 65,536
base: stock
kernel: {nf_conntrack_max: 65536}
