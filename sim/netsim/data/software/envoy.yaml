description: Envoy, without its configuration
extends: [proxy]
images: [envoy, envoy-*]
measured_on: Envoy 1.40.2
work.on_disconnect:
  value: cancel
  source: "assumed (high confidence): a downstream reset also resets the upstream request"
image.shutdown_time: {value: 0s, source: "measured: SIGTERM cuts all requests at once"}
ignored: ['-[cl]|config-path|service-\w+|component-log-level']
