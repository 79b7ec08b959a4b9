# What happens to the jobs of a queue when a consumer dies, and how to protect them.
no_settings: >-
  netsim does not know how {{ service }} acknowledges the messages of "{{ queue }}". It assumes that
  they return when the connection is reset, and counts them as lost if the node goes silent.
risk: >-
  If a replica of {{ service }} dies,
  {% if is_early %}it loses up to {{ slots | plural("running job") }}{% endif %}
  {{- ", and " if is_early and delay_s is not none }}
  {%- if delay_s is not none %}{{ "up to " ~ prefetch | plural("prefetched job") if is_early else "its jobs" }}
  can take {{ delay_s | duration }} to return to the queue{% endif %}.
  {%- if program %} netsim assumes the default settings of {{ program }}, except for those
  that it finds in the input.{% endif %}
lost: >-
  the running jobs of {{ service }} were lost, because it acknowledges jobs before it runs them
slow_redelivery: >-
  the jobs that {{ service }} held return to the queue only after {{ delay_s | duration }}
stalled: >-
  {{ service }} keeps waiting on its connection to the lost broker, and takes no jobs
  {{ "until it is restarted" if delay_s is none else "for " ~ delay_s | duration }}
set_options: >-
  in {{ service }}, set {{ settings | listed }}
fix: In {{ service }}, set {{ settings | listed }}.
name_library: >-
  Name the library in the software key of {{ service }}, such as celery, or set ack, prefetch and
  redeliver on the queue. With some defaults, jobs are lost or return only after an hour.
set_keys: >-
  acknowledge the jobs of "{{ queue }}" after they have run, and redeliver them after {{ after_s | duration }}
caveat: A job can then run twice, so it must be idempotent and finish within the timeout.
