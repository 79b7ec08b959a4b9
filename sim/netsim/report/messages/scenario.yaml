# Warnings about a scenario file.
renamed: >-
  {{ file }}{% if line %}:{{ line }}{% endif %}: "{{ old }}" is deprecated; use "{{ new }}" instead
ignore_form: >-
  x-netsim takes the key ignore, with a list of codes. In a service of a stack file, it also takes
  software and software_options.
unknown_code: 'x-netsim lists "{{ name }}", which is not the code of any finding.'
