base: stock
stages:
  core.wake: {fixed: 17050.0, unit: ns, source: netsim calibrate}
  irq.moderation: {fixed: 6200.0, unit: ns, source: netsim calibrate}
