# An invoicing API whose Celery workers render documents and send them through a mail provider.
netsim: 1
name: jobs
duration: 30s
nodes:
  node: {count: 3, role: manager, cores: 4, memory: 8GiB}
external:
  mail: {rtt: 30ms, response_time: {lognormal: {mean: 200ms, cv: 0.5}}}
queues:
  invoices: {at: broker, size: 200}
services:
  api:
    software: php-fpm
    software_options: {max_children: 16, process_control_timeout: 10}
    replicas: 3
    ports: ["443:9000"]
    work: {cpu: {lognormal: {mean: 20ms, cv: 0.5}}, io_wait: {lognormal: {mean: 70ms, cv: 0.5}}}
    calls: [{publish: invoices}]
  broker: {software: rabbitmq, work: {cpu: 2ms}}
  sender:
    software: celery
    software_options: {concurrency: 8}
    replicas: 3
    consume: invoices
    work: {cpu: {lognormal: {mean: 90ms, cv: 0.5}}}
    calls: [{to: mail, connection: {pool: 16}, timeout: 3s}]
load:
  customers: {from: outside, to: "api:443", rate: 40/s, response_size: 1kB, timeout: 3s}
thresholds: [customers.latency.p99 < 500ms, customers.errors < 0.5%]
