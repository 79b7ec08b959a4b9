# The kernel's default: if the backend of an IPVS entry is removed, the entry drops packets until it
# expires. Docker sets net.ipv4.vs.expire_nodest_conn=1, but a tuning script may have reverted that.
name: no-expire-nodest
description: The kernel's default net.ipv4.vs.expire_nodest_conn=0
base: stock
kernel: {expire_nodest_conn: 0}
