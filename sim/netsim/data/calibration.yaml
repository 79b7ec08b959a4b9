# How CPU time per request depends on the load, for `work.wakeup_cpu` and for imports of a running
# swarm (importers/live/cost_fit.py). docs/validation.md has the measurements.
cold_after_idle_s: {value: 0.006, unit: s, source: "fitted: Express used 1.57 ms per request at 39 req/s, 0.95 ms at 237 req/s and 0.41 ms at saturation", confidence: low}
wakeup_cpu_median_s: {value: 0.0007, unit: s, source: "measured: the median excess of CPU time at light load over that at saturation, for the programs below 5 ms per request in tests/data/lab/programs/calibration.jsonl", confidence: medium}
wakeup_cpu_log_sd: {value: 1.0, unit: natural log, source: "measured: the excess ranges from 0.23 ms (HAProxy) to 5 ms (Docker registry)", confidence: low}
max_wakeup_fraction: {value: 0.8, unit: fraction of the CPU time at light load, source: "measured: 0.74 for Express, 0.71 for Tomcat and up to 0.86 for Redis", confidence: low}
idle_cpus_median: {value: 0.001, unit: CPUs per task, source: "assumed: Node.js, Redis, nginx, PHP-FPM and MariaDB used 0 to 0.004 CPUs after their load ended", confidence: low}
idle_cpus_log_sd: {value: 1.5, unit: natural log, source: "assumed: wide enough for a recording to override it", confidence: low}
run_to_run_log_sd: {value: 0.08, unit: natural log, source: "measured: WordPress used 63 to 77 ms per page in seven runs", confidence: medium}
extrapolation_error: {value: 0.45, unit: fraction of the CPU time from no load to saturation, source: "measured: the CPU time of Radicale rose by 30% from 22% utilization to saturation, and that of Redmine fell by 28% from 42%", confidence: low}
max_connections_per_request: {value: 2.2, unit: new connections per request with several calls, source: "measured: behind Gitea, a saturated PostgreSQL used 30 to 36 ms per response instead of 9 ms, and a connection takes 12 ms", confidence: low}
