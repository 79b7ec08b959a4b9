# Instance types for the `machine` key of a node group.
#
# Each property is [value, key in `sources`, confidence]:
#   cores             vCPUs. On most cloud instances, a vCPU is one of the two threads of a core.
#   cpu_model         The CPU generation in generations.yaml.
#   memory            Total memory.
#   rate              The line rate of the NIC in each direction.
#   flow_rate         The bandwidth of a single flow.
#   baseline, credit  The sustained bandwidth, and the data that can be sent at line rate first.
#   offloads          The NIC's offloads, if they differ from the default.
#   cpu_baseline      The share of its vCPUs that a burstable type can use without CPU credits.
#   inbound_rate      The rate toward the machine, if `rate` limits only what it sends.
#   mtu               The MTU of the provider's default network.
#   resolver_qps      The DNS queries per second that the provider's resolver accepts from a node.
#   idle_timeout      The time without traffic after which the provider's firewall forgets a connection.
#   connections       The connections that this firewall tracks for one machine.
#   internet_pps      The packets per second that it accepts from the internet.
#   price             The Linux price without tax or commitment. Its source names region and date.
#   superseded_by     The type that replaced this one. `plan --cheapest` skips superseded types.
#
# None of these clouds publishes a limit on packets between machines. Set nic.pps from your own measurement.
sources:
  aws: "Amazon EC2 User Guide, specifications of instance types: vCPUs, memory, baseline and burst bandwidth"
  aws-price: "Amazon EC2, on-demand prices, us-east-1, Linux, as of 2024"
  uta: "Uta et al., Is Big Data Performance Reproducible in Modern Cloud Networks?, NSDI 2020: a c5.xlarge sends at 10 Gbit/s for about ten minutes; scaled with the baseline for other sizes"
  ena: "Linux, ena_set_dev_offloads in drivers/net/ethernet/amazon/ena/ena_netdev.c: checksums and TSO, none for tunnels"
  gve: "Linux, gve_probe in drivers/net/ethernet/google/gve/gve_main.c, and virtio_net: checksums and TSO, none for tunnels"
  netvsc: "Linux, NETVSC_SUPPORTED_HW_FEATURES in drivers/net/hyperv/hyperv_net.h: checksums and TSO, none for tunnels"
  assumed: "Assumed to be five minutes at line rate; not published and not measured"
  gcp: "Google Compute Engine, machine families: vCPUs, memory and egress bandwidth to internal addresses"
  gcp-price: "Google Compute Engine, on-demand prices, us-central1, as of 2024"
  azure: "Azure, sizes of virtual machines: vCPUs, memory and expected network bandwidth"
  azure-price: "Azure, pay as you go, East US, Linux, as of 2024"
  aws-credits: "Amazon EC2 User Guide, Key concepts for burstable performance instances: baseline utilization per vCPU"
  hetzner: "Hetzner Cloud, server plans: vCPUs and memory. Only CCX types have dedicated vCPUs"
  hetzner-2024: "Hetzner, press release on the CX plans (hetzner.com/pressroom/new-cx-plans), as quoted by third parties, Germany and Finland, as of June 2024"
  hetzner-price: "Hetzner Docs, Price adjustment (docs.hetzner.com/general/infrastructure-and-availability/price-adjustment), as quoted by third parties, Germany and Finland, without IPv4, as of 15 June 2026"
  hetzner-nic: "Hetzner Cloud product pages, as quoted by third parties: the middle of 300 to 500 Mbit/s, which is not guaranteed. One benchmark reached 3 Gbit/s"
  hetzner-names: "Inferred from the names and sizes of the types in the price list of June 2026"
  do: "DigitalOcean, Droplet sizes and Droplet limits: vCPUs, memory and network throughput. Basic Droplets (s-) have shared vCPUs"
  do-price: "DigitalOcean, Droplet prices, from published output of `doctl compute size list` and from skypilot-org/skypilot-catalog (hourly price times 672), as of 2025"
  ovh: "OVHcloud Public Cloud catalog, as copied in feoche/public-cost-indicator: vCPUs, memory and bandwidth"
  ovh-price: "OVHcloud Public Cloud catalog, as copied in feoche/public-cost-indicator, France, hourly prices rounded to whole cents, as of January 2026"
  board: "Raspberry Pi 4 and 5, product briefs: four cores, Gigabit Ethernet"
  usual: "Typical configuration of such servers"
  aws-dns: "Amazon VPC User Guide, DNS quotas: 1,024 packets per second for each network interface"
  aws-flow: "Amazon EC2 User Guide, Instance network bandwidth: single-flow traffic outside a cluster placement group"
  aws-2026: "Amazon EC2, on-demand prices, us-east-1, Linux, as copied in aws/karpenter-provider-aws, as of 20 July 2026"
  gcp-n4: "Google Compute Engine, on-demand prices, us-central1, from undated copies by third parties, as of December 2026. Other copies are 4% to 5% higher"
  azure-2026: "Azure Retail Prices API, North Central US, Linux, as quoted by a third party, as of 24 October 2026"
  aws-mtu: "Amazon EC2 User Guide, Network maximum transmission unit: jumbo frames within a VPC"
  aws-tracking: "Amazon EC2 API Reference, tcpEstablishedTimeout: 350 s on Nitro v6, and five days on other types"
  gcp-mtu: "Google Cloud VPC, Maximum transmission unit: the default of a network"
  gcp-firewall: "Google Cloud VPC firewall rules, Specifications: connections are tracked for 10 idle minutes, and 130,000 for each vCPU"
  gcp-inbound: "Google Compute Engine, Network bandwidth: limits on traffic from outside the VPC"
  host-nic: "Google and Azure limit only what a machine sends within their network. The rate of the host's NIC is assumed"
  azure-limits: "Azure, subscription and service limits: queries to the Azure-provided DNS resolver, and flows of a NIC, as of 2023"
  azure-mtu: "Azure, TCP/IP performance tuning for virtual machines: the default MTU"
  hetzner-mtu: "Hetzner Cloud Networks: the nodes are assumed to use a private network, and not their public addresses"
# Properties of all types of a provider, unless a type has its own.
providers:
  aws: {mtu: [9001, aws-mtu, high], resolver_qps: [1024, aws-dns, high], flow_rate: [5Gbit, aws-flow, high], idle_timeout: [120h, aws-tracking, high]}
  gcp: {mtu: [1460, gcp-mtu, high], inbound_rate: [100Gbit, host-nic, low], idle_timeout: [10m, gcp-firewall, high], internet_pps: [1800000/s, gcp-inbound, high]}
  azure: {mtu: [1500, azure-mtu, high], inbound_rate: [100Gbit, host-nic, low], resolver_qps: [1000, azure-limits, high], connections: [500000, azure-limits, medium]}
  hetzner: {mtu: [1450, hetzner-mtu, medium]}
machines:
  aws/t3.micro: {cores: [2, aws, high], cpu_baseline: [10%, aws-credits, high], memory: [1GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [64Mbit, aws, high], credit: [185GB, assumed, low], price: [0.0104 USD/h, aws-price, medium]}
  aws/t3.small: {cores: [2, aws, high], cpu_baseline: [20%, aws-credits, high], memory: [2GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [128Mbit, aws, high], credit: [183GB, assumed, low], price: [0.0208 USD/h, aws-price, medium]}
  aws/t3.medium: {cores: [2, aws, high], cpu_baseline: [20%, aws-credits, high], memory: [4GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [256Mbit, aws, high], credit: [178GB, assumed, low], price: [0.0416 USD/h, aws-price, medium]}
  aws/t3.large: {cores: [2, aws, high], cpu_baseline: [30%, aws-credits, high], memory: [8GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [512Mbit, aws, high], credit: [168GB, assumed, low], price: [0.0832 USD/h, aws-price, medium]}
  aws/t3.xlarge: {cores: [4, aws, high], cpu_baseline: [40%, aws-credits, high], memory: [16GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [1024Mbit, aws, high], credit: [149GB, assumed, low], price: [0.1664 USD/h, aws-price, medium]}
  aws/t3.2xlarge: {cores: [8, aws, high], cpu_baseline: [40%, aws-credits, high], memory: [32GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [2048Mbit, aws, high], credit: [111GB, assumed, low], price: [0.3328 USD/h, aws-price, medium]}
  aws/c5.large: {cores: [2, aws, high], memory: [4GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [750Mbit, aws, high], credit: [394GB, uta, low], price: [0.085 USD/h, aws-price, medium]}
  aws/c5.xlarge: {cores: [4, aws, high], memory: [8GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [1250Mbit, aws, high], credit: [656GB, uta, medium], price: [0.17 USD/h, aws-price, medium]}
  aws/c5.2xlarge: {cores: [8, aws, high], memory: [16GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [2500Mbit, aws, high], credit: [1310GB, uta, low], price: [0.34 USD/h, aws-price, medium]}
  aws/c5.4xlarge: {cores: [16, aws, high], memory: [32GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [5Gbit, aws, high], credit: [2620GB, uta, low], price: [0.68 USD/h, aws-price, medium]}
  aws/m5.large: {cores: [2, aws, high], memory: [8GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [750Mbit, aws, high], credit: [394GB, uta, low], price: [0.096 USD/h, aws-price, medium]}
  aws/m5.xlarge: {cores: [4, aws, high], memory: [16GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [1250Mbit, aws, high], credit: [656GB, uta, low], price: [0.192 USD/h, aws-price, medium]}
  aws/m5.2xlarge: {cores: [8, aws, high], memory: [32GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [2500Mbit, aws, high], credit: [1310GB, uta, low], price: [0.384 USD/h, aws-price, medium]}
  aws/m5.4xlarge: {cores: [16, aws, high], memory: [64GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [5Gbit, aws, high], credit: [2620GB, uta, low], price: [0.768 USD/h, aws-price, medium]}
  aws/c8i.large: {cores: [2, aws, high], memory: [4GiB, aws, high], rate: [12500Mbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [937Mbit, aws, high], credit: [434GB, assumed, low], idle_timeout: [350s, aws-tracking, high], price: [0.09371 USD/h, aws-2026, medium]}
  aws/c8i.xlarge: {cores: [4, aws, high], memory: [8GiB, aws, high], rate: [12500Mbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [1875Mbit, aws, high], credit: [398GB, assumed, low], idle_timeout: [350s, aws-tracking, high], price: [0.18742 USD/h, aws-2026, medium]}
  aws/c8i.2xlarge: {cores: [8, aws, high], memory: [16GiB, aws, high], rate: [15000Mbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [3750Mbit, aws, high], credit: [422GB, assumed, low], idle_timeout: [350s, aws-tracking, high], price: [0.37484 USD/h, aws-2026, medium]}
  aws/c8i.4xlarge: {cores: [16, aws, high], memory: [32GiB, aws, high], rate: [15000Mbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [7500Mbit, aws, high], credit: [281GB, assumed, low], idle_timeout: [350s, aws-tracking, high], price: [0.74968 USD/h, aws-2026, medium]}
  aws/m8i.large: {cores: [2, aws, high], memory: [8GiB, aws, high], rate: [12500Mbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [937Mbit, aws, high], credit: [434GB, assumed, low], idle_timeout: [350s, aws-tracking, high], price: [0.10584 USD/h, aws-2026, medium]}
  aws/m8i.xlarge: {cores: [4, aws, high], memory: [16GiB, aws, high], rate: [12500Mbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [1875Mbit, aws, high], credit: [398GB, assumed, low], idle_timeout: [350s, aws-tracking, high], price: [0.21168 USD/h, aws-2026, medium]}
  aws/m8i.2xlarge: {cores: [8, aws, high], memory: [32GiB, aws, high], rate: [15000Mbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [3750Mbit, aws, high], credit: [422GB, assumed, low], idle_timeout: [350s, aws-tracking, high], price: [0.42336 USD/h, aws-2026, medium]}
  aws/m8i.4xlarge: {cores: [16, aws, high], memory: [64GiB, aws, high], rate: [15000Mbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [7500Mbit, aws, high], credit: [281GB, assumed, low], idle_timeout: [350s, aws-tracking, high], price: [0.84672 USD/h, aws-2026, medium]}
  gcp/e2-standard-2: {cores: [2, gcp, high], memory: [8GiB, gcp, high], rate: [4Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], connections: [260000, gcp-firewall, high], price: [0.067 USD/h, gcp-price, medium]}
  gcp/e2-standard-4: {cores: [4, gcp, high], memory: [16GiB, gcp, high], rate: [8Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], connections: [520000, gcp-firewall, high], price: [0.134 USD/h, gcp-price, medium]}
  gcp/e2-standard-8: {cores: [8, gcp, high], memory: [32GiB, gcp, high], rate: [16Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], connections: [1040000, gcp-firewall, high], price: [0.268 USD/h, gcp-price, medium]}
  gcp/n2-standard-2: {cores: [2, gcp, high], memory: [8GiB, gcp, high], rate: [10Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], connections: [260000, gcp-firewall, high], price: [0.0971 USD/h, gcp-price, medium]}
  gcp/n2-standard-4: {cores: [4, gcp, high], memory: [16GiB, gcp, high], rate: [10Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], connections: [520000, gcp-firewall, high], price: [0.1942 USD/h, gcp-price, medium]}
  gcp/n2-standard-8: {cores: [8, gcp, high], memory: [32GiB, gcp, high], rate: [16Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], connections: [1040000, gcp-firewall, high], price: [0.3885 USD/h, gcp-price, medium]}
  gcp/n4-standard-2: {cores: [2, gcp, high], memory: [8GiB, gcp, high], rate: [10Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], connections: [260000, gcp-firewall, high], price: [0.0907 USD/h, gcp-n4, low]}
  gcp/n4-standard-4: {cores: [4, gcp, high], memory: [16GiB, gcp, high], rate: [10Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], connections: [520000, gcp-firewall, high], price: [0.1814 USD/h, gcp-n4, low]}
  gcp/n4-standard-8: {cores: [8, gcp, high], memory: [32GiB, gcp, high], rate: [16Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], connections: [1040000, gcp-firewall, high], price: [0.3628 USD/h, gcp-n4, low]}
  azure/D2s_v5: {cores: [2, azure, high], memory: [8GiB, azure, high], rate: [12500Mbit, azure, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], netvsc, high], price: [0.096 USD/h, azure-price, medium]}
  azure/D4s_v5: {cores: [4, azure, high], memory: [16GiB, azure, high], rate: [12500Mbit, azure, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], netvsc, high], price: [0.192 USD/h, azure-price, medium]}
  azure/D8s_v5: {cores: [8, azure, high], memory: [32GiB, azure, high], rate: [12500Mbit, azure, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], netvsc, high], price: [0.384 USD/h, azure-price, medium]}
  azure/D4s_v6: {cores: [4, azure, high], memory: [16GiB, azure, high], rate: [12500Mbit, azure, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], netvsc, high], price: [0.202 USD/h, azure-2026, medium]}
  azure/D8s_v6: {cores: [8, azure, high], memory: [32GiB, azure, high], rate: [12500Mbit, azure, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], netvsc, high], price: [0.403 USD/h, azure-2026, medium]}
  azure/D16s_v6: {cores: [16, azure, high], memory: [64GiB, azure, high], rate: [12500Mbit, azure, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], netvsc, high], price: [0.806 USD/h, azure-2026, medium]}
  hetzner/cx22: {cores: [2, hetzner, high], memory: [4GiB, hetzner, high], rate: [400Mbit, hetzner-nic, low], price: [3.79 EUR/month, hetzner-2024, medium], superseded_by: [hetzner/cx23, hetzner-names, low]}
  hetzner/cx32: {cores: [4, hetzner, high], memory: [8GiB, hetzner, high], rate: [400Mbit, hetzner-nic, low], price: [6.80 EUR/month, hetzner-2024, medium], superseded_by: [hetzner/cx33, hetzner-names, low]}
  hetzner/cx42: {cores: [8, hetzner, high], memory: [16GiB, hetzner, high], rate: [400Mbit, hetzner-nic, low], price: [16.40 EUR/month, hetzner-2024, medium], superseded_by: [hetzner/cx43, hetzner-names, low]}
  hetzner/cx23: {cores: [2, hetzner, high], memory: [4GiB, hetzner, high], rate: [400Mbit, hetzner-nic, low], price: [5.49 EUR/month, hetzner-price, medium]}
  hetzner/cx33: {cores: [4, hetzner, high], memory: [8GiB, hetzner, high], rate: [400Mbit, hetzner-nic, low], price: [8.49 EUR/month, hetzner-price, medium]}
  hetzner/cx43: {cores: [8, hetzner, high], memory: [16GiB, hetzner, high], rate: [400Mbit, hetzner-nic, low], price: [15.99 EUR/month, hetzner-price, medium]}
  hetzner/cpx32: {cores: [4, hetzner, high], memory: [8GiB, hetzner, high], rate: [400Mbit, hetzner-nic, low], price: [35.49 EUR/month, hetzner-price, medium]}
  hetzner/cpx42: {cores: [8, hetzner, high], memory: [16GiB, hetzner, high], rate: [400Mbit, hetzner-nic, low], price: [69.49 EUR/month, hetzner-price, medium]}
  hetzner/ccx13: {cores: [2, hetzner, high], memory: [8GiB, hetzner, high], rate: [400Mbit, hetzner-nic, low], price: [42.99 EUR/month, hetzner-price, medium]}
  hetzner/ccx23: {cores: [4, hetzner, high], memory: [16GiB, hetzner, high], rate: [400Mbit, hetzner-nic, low], price: [85.99 EUR/month, hetzner-price, medium]}
  digitalocean/s-1vcpu-1gb: {cores: [1, do, high], memory: [1GiB, do, high], rate: [2Gbit, do, high], price: [6 USD/month, do-price, medium]}
  digitalocean/s-1vcpu-2gb: {cores: [1, do, high], memory: [2GiB, do, high], rate: [2Gbit, do, high], price: [12 USD/month, do-price, medium]}
  digitalocean/s-2vcpu-2gb: {cores: [2, do, high], memory: [2GiB, do, high], rate: [2Gbit, do, high], price: [18 USD/month, do-price, medium]}
  digitalocean/s-2vcpu-4gb: {cores: [2, do, high], memory: [4GiB, do, high], rate: [2Gbit, do, high], price: [24 USD/month, do-price, medium]}
  digitalocean/s-4vcpu-8gb: {cores: [4, do, high], memory: [8GiB, do, high], rate: [2Gbit, do, high], price: [48 USD/month, do-price, medium]}
  digitalocean/g-2vcpu-8gb: {cores: [2, do, high], memory: [8GiB, do, high], rate: [2Gbit, do, high], price: [63 USD/month, do-price, medium]}
  digitalocean/g-8vcpu-32gb: {cores: [8, do, high], memory: [32GiB, do, high], rate: [2Gbit, do, high], price: [252 USD/month, do-price, medium]}
  digitalocean/g-16vcpu-64gb: {cores: [16, do, high], memory: [64GiB, do, high], rate: [2Gbit, do, high], price: [504 USD/month, do-price, medium]}
  ovh/d2-2: {cores: [1, ovh, high], memory: [2GiB, ovh, high], rate: [100Mbit, ovh, medium], price: [5.49 EUR/month, ovh-price, medium]}
  ovh/d2-4: {cores: [2, ovh, high], memory: [4GiB, ovh, high], rate: [250Mbit, ovh, medium], price: [11.00 EUR/month, ovh-price, medium]}
  ovh/d2-8: {cores: [4, ovh, high], memory: [8GiB, ovh, high], rate: [500Mbit, ovh, medium], price: [19.80 EUR/month, ovh-price, medium]}
  ovh/c3-4: {cores: [2, ovh, high], memory: [4GiB, ovh, high], rate: [250Mbit, ovh, medium], price: [0.04 EUR/h, ovh-price, low]}
  ovh/c3-8: {cores: [4, ovh, high], memory: [8GiB, ovh, high], rate: [500Mbit, ovh, medium], price: [0.08 EUR/h, ovh-price, low]}
  ovh/c3-16: {cores: [8, ovh, high], memory: [16GiB, ovh, high], rate: [1000Mbit, ovh, medium], price: [0.17 EUR/h, ovh-price, low]}
  ovh/c3-32: {cores: [16, ovh, high], memory: [32GiB, ovh, high], rate: [2000Mbit, ovh, medium], price: [0.33 EUR/h, ovh-price, low]}
  ovh/b3-8: {cores: [2, ovh, high], memory: [8GiB, ovh, high], rate: [500Mbit, ovh, medium]}
  ovh/b3-16: {cores: [4, ovh, high], memory: [16GiB, ovh, high], rate: [1000Mbit, ovh, medium]}
  ovh/b3-32: {cores: [8, ovh, high], memory: [32GiB, ovh, high], rate: [2000Mbit, ovh, medium]}
  server/1g: {cores: [8, usual, low], rate: [1Gbit, usual, low]}
  server/10g: {cores: [16, usual, low], rate: [10Gbit, usual, low]}
  server/25g: {cores: [32, usual, low], rate: [25Gbit, usual, low]}
  server/100g: {cores: [64, usual, low], rate: [100Gbit, usual, low]}
  board/raspberry-pi: {cores: [4, board, high], cpu_model: [cortex-a72, board, high], rate: [1Gbit, board, high]}
  board/raspberry-pi-5: {cores: [4, board, high], cpu_model: [cortex-a76, board, high], rate: [1Gbit, board, high]}
