# Notes about the files around a stack file. They never quote a file, which can contain secrets.
outside: "{{ name }} was not read, because it is outside the repository."
unreadable: "{{ name }} could not be opened."
too_large: "{{ name }} was not read, because it is larger than {{ size_bytes | bytes }}."
syntax: "{{ name }} could not be parsed completely as {{ language }}, so settings may be missing."
