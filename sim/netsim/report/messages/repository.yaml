# Notes about the files around a stack file. They never quote a file, which can contain secrets.
outside: "{{ name }} was not read, because it is outside the repository."
unreadable: "{{ name }} could not be opened."
too_large: "{{ name }} was not read, because it is larger than {{ size_bytes | bytes }}."
syntax: "{{ name }} could not be parsed completely as {{ language }}, so settings may be missing."
too_deep: "{{ name }} was not followed to its end, because it is too long or nested too deeply."
computed: >-
  {{ name }} decides on a command at run time, so the program or its options may differ from those
  that are simulated.
no_image: >-
  The Dockerfile of {{ services | listed(limit=3) }}
  {{ "does not have the stage that is to be built" if has_file else "is missing or has no FROM" }}.
ambiguous: >-
  The image of {{ services | listed(limit=3) }} may be built from {{ files | listed("or", 5) }}, but
  nothing confirms {{ "which" if files | length > 1 else "that" }}, so no Dockerfile was read.
fact: >-
  {% if name == "config" %}configuration {{ file }}
  {%- elif name == "dockerfile" %}built from {{ value }}
  {%- else %}{{ {"pid_1": "PID 1", "healthcheck": "health check"}.get(name, name) }} {{ value }}{% endif %}
  {%- if line %} ({{ file }}:{{ line }}){% endif %}
facts: >-
  {{ service }}: {{ facts | join(", ") }}.
  {%- if evidence == "name" %} The Dockerfile is assumed from its name or directory.
  {%- elif evidence == "only" %} The Dockerfile is assumed, because no other one fits.{% endif %}
other_programs: >-
  The container of {{ service }} can also run {{ programs | listed }}, but only one program is
  simulated.
stop: >-
  {% if cause == "signal" and outcome == "cuts" %}{{ service }} is stopped with {{ name }}, which cuts off its requests.
  {%- elif cause == "signal" %}The effect of the stop signal of {{ service }} is not known, so that of its usual signal is simulated.
  {%- elif name == "wrapper" %}{{ service }} is started by a command that could not be read. The stop signal is assumed to reach it.
  {%- elif outcome == "unknown" %}{{ service }} is started by sh -c without exec. The stop signal is assumed to reach it, as on Alpine. On Debian, it does not.
  {%- elif cause == "no_handler" %}{{ service }} runs below {{ name }}, and is not known to handle SIGTERM, so a stop is assumed to cut off its requests.
  {%- else %}{{ service }} runs below {{ "a shell" if name == "shell" else name }}, which
  {{ "exits on the stop signal, so its requests are cut off" if outcome == "cuts" else "does not pass the stop signal on, so it is killed after the grace period" }}.{% endif %}
