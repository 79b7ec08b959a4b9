# What an import leaves out of a scenario, or cannot know.
invalid_call: "The call from {{ caller }} to {{ callee }} is left out: {{ problem }}."
fix_invalid_call: Let {{ caller }} call a service by its own name, on an overlay network that both have.
unknown_workers: >-
  The option {{ option }} of {{ service }} could not be read, so nothing limits how many requests it serves
  at once.
fix_unknown_workers: >-
  Add `x-netsim: {software_options: { {{- option }}: VALUE}}` to {{ service }}, or use
  `--set services.{{ service }}.software_options.{{ option }}=VALUE`.
unread_workers: >-
  {{ file }} would limit the workers of {{ service }}, but nothing confirms that it builds the image.
fix_unread_workers: >-
  Add `x-netsim: {dockerfile: PATH}` to {{ service }}, or `dockerfile: false` if the image is built elsewhere.
idle_cpu_time: "{{ service }} was given a CPU time, but no request reaches it."
fix_idle_cpu_time: >-
  Add the call that reaches {{ service }}, as with `--add "services.CALLER.calls={to: {{ service }}}"`. If it gets no
  requests, leave out its CPU time.
