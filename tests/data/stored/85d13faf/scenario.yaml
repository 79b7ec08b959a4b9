netsim: 1
extends: base.yaml
services:
  web:
    image: null
    work: {cpu: 100ms}
thresholds: [users.errors < 5%]
