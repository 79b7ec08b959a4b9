# Warnings about a scenario file.
renamed: >-
  {{ file }}{% if line %}:{{ line }}{% endif %}: "{{ old }}" is deprecated; use "{{ new }}" instead
ignore_form: "x-netsim must have the single key ignore, with a list of codes."
unknown_code: 'x-netsim lists "{{ name }}", which is not the code of any finding.'
