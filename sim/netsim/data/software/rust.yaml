description: a Rust program
image.startup_cpu:
  formula: "'50ms' if is_imported else none"
  source: assumed for an imported service (low confidence)
