text: "{{ text }}"
