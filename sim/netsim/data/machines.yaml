# Instance types for the `machine` key of a node group.
#
# Each property is [value, key in `sources`, confidence]:
#   cores             vCPUs. On most cloud instances, a vCPU is one of the two threads of a core.
#   cpu_model         The CPU generation in generations.yaml.
#   memory            Total memory.
#   rate              The line rate of the NIC in each direction.
#   baseline, credit  The sustained bandwidth, and the data that can be sent at line rate first.
#   offloads          The NIC's offloads, if they differ from the default.
#   price             The on-demand Linux price in US dollars, in the region that the source names.
#
# None of these clouds publishes a packet rate limit. Set nic.pps from your own measurement.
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
  board: "Raspberry Pi 4 and 5, product briefs: four cores, Gigabit Ethernet"
  usual: "Typical configuration of such servers"
machines:
  aws/t3.micro: {cores: [2, aws, high], memory: [1GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [64Mbit, aws, high], credit: [185GB, assumed, low], price: [0.0104/h, aws-price, medium]}
  aws/t3.small: {cores: [2, aws, high], memory: [2GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [128Mbit, aws, high], credit: [183GB, assumed, low], price: [0.0208/h, aws-price, medium]}
  aws/t3.medium: {cores: [2, aws, high], memory: [4GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [256Mbit, aws, high], credit: [178GB, assumed, low], price: [0.0416/h, aws-price, medium]}
  aws/t3.large: {cores: [2, aws, high], memory: [8GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [512Mbit, aws, high], credit: [168GB, assumed, low], price: [0.0832/h, aws-price, medium]}
  aws/t3.xlarge: {cores: [4, aws, high], memory: [16GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [1024Mbit, aws, high], credit: [149GB, assumed, low], price: [0.1664/h, aws-price, medium]}
  aws/t3.2xlarge: {cores: [8, aws, high], memory: [32GiB, aws, high], rate: [5Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [2048Mbit, aws, high], credit: [111GB, assumed, low], price: [0.3328/h, aws-price, medium]}
  aws/c5.large: {cores: [2, aws, high], memory: [4GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [750Mbit, aws, high], credit: [394GB, uta, low], price: [0.085/h, aws-price, medium]}
  aws/c5.xlarge: {cores: [4, aws, high], memory: [8GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [1250Mbit, aws, high], credit: [656GB, uta, medium], price: [0.17/h, aws-price, medium]}
  aws/c5.2xlarge: {cores: [8, aws, high], memory: [16GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [2500Mbit, aws, high], credit: [1310GB, uta, low], price: [0.34/h, aws-price, medium]}
  aws/c5.4xlarge: {cores: [16, aws, high], memory: [32GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [5Gbit, aws, high], credit: [2620GB, uta, low], price: [0.68/h, aws-price, medium]}
  aws/m5.large: {cores: [2, aws, high], memory: [8GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [750Mbit, aws, high], credit: [394GB, uta, low], price: [0.096/h, aws-price, medium]}
  aws/m5.xlarge: {cores: [4, aws, high], memory: [16GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [1250Mbit, aws, high], credit: [656GB, uta, low], price: [0.192/h, aws-price, medium]}
  aws/m5.2xlarge: {cores: [8, aws, high], memory: [32GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [2500Mbit, aws, high], credit: [1310GB, uta, low], price: [0.384/h, aws-price, medium]}
  aws/m5.4xlarge: {cores: [16, aws, high], memory: [64GiB, aws, high], rate: [10Gbit, aws, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], ena, high], baseline: [5Gbit, aws, high], credit: [2620GB, uta, low], price: [0.768/h, aws-price, medium]}
  gcp/e2-standard-2: {cores: [2, gcp, high], memory: [8GiB, gcp, high], rate: [4Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], price: [0.067/h, gcp-price, medium]}
  gcp/e2-standard-4: {cores: [4, gcp, high], memory: [16GiB, gcp, high], rate: [8Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], price: [0.134/h, gcp-price, medium]}
  gcp/e2-standard-8: {cores: [8, gcp, high], memory: [32GiB, gcp, high], rate: [16Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], price: [0.268/h, gcp-price, medium]}
  gcp/n2-standard-2: {cores: [2, gcp, high], memory: [8GiB, gcp, high], rate: [10Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], price: [0.0971/h, gcp-price, medium]}
  gcp/n2-standard-4: {cores: [4, gcp, high], memory: [16GiB, gcp, high], rate: [10Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], price: [0.1942/h, gcp-price, medium]}
  gcp/n2-standard-8: {cores: [8, gcp, high], memory: [32GiB, gcp, high], rate: [16Gbit, gcp, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], gve, high], price: [0.3885/h, gcp-price, medium]}
  azure/D2s_v5: {cores: [2, azure, high], memory: [8GiB, azure, high], rate: [12500Mbit, azure, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], netvsc, high], price: [0.096/h, azure-price, medium]}
  azure/D4s_v5: {cores: [4, azure, high], memory: [16GiB, azure, high], rate: [12500Mbit, azure, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], netvsc, high], price: [0.192/h, azure-price, medium]}
  azure/D8s_v5: {cores: [8, azure, high], memory: [32GiB, azure, high], rate: [12500Mbit, azure, high], offloads: [[tso, gso, gro, rx-checksum, tx-checksum], netvsc, high], price: [0.384/h, azure-price, medium]}
  server/1g: {cores: [8, usual, low], rate: [1Gbit, usual, low]}
  server/10g: {cores: [16, usual, low], rate: [10Gbit, usual, low]}
  server/25g: {cores: [32, usual, low], rate: [25Gbit, usual, low]}
  server/100g: {cores: [64, usual, low], rate: [100Gbit, usual, low]}
  board/raspberry-pi: {cores: [4, board, high], cpu_model: [cortex-a72, board, high], rate: [1Gbit, board, high]}
  board/raspberry-pi-5: {cores: [4, board, high], cpu_model: [cortex-a76, board, high], rate: [1Gbit, board, high]}
