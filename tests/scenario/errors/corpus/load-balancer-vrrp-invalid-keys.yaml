netsim: 1
nodes: {m: {role: manager, count: 2}}
outside:
  load_balancer:
    vrrp:
      version: 4
      priorities: {m-1: 0, m-2: 256}
      advert_int: 1
      noprempt: true
      garp_master_repeat: 0
      track_script: [{script: docker, weight: 300, fall: 0}]
