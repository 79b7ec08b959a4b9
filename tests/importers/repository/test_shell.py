"""Tests of reading shell scripts. The expected words are those of POSIX `sh` and of Bash."""

from __future__ import annotations

import pytest

from netsim.importers.repository.conditions import evaluate_test
from netsim.importers.repository.files import Repository
from netsim.importers.repository.shell import Command, Shell
from netsim.importers.repository.words import UNKNOWN, Variables


def make_variables() -> Variables:
    return Variables({"N": "3", "EMPTY": "", "FILE": "/a/B.tar.gz"}, ["x", "y z"])


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("${N:-8} ${EMPTY:-8} ${EMPTY-8} ${NONE-7}", ["3", "8", "7"]),
        ("${N:+-w $N} ${EMPTY:+a} ${EMPTY+b} ${NONE+c}", ["-w", "3", "b"]),
        ("${W:=5} $W", ["5", "5"]),
        (
            "${FILE#*/} ${FILE##*/} ${FILE%.*} ${FILE%%.*}",
            ["a/B.tar.gz", "B.tar.gz", "/a/B.tar", "/a/B"],
        ),
        ("${FILE,,} ${N#x}", ["/a/b.tar.gz", "3"]),
        ('"$@" "$*" $# $2', ["x", "y z", "x y z", "2", "y", "z"]),
        (r""" '$N' "it's $N" \$N "a\b" "" """, ["$N", "it's 3", "$N", r"a\b", ""]),
        ("$((N * 4 - 2)) $(nproc) $(date) `date`", ["10", "auto", UNKNOWN, UNKNOWN]),
    ],
)
def test_words_are_expanded(text: str, words: list[str]) -> None:
    assert make_variables().split(text) == words


@pytest.mark.parametrize(
    ("result", "tests"),
    [
        (True, "a = a, ab == a*, a != b, -z, -n a, ! -z a, 10 -gt 9, a, a = b -o a, $? || a"),
        (False, "a = b, a != a, -z a, -n, 3 -lt 3, 4 -le 3, a -a -z a, $? && a = b, "),
        (None, "-f /a, ! -d /a, $? = a, $? && a, a = b || $?"),
    ],
)
def test_conditions_are_decided_if_their_values_are_known(
    tests: str, *, result: bool | None
) -> None:
    for test in tests.split(", "):
        assert evaluate_test(test.replace("$?", UNKNOWN).split()) is result, test


def format_command(command: Command) -> str:
    marks = {"maybe": not command.is_certain, "doubt": command.is_in_doubt}
    marks["&"] = command.is_background
    return " ".join([*command.arguments, *(f"<{mark}>" for mark in marks if marks[mark])])


@pytest.mark.parametrize(
    ("script", "commands"),
    [
        ("a; exit 0; b", "a"),
        ("exec a; b", "a"),
        ("f() { a; return; b; }; f; c", "a; c"),
        ("(exit); (N=9); a $N", "a 3"),
        ("false || a; true || b; true && c; false && d", "a; c"),
        ("a && b; c || d", "a; b; c"),
        ("grep x f && a", "grep x f; a <maybe>"),
        ("if [ $N = 2 ]; then a; elif [ $N = 3 ]; then b; else c; fi", "b"),
        ("if ready; then a; else b; fi; c", "a <maybe>; b <maybe>; c"),
        ("case $1 in a|x) a;; *) b;; esac", "a"),
        ("case $(id) in x) a;; *) b;; esac", "a <maybe>; b <maybe>"),
        ("for x in 1 2; do a $x; done; b $x", "a 1 <maybe>; a 2 <maybe>; b 2 <doubt>"),
        ("while ready; do a; done", "a <maybe>"),
        ("{ a; b; } & c", "a <&>; b <&>; c"),
        ("export W=4; f() { local N=9; a $N; }; f; b $N $W", "a 9; b 3 4"),
        ('A=(-w 3); A+=(b); a "${A[@]}"', "a -w 3 b"),
        ("eval 'W=4; a $W'", "a 4"),
        ('eval "$(settings)"; a', f"{UNKNOWN} <doubt>; a <doubt>"),
        ("export $(cat .env); a", "a <doubt>"),
        (". venv/bin/activate; a", "a"),
        ("read N; a $N", f"a {UNKNOWN}"),
        ("probe && N=9; a $N", f"probe; a {UNKNOWN}"),
        ("[ -f x ] && S=a; T=$S; run $T; T=b; run $T", "run a <doubt>; run b"),
        ('set -- a b c d; shift 2; shift; run "$@"', "run d"),
        ('[ -f x ] && set -- a; run "$@"', "run x y z <doubt>"),
        ("cat <<END | a\ntext\nEND", "cat; a"),
        ("cat <<END && a\ntext\nEND\ncat <<END || b\ntext\nEND", "cat; a; cat"),
    ],
)
def test_script_gives_the_commands_that_it_can_run(script: str, commands: str) -> None:
    shell = Shell(Repository(), make_variables())

    assert "; ".join(map(format_command, shell.list_commands(script, ("a.sh", 1)))) == commands
    assert shell.repository.notes == []


@pytest.mark.parametrize("script", ["a\nb )", "a\nf() { f; }; f"])
def test_script_that_cannot_be_followed_gets_a_note(script: str) -> None:
    shell = Shell(Repository(), Variables())

    shell.list_commands(script, ("a.sh", 1))

    assert [note.line for note in shell.repository.notes] == [2]
