# Warnings about a scenario file.
renamed: >-
  {{ file }}{% if line %}:{{ line }}{% endif %}: "{{ old }}" is deprecated; use "{{ new }}" instead
