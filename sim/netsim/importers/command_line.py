"""Recognizes a container's program from its command and environment, and reads its options.

Stack files and running swarms both use this module. The rules are in `data/software`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache

from netsim.importers.repository.files import Location, SourceFile
from netsim.scenario.programs import (
    OPTION_VALUE_UNKNOWN,
    Program,
    identify_program,
    list_program_and_ancestors,
    load_program_files,
)

#: Only this much of a command is searched, which bounds the time for a very long script.
_MAX_COMMAND_CHARS = 20_000
_MAX_MATCHES = 20
_COMMAND_TEMPLATE = r"(?:^| )(?:\S*/)?(?:{})(?= |$)"
_VARIABLE_PATTERN = re.compile(r"\$(?:\{(\w+)(?::?-([^}]*))?\}|(\w+))")
_OPTION_VALUE_PATTERN = r"""["']?([^\s"';]+)"""


@dataclass(slots=True)
class ProgramOptions:
    """The options, such as a worker count, found in a container's command, variables and files.

    Attributes:
        values: The value of each option that is set.
        spellings: The flags, directives and variables that were found, as they are written.
        unreadable: The spellings and configuration files whose values could not be read.
        locations: Where each option is set.
    """

    values: dict[str, int | str] = field(default_factory=dict)
    spellings: set[str] = field(default_factory=set)
    unreadable: list[str] = field(default_factory=list)
    locations: dict[str, Location] = field(default_factory=dict)


class CommandLine:
    """The command that a container ends up running, with its environment."""

    def __init__(
        self,
        arguments: Sequence[str],
        environment: Mapping[str, str],
        script: str = "",
        locations: Mapping[str, Location] | None = None,
    ) -> None:
        """Describe a container's main process.

        Args:
            arguments: The program and its arguments.
            environment: Its variables.
            script: The whole command of the container, which starts this one.
            locations: Where each variable is set. The key "" is for the command.
        """
        self.environment = environment
        self._arguments = arguments
        self._locations = locations or {}
        # A script can contain a configuration file, with its line breaks written as \n.
        scripts = "\n".join([script[:_MAX_COMMAND_CHARS], *environment.values()])
        self._scripts = scripts.replace("\\n", "\n").replace('\\"', '"')
        text = self._expand_variables(" ".join(arguments)[:_MAX_COMMAND_CHARS])
        self.text = " ".join(text.split())

    def list_flags(self, program: Program) -> str:
        """Return the command, after the flags that a program takes from variables."""
        extra = [self.environment.get(key, "") for key in program.facts.get("flag_variables", ())]
        return " ".join(["", *extra, self.text])

    def list_arguments(self, program: Program) -> Sequence[str]:
        """Return the words of the command, without those of a wrapper in front of the program."""
        for index in range(min(len(self._arguments), _MAX_MATCHES)):
            text = " ".join(self._arguments[index:])[:_MAX_COMMAND_CHARS]
            patterns = program.facts.get("commands", ())
            if any(re.match(_COMMAND_TEMPLATE.format(each), text) for each in patterns):
                return self._arguments[index:]
        return self._arguments

    def locate(self, variable: str) -> Location:
        """Return where a variable is set, or else where the command is."""
        return self._locations.get(variable) or self._locations.get("", ("", 0))

    def recognize_software(self, image: str, service: str, base: str | None = None) -> str | None:
        """Identify a container's software from its command or environment variables.

        Returns None if they reveal nothing beyond what the image and service names already do, or
        `base`, the software of the image that this one is built on.
        """
        default = identify_program(image, service, base)
        name = match_command(self.text)
        if name and load_program_files()[name].get("priority", 0) < 0:
            return name if self._replaces_program(name, default) else None
        name = name or self._recognize_by_variables(default) or ""
        return name if name and name not in list_program_and_ancestors(default.name) else None

    def _replaces_program(self, runtime: str, default: Program) -> bool:
        """Return whether a command that names only a runtime starts something else than `default`.

        It may start a program of the image that has no known command, or that it names.
        """
        if not default.name:
            return True
        has_command = "commands" in load_program_files()[default.name]
        is_its_runtime = runtime in list_program_and_ancestors(default.name)
        return default.name not in self.text and (has_command or not is_its_runtime)

    def _recognize_by_variables(self, default: Program) -> str | None:
        """Return the first program whose variables are set and that may replace `default`."""
        # Services often share one environment file, so variables identify only an unknown
        # application, or a data store of the kind that the image suggests.
        is_unknown = default.role == "app" and not default.facts["options"]
        for candidate, file in load_program_files().items():
            is_set = any(map(self.environment.get, file.get("variables", ())))
            if is_set and (is_unknown or _is_variant_of_data_store(candidate, default)):
                return candidate
        return None

    def read_options(self, program: Program, files: Sequence[SourceFile] = ()) -> ProgramOptions:
        """Read a program's options. Flags override configuration files, which override variables.

        Args:
            program: The program that the command starts.
            files: Its configuration files. Later ones take precedence.
        """
        options = ProgramOptions()
        config = [
            SourceFile(path, self._expand_variables(strip_comments(text))) for path, text in files
        ]
        if skipped := program.facts.get("config_skips"):
            config = [
                file._replace(text=re.sub(skipped, _keep_lines, file.text)) for file in config
            ]
        pattern = program.facts.get("config_argument")
        missing_file = re.search(pattern, self.text) if pattern and not files else None
        for name in program.facts["options"]:
            found = list(self._find_option(program, name, config))
            options.spellings.update(spelling for spelling, _, _ in found)
            if found:
                value = program.parse_option(name, found[0][1])
                options.values[name] = OPTION_VALUE_UNKNOWN if value is None else value
                options.locations[name] = found[0][2]
                options.unreadable += [found[0][0]] if value is None else []
            elif missing_file and "in_source" not in program.facts["options"][name]:
                options.values[name] = OPTION_VALUE_UNKNOWN
                options.unreadable.append(missing_file[1])
        return options

    def _find_option(
        self, program: Program, name: str, config: Sequence[SourceFile]
    ) -> Iterator[tuple[str, str, Location]]:
        """Yield each place that sets a program's option `name`, the highest precedence first.

        Each item is the flag, directive or variable as it is written, its value and its location.
        """
        option = program.facts["options"][name]
        arguments = self.list_flags(program)
        here = self.locate("")
        # A short flag can be joined to its value, as in -w4.
        flags = [
            re.escape(flag) + ("(?=[ =])" if len(flag) > 2 else "")
            for flag in option.get("flags", ())
        ]
        if flags:
            pattern = rf"(?<!\S)({'|'.join(flags)})[ =]?{_OPTION_VALUE_PATTERN}"
            yield from ((key, text, here) for key, text in re.findall(pattern, arguments)[::-1])
        switch = option.get("switch")
        if switch and switch in arguments.split():
            yield switch, "true", here
        argument = option.get("argument")
        if argument and re.search(rf" (?:{argument})(?!\S)", arguments):
            yield name, "true", here
        in_files = []
        if directive := option.get("directive"):
            pattern = rf"(?<![\w.])({directive})(?:[ \t]*[=:][ \t]*|[ \t]+){_OPTION_VALUE_PATTERN}"
            yield from ((key, text, here) for key, text in re.findall(pattern, arguments)[::-1])
            scripts = self._expand_variables(self._scripts) if option.get("in_scripts") else ""
            in_files = [(key, text, here) for key, text in re.findall(pattern, scripts)[::-1]]
            in_files += [
                (match[1], match[2], (path, text.count("\n", 0, match.start()) + 1))
                for path, text in reversed(config)
                for match in list(re.finditer(pattern, text))[:-_MAX_MATCHES:-1]
            ]
        in_variables = [
            (key, self.environment[key].strip(), self.locate(key))
            for key in option.get("variables", ())
            if self.environment.get(key)
        ]
        # A configuration file that computes the value usually takes it from the variable.
        yield from sorted(
            [*in_files, *in_variables], key=lambda each: program.parse_option(name, each[1]) is None
        )

    def _expand_variables(self, text: str) -> str:
        return _VARIABLE_PATTERN.sub(
            lambda match: self.environment.get(match[1] or match[3]) or match[2] or match[0],
            re.sub(r"\$\(nproc\)|`nproc`", "auto", text),
        )


def _keep_lines(match: re.Match[str]) -> str:
    return "\n" * match[0].count("\n")


def strip_comments(text: str) -> str:
    """Return a configuration file without its comments. The lines keep their numbers."""
    return re.sub(r"(?m)^[ \t]*(?:;|//).*|#.*", "", text)


@lru_cache(maxsize=256)
def match_command(text: str) -> str:
    """Return the name of the software that a command line starts, or "" if it is not known."""
    matches = (
        (-file.get("priority", 0), match.start(), name)
        for name, file in load_program_files().items()
        for pattern in file.get("commands", ())
        if (match := re.search(_COMMAND_TEMPLATE.format(pattern), text))
    )
    return min(matches, default=("",))[-1]


def _is_variant_of_data_store(name: str, default: Program) -> bool:
    """Return whether the program `name` may run in an image that suggests the program `default`.

    That is the case if `default` is a data store without its own failover and `name` has the same
    role, such as "database".
    """
    role = identify_program("", software=name).role
    return (
        default.is_stateful and role == default.role and "replica_set.failover" not in default.facts
    )
