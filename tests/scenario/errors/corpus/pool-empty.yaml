netsim: 1
nodes: {m: {role: manager, count: 2}}
networks:
  a0: {driver: bridge}
  a1: {driver: bridge}
  a2: {driver: bridge}
  a3: {driver: bridge}
  a4: {driver: bridge}
  a5: {driver: bridge}
  a6: {driver: bridge}
  a7: {driver: bridge}
  a8: {driver: bridge}
  a9: {driver: bridge}
  a10: {driver: bridge}
  a11: {driver: bridge}
  a12: {driver: bridge}
  a13: {driver: bridge}
  a14: {driver: bridge}
  a15: {driver: bridge}
  a16: {driver: bridge}
  a17: {driver: bridge}
  a18: {driver: bridge}
  a19: {driver: bridge}
  a20: {driver: bridge}
  a21: {driver: bridge}
  a22: {driver: bridge}
  a23: {driver: bridge}
  a24: {driver: bridge}
  a25: {driver: bridge}
  a26: {driver: bridge}
  a27: {driver: bridge}
  a28: {driver: bridge}
  a29: {driver: bridge}
  a30: {driver: bridge}
  a31: {driver: bridge}
  a32: {driver: bridge}
  a33: {driver: bridge}
  a34: {driver: bridge}
