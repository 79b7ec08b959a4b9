# A finding that stands for several (netsim.results.merged_findings).
sentences: '{{ sentences | join(" ") }}'
services: 'Likewise for {{ services | listed(limit=12) }}{{ ", each with its own node" if nodes > 1 }}.'
lines: >-
  Likewise at {{ "line" if lines | length == 1 else "lines" }}
  {{ lines | map("string") | list | listed(limit=12) }}.
fix: "{{ example }} Do the same in the other cases."
