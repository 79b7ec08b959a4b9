# What the user documentation of this release showed: its options, Python names and code blocks.
options:
  run: --set --add --load --nodes --managers --zones --label --cpu --ignore-limits --threshold --zero-downtime --n-plus --zone-down
    --spine-down --accept --effort --failure-matrix --no-failure-matrix --event --baseline --runs --seed --jobs --no-cache
    --dask --precision --max-time -o --out --summary --sarif --export --format -v --verbose -q --quiet
  check: --set --add --load --nodes --managers --zones --label --cpu -o --out --format -v --verbose -q --quiet
  sweep: --fail-on --fail-fast --set --add --load --nodes --managers --zones --label --cpu --runs --seed --jobs --dask --no-cache
    --sensitivity --metric --samples -o --out --parquet --summary --format -v --verbose -q --quiet
  fix: --threshold --zero-downtime --n-plus --zone-down --spine-down --accept --set --add --load --nodes --managers --zones
    --label --cpu --seed --jobs --no-cache --dask --patch --write --format -v --verbose -q --quiet
  plan: --min-nodes --cheapest --catalog --margin --growth --months --start --threshold --zero-downtime --n-plus --zone-down
    --spine-down --accept --set --add --load --nodes --managers --zones --label --cpu --seed --jobs --no-cache --dask -o --out
    --format -v --verbose -q --quiet
  import: --nodes --managers --zones --label --load --cpu --env-file --live --host --duration --prometheus --requests --log-format
    --traces -o --out --format -v --verbose -q --quiet
  record: --host --duration --prometheus --requests --log-format -o --out --hide-names -q --quiet
  verify: --against --tolerance --set --add --load --nodes --managers --zones --label --cpu --runs --seed --jobs --no-cache
    -o --out --format -v --verbose -q --quiet
  calibrate: --overlay --softirq -o --out --format
  init: -o --out --large -q --quiet
  explain: -o --out
  compare: --try --fail-on --like --effort --set --add --load --nodes --managers --zones --label --cpu --runs --seed --jobs
    --no-cache -o --out --summary --format -v --verbose -q --quiet
  trace: --set --add --load --nodes --managers --zones --label --cpu -o --out --format -v --verbose
  serve: --port
  report: -o --out --open -q --quiet
  schema: --result --sweep -o --out
  warmup: -q --quiet
names:
- netsim.load
- netsim.check
- netsim.trace
- netsim.run
- netsim.load_result
- netsim.fix
- netsim.plan
- netsim.sweep
- netsim.compare
- netsim.compare_options
- netsim.import_stack
- netsim.Simulation
- netsim.api.simulation.views.WorkloadView
- netsim.api.simulation.views.LatencyHistogram
- netsim.api.simulation.views.ServiceView
- netsim.api.simulation.views.QueueView
- netsim.api.simulation.views.RunningTask
- netsim.api.simulation.simulation.Response
- netsim.Execution
- netsim.Stopping
- netsim.SearchOptions
- netsim.Sensitivity
- netsim.ProgressCallbacks
- netsim.Overrides
- netsim.Scenario
- netsim.Result
- netsim.CheckReport
- netsim.Trace
- netsim.Fix
- netsim.Plan
- netsim.Sweep
- netsim.Comparison
- netsim.OptionComparison
- netsim.network.devices.counters
- netsim.network.devices.Host
- netsim.network.devices.Cpu
- netsim.network.devices.Nic
- netsim.network.devices.Bridge
- netsim.network.devices.VxlanTunnel
- netsim.network.devices.IpsecTunnel
- netsim.network.devices.VpnTunnel
- netsim.network.devices.Nat
- netsim.network.devices.Ipvs
- netsim.network.devices.Switch
- netsim.network.devices.counters.LinkCounters
- netsim.NetsimError
- netsim.ScenarioError
- netsim.Problem
- netsim.ModelError
- netsim.UnreachableError
- netsim.EngineError
- netsim.ResultError
- netsim.MissingExtraError
- netsim.network.plugins.Driver
- netsim.network.plugins.DriverProblem
- netsim.network.plugins.Device
- netsim.network.plugins.Tunnel
- netsim.testing.DriverContract
- netsim.testing.installed
- netsim.testing.SchedulerHarness
pages:
  README.md:
  - language: sh
    text: |
      python3 -m venv .venv && .venv/bin/pip install -q --no-compile . && .venv/bin/netsim run scenarios/quickstart.yaml --out out/quickstart
  - language: sh
    text: |
      python3 -m venv .venv && .venv/bin/pip install -q '.[test]' && .venv/bin/python -m pytest
  - language: bash
    text: |
      netsim import docker-stack.yml --nodes 3x4 --load 120/s -o swarm.yaml
  - language: bash
    text: |
      netsim plan swarm.yaml --load 3x -o out/plan               # What do we change, and buy?
      netsim fix swarm.yaml --zero-downtime --accept db --write  # Make updates lossless.
      netsim run swarm.yaml --zero-downtime --accept db --effort verdict  # Check that in CI.
  - language: bash
    text: |
      netsim sweep sweep.yaml --summary sweep.md -o out/sweep
  - language: python
    text: |
      import netsim

      sim = netsim.Simulation("scenarios/quickstart.yaml", seed=1)


      def chaos(env):
          yield env.timeout(5 - env.now)
          sim.crash("worker-3")
          yield sim.node_down("worker-3")
          print(
              f"{env.now:.1f} s: worker-3 is Down, {sim.workloads['users'].failed} requests have failed"
          )
          print(f"worker-1 has sent {sim.hosts['worker-1'].vxlan.tx_packets} VXLAN packets")
          sim.scale("api", 10)


      sim.env.process(chaos(sim.env))
      result = sim.run()
  accuracy.md:
  - language: sh
    text: |
      python -m validation.kernel_lab score fabric silent
  applications.md:
  - language: yaml
    file_name: node.yaml
    text: |
      netsim: 1
      duration: 10s
      nodes: {box: {role: manager, cores: 8}}
      services:
        web: {ports: ["80:80"], work: {cpu: 10ms, threads: 1}}
      load:
        users: {from: outside, to: "web:80", rate: 60/s}
  - language: sh
    text: |
      netsim run node.yaml --no-failure-matrix
  - language: yaml
    file_name: needs.yaml
    text: |
      netsim: 1
      duration: 150s
      runs: 3
      nodes: {box: {role: manager}}
      services:
        web:
          ports: ["80:8000"]
          image: {needs: [db], if_unavailable: exit}  # Or wait, with an optional max_wait
          restart_policy: {max_attempts: 3}
        db: {healthcheck: {interval: 30s}}
      load:
        users: {from: outside, to: "web:80", rate: 5/s, timeout: 2s}
      faults: [{at: 5s, crash: box, for: 10s}]
  - directive: 'exit: 99'
    language: sh
    text: |
      netsim run needs.yaml --effort verdict
  - language: yaml
    file_name: grpc.yaml
    text: |
      netsim: 1
      duration: 10s
      runs: 2
      nodes: {manager: {role: manager}, worker: {count: 3}}
      services:
        gateway: {placement: {constraints: [node.role == manager]}}
        api:
          replicas: 3
          placement: {constraints: [node.role == worker]}
          work: {cpu: 1ms, io_wait: 20ms}
      load:
        calls: {from: gateway, to: api, rate: 30/s, timeout: 1s, client: grpcio}
  - language: sh
    text: |
      netsim run grpc.yaml --effort verdict --set load.calls.to=tasks.api \
        --set load.calls.client_options.lb_policy=round_robin
  ci.md:
  - language: sh
    text: |
      netsim run scenarios/quickstart.yaml --load 1.1x --effort verdict -o out --summary summary.md
  failures.md:
  - language: yaml
    file_name: swarm.yaml
    text: |
      netsim: 1
      duration: 40s
      warmup: 2s
      nodes:
        manager: {role: manager, count: 3, cores: 2}
        worker: {count: 3, cores: 4}
      services:
        web:
          replicas: 6
          ports: ["8080:80"]
          placement: {constraints: [node.role == worker]}
          work: {cpu: {lognormal: {mean: 3ms, cv: 1}}, workers: 8}
      load:
        users: {from: outside, to: "web:8080", rate: 100/s, connection: new, timeout: 1s}
  - language: sh
    text: |
      netsim run swarm.yaml --effort verdict --event node=worker-2 --event update=web
  findings/index.md:
  - language: yaml
    file_name: stack.yml
    text: |
      x-netsim: {ignore: [update-downtime]}
      services:
        scheduler:
          image: example/scheduler:1
          x-netsim: {ignore: [single-replica]}
  fix.md:
  - language: yaml
    file_name: docker-stack.yml
    text: |
      services:
        web:
          image: example/shop:1.4
          command: gunicorn shop:app -b :8000 --workers 2 --threads 8
          ports: ["80:8000"]
          healthcheck: {test: "curl -f localhost:8000", interval: 2s, start_period: 10s}
          deploy:
            replicas: 1  # Enough for the launch.
            resources: {limits: {cpus: "0.5"}}
        db:
          image: postgres:17
          volumes: ["data:/var/lib/postgresql/data"]
      volumes: {data: {}}
  - language: yaml
    file_name: shop.yaml
    text: |
      netsim: 1
      stack: docker-stack.yml
      duration: 20s
      nodes: {node: {count: 3, role: manager, cores: 2}}
      services:
        web: {work: {cpu: 20ms}, calls: [{to: db}]}
        db: {work: {cpu: 1ms}}
      load:
        users: {from: outside, to: "web:80", rate: 10/s, connection: new, timeout: 5s}
      thresholds: [users.latency.p95 < 500ms]
  - language: sh
    text: |
      netsim fix shop.yaml --load 3x --zero-downtime --accept db --patch fix.patch
  - language: sh
    text: |
      git apply fix.patch
      netsim run shop.yaml --load 3x --zero-downtime --accept db --effort verdict
  images-and-proxies.md:
  - language: yaml
    file_name: stack.yml
    text: |
      services:
        proxy:
          image: nginx:1.27
          ports: ["80:80"]
          configs: [{source: site, target: /etc/nginx/conf.d/default.conf}]
        blue: {image: example/app}
        green: {image: example/app}
      configs:
        site: {file: ./site.conf}
  - language: nginx
    file_name: site.conf
    text: |
      upstream app {
          hash $cookie_user;
          server blue:8000;
          server green:8000;
      }
      server {
          location / {
              proxy_connect_timeout 2s;
              proxy_pass http://app;
          }
      }
  - language: sh
    text: |
      netsim check stack.yml
  limitations.md:
  - language: sh
    text: |
      netsim compare scenarios/quickstart.yaml scenarios/quickstart.yaml --effort verdict --runs 3 \
        --set services.api.work.cpu.lognormal.mean=33ms
  measurements.md:
  - language: yaml
    file_name: docker-stack.yml
    text: |
      services:
        web: {image: "nginx:1.27", ports: ["80:80"], environment: {BACKEND: "http://shop:8080"}}
        shop: {image: registry.example/shop:4}
  - language: text
    file_name: access.log
    text: |
      1797751855.935 0.024 "GET /cart HTTP/1.1" 200 1024
      1797751856.120 0.009 "GET /item/17 HTTP/1.1" 200 5120
      1797751856.377 0.301 "GET /item/23 HTTP/1.1" 499 0
  - language: sh
    text: |
      netsim import docker-stack.yml -o shop.yaml --requests access.log \
        --log-format 'nginx=$msec $request_time "$request" $status $body_bytes_sent'
  - directive: 'not run: it needs a swarm'
    language: sh
    text: |
      pip install '.[ssh]'
      netsim import --live --duration 10m --requests access.log -o swarm.yaml \
        --host ssh://ops@manager-1 --host ssh://ops@worker-1 --host ssh://ops@worker-2
      netsim run swarm.yaml --load 3x
  - directive: 'not run: it needs recordings of a swarm'
    language: sh
    text: |
      netsim import night noon -o swarm.yaml
      netsim verify swarm.yaml --against friday --tolerance 20%
  - directive: 'not run: it needs traces'
    language: sh
    text: |
      curl 'http://jaeger:16686/api/traces?service=web&limit=5000' > traces.json
      netsim import docker-stack.yml --traces traces.json --load 200/s -o scenario.yaml
  networks.md:
  - language: yaml
    file_name: firewall.yaml
    text: |
      netsim: 1
      duration: 10s
      nodes:
        manager: {role: manager}
        worker: {count: 2}
      networks:
        app: {encrypted: true}
      services:
        web: {replicas: 3, networks: [app]}
        proxy:
          networks: [app]
          ports: [{published: 443, target: 443, mode: host}]
          placement: {constraints: [node.role == manager]}
          calls: [{to: web, connection: new, timeout: 1s}]
      load:
        users: {from: outside, to: "proxy:443", rate: 20/s}
      faults:
        - {at: 0s, block: manager-1, traffic: esp}
  - language: sh
    text: |
      netsim check firewall.yaml
  - language: yaml
    file_name: hosts.yaml
    text: |
      netsim: 1
      nodes:
        box: {count: 2, memory: 8GiB, nic: {mtu: 1454}}
      networks:
        app: {driver: bridge}
        lan: {driver: macvlan, parent: eth0}
      containers:
        game: {node: box-1, count: 50, networks: [app]}
        media: {node: box-1, networks: [app, lan], ports: ["8080:80", "10000-10999:10000-10999/udp"]}
  - directive: 'exit: 2'
    language: sh
    text: |
      netsim trace hosts.yaml box-2 box-1:8080 2>&1
  - directive: 'not run: needs your measurements'
    language: sh
    text: |
      netsim calibrate throughput.json latency.txt --overlay overlay.json --overlay overlay.txt -o profile.yaml
  packet-path.md:
  - language: sh
    text: |
      netsim trace scenarios/networks/drivers.yaml overlay-client overlay-server
  plan.md:
  - language: sh
    text: |
      netsim plan scenarios/capacity/growth.yaml --load 3x -o out/triple
  - directive: 'not run: the example report covers it'
    language: sh
    text: |
      netsim plan scenarios/capacity/growth.yaml --growth 8%/month -o out/growth
  - language: yaml
    file_name: buy.yaml
    text: |
      netsim: 1
      duration: 6s
      warmup: 2s
      nodes:
        manager: {role: manager, count: 3, machine: hetzner/cx23}
        worker: {count: 3, machine: hetzner/cx43}
      services:
        web:
          replicas: 6
          ports: ["8080:80"]
          placement: {constraints: [node.role == worker]}
          resources: {reservations: {memory: 1G}}
          work: {cpu: {exponential: {mean: 70ms}}, workers: 16}
      load:
        users: {from: outside, to: "web:8080", rate: 50/s, connection: {pool: 100}, timeout: 5s}
      thresholds: [users.latency.p95 < 1s]
  - language: sh
    text: |
      netsim plan buy.yaml --min-nodes worker
  - language: yaml
    file_name: offers.yaml
    text: |
      small: {cores: 2, memory: 4GiB, nic: {rate: 1Gbit}, price: 9 EUR/month}
      large: {cores: 8, memory: 16GiB, nic: {rate: 1Gbit}, price: 30 EUR/month}
      discounted: {machine: hetzner/ccx23, price: 70 EUR/month}
  - language: sh
    text: |
      netsim plan buy.yaml --cheapest worker --catalog offers.yaml
  python.md:
  - language: python
    text: |
      import netsim

      scenario = netsim.load("scenarios/quickstart.yaml", {"services.api.replicas": 8, "duration": "8s"})
      result = netsim.run(scenario, runs=3, effort="verdict")
      p99 = result.workload_metrics["users"].latency_s["p99"]
      print(f"{result.status}: p99 is {p99.value:.2f} s ({p99.low:.2f} to {p99.high:.2f})")
      result.save("out")
  - language: python
    text: |
      import netsim

      result = netsim.load_result("out")
      print(result.workloads.T)
      print(result.nodes.head())
      print(result.resources["utilization"].head())  # The busiest resources
      result.figure("latency").write_html("latency.html")  # A Plotly figure

      stages = result.table("latency_breakdown")
      print(stages.pivot(index="stage", columns="percentile", values="time_s"))
  - language: python
    text: |
      import netsim

      sim = netsim.Simulation(netsim.load("scenarios/quickstart.yaml", {"duration": "40s"}), seed=1)


      def chaos(env):
          yield env.timeout(10 - env.now)  # Wait until t = 10 s.
          sim.crash("worker-3")
          yield sim.node_down("worker-3")
          print(f"{env.now:.1f} s: Down after {sim.workloads['users'].failed} failed requests")
          task = yield sim.task_running("api")
          print(f"{env.now:.1f} s: {task.name} runs on {task.node}")


      sim.env.process(chaos(sim.env))
      result = sim.run()
  - language: python
    text: |
      import netsim

      changes = {"faults": [], "duration": "30s", "load.users.rate": "80/s"}
      sim = netsim.Simulation(netsim.load("scenarios/failures/job-queue.yaml", changes))
      jobs, celery = sim.queues["jobs"], sim.services["celery"]


      def autoscale(env):
          while True:
              yield env.timeout(10)
              print(f"{env.now:.0f} s: {jobs.waiting} jobs wait for {celery.replicas} replicas")
              if jobs.oldest_s > 2:
                  sim.scale("celery", celery.replicas + 1)


      sim.env.process(autoscale(sim.env))
      result = sim.run()
  - language: sh
    text: |
      netsim run scenarios/quickstart.yaml --effort verdict --export otlp --export openmetrics -o out
  - directive: 'not run: it needs Prometheus'
    language: sh
    text: |
      promtool tsdb create-blocks-from openmetrics out/metrics.txt data
      prometheus --storage.tsdb.path data --config.file /dev/null
  - language: python
    file_name: weave.py
    text: |
      from netsim.network.plugins import Bridge, Device, OverlayDriver, Veth, VxlanTunnel


      class UserSpaceRouter(Device):
          stages = ("core.wake", "proxy")


      class WeaveDriver(OverlayDriver):
          name = "weave"

          def underlay_devices(self, network):
              return (Veth(), Bridge(), UserSpaceRouter(), VxlanTunnel())


      driver = WeaveDriver()
  - language: python
    file_name: test_weave.py
    text: |
      from netsim.testing import DriverContract
      from weave import driver


      class TestWeave(DriverContract):
          driver = driver
  - language: sh
    text: |
      python -m pytest test_weave.py
  - language: python
    file_name: newest.py
    text: |
      from netsim.network.plugins import dest_at


      def schedule(tables, service, packet):
          dest_id = service.destinations.head
          while dest_id >= 0 and dest_at(tables, dest_id).weight == 0:  # Skip tasks that are stopping.
              dest_id = dest_at(tables, dest_id).next
          return dest_id
  queues-and-stores.md:
  - language: yaml
    file_name: jobs.yaml
    text: |
      netsim: 1
      duration: 60s
      runs: 3
      nodes: {manager: {role: manager}, worker: {count: 2}}
      queues: {jobs: {at: redis}}
      services:
        redis: {software: redis, placement: {constraints: [node.role == manager]}}
        web:
          ports: ["80:80"]
          placement: {constraints: [node.role == manager]}
          calls: [{publish: jobs}]
        celery:
          software: celery
          software_options: {concurrency: 2}
          replicas: 2
          consume: jobs
          placement: {constraints: [node.role == worker]}
          work: {io_wait: 2s}
      outside: {load_balancer: {nodes: [manager-1]}}
      load: {users: {from: outside, to: "web:80", rate: {constant: 1.5/s}}}
      faults: [{at: 10s, crash: worker-1}]
      thresholds: [queues.jobs.lost < 1, queues.jobs.redelivery < 10m]
  - directive: 'exit: 99'
    language: sh
    text: |
      netsim run jobs.yaml --effort verdict
  - language: sh
    text: |
      netsim run jobs.yaml --effort verdict \
        --set services.celery.software_options.acks_late=true \
        --set services.celery.software_options.visibility_timeout=120
  read-the-result.md:
  - language: sh
    text: |
      netsim run scenarios/quickstart.yaml -o out
  stack-files.md:
  - language: yaml
    file_name: shop.yml
    text: |
      services:
        web:
          image: example/shop:${TAG}
          command: gunicorn shop:app -b :8000 --workers 2 --threads 8
          ports: ["80:8000"]
          environment: {DATABASE_URL: "postgres://data_db/shop"}
          networks: [back]
          deploy: {replicas: 3, placement: {constraints: [node.labels.tier == app]}}
      networks: {back: {external: true}}
  - language: yaml
    file_name: data.yml
    text: |
      services:
        db:
          image: postgres:17
          volumes: ["data:/var/lib/postgresql/data"]
          networks: [back]
          deploy: {placement: {constraints: [node.labels.pg == primary]}}
      volumes: {data: {}}
      networks: {back: {external: true}}
  - language: sh
    text: |
      netsim run shop=shop.yml data=data.yml
  - language: sh
    text: |
      echo TAG=1.4 > prod.env
      netsim import shop=shop.yml data=data.yml --env-file prod.env \
        --nodes manager=3xaws/m5.large --nodes app=3xaws/c5.xlarge --nodes db=1x4@90USD/month \
        --zones 3 --label db-1:pg=primary --load 100/s --cpu shop_web=25ms -o swarm.yaml
  - language: sh
    text: |
      sed -i.bak 's/mean: 3ms/mean: 2ms/' swarm.yaml
      echo 'thresholds: [users.latency.p99 < 400ms, users.errors < 0.5%]' >> swarm.yaml
      netsim run swarm.yaml --effort verdict
  statistics.md:
  - language: sh
    text: |
      netsim run scenarios/quickstart.yaml --effort verdict --precision 10%
  sweeps.md:
  - language: yaml
    file_name: sweep.yaml
    text: |
      sweep:
        scenario: scenarios/quickstart.yaml
        vary:
          services.api.replicas: [4, 8]
          load.users.rate: {from: 100/s, to: 300/s, steps: 2}
        runs: 2
  - language: sh
    text: |
      netsim sweep sweep.yaml --set duration=8s -o out/sweep
  - language: sh
    text: |
      netsim compare scenarios/quickstart.yaml --try encrypted --try mtu=9000
  - directive: 'exit: 99'
    language: sh
    text: |
      netsim compare scenarios/quickstart.yaml scenarios/quickstart.yaml --set services.api.replicas=3 \
        --effort verdict --runs 3 --fail-on regression
  - directive: 'not run: it starts a server'
    language: sh
    text: |
      pip install '.[serve]'
      netsim serve docker-stack.yml
  - directive: 'not run: it needs a Dask cluster'
    language: sh
    text: |
      dask scheduler --port 8786
      dask worker tcp://scheduler:8786 --nworkers auto
      netsim sweep sweep.yaml --dask tcp://scheduler:8786
  thresholds.md:
  - directive: 'exit: 99'
    language: sh
    text: |
      netsim run scenarios/quickstart.yaml --effort verdict --threshold 'p99 < 100ms' --threshold 'errors < 1%'
  tutorial.md:
  - directive: 'not run: it installs packages'
    language: sh
    text: |
      python3 -m venv .venv && source .venv/bin/activate && pip install --no-compile .
  - language: sh
    text: |
      netsim init shop.yaml
  - language: sh
    text: |
      netsim check shop.yaml
  - language: sh
    text: |
      netsim run shop.yaml -o out
  - directive: 'exit: 99'
    language: sh
    text: |
      netsim run shop.yaml --load 15x
  - language: sh
    text: |
      netsim run shop.yaml --load 15x --set nodes.worker.cores=8
  - language: sh
    text: |
      cp shop.yaml crash.yaml
      echo 'faults: [{at: 5s, crash: worker-2}]' >> crash.yaml
  - directive: 'exit: 99'
    language: sh
    text: |
      netsim run crash.yaml --set duration=40s
  - language: sh
    text: |
      netsim run crash.yaml --set duration=40s --set load.users.retries=1
  - language: sh
    text: |
      netsim trace shop.yaml outside web:8080
  - language: sh
    text: |
      netsim explain single-point.managers
  write-a-scenario.md:
  - language: yaml
    file_name: shop.yaml
    text: |
      netsim: 1
      duration: 20s
      nodes:
        manager: {count: 3, role: manager, cores: 2}
        worker: {count: 4, cores: 4, nic: {rate: 1Gbit}, labels: {zone: [a, b]}}
      networks:
        backend: {driver: overlay}
      services:
        web:
          replicas: 4
          networks: [backend]
          ports: ["80:8000"]
          placement: {constraints: [node.role == worker]}
          resources: {limits: {cpus: 2}}
          image: {startup_time: 2s, shutdown_time: 5s}
          healthcheck: {interval: 2s, start_period: 30s}
          update_config: {order: start-first}
          work: {cpu: {exponential: {mean: 20ms}}, workers: 8}
          calls:
            - {to: db, count: 2, connection: {pool: 10}, timeout: 1s}
        db:
          networks: [backend]
          work: {cpu: 1ms, io_wait: 2ms}
      load:
        users: {from: outside, to: "web:80", rate: 50/s, connection: {pool: 100}, timeout: 5s}
      thresholds:
        - users.latency.p99 < 500ms
        - users.errors < 0.1%
  - language: sh
    text: |
      netsim run shop.yaml --effort verdict
  - language: sh
    text: |
      netsim check shop.yaml --load 2x --set services.web.replicas=12 --set 'nodes.*.nic.mtu=9000' \
        --add 'networks.admin={subnet: 10.40.0.0/24}'
