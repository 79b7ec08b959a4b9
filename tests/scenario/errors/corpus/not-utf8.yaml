netsim: 1
name: café
