"""Follows a container's command through scripts and launchers to its main process."""

from __future__ import annotations

import configparser
import json
import os
import posixpath
import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, NamedTuple

from netsim.core.data_files import load_data_table
from netsim.core.messages import message
from netsim.importers.command_line import match_command
from netsim.importers.repository.container_files import ContainerFiles
from netsim.importers.repository.files import MAX_INCLUDE_DEPTH, Location, Repository, SourceFile
from netsim.importers.repository.python_source import find_server_call
from netsim.importers.repository.retries import EXIT, GO_ON, OnFailure
from netsim.importers.repository.shell import ERREXIT_PATTERN, Command, Shell
from netsim.importers.repository.words import UNKNOWN, Variables
from netsim.scenario.programs import identify_program

#: The most commands that are followed for one container.
MAX_COMMANDS = 60
#: The same for its steps, which include the short commands.
MAX_STEPS = 600


class Parent(NamedTuple):
    """A process above the main one.

    Attributes:
        name: Its name in `data/processes.yaml`.
        forwards: Whether it passes the stop signal on and waits. Otherwise, it has no handler.
            None is a shell or an unknown wrapper that may or may not have replaced itself.
        location: Where it is started.
        signal: The signal that it sends instead of the one that it receives, if any.
    """

    name: str
    forwards: bool | None
    location: Location
    signal: str = ""


class Process(NamedTuple):
    """A process in a container. Its arguments and variables can contain secrets.

    Attributes:
        arguments: The program and its arguments. Empty if they are the image's own.
        environment: Its variables.
        location: Where its command is written.
        workdir: Its working directory.
        parents: The processes above it, starting with PID 1.
        others: Other known programs that the container runs, or may run instead.
        computed_at: Where a script decides on its command in a way that could not be followed.
        is_alone: Whether the container starts no other lasting process, known or not.
        on_failure: For one of `list_steps`, what the container does if it fails.
    """

    arguments: Sequence[str] = ()
    environment: Mapping[str, str] = {}
    location: Location = ("", 0)
    workdir: str = "/"
    parents: tuple[Parent, ...] = ()
    others: tuple[str, ...] = ()
    computed_at: Location | None = None
    is_alone: bool = True
    on_failure: OnFailure = EXIT

    @property
    def text(self) -> str:
        """The start of the command for matching: no directory, and one space between words."""
        words = [*map(posixpath.basename, self.arguments[:1]), *self.arguments[1:50]]
        return " ".join(re.sub(r"\s", "_", word[:200]) or "_" for word in words)

    def below(self, name: str, *, forwards: bool | None = True, signal: str = "") -> Process:
        """Return the process with one more parent, which is started at its location."""
        return self._replace(parents=(*self.parents, Parent(name, forwards, self.location, signal)))


def load_process_rules() -> dict[str, Any]:
    """Return the contents of `data/processes.yaml`."""
    return load_data_table("processes.yaml")


def find_main_process(start: Process, files: ContainerFiles, image: str) -> Process:
    """Return the process that does the work of a container that is based on `image`."""
    process = _Follower(files, image).follow(start, 0)
    if process.computed_at:
        detail = message("repository.computed", name=os.path.basename(process.computed_at[0]))
        files.repository.add_note(process.computed_at, detail)
    return process


def list_steps(start: Process, files: ContainerFiles, final: re.Pattern[str]) -> list[Process]:
    """Return the commands that a container's command or health check runs and waits for, in order.

    Scripts are followed, except those whose `Process.text` starts with `final`.
    """
    return list(_StepLister(files, "", MAX_STEPS).walk(start, final, 0))


def _match(pattern: str, process: Process) -> re.Match[str] | None:
    return re.match(f"(?:{pattern})(?= |$)", process.text)


def _skip(match: re.Match[str], process: Process) -> Sequence[str]:
    return process.arguments[match[0].count(" ") + 1 :]


def _is_wrapped(process: Process) -> bool:
    """Return whether an unknown command has a known program among its arguments."""
    first, _, rest = process.text.partition(" ")
    is_unknown = not (first.startswith("-") or match_command(first))
    return is_unknown and match_command(rest) == match_command(process.text) != ""


def _choose(processes: Sequence[Process]) -> Process:
    """Return the process that most likely serves the requests. Of equals, the last one wins."""
    order = load_process_rules()["importance"]

    def rate(process: Process) -> int:
        name = match_command(process.text)
        keys = (name or "unknown", identify_program("", software=name).role, "other")
        return next(int(order.index(key)) for key in keys if key in order)

    main = min(reversed(processes), key=rate)
    names = {name for each in processes for name in (match_command(each.text), *each.others)}
    others = tuple(sorted(names - {"", match_command(main.text)}))
    return main._replace(others=others, is_alone=main.is_alone and len(processes) == 1)


@dataclass(slots=True)
class _Follower:
    files: ContainerFiles
    image: str
    commands_left: int = MAX_COMMANDS

    def follow(self, process: Process, depth: int) -> Process:
        self.commands_left -= 1
        if not process.arguments:
            return process
        if depth > 2 * MAX_INCLUDE_DEPTH or self.commands_left < 0:  # A script takes two steps.
            detail = message("repository.too_deep", name=os.path.basename(process.location[0]))
            self.files.repository.add_note(process.location, detail)
            return process
        steps = (
            self._follow_launcher,
            self._follow_shell,
            self._follow_package_script,
            self._follow_supervisor,
            self._follow_python,
            self._follow_executable,
        )
        for step in steps:
            if children := list(step(process)):
                return _choose([self.follow(each, depth + 1) for each in children])
        return process.below("wrapper", forwards=None) if _is_wrapped(process) else process

    def _read(self, process: Process, path: str) -> SourceFile | None:
        path = path.replace(UNKNOWN, ".")
        folders = [
            *process.environment.get("PATH", "").split(":")[:20],
            *load_process_rules()["path"],
        ]
        starts = [process.workdir]
        if "/" not in path:
            starts += folders
        paths = [posixpath.join(start, path) for start in starts]
        if self.files.workdir == "/":
            # The base image can have a working directory, which the Dockerfile does not show.
            parts = paths[0].split("/")[-6:]
            paths += ["/".join(parts[index:]) for index in range(len(parts))]
        return next(filter(None, map(self.files.read, paths)), None)

    def _follow_launcher(self, process: Process) -> Iterator[Process]:
        for name, rule in load_process_rules()["launchers"].items():
            match = _match(rule["command"], process)
            if not match:
                continue
            if rest := _skip(match, process):
                own = [w.split("=", 1) for w in process.arguments[: -len(rest)] if "=" in w]
                child = process._replace(
                    arguments=[*rule.get("runs", ()), *rest],
                    environment={**process.environment, **dict(own)},
                )
                yield child.below(name) if rule.get("forwards") else child
                return

    def _follow_shell(self, process: Process) -> Iterator[Process]:
        match = _match(r"(sh|bash|dash|ash|zsh)((?: -[a-z]*o \w+| -[\w-]+)*)", process)
        if not match:
            return
        rest = _skip(match, process)
        if not rest:
            return
        if re.search(r" -\w*c", match[2]):
            script = process._replace(arguments=rest[2:])
            stays = self._shell_stays(match[1], rest[0])
            for child in self._run(script, rest[0], stays=stays, flags=match[2]):
                yield child._replace(location=process.location)
        elif file := self._read(process, rest[0]):
            script = process._replace(arguments=rest[1:], location=(file.path, 1))
            for child in self._run(script, file.text, stays=True, flags=match[2]):
                is_passed_on = list(child.arguments[-len(rest[1:]) :]) == list(rest[1:])
                is_named = is_passed_on and match_command(script.text)
                yield child._replace(location=process.location) if is_named else child

    def _shell_stays(self, name: str, script: str) -> bool | None:
        """Return whether `NAME -c SCRIPT` remains the parent of its last command, if known."""
        shells = load_process_rules()["shells"]
        known = [each for each in shells.values() if re.search(each["images"], self.image)]
        possible = [shells[name]] if name in shells else known[:1] or shells.values()
        answers = {bool(re.search(each["stays_if"], script[-2000:])) for each in possible}
        return answers.pop() if len(answers) == 1 else None

    def _run(
        self, process: Process, script: str, *, stays: bool | None, flags: str = ""
    ) -> Iterator[Process]:
        """Yield the long-running commands of a script. `process` has the script's arguments."""
        variables = Variables(dict(process.environment), list(process.arguments))
        shell = Shell(self.files.repository, variables, self.files.read, process.workdir)
        commands = shell.list_commands(script, process.location)
        traps = " ".join(w for c in commands if c.arguments[0] == "trap" for w in c.arguments[2:])
        servers = [each for each in commands if each.is_exec or not each.is_certain][-MAX_COMMANDS:]
        for command in _select_long_running(commands):
            is_computed = _is_computed(command) or _has_alternative(command, servers)
            computed_at = command.location if is_computed else process.computed_at
            child = Process(*command[:4], parents=process.parents, computed_at=computed_at)
            is_last = command is commands[-1] and not command.is_background
            if command.is_exec or (is_last and stays is False):
                yield child
            elif is_last and stays is None:
                yield child.below("shell", forwards=None)
            else:
                # A shell runs a trap only after its foreground command has ended.
                is_trapped = command.is_background and re.search("TERM|15", traps)
                yield child.below("shell", forwards=bool(is_trapped))

    def _follow_package_script(self, process: Process) -> Iterator[Process]:
        for name, rule in load_process_rules()["package_managers"].items():
            if not (match := _match(rule["command"], process)):
                continue
            child = process.below(name, forwards=rule["forwards"])
            script, location = self._read_package_script(process, match["script"])
            if script or name != "bun":  # Bun also runs files.
                rest = [shlex.quote(word) for word in _skip(match, process) if word != "--"]
                # Without the script, the program is still known to be Node.js.
                text = " ".join([script or f"node {shlex.quote(match['script'])}", *rest])
                stays = rule["has_shell"] and self._shell_stays("sh", text)
                start = child._replace(arguments=(), location=location)
                for each in self._run(start, text, stays=stays):
                    is_known = match_command(each.text) or re.match(r"\S*(sh|env)\b", each.text)
                    runtime = [] if is_known else ["bun" if name == "bun" else "node"]
                    yield each._replace(arguments=[*runtime, *each.arguments])

    def _read_package_script(self, process: Process, name: str) -> tuple[str, Location]:
        if file := self._read(process, "./package.json"):
            try:
                script = str(json.loads(file.text)["scripts"][name])
                position = file.text.find(f'"{name}"', file.text.find('"scripts"'))
                return script, (file.path, file.text.count("\n", 0, position) + 1)
            except (ValueError, RecursionError) as error:
                line = getattr(error, "lineno", 0)
                self.files.repository.add_syntax_note((file.path, line), "JSON")
            except (KeyError, TypeError):
                pass
        return "", process.location

    def _follow_supervisor(self, process: Process) -> Iterator[Process]:
        if not _match("supervisord", process):
            return
        named = re.findall(r" (?:-c ?|--configuration[ =])(\S+)", process.text)
        has_named = named and self._read(process, named[0])
        patterns = named if has_named else list(load_process_rules()["supervisord_files"])
        # Included files cannot include further ones.
        sections = [s for each in patterns for s in self._read_ini(process.workdir, each)]
        for path, _, section in list(sections):
            for pattern in section.get("files", "").split()[:10] * (section.name == "include"):
                sections += self._read_ini(posixpath.dirname(path), pattern)
        for _, file, section in sections:
            if "program:" in section.name and section.get("autostart", "").lower() != "false":
                command = re.sub(r"%\(ENV_(\w+)\)s", r"${\1}", section.get("command", ""))
                position = file.text.find("command", file.text.find(f"[{section.name}]"))
                own = re.findall(r"""\b(\w+)=["']?([^,"']*)""", section.get("environment", ""))
                child = process.below("supervisord", signal=section.get("stopsignal", "TERM"))
                yield child._replace(
                    arguments=Variables(dict(process.environment)).split(command),
                    environment={**process.environment, **dict(own)},
                    location=(file.path, file.text.count("\n", 0, position) + 1),
                    workdir=section.get("directory", process.workdir),
                )

    def _read_ini(
        self, folder: str, pattern: str
    ) -> Iterator[tuple[str, SourceFile, configparser.SectionProxy]]:
        for path in self.files.glob(posixpath.join(folder, pattern)):
            parser = configparser.RawConfigParser(strict=False, inline_comment_prefixes=(";",))
            if file := self.files.read(path):
                try:
                    parser.read_string(file.text)
                except configparser.Error as error:
                    line = getattr(error, "lineno", 0) or getattr(error, "errors", [[0]])[0][0]
                    self.files.repository.add_syntax_note((file.path, line), "INI")
                else:
                    yield from ((path, file, parser[name]) for name in parser.sections())

    def _follow_python(self, process: Process) -> Iterator[Process]:
        match = _match(r"(?:python[\d.]*(?: -[uOB]+)* )(?:-m (\S+)|(\S+\.py))", process)
        if not match or match_command(process.text) != "python":
            return
        module = (match[1] or "").replace(".", "/")
        calls = load_process_rules()["python_servers"]
        paths = [match[2]] if match[2] else [f"{module}.py", f"{module}/__main__.py"]
        for path in paths:
            file = self._read(process, path)
            if not file:
                continue
            if call := find_server_call(file, calls, process.environment, self.files.repository):
                arguments, line = call
                yield process._replace(arguments=arguments, location=(file.path, line))

    def _follow_executable(self, process: Process) -> Iterator[Process]:
        path, *rest = process.arguments
        if file := self._read(process, path):
            shebang = re.match(r"\s*#!.{0,40}?\b(\w*sh|node|python)(?![a-z])", file.text)
            name_by_suffix = "sh" if path.endswith(".sh") else ""
            name = shebang[1] if shebang else name_by_suffix
            if name and (name.endswith("sh") or not match_command(process.text)):
                yield process._replace(arguments=[name, *process.arguments])
        elif rest and "entrypoint" in path:
            child = process._replace(arguments=rest)
            # Those of the official images end with `exec "$@"`.
            is_official = posixpath.basename(path).startswith("docker-")
            yield child if is_official else child.below("wrapper", forwards=None)


class _StepLister(_Follower):
    """Follows all commands of a script, and not only those that can be the main process."""

    def walk(self, process: Process, final: re.Pattern[str], depth: int) -> Iterator[Process]:
        self.commands_left -= 1
        if not process.arguments or depth > 2 * MAX_INCLUDE_DEPTH or self.commands_left < 0:
            return
        yield process
        steps = [self._follow_launcher]
        if not final.match(process.text):
            steps += [self._follow_shell, self._follow_package_script, self._follow_executable]
        children = next(filter(None, (list(step(process)) for step in steps)), [])
        for child in children:
            yield from self.walk(child, final, depth + 1)

    def _run(
        self, process: Process, script: str, *, stays: bool | None, flags: str = ""
    ) -> Iterator[Process]:
        variables = Variables(dict(process.environment), list(process.arguments))
        shell = Shell(Repository(), variables, self.files.read, process.workdir)
        if script.startswith("#!") and not flags:
            flags = script.partition("\n")[0]
        shell.exits_on_error = bool(ERREXIT_PATTERN.search(flags))
        shell.list_commands(script, process.location)
        for number, (command, on_failure) in enumerate(shell.steps, 1):
            is_last = command.is_exec or number == len(shell.steps)
            own = on_failure or (EXIT if is_last else GO_ON)
            if own.retries:
                own = own._replace(exits=own.exits and process.on_failure.exits)
            yield Process(*command[:4], on_failure=process.on_failure if own == EXIT else own)

    def _read_package_script(self, process: Process, name: str) -> tuple[str, Location]:
        """Return a script together with the one that npm runs before it."""
        before, _ = super()._read_package_script(process, f"pre{name}")
        script, location = super()._read_package_script(process, name)
        return (f"{before} && {script}" if before and script else script), location


def _is_computed(command: Command) -> bool:
    """Return whether only a real run shows a command's program, or which options it gets."""
    program, *arguments = command.arguments
    has_unknown_options = any(
        word == UNKNOWN and not before.startswith("-")
        for before, word in pairwise([program, *arguments])
    )
    return command.is_in_doubt or has_unknown_options or UNKNOWN in posixpath.basename(program)


def _has_alternative(command: Command, commands: Sequence[Command]) -> bool:
    """Return whether an undecided condition can start another server, or other options, instead."""
    if command.is_background:
        return False
    own = Process(command.arguments).text
    for other in commands:
        if other.is_background or (other.is_certain and command.is_certain):
            continue
        text = Process(other.arguments).text
        program = match_command(text)
        # Only a launcher, such as gosu, may come before an equal command.
        is_equal = (text.endswith(own) or own.endswith(text)) and not other.is_in_doubt
        is_rival = other.is_exec or (not command.is_certain and program == match_command(own))
        if program and is_rival and not is_equal:
            return True
    return False


def _drop_helpers(commands: Sequence[Command]) -> Iterator[Command]:
    """Yield the commands that can be a main process. A pipeline has at most one."""
    is_pipeline_done = False
    for command in commands:
        process = Process(command.arguments)
        if not command.is_filter:
            is_pipeline_done = False
        elif is_pipeline_done or not match_command(process.text):
            continue
        if not _match(load_process_rules()["helpers"], process):
            is_pipeline_done = True
            yield command


def _select_long_running(commands: Sequence[Command]) -> list[Command]:
    """Return a script's daemons, and the commands that can be its last one."""
    rules = load_process_rules()
    daemons: list[Command] = []
    last: list[Command] = []
    for command in _drop_helpers(commands):
        process = Process(command.arguments)
        if command.is_background or _match(rules["daemons"], process):
            daemons.append(command)
        elif command.is_certain:
            last = [*(each for each in last if each.is_exec and not command.is_exec), command]
        elif command.is_exec or match_command(process.text) or not last:
            last = [*(each for each in last if not each.is_certain), command]
    # Whatever comes before the last daemon or an `exec` only prepares for it.
    ends = [each for each in last if each.is_exec] or [
        each for each in last if not daemons or commands.index(each) > commands.index(daemons[-1])
    ]
    return [*daemons, *ends]
