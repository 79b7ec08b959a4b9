# A server tuned for latency: no interrupt moderation, no idle state deeper than C1, and the
# performance governor. Only the idle delays differ from stock. The per-packet work is the same.
name: tuned
description: A server without interrupt moderation and without deep idle states
base: stock
stages:
  irq.moderation: {fixed: 1000, unit: ns, source: "rx-usecs 0: interrupt delivery and hard interrupt, 0.5-1.2 us", confidence: low}
  core.wake: {fixed: 2000, unit: ns, source: "wake-up on another core 2-5 us, exit from C1 about 2 us", confidence: low}
