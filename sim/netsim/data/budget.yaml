# How much an answer may simulate. Times are work (simulation/runner/work.py), and not clock time.

# The budget. Only analysis/experiment/scheduler.py enforces it.
base_s: {value: 55, unit: s, source: "chosen: the small examples take up to 35 s for a complete answer", confidence: medium}
per_task_s: {value: 0.012, unit: s, source: "chosen: the first runs replace about every third task, which costs 20 to 40 ms", confidence: medium}
per_service_s: {value: 0.35, unit: s, source: "chosen: each service adds a row, and 10 ms to the setup of every run", confidence: medium}
full_rate_rows: {value: 2, unit: count, source: "chosen: the worst row at the full rate, and one trial of its cure", confidence: medium}
row_length_s: {value: 45, unit: s, source: "measured: the simulated time of a crash in the benchmark swarms", confidence: medium}
max_rows_s: {value: 60, unit: s, source: "chosen: rows that cost more would take most of the wait", confidence: low}
reserve_s: {value: 130, unit: s, source: "measured: the first runs and the worst row of a swarm with slow requests and 33 services took this much more", confidence: low}
verdict_s: {value: 1800, unit: s, source: "chosen: half an hour, the usual limit of a CI job", confidence: low}
verdict_fraction: {value: 0.5, unit: ratio, source: "chosen: a verdict that takes more of the budget raises it, so that a gate keeps its advice", confidence: low}
full_s: {value: 1800, unit: s, source: "chosen: the same half hour for --effort full", confidence: low}
full_factor: {value: 8, unit: ratio, source: "chosen: the least ratio of the budgets of full and quick", confidence: low}
fit_margin: {value: 1.15, unit: ratio, source: "measured: 97 runs of the small benchmark swarm took 0.77 to 1.35 times their estimates", confidence: medium}
cap_factor: {value: 3, unit: ratio, source: "chosen: the run of an event bounds itself at this multiple of its expected work", confidence: low}
cap_slack_s: {value: 15, unit: s, source: "chosen: cutting a shorter run saves less than repeating it costs", confidence: low}
