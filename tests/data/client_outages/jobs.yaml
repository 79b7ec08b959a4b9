# Measured with Valkey 9.1.0 and RabbitMQ 4.2.5 in network namespaces on one Linux host, at least three
# trials each. The presets name the workers' versions. A row sets when the worker took its jobs and
# when the other worker started, as the median of its trials, because the sweeps follow from that.
title: Job queues
situations:
  worker_silent: &worker
    description: A worker with two slots dies while it holds jobs, and another worker is idle
    scenario:
      netsim: 1
      duration: 90s
      nodes: {node: {role: manager, cores: 4}}
      queues: {jobs: {at: broker}}
      services:
        broker: {software: redis}
        web: {ports: ["80:80"], calls: [{publish: jobs}]}
        worker: {consume: jobs, work: {io_wait: 10h}}
      load:
        jobs: {from: outside, to: "web:80", rate: 10/s}
      operations: [{at: 50s, scale: {worker: 2}}]
    fault_at: 60s
    script: [{after: 0s, do: silence, task: worker.1}]
  worker_killed:
    <<: *worker
    script: [{after: 0s, do: kill, task: worker.1}]
  broker_silent:
    description: The broker goes silent under an idle worker, and is replaced after 15 s
    scenario:
      netsim: 1
      duration: 60s
      nodes: {node: {role: manager, cores: 4}}
      queues: {jobs: {at: broker}}
      services:
        broker: {software: redis, endpoint_mode: dnsrr}
        web: {ports: ["80:80"], calls: [{publish: jobs, timeout: 200ms, connection: new}]}
        worker: {consume: jobs}
      load: {jobs: {from: outside, to: "web:80", rate: {constant: 2/s}}}
      operations: [{at: 25s, scale: {broker: 2}}]
    fault_at: 10s
    script: [{after: 0s, do: silence, task: broker.1}, {after: 0s, do: withdraw, task: broker.1}]
rows:
  - {id: broker/silent/bull, situation: broker_silent, metric: first_job, measured: [953.6, 959.8, 960.6],
     set: {services.worker.software: bullmq, duration: 1120s}}
  - {id: broker/silent/celery_default, situation: broker_silent, metric: first_job, longer_than: 1100,
     set: {services.worker.software: celery, duration: 1120s}}
  - {id: broker/silent/celery_keepalive, situation: broker_silent, metric: first_job, longer_than: 1100,
     set: {services.worker.software: celery, duration: 1120s}}
  - {id: broker/silent/celery_socket5, situation: broker_silent, metric: first_job, measured: [52.5, 52.5, 52.5], miss: 'Celery needed ten times its socket timeout, and lost the first job in two of three trials.',
     set: {services.worker.software: celery, services.worker.software_options: {socket_timeout: 5}}}
  - {id: broker/silent/dramatiq, situation: broker_silent, metric: first_job, measured: [16.3, 17.5, 17.9],
     set: {services.worker.software: dramatiq}}
  - {id: broker/silent/rq, situation: broker_silent, metric: first_job, measured: [23.7, 26.8, 39.9],
     set: {services.worker.software: rq}}
  - {id: jobs/dead/bull_5s, situation: worker_silent, metric: redelivery, measured: [7.5, 9.6, 12.5],
     set: {services.worker.software: bullmq, services.worker.software_options: {concurrency: 2, lockDuration: 5000, stalledInterval: 5000}, load.jobs.start: 42s, load.jobs.rate: {constant: [[42s, 40/s], [43s, 0/s]]}, 'operations[0].at': 47s}}
  - {id: jobs/dead/bull_default, situation: worker_silent, metric: redelivery, measured: [41.3, 45.65, 50.2],
     set: {services.worker.software: bullmq, services.worker.software_options: {concurrency: 2}, load.jobs.start: 34s, load.jobs.rate: {constant: [[34s, 40/s], [35s, 0/s]]}, 'operations[0].at': 45s}}
  - {id: jobs/dead/celery_redis_default, situation: worker_silent, metric: redelivery, measured: [3610.2, 3612.3, 3621.2],
     set: {services.worker.software: celery, services.worker.software_options: {concurrency: 2}, load.jobs.start: 50s, load.jobs.rate: {constant: [[50s, 40/s], [51s, 0/s]]}, 'operations[0].at': 56s}}
  - {id: jobs/dead/celery_redis_vt20, situation: worker_silent, metric: redelivery, measured: [76.1, 76.7, 80.8], miss: "The sweep comes 100 s after the other worker started. Its measured start seems to be about 10 s late.",
     set: {services.worker.software: celery, services.worker.software_options: {concurrency: 2, visibility_timeout: 20}, load.jobs.start: 36s, load.jobs.rate: {constant: [[36s, 40/s], [37s, 0/s]]}, 'operations[0].at': 48s}}
  - {id: jobs/dead/celery_redis_vt20_late, situation: worker_silent, metric: redelivery, measured: [77.9, 81.7, 91.2],
     set: {services.worker.software: celery, services.worker.software_options: {concurrency: 2, acks_late: true, visibility_timeout: 20}, load.jobs.start: 34s, load.jobs.rate: {constant: [[34s, 40/s], [35s, 0/s]]}, 'operations[0].at': 50s}}
  - {id: jobs/dead/celery_redis_vt20_thr1, situation: worker_silent, metric: redelivery, measured: [3.7, 6.0, 6.1],
     set: {services.worker.software: celery, services.worker.software_options: {concurrency: 2, acks_late: true, visibility_timeout: 20, unacked_restore_throttle: 1}, load.jobs.start: 39s, load.jobs.rate: {constant: [[39s, 40/s], [40s, 0/s]]}, 'operations[0].at': 46s}}
  - {id: jobs/dead/dramatiq_redis, situation: worker_silent, metric: redelivery, measured: [129.4, 583.2, 901.7],
     set: {services.worker.software: dramatiq, services.worker.software_options: {processes: 1, threads: 2}, load.jobs.start: 50s, load.jobs.rate: {constant: [[50s, 40/s], [51s, 0/s]]}, 'operations[0].at': 55s}}
  - {id: jobs/dead/dramatiq_redis_busy, situation: worker_silent, metric: redelivery, measured: [84.8, 178.1, 198.9],
     set: {services.worker.software: dramatiq, services.worker.software_options: {processes: 1, threads: 2}, load.jobs.start: 40s, 'operations[0].at': 50s}}
  - {id: jobs/dead/dramatiq_redis_chance, situation: worker_silent, metric: redelivery, measured: [59.2, 60.2, 60.8],
     set: {services.worker.software: dramatiq, services.worker.software_options: {processes: 1, threads: 2, maintenance_chance: 1000000}, load.jobs.start: 42s, load.jobs.rate: {constant: [[42s, 40/s], [43s, 0/s]]}, 'operations[0].at': 45s}}
  - {id: jobs/dead/rq_default, situation: worker_silent, metric: redelivery, measured: [798.8, 808.0, 808.6], miss: The job is counted as lost. When RQ marks it as failed is not simulated.,
     set: {services.worker.software: rq, load.jobs.start: 44s, load.jobs.rate: {constant: [[44s, 40/s], [45s, 0/s]]}, 'operations[0].at': 50s}}
  - {id: jobs/dead/rq_retry, situation: worker_silent, metric: redelivery, measured: [793.8, 809.8, 814.0],
     set: {services.worker.software: rq, services.worker.software_options: {retry: 1}, load.jobs.start: 43s, load.jobs.rate: {constant: [[43s, 40/s], [44s, 0/s]]}, 'operations[0].at': 50s}}
  - {id: jobs/dead/rq_retry_m30_ttl45, situation: worker_silent, metric: redelivery, measured: [76.2, 79.4, 83.8], miss: "The sweeps are 30 s apart, and the simulated ones have a different phase.",
     set: {services.worker.software: rq, services.worker.software_options: {retry: 1, maintenance_interval: 30, worker_ttl: 45}, load.jobs.start: 10s, load.jobs.rate: {constant: [[10s, 40/s], [11s, 0/s]]}, 'operations[0].at': 32s}}
  - {id: jobs/kill/celery_amqp_default, situation: worker_killed, metric: redelivery, measured: [0.0, 0.1, 0.2],
     set: {services.worker.software: celery, services.worker.software_options: {concurrency: 2}, services.broker.software: rabbitmq, load.jobs.start: 42s, load.jobs.rate: {constant: [[42s, 40/s], [43s, 0/s]]}, 'operations[0].at': 47s}}
  - {id: jobs/kill/dramatiq_amqp, situation: worker_killed, metric: redelivery, measured: [0.0, 0.0, 0.3],
     set: {services.worker.software: dramatiq, services.worker.software_options: {processes: 1, threads: 2}, services.broker.software: rabbitmq, load.jobs.start: 46s, load.jobs.rate: {constant: [[46s, 40/s], [47s, 0/s]]}, 'operations[0].at': 48s}}
  - {id: jobs/silent/celery_amqp_default, situation: worker_silent, metric: redelivery, measured: [133.0, 156.3, 156.7], miss: "The measured connections were young, which put the broker's checks late. The simulated ones have any age, and give 90 to 180 s.",
     set: {services.worker.software: celery, services.worker.software_options: {concurrency: 2}, services.broker.software: rabbitmq, load.jobs.start: 36s, load.jobs.rate: {constant: [[36s, 40/s], [37s, 0/s]]}, 'operations[0].at': 40s}}
  - {id: jobs/silent/celery_amqp_hb10, situation: worker_silent, metric: redelivery, measured: [18.7, 20.1, 24.8],
     set: {services.worker.software: celery, services.worker.software_options: {concurrency: 2, acks_late: true, broker_heartbeat: 10}, services.broker.software: rabbitmq, load.jobs.start: 31s, load.jobs.rate: {constant: [[31s, 40/s], [32s, 0/s]]}, 'operations[0].at': 35s}}
  - {id: jobs/silent/dramatiq_amqp, situation: worker_silent, metric: redelivery, measured: [139.4, 144.5, 155.3],
     set: {services.worker.software: dramatiq, services.worker.software_options: {processes: 1, threads: 2}, services.broker.software: rabbitmq, load.jobs.start: 25s, load.jobs.rate: {constant: [[25s, 40/s], [26s, 0/s]]}, 'operations[0].at': 28s}}
