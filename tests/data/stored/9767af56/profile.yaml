base: stock
stages:
  core.wake: {fixed: 13920.0, unit: ns, source: netsim calibrate}
  irq.moderation: {fixed: 5060.0, unit: ns, source: netsim calibrate}
