netsim: 1
name: ab
