# A host's transmit queue. The confidence levels are defined in tcp.yaml.
fq_codel_queues: {value: 1024, unit: count, source: "the flows parameter of tc-fq_codel(8): the number of hash buckets", confidence: high}
nic_ring_skbs: {value: 2, unit: count, source: "byte queue limits let the NIC hold the skb that it is sending and the next one (lib/dynamic_queue_limits.c)", confidence: low}
fq_codel_limit_skbs: {value: 10240, unit: count, source: "the limit parameter of tc-fq_codel(8)", confidence: high}
pfifo_fast_limit_skbs: {value: 1000, unit: count, source: "the txqueuelen of an Ethernet device: DEFAULT_TX_QUEUE_LEN in include/net/pkt_sched.h", confidence: high}
fq_codel_limit_bytes: {value: 33554432, unit: B, source: "the memory_limit parameter of tc-fq_codel(8)", confidence: high}
