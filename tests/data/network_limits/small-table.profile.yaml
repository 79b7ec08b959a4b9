name: small-table
base: stock
kernel: {nf_conntrack_max: 512}
