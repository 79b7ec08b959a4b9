"""Reads what is deployed from the files around a stack file. Nothing is ever executed.

Modules, in reading order:

- `files`: confined and bounded access to a repository.
- `container_files`: which file of the repository is at a path in a container.
"""
