# How large one experiment is. These are the same at every effort, and whatever is left of the budget.
# Times are work (simulation/runner/work.py). analysis/experiment/allowances.py describes each.
experiment_s: {value: 11.25, unit: s, source: "chosen: the wait for a small example", confidence: low}
search_experiment_s: {value: 150, unit: s, source: "chosen: plan and fix may take minutes", confidence: low}
cheap_step_s: {value: 6, unit: s, source: "chosen: a wait that is small compared with the rest of an answer", confidence: low}
cheap_runs_s: {value: 2, unit: s, source: "chosen: about the time to start netsim", confidence: low}
load_s: {value: 4, unit: s, source: "chosen: four runs of a small example", confidence: low}
bracket_s: {value: 16, unit: s, source: "chosen: four loads with those runs", confidence: low}
rows_s: {value: 20, unit: s, source: "chosen: a run of every row of a small example", confidence: low}
rare_cases_s: {value: 10, unit: s, source: "chosen: a hundred short runs", confidence: low}
large_scenario_events: {value: 25.0e+6, unit: count, source: "chosen: about 10 s of work", confidence: low}
lossless_events: {value: 10.0e+6, unit: count, source: "chosen: about 4 s of work", confidence: low}
screened_tasks: {value: 30000, unit: count, source: "chosen: about 5 s of calculations", confidence: low}
ranked_tasks: {value: 3000, unit: count, source: "chosen: under a second of calculations", confidence: low}
