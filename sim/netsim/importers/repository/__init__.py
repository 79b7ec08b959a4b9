"""Reads what is deployed from the files around a stack file. Nothing is ever executed.

Modules, in reading order:

- `files`: confined and bounded access to a repository.
- `container_files`: which file of the repository is at a path in a container.
- `python_source`: the values that Python files and arithmetic expressions compute.
- `syntax`, `words`, `conditions`, `retries` and `shell`: which commands a shell script would run.
- `instructions` and `dockerfile`: the image that a Dockerfile describes.
- `builds`: the builds in CI workflows, scripts and Compose files.
- `links`: which Dockerfile belongs to which image.
- `processes`: from a container's command to its main process, and the steps before it.
- `source_options` and `grpc_stubs`: what its source code shows.
- `stopping`: what the stop signal does to that process.
"""
