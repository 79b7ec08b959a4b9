"""Finds the image builds in CI workflows, shell scripts, Makefiles and Compose files."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice, pairwise, product
from typing import Any, NamedTuple

from netsim.importers.repository.files import Location, Repository, SourceFile, load_conventions
from netsim.importers.repository.shell import Command, Shell
from netsim.importers.repository.words import MAX_CHARS, UNKNOWN, Variables
from netsim.scenario.problems import ScenarioError
from netsim.scenario.yaml_tree import YamlNode, parse_yaml

#: Bounds on the files that are opened and parsed, and on the work for one workflow.
MAX_OPENED_FILES, MAX_PARSED_FILES, MAX_MATRIX_JOBS, MAX_WORKFLOW_NODES = 300, 40, 50, 5000
_BUILD_COMMAND_PATTERN = re.compile(
    r"(?i)(?:docker|podman|buildah|nerdctl|acr)\S{0,9} (?:buildx |image )?(?:build|bud)\b"
    r"|kaniko/executor"
)
_BUILD_KEY_PATTERN = re.compile(r"(?i)\bbuild:|build-push|dockerfile|\bcontext:")
_KUBERNETES_MANIFEST_PATTERN = re.compile(r"(?m)^apiVersion:")


class Build(NamedTuple):
    """How an image is built.

    Attributes:
        dockerfile: The path of the Dockerfile.
        context: The directory that it copies from, or "" if that is not stated.
        evidence: What links it to the image: "named", "build_key", "workflow", "script",
            "compose", "name" or "only".
        location: Where that evidence is.
        images: The references that the image gets.
        target: The stage to build, or "" for the last one.
        arguments: The build arguments.
        service: The service that has the build, in a Compose file.
    """

    dockerfile: str
    context: str
    evidence: str
    location: Location
    images: Sequence[str] = ()
    target: str = ""
    arguments: Mapping[str, str] = {}
    service: str = ""


def read_build_key(node: YamlNode, folder: str, evidence: str) -> Build:
    """Read the `build` key of a Compose file in `folder`."""
    value = node.to_python()
    expand = Variables().expand
    settings = value if isinstance(value, dict) else {"context": value}
    context, file, target = (
        expand(str(settings.get(key) or "")) for key in ("context", "dockerfile", "target")
    )
    context = os.path.normpath(os.path.join(folder, context))
    path = os.path.normpath(os.path.join(context, file or "Dockerfile"))
    arguments = {name: expand(text) for name, text in _read_pairs(settings.get("args")).items()}
    return Build(path, context, evidence, node.location, (), target, arguments)


def find_builds(repository: Repository) -> list[Build]:
    """Return the builds that the files of a repository describe, if their Dockerfile exists."""
    paths = repository.search(load_conventions()["build_files"], everywhere=True)
    paths.sort(key=lambda path: "workflows" not in path)
    # Most of these files have nothing to do with the stack, so they deserve no note.
    quiet = Repository(repository.folder)
    files = filter(_mentions_build, filter(None, map(quiet.read, paths[:MAX_OPENED_FILES])))
    return [
        build
        for file in islice(files, MAX_PARSED_FILES)
        for build in _BuildFile(repository, file).iter_builds()
        if repository.is_file(build.dockerfile)
    ]


def _is_yaml(file: SourceFile) -> bool:
    return file.path.endswith((".yml", ".yaml"))


def _mentions_build(file: SourceFile) -> bool:
    if _is_yaml(file) and _BUILD_KEY_PATTERN.search(file.text):
        return True
    return bool(_BUILD_COMMAND_PATTERN.search(file.text))


@dataclass(slots=True)
class _BuildFile:
    repository: Repository
    file: SourceFile
    nodes_left: int = MAX_WORKFLOW_NODES

    def iter_builds(self) -> Iterator[Build]:
        path, text = self.file
        if not _is_yaml(self.file):
            is_make = re.search(r"(?i)(make|just)file$|\.mk$", path)
            yield from self._read_script(_convert_makefile(text) if is_make else text, 1, {})
            return
        try:
            tree = parse_yaml(text, path, [])
        except ScenarioError as error:
            # A template need not be valid YAML, and a manifest can have several documents.
            is_template = re.search(r"(?<!\$)\{[{%]", text)
            if not (is_template or _KUBERNETES_MANIFEST_PATTERN.search(text)):
                self.repository.add_syntax_note((path, error.problems[0].line), "YAML")
            return
        for keys, node in tree.find_all("services", "*", "build"):
            image = Variables(unset=UNKNOWN).expand(str(tree.get_value(*keys[:2], "image") or ""))
            build = read_build_key(node, os.path.dirname(path), "compose")
            yield build._replace(images=[image], service=str(keys[1]))
        if not isinstance(tree.get_value("services"), dict):
            name = os.path.basename(os.path.abspath(self.repository.root))
            values = {k: v.format(name) for k, v in load_conventions()["ci_variables"].items()}
            yield from self._read_workflow(tree, values)

    def _read_workflow(self, node: YamlNode, values: dict[str, str]) -> Iterator[Build]:
        """Search any part of a workflow. `values` has its variables and expressions."""
        self.nodes_left -= 1
        if self.nodes_left < 0:
            return
        if isinstance(node.value, dict):
            for job in _list_matrix_jobs(node):
                yield from self._read_mapping(node, values | job)
            return
        items = node.value if isinstance(node.value, list) else [node]
        script = "\n".join(each.value for each in items if isinstance(each.value, str))
        if _BUILD_COMMAND_PATTERN.search(script):
            self.nodes_left -= 50
            line = node.line + (items == [node] and node.opening_quote_length is None)
            yield from self._read_script(_fill(script, values), line, values)
        for step in (each for each in items if isinstance(each.value, dict)):
            if images := step.get_value("with", "images"):  # docker/metadata-action
                key = f"steps.{step.get_value('id')}.outputs.tags"
                values = values | {key: _fill(str(images), values)}
            yield from self._read_workflow(step, values)

    def _read_mapping(self, node: YamlNode, values: dict[str, str]) -> Iterator[Build]:
        for section in filter(None, map(node.get_child, ("env", "variables", "vars"))):
            for name, text in _read_pairs(section.to_python()).items():
                values[name] = Variables(values, unset=UNKNOWN).expand(_fill(text, values))
        for keys in (("defaults", "run", "working-directory"), ("working-directory",)):
            if folder := node.get_value(*keys):
                values["working-directory"] = _fill(str(folder), values)
        for key, child in node.get_children().items():
            if key in ("with", "settings", "inputs"):
                yield from self._read_action(child, str(node.get_value("uses")), values)
            yield from self._read_workflow(child, values)

    def _read_action(self, node: YamlNode, action: str, values: dict[str, str]) -> Iterator[Build]:
        """Read the inputs of a build action or of a reusable workflow."""
        inputs = {key: _fill(text, values) for key, text in _read_pairs(node.to_python()).items()}
        found = {
            kind: " ".join(v for k, v in inputs.items() if re.fullmatch(pattern, k.lower()))
            .replace(",", " ")
            .replace("{{defaultContext}}:", "")
            .split()
            for kind, pattern in load_conventions()["build_inputs"].items()
        }
        if found["images"] and (found["file"] or found["context"] or "build" in action):
            yield from self._make_build(found, "", node.location)

    def _read_script(self, text: str, line: int, values: Mapping[str, str]) -> Iterator[Build]:
        folder = os.path.dirname(self.file.path)
        shell = Shell(
            Repository(),
            Variables(dict(values), unset=UNKNOWN),
            lambda path: self.repository.read(os.path.join(folder, path.lstrip("/"))),
            values.get("working-directory", ""),
            takes_all_branches=True,
        )
        commands = shell.list_commands(text, (self.file.path, line))
        tags = [each.arguments[-2:] for each in commands if "tag" in each.arguments[-3:-2]]
        for command in commands:
            if _BUILD_COMMAND_PATTERN.search(
                " ".join(w for w in command.arguments[:4] if " " not in w)
            ):
                found = _read_build_flags(command)
                names = {image.removesuffix(":latest") for image in found["images"]}
                found["images"] += [b for a, b in tags if a.removesuffix(":latest") in names]
                yield from self._make_build(found, command.workdir, command.location)

    def _make_build(
        self, found: Mapping[str, list[str]], workdir: str, location: Location
    ) -> Iterator[Build]:
        """Yield the build whose paths start at the first likely directory in which they exist."""
        file, context, target = ("".join(found[k][-1:]) for k in ("file", "context", "target"))
        file, context = (re.sub(f"^{UNKNOWN}(?=/|$)", ".", path) for path in (file, context))
        starts = (os.path.dirname(self.file.path), self.repository.root, self.repository.project)
        names = (file, os.path.join(context, file or "Dockerfile"))
        evidence = "workflow" if _is_yaml(self.file) else "script"
        arguments = {k: v for k, v in _read_pairs(found["arguments"]).items() if UNKNOWN not in v}
        # A script that runs on a server first changes to the checkout's path there.
        parts = workdir.split("/")[-6:]
        folders = ["/".join(parts[index:]) for index in range(len(parts) + 1)]
        for folder, start, name in product(folders, starts, names):
            path, top = (os.path.normpath(os.path.join(start, folder, p)) for p in (name, context))
            if self.repository.is_file(path) and not path.endswith((".yml", ".yaml")):
                top = top if context and self.repository.is_folder(top) else ""
                yield Build(path, top, evidence, location, found["images"], target, arguments)
                return


def _read_build_flags(command: Command) -> dict[str, list[str]]:
    conventions = load_conventions()
    words = [p for w in command.arguments for p in (w.split("=", 1) if w[:1] == "-" else [w])]
    found: dict[str, list[str]] = {kind: [] for kind in conventions["build_inputs"]}
    for before, word in pairwise(words):
        if kind := conventions["build_flags"].get(before):
            found[kind].append(word)
        elif not before.startswith("-") or before in conventions["build_switches"]:
            is_command = word in ("docker", "buildx", "build", UNKNOWN)
            if not is_command and not word.startswith("-"):
                found["context"].append(word)
    return found


def _read_pairs(value: Any) -> dict[str, str]:
    """Convert a mapping or a list of `NAME=VALUE` to a dictionary of texts."""
    if isinstance(value, list):
        return dict(str(each).split("=", 1) for each in value if "=" in str(each))
    items = value.items() if isinstance(value, dict) else ()
    return {k: " ".join(map(str, v)) if isinstance(v, list) else str(v or "") for k, v in items}


def _fill(text: str, values: Mapping[str, str]) -> str:
    """Replace the `${{ expressions }}` of a workflow."""

    def evaluate(match: re.Match[str]) -> str:
        names = [each.strip().removeprefix("env.") for each in match[1].split("||")]
        known = (name.strip("'") if name[:1] == "'" else values.get(name) for name in names)
        return next(filter(None, known), UNKNOWN)[:1000]

    return re.sub(r"\$\{\{([^{}]*)\}\}", evaluate, text[:MAX_CHARS])


def _list_matrix_jobs(job: YamlNode) -> list[dict[str, str]]:
    """Return the variables of each job of a GitHub or GitLab matrix, or one empty set."""
    node = job.find(("strategy", "matrix")) or job.find(("parallel", "matrix"))
    matrix = node.to_python() if node else {}
    rows: list[dict[str, Any]] = []
    for each in matrix if isinstance(matrix, list) else [matrix]:
        items = each.items() if isinstance(each, dict) else ()
        axes = {k: v if isinstance(v, list) else [v] for k, v in items if k != "exclude"}
        included = [row for row in axes.pop("include", ()) if isinstance(row, dict)]
        for values in islice(product(*axes.values()), MAX_MATRIX_JOBS):
            row = dict(zip(axes, values, strict=True))
            if not any(all(other.get(k, v) == v for k, v in row.items()) for other in included):
                rows.append(row)
            rows += [
                row | other
                for other in included[:MAX_MATRIX_JOBS]
                if row | other not in rows[:MAX_MATRIX_JOBS]
            ]
    prefix = "" if isinstance(matrix, list) else "matrix."
    return [
        {f"{prefix}{name}": str(value) for name, value in row.items()}
        | {f"{prefix}{name}.{k}": v for name in row for k, v in _read_pairs(row[name]).items()}
        for row in rows[:MAX_MATRIX_JOBS] or [{}]
    ]


def _convert_makefile(text: str) -> str:
    """Rewrite a Makefile or justfile as a script that runs all recipes, line for line."""
    text = re.sub(r"\$\((\w+)\)|\{\{ ?(\w+) ?\}\}", r"${\1\2}", text).replace("$$", "$")
    lines = []
    for line in re.split(r"(?<!\\)\n", text):
        if match := re.fullmatch(r"(?:export )?(\w+) *[:?]*=([^#]*)(#.*)?", line):
            lines.append('{}="{}"'.format(match[1], match[2].replace('"', "").strip(" '")))
        elif line[:1].isspace() and "#" not in line and re.search(" (build|tag) ", line):
            lines.append(f"( {line.strip().lstrip('@-')} )")
        else:
            lines.append("\n" * line.count("\n"))
    return "\n".join(lines)
