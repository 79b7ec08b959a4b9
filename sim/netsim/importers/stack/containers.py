"""Works out what is inside the containers of a stack's services."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from netsim.core.data_files import load_data_table
from netsim.core.messages import message
from netsim.importers.repository.builds import Build, read_build_key
from netsim.importers.repository.container_files import ContainerFiles, Layer
from netsim.importers.repository.dockerfile import BuiltImage, Setting, read_stages
from netsim.importers.repository.files import Repository
from netsim.importers.repository.links import ImageLinker, StackImage
from netsim.importers.repository.processes import Parent, Process, find_main_process
from netsim.importers.repository.words import UNKNOWN, Variables
from netsim.importers.stack.normalize import get_list_items
from netsim.importers.stack.scalars import format_scalar
from netsim.importers.stack.service import StackService
from netsim.scenario.ignore_rules import NETSIM_EXTENSION_KEY
from netsim.scenario.yaml_tree import YamlEntry

#: Bounds the work for an image in a repository with many Dockerfiles.
MAX_POSSIBLE_BUILDS = 10


def inspect_services(
    repository: Repository,
    services: Mapping[str, StackService],
    configs: Mapping[str, YamlEntry],
    variables: Mapping[str, str],
) -> dict[str, StackService]:
    """Return the services with what the repository says about their containers.

    `configs` is the stack's section of that name, and `variables` were substituted in the stack.
    """
    result = dict(services)
    images = _list_images(repository, services, Variables(dict(variables), unset=UNKNOWN))
    linker = ImageLinker(repository, images)
    for image, build in linker.link().items():
        stages = read_stages(repository, build.dockerfile, build.context, build.arguments)
        if built := stages.get(build.target.lower()):
            for name in image.services:
                result[name] = replace(services[name], build=build, built_image=built)
        elif stages or build.evidence == "named":
            detail = message("repository.no_image", services=image.services, has_file=bool(stages))
            repository.add_note(build.location, detail)
    for image, builds in linker.unconfirmed.items():
        for name in image.services:
            possible = _iter_possible_builds(repository, services[name], builds, configs)
            result[name] = replace(result[name], possible_builds=tuple(possible))
    return {name: _inspect(repository, service, configs) for name, service in result.items()}


def _iter_possible_builds(
    repository: Repository,
    service: StackService,
    builds: Sequence[Build],
    configs: Mapping[str, YamlEntry],
) -> Iterator[StackService]:
    quiet = Repository(repository.folder)  # Files that may be unrelated deserve no note.
    for build in builds[:MAX_POSSIBLE_BUILDS]:
        stages = read_stages(quiet, build.dockerfile, build.context, build.arguments)
        if built := stages.get(build.target.lower()):
            yield _inspect(quiet, replace(service, build=build, built_image=built), configs)


def _inspect(
    repository: Repository, service: StackService, configs: Mapping[str, YamlEntry]
) -> StackService:
    """Return a service with its container's files and processes."""
    copied = service.built_image.files if service.built_image else ContainerFiles(repository)
    files = ContainerFiles(
        repository,
        [*copied.layers, *sorted(_iter_mounts(repository, service, configs))],
        service.get_text_at_path("working_dir") or copied.workdir,
    )
    start = _make_first_process(service, service.built_image, files.workdir)
    process = find_main_process(start, files, service.base_image)
    folders = tuple(x.source for x in service.mounts if _has_only_settings(repository, x.source))
    return replace(
        service, files=files, first_process=start, process=process, settings_folders=folders
    )


def _has_only_settings(repository: Repository, source: str) -> bool:
    folder = os.path.join(repository.folder, source)
    names = repository.list_folder(folder) if source.startswith(".") else []
    files = [x for x in names if x[0] != "." and os.path.isfile(os.path.join(folder, x))]
    pattern = load_data_table("stack_conventions.yaml")["patterns"]["settings_file"]
    return bool(files) and all(re.search(pattern, each) and each != "acme.json" for each in files)


def _list_images(
    repository: Repository, services: Mapping[str, StackService], variables: Variables
) -> dict[StackImage, Build | None]:
    """Group the services by image, and return each image with the build that the stack states."""
    groups: dict[tuple[str, str], list[StackService]] = {}
    for name, service in services.items():
        node = service.get_yaml_node_at_path("image")
        original = (node.text if node and "$" in node.text else "") or service.image
        original = re.sub(r"\{\{ *(\w+)[^{}]*\}\}", r"${\1}", original)  # As in Ansible.
        if service.node.get_value(NETSIM_EXTENSION_KEY, "dockerfile") is not False:
            groups.setdefault((original, "" if original else name), []).append(service)
    images = {}
    for (original, _), group in groups.items():
        names = tuple(each.name for each in group)
        stated = [build for each in group for build in _read_builds(repository, each)]
        image = StackImage(variables.expand(original), original, names, group[0].location)
        images[image] = max(stated, key=lambda each: each.evidence == "named", default=None)
    return images


def _read_builds(repository: Repository, service: StackService) -> Iterator[Build]:
    if node := service.get_yaml_node_at_path(NETSIM_EXTENSION_KEY, "dockerfile"):
        path = os.path.normpath(os.path.join(repository.folder, format_scalar(node.value)))
        yield Build(path, "", "named", node.location)
    if node := service.get_yaml_node_at_path("build"):
        # With --project-directory, the paths of a file in `deploy` start above it.
        folders = (repository.folder, repository.project)
        builds = [read_build_key(node, folder, "build_key") for folder in folders]
        yield next((each for each in builds if os.path.isfile(each.dockerfile)), builds[0])


def _make_first_process(service: StackService, image: BuiltImage | None, workdir: str) -> Process:
    """Combine the settings of a service with those of its image, as Docker does."""
    settings = dict(image.settings if image else {})
    for key, keyword in (("entrypoint", "ENTRYPOINT"), ("command", "CMD")):
        if nodes := service.get_scalars_at_path(key):
            settings.pop("CMD", None)
            words = [format_scalar(node.value) for node in nodes]
            settings[keyword] = Setting(words, nodes[0].location)
    parts = [settings[keyword] for keyword in ("ENTRYPOINT", "CMD") if keyword in settings]
    init = service.get_yaml_node_at_path("init")
    has_init = init and init.value is True
    return Process(
        [word for part in parts for word in part.words],
        {name: each.words[0] for name, each in service.variables.items()},
        parts[-1].location if parts else service.location,
        workdir,
        (Parent("tini", forwards=True, location=init.location),) if init and has_init else (),
    )


def _iter_mounts(
    repository: Repository, service: StackService, configs: Mapping[str, YamlEntry]
) -> Iterator[Layer]:
    """Yield a service's configs and bind mounts. Secrets are never read."""
    resolve = ContainerFiles(repository).resolve
    for node in get_list_items(service.get_yaml_node_at_path("configs")):
        name = str(node.get_value("source"))
        file = configs[name].value.get_value("file") if name in configs else None
        source = os.path.join(repository.folder, file) if isinstance(file, str) else ""
        yield Layer(resolve(str(node.get_value("target") or name)), source, is_mount=True)
    for mount in service.mounts:
        if mount.kind == "bind":
            is_local = not mount.source.startswith(("/", "~"))  # Other paths are on the nodes.
            source = os.path.join(repository.folder, mount.source) if is_local else ""
            yield Layer(resolve(mount.target), source, is_mount=True)
