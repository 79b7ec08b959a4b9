netsim: 1
nodes: {m: {role: manager}}
networks:
  lan: {driver: macvlan, subnet: 192.168.7.0/24}
