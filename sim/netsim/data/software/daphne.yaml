description: Daphne
extends: [python-server]
commands: [daphne]
measured_on: Daphne 4.2.3
image.shutdown_time: {value: 0s, source: "measured: requests in progress are cut off"}
