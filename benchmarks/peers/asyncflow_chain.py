"""The three-tier benchmark in AsyncFlow, with the CPU times and request rate of `chain.yaml`.

A stage is a server or an edge between two servers. Three servers do the work of web, api and db.
The others take 2 us each and represent NICs, softirqs and tunnels. An edge takes 50 us on average.
"""

from __future__ import annotations

import json
import sys
import tempfile
import time
from pathlib import Path

import simpy
from asyncflow.runtime.simulation_runner import SimulationRunner

SERVICE_CPU_TIMES_S = (0.002, 0.002, 0.001)
FORWARDING_TIME_S = 0.000002
SERVER_TEMPLATE = """
      - id: {name}
        server_resources: {{cpu_cores: 8, ram_mb: 8192}}
        endpoints:
          - endpoint_name: /{name}
            steps: [{{kind: initial_parsing, step_operation: {{cpu_time: {cpu}}}}}]"""
EDGE_TEMPLATE = """
    - id: {a}-{b}
      source: {a}
      target: {b}
      latency: {{mean: 0.00005, distribution: exponential}}"""


def assign_cpu_times(stages: int) -> dict[str, float]:
    """Return the CPU time in seconds of each server in a chain with this many stages.

    The chain has one more edge than servers, plus the edge from the users.
    """
    count = stages // 2 - 1
    cpu_by_position = {
        round((k + 0.5) * count / len(SERVICE_CPU_TIMES_S) - 0.5): cpu
        for k, cpu in enumerate(SERVICE_CPU_TIMES_S)
    }
    return {f"s{k}": cpu_by_position.get(k, FORWARDING_TIME_S) for k in range(count)}


def format_scenario(rate_per_s: float, duration_s: int, stages: int) -> str:
    """Return the AsyncFlow scenario as YAML."""
    chain = assign_cpu_times(stages)
    nodes = "".join(SERVER_TEMPLATE.format(name=name, cpu=cpu) for name, cpu in chain.items())
    hops = ("users", "browser", *chain, "browser")
    edges = "".join(EDGE_TEMPLATE.format(a=a, b=b) for a, b in zip(hops, hops[1:], strict=False))
    return f"""
rqs_input:
  id: users
  avg_active_users: {{mean: {rate_per_s}, distribution: poisson}}
  avg_request_per_minute_per_user: {{mean: 60, distribution: poisson}}
  user_sampling_window: 60
topology_graph:
  nodes:
    client: {{id: browser}}
    servers:{nodes}
  edges:{edges}
sim_settings:
  total_simulation_time: {duration_s}
  sample_period_s: 0.05
  enabled_sample_metrics:
    [ready_queue_len, event_loop_io_sleep, ram_in_use, edge_concurrent_connection]
  enabled_event_metrics: [rqs_clock]
"""


def main(rate_per_s: float, duration_s: int, stages: int) -> None:
    """Simulate the chain and print the completed requests and the wall time as JSON."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "chain.yml"
        path.write_text(format_scenario(rate_per_s, duration_s, stages))
        runner = SimulationRunner.from_yaml(env=simpy.Environment(), yaml_path=path)
        start_s = time.process_time()
        results = runner.run()
        cpu_s = time.process_time() - start_s
    stats = {getattr(k, "value", k): v for k, v in results.get_latency_stats().items()}
    completed = int(stats["total_requests"])
    print(json.dumps({"work": completed, "events": completed * stages, "cpu_s": cpu_s}))


if __name__ == "__main__":
    main(float(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]))
