# The packet stages that a host profile gives costs for, in the order of docs/model.md.
#
#   description  What happens in the stage.
#   optional     A profile without a base may omit the stage. It then has the stock cost.
#   after        Insert the stage after each of these stages, on any network and on every machine
#                whose profile gives it a cost. Other stages are added by the network drivers.
#   guests       With `after`: insert it only on virtual machines that share a NIC.
irq.moderation:
  description: "the NIC delays its interrupt, which then reaches a CPU"
core.wake:
  description: "an idle CPU wakes up and schedules the thread"
tcp.send:
  description: "send system call, copy from the application, TCP segment creation"
tcp.recv:
  description: "receive system call, copy to the application"
udp.send:
  description: "send system call, copy from the application, route lookup"
  optional: true
udp.recv:
  description: "receive system call, copy to the application, buffer release"
  optional: true
ip.recv:
  description: "IP and TCP or UDP receive processing, up to the socket"
tcp.input:
  description: "TCP takes a message: it processes the ACK of its own last one, and resets its timers"
  optional: true
tcp.ack:
  description: "ACK for a multi-packet message, including its path out of the node"
  optional: true
tcp.socket:
  description: "creating and closing a connection's socket, at each end"
  optional: true
nic.xmit:
  description: "IP output, qdisc and NIC driver"
nic.rx:
  description: "interrupt, NAPI polling, NIC driver and GRO"
lro:
  description: "receive processing when the NIC has already merged the packets (LRO)"
  optional: true
rps:
  description: "RPS selects another CPU, queues the skb there and sends an interrupt"
  optional: true
rps.backlog:
  description: "the selected CPU enters softirq and takes the skb from its backlog"
  optional: true
veth:
  description: "crossing a veth pair between two network namespaces"
bridge:
  description: "forwarding on a Linux bridge"
ip.forward:
  description: "routing between two interfaces"
conntrack.hit:
  description: "conntrack lookup of a known connection"
conntrack.new:
  description: "creating the conntrack entry of a new connection"
nat.dnat:
  description: "rewriting the destination address (DNAT)"
nat.snat:
  description: "rewriting the source address (SNAT)"
nat.redirect:
  description: "rewriting the published port to the target port"
ipvs.hit:
  description: "IPVS forwards a packet of a known connection"
ipvs.new:
  description: "IPVS selects a backend for a new connection"
vxlan.encap:
  description: "adding the VXLAN header and the outer UDP and IP headers"
vxlan.decap:
  description: "removing the outer IP and UDP headers and the VXLAN header"
geneve.encap:
  description: "adding the Geneve header and the outer UDP and IP headers"
geneve.decap:
  description: "removing the outer IP and UDP headers and the Geneve header"
gso.segment:
  description: "software segmentation (GSO), and transmitting each resulting packet"
ip.fragment:
  description: "splitting a packet that exceeds the NIC's MTU, per IP fragment"
  optional: true
ip.reassemble:
  description: "reassembling a fragmented packet, per IP fragment"
  optional: true
esp.encrypt:
  description: "AES-GCM encryption and adding the ESP header and trailer"
esp.decrypt:
  description: "AES-GCM decryption and removing the ESP header and trailer"
vpn:
  description: "a VPN between the nodes encrypts or decrypts the packet"
  optional: true
macvlan:
  description: "switching between a macvlan interface and its parent by MAC address"
ipvlan:
  description: "switching between an ipvlan interface and its parent by IP address"
ipvlan.route:
  description: "the route lookup of ipvlan's L3 modes"
vlan.tag:
  description: "adding an 802.1Q tag"
vlan.untag:
  description: "removing an 802.1Q tag"
proxy:
  description: "docker-proxy relays the data: two sockets, two wakeups and two copies"
dns.query:
  description: "the client queries 127.0.0.11 (A and AAAA) and reads the response"
dns.answer:
  description: "dockerd resolves the name; the per-packet cost applies to each record"
dns.tcp:
  description: "repeating a truncated DNS query over a loopback TCP connection"
tls.handshake:
  description: "one side of a TLS handshake"
tls.record:
  description: "TLS encryption or decryption of a message"
vhost:
  description: "passing a packet between a VM and its hypervisor through vhost-net"
  optional: true
  after: [nic.xmit, nic.rx]
  guests: true
