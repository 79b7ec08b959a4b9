# The guessed values on which a verdict rests.
below: >-
  {% if is_rate %}{{ service }} gets under {{ limit | number(2) }} req/s
  {%- else %}{{ service }} needs under {{ limit | duration }} of CPU time per request{% endif %}
about: >-
  {% if is_rate %}{{ service }} gets about {{ value | number(2) }} req/s
  {%- else %}{{ service }} needs about {{ value | duration }} of CPU time per request{% endif %}
nodes: the swarm has {{ count | plural("node") }} of the assumed size
round_trip: the users' round trip takes {{ time_s | duration }}
rate: "{{ machine }} sends at most {{ rate_bps | bit_rate }}"
choice: "{{ key }} is {{ 'not set' if value == 'null' else value }}"
