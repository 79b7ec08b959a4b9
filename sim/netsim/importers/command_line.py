"""Recognizes a container's program from its command and environment, and reads its options.

Stack files and running swarms both use this module. The rules are in `data/software`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from netsim.scenario.programs import (
    OPTION_VALUE_UNKNOWN,
    Program,
    identify_program,
    list_program_and_ancestors,
    load_program_files,
)

#: Only this much of a command is searched, which bounds the time for a very long script.
_MAX_COMMAND_CHARS = 20_000
_SHELL_SCRIPT_PATTERN = re.compile(r"(?:^|[ /])(?:ba|da|a)?sh(?: -\w+)* -\w*c\w* (.*)", re.DOTALL)
_SHELL_COMMAND_PATTERN = re.compile(r"""(?:'[^']*'|"[^"]*"|>&|\\\n|[^;&\n])+""")
#: Shell commands that can follow the one that starts the server.
_SCRIPT_EPILOGUE_PATTERN = re.compile(r"\s*(?:$|#|(?:wait|done|fi|exit|sleep|tail)\b)")
_VARIABLE_PATTERN = re.compile(r"\$(?:\{(\w+)(?::?-([^}]*))?\}|(\w+))")
_OPTION_VALUE_PATTERN = r"""["']?([^\s"';]+)"""


@dataclass(slots=True)
class ProgramOptions:
    """The options, such as a worker count, found in a container's command, variables and files.

    Attributes:
        values: The value of each option that is set.
        spellings: The flags, directives and variables that were found, as they are written.
        unreadable: The spellings and configuration files whose values could not be read.
    """

    values: dict[str, int | str] = field(default_factory=dict)
    spellings: set[str] = field(default_factory=set)
    unreadable: list[str] = field(default_factory=list)


class CommandLine:
    """The command that a container ends up running, with its environment."""

    def __init__(self, arguments: Sequence[str], environment: Mapping[str, str]) -> None:
        """Join a container's entrypoint and command (`arguments`), and expand their variables.

        If they run a shell script, only the script's final main command is kept.
        """
        self.environment = environment
        text = " ".join(arguments)[:_MAX_COMMAND_CHARS]
        # A script can contain a configuration file, with its line breaks written as \n.
        self._scripts = (
            "\n".join([text, *environment.values()]).replace("\\n", "\n").replace('\\"', '"')
        )
        if script := _SHELL_SCRIPT_PATTERN.search(text):
            commands = reversed(_SHELL_COMMAND_PATTERN.findall(script[1]))
            text = next((each for each in commands if not _SCRIPT_EPILOGUE_PATTERN.match(each)), "")
        self.text = " ".join(self._expand_variables(text.replace("\\\n", " ")).split())

    def recognize_software(self, image: str, service: str) -> str | None:
        """Identify a container's software from its command or environment variables.

        Returns None if they reveal nothing beyond what the image and service names already do.
        """
        default = identify_program(image, service)
        files = load_program_files().items()
        matches = (
            (-file.get("priority", 0), match.start(), name)
            for name, file in files
            for pattern in file.get("commands", ())
            if (match := re.search(rf"(?:^| )(?:\S*/)?(?:{pattern})(?= |$)", self.text))
        )
        name = min(matches, default=("",))[-1]
        # Services often share one environment file, so variables identify only an unknown
        # application, or a data store of the kind that the image suggests.
        is_unknown = default.role == "app" and not default.facts["options"]
        for candidate, file in () if name else files:
            if any(map(self.environment.get, file.get("variables", ()))) and (
                is_unknown or _is_variant_of_data_store(candidate, default)
            ):
                name = candidate
                break
        return name if name and name not in list_program_and_ancestors(default.name) else None

    def read_options(self, program: Program, config_texts: Sequence[str] = ()) -> ProgramOptions:
        """Read a program's options. Flags override configuration files, which override variables.

        Args:
            program: The program that the command starts.
            config_texts: The contents of the configuration files that are mounted.
        """
        options = ProgramOptions()
        config = self._expand_variables(re.sub(r"(?m)^\s*;.*|#.*", "", "\n".join(config_texts)))
        pattern = program.facts.get("config_argument")
        missing_file = re.search(pattern, self.text) if pattern and not config_texts else None
        for name in program.facts["options"]:
            found = list(self._find_option(program, name, config))
            options.spellings.update(spelling for spelling, _ in found)
            if found:
                value = program.parse_option(name, found[0][1])
                options.values[name] = OPTION_VALUE_UNKNOWN if value is None else value
                options.unreadable += [found[0][0]] if value is None else []
            elif missing_file:
                options.values[name] = OPTION_VALUE_UNKNOWN
                options.unreadable.append(missing_file[1])
        return options

    def _find_option(self, program: Program, name: str, config: str) -> Iterator[tuple[str, str]]:
        """Yield each place that sets a program's option `name`, the highest precedence first.

        Each item is the flag, directive or variable as it is written, and its value. `config` is
        the text of the configuration files.
        """
        option = program.facts["options"][name]
        extra = [self.environment.get(key, "") for key in program.facts.get("flag_variables", ())]
        arguments = " ".join([*extra, self.text])
        # A short flag can be joined to its value, as in -w4.
        flags = [
            re.escape(flag) + ("(?=[ =])" if len(flag) > 2 else "")
            for flag in option.get("flags", ())
        ]
        if flags:
            pattern = rf"(?<!\S)({'|'.join(flags)})[ =]?{_OPTION_VALUE_PATTERN}"
            yield from reversed(re.findall(pattern, arguments))
        in_files = []
        if directive := option.get("directive"):
            pattern = rf"(?<![\w.])({directive})(?:[ \t]*[=:][ \t]*|[ \t]+){_OPTION_VALUE_PATTERN}"
            yield from reversed(re.findall(pattern, arguments))
            scripts = self._expand_variables(self._scripts) if option.get("in_scripts") else ""
            in_files = re.findall(pattern, f"{config}\n{scripts}")[::-1]
        in_variables = [
            (key, self.environment[key].strip())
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


def _is_variant_of_data_store(name: str, default: Program) -> bool:
    """Return whether the program `name` may run in an image that suggests the program `default`.

    That is the case if `default` is a data store without its own failover and `name` has the same
    role, such as "database".
    """
    role = identify_program("", software=name).role
    return (
        default.is_stateful and role == default.role and "replica_set.failover" not in default.facts
    )
