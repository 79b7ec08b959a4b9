description: Daphne
extends: [python-server]
commands: [daphne]
measured_on: Daphne 4.2.3
image.startup_cpu: {value: 1s, source: "measured with a minimal application"}
image.shutdown_time: {value: 0s, source: "measured: requests in progress are cut off"}
