# The packet benchmark: each of 32 hosts on one switch sends 1 Gbit/s of datagrams to the next.
netsim: 1
name: star
duration: 200ms
warmup: 0s
fabric: {latency: 5us, buffer: 1MB}
nodes:
  host: {count: 32, role: manager, cores: 4, nic: {rate: 10Gbit}}
services:
  sink:
    mode: global
    ports: [{published: 4000, target: 4000, protocol: udp, mode: host}]
    work: {cpu: 0s}
load:
  flow-1: {from: host-1, to: "host-2:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-2: {from: host-2, to: "host-3:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-3: {from: host-3, to: "host-4:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-4: {from: host-4, to: "host-5:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-5: {from: host-5, to: "host-6:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-6: {from: host-6, to: "host-7:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-7: {from: host-7, to: "host-8:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-8: {from: host-8, to: "host-9:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-9: {from: host-9, to: "host-10:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-10: {from: host-10, to: "host-11:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-11: {from: host-11, to: "host-12:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-12: {from: host-12, to: "host-13:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-13: {from: host-13, to: "host-14:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-14: {from: host-14, to: "host-15:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-15: {from: host-15, to: "host-16:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-16: {from: host-16, to: "host-17:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-17: {from: host-17, to: "host-18:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-18: {from: host-18, to: "host-19:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-19: {from: host-19, to: "host-20:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-20: {from: host-20, to: "host-21:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-21: {from: host-21, to: "host-22:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-22: {from: host-22, to: "host-23:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-23: {from: host-23, to: "host-24:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-24: {from: host-24, to: "host-25:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-25: {from: host-25, to: "host-26:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-26: {from: host-26, to: "host-27:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-27: {from: host-27, to: "host-28:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-28: {from: host-28, to: "host-29:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-29: {from: host-29, to: "host-30:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-30: {from: host-30, to: "host-31:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-31: {from: host-31, to: "host-32:4000", rate: {constant: 86326/s}, datagram: 1448B}
  flow-32: {from: host-32, to: "host-1:4000", rate: {constant: 86326/s}, datagram: 1448B}
