description: memcached
extends: [cache]
images: [memcached]
work.backlog:
  value: 1024
  source: >-
    documented: -b, https://manpages.debian.org/bookworm/memcached/memcached.1.en.html
image.startup_cpu:
  formula: "'50ms' if is_imported else none"
  source: assumed for an imported service (low confidence)
image.shutdown_time: {value: 800ms, source: measured as PID 1}
