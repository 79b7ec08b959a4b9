netsim: 1
