# The memory charged for a queued datagram (skb->truesize). Confidence levels: see tcp.yaml.
skb_bytes: {value: 256, unit: B, source: "SKB_DATA_ALIGN(sizeof(struct sk_buff)) of a 64-bit kernel, include/linux/skbuff.h", confidence: high}
shared_info_bytes: {value: 320, unit: B, source: "SKB_DATA_ALIGN(sizeof(struct skb_shared_info)) of a 64-bit kernel, include/linux/skbuff.h", confidence: high}
overhead_bytes: {value: 59, unit: B, source: "__ip_append_data in net/ipv4/ip_output.c: UDP header 8, IPv4 header 20, link header 16, alignment 15", confidence: high}
min_allocation_bytes: {value: 512, unit: B, source: "the smallest kmalloc size that holds the shared info and headers; since Linux 6.3, small heads have a dedicated cache (576 B measured)", confidence: medium}
nic_buffer_bytes: {value: 2048, unit: B, source: "most drivers use half a page per ring buffer at an MTU of 1500, regardless of packet size (build_skb in igb, ixgbe, i40e and ice)", confidence: medium}
nic_max_frame_bytes: {value: 1536, unit: B, source: "the largest frame that fits in half a page with headroom and shared info; larger frames are rounded up to a power of two", confidence: medium}
