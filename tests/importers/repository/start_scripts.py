"""Generates start scripts for `sh` from the statements that real ones are made of.

Each script prepares something, decides on a worker count, and starts one of `SERVERS`.
"""

from __future__ import annotations

import random

SERVERS = ("gunicorn", "uvicorn", "granian")
#: Commands that end at once, with the exit code 0.
TOOLS = ("migrate", "python")
ENVIRONMENT = {"ROLE": "web", "GIVEN": "6", "EMPTY": ""}

#: Statements without an effect on the server.
_PREPARATIONS = (
    "set -e",
    "# Don't start before the database is up",
    "",
    "env | grep ^ROLE | sort",
    "env | sort | head -n 1 | cat  # for the log",
    "ls | sort | uniq > list.txt",
    "echo 'starting gunicorn --workers 1'",
    'echo "role: $ROLE" >&2',
    "mkdir -p cache || true",
    "mkdir -p logs && touch logs/app",
    "python manage.py migrate --noinput",
    "migrate up 2>&1 | tee migrate.log",
    "migrate up >/dev/null 2>&1 || exit 1",
    "migrate \\\n  --all \\\n  up",
    "cat >settings <<END\nname = $ROLE\nuvicorn --workers 1\nEND",
    "cat <<'END' | sort | uniq\ngunicorn -w 1\nEND",
    "until migrate ping; do\n  sleep 1\ndone",
    "while ! migrate ping; do sleep 1; done",
    "for name in a b; do\n  echo $name | tr a b | cat\ndone",
    'if [ -z "$ROLE" ]; then\n  echo missing >&2\n  exit 1\nfi',
    "if [ -f absent ]; then . ./absent; fi",
    "log() {\n  echo $1 | cat | cat\n}\nlog ready",
    "(cd / && ls >/dev/null)",
    "(W=1; echo $W)",
    "W=1 migrate check",
    "echo x | { W=1; cat; }",
    "{ echo a; echo b; } >>notes",
    "NOW=$(date | cut -c1-3 | tr a b)",
    "exec 2>&1",
    "trap 'echo bye' EXIT",
    "umask 022; export LANG=C",
    'echo "$ROLE" | grep -q web && echo web',
)
#: Statements after which `$W` is a worker count.
_COUNTS = (
    "W={n}",
    "W='{n}'",
    "export W={n}",
    "X=1 W={n}",
    "W=1; W={n}",
    "W=$GIVEN",
    'W="${{UNSET:-{n}}}"',
    "W=${{EMPTY:-{n}}}",
    "W=${{GIVEN:-{n}}}",
    "W=${{UNSET:-${{EMPTY:-{n}}}}}",
    ': "${{W:={n}}}"',
    "W=$(({n} * 2 + 1))",
    "W={n}\nW=$((W + GIVEN))",
    "W=$(({n} / 2 + 1))",
    "W=$(echo {n})",
    "W=`expr {n} + 1`",
    "W=1\nunset W\nW=${{W:-{n}}}",
    "W=1\necho {n} >count\nread W <count",
    "W=1\necho W={n} >count.env\n. ./count.env",
    "W=1\neval W={n}",
    'W=1\neval "$(echo W={n})"',
    "W=1\nexport $(echo W={n})",
    'W=1\n[ "$ROLE" = web ] && W={n}',
    'W=1\n[ -n "$UNSET" ] || W={n}',
    "W=1\ntest -d / && W={n}",
    "W={n}\nmigrate check || W=1",
    "W={n}\necho $ROLE | grep -q jobs && W=1",
    "W={n}\nls absent 2>/dev/null && W=1",
    'if [ "$ROLE" = jobs ]; then W=1; else W={n}; fi',
    'if [ "$GIVEN" -gt 8 ]; then\n  W=1\nelif [ $GIVEN -gt 2 ]; then\n  W={n}\nfi',
    "if [ -d /tmp ]; then W={n}; else W=1; fi",
    'case "$ROLE" in\n  jobs|cron) W=1 ;;\n  w*) W={n} ;;\n  *) W=2 ;;\nesac',
    "choose() {{ W=$1; }}\nchoose {n}",
    "W={n}\nother() {{ local W=1; echo $W; }}\nother",
    "W=1\nfor W in {n} 1; do break; done",
    "W=1\nwhile [ $W -lt {n} ]; do W=$((W + 1)); done",
    "SIZE=w{n}\nW=${{SIZE#w}}",
)
#: Statements that start a server with `$W` workers.
_STARTS = (
    "exec {server} app --workers $W",
    '{server} app --workers "$W"',
    'exec {server} app --workers="${{W}}"',
    "exec {server} app \\\n  --workers $W \\\n  --log-level info",
    "exec {server} app --workers $W 2>&1",
    "exec {server} app 2>&1 --workers $W",
    "exec {server} >>out.log app 2>&1 --workers $W",
    "2>&1 {server} app --workers $W",
    "migrate up && exec {server} app >out.log --workers $W",
    "cat >file <<END && exec {server} app --workers $W\ntext\nEND",
    "cat <<END >file || exit 1\ntext\nEND\n{server} app --workers $W",
    "{server} app <<END --workers $W\ntext\nEND",
    "{server} app --workers $W 2>&1 | tee log | cat",
    "echo | {server} app --workers $W",
    "{server} app --workers $W &\nwait",
    "{server} app --workers $W || exit 1",
    "{server} app --workers $W\necho stopped",
    "exec {server} app --workers 1 --workers $W",
    'set -- {server} app\nset -- "$@" --workers $W\nexec "$@"',
    'set -- a b c d {server} app --workers $W\nshift 4\nexec "$@"',
    'COMMAND="{server} app --workers $W"\nexec $COMMAND',
    'FLAGS="--workers $W"\neval "exec {server} app $FLAGS"',
    'FLAGS="--workers 1"\nif [ -d . ]; then FLAGS="--workers $W"; else FLAGS=; fi\n{server} $FLAGS',
    'serve() {{\n  exec {server} app "$@"\n}}\nserve --workers $W',
    'exec sh -c "{server} app --workers $W"',
    "exec env A=b {server} app --workers $W",
    "exec {server} app ${{W:+--workers $W}}",
    "(exec {server} app --workers $W)",
    "{{ {server} app --workers $W; }} 2>&1",
    'if [ "$ROLE" = web ]; then\n  exec {server} app --workers $W\nfi\nexec {other} app',
    "if [ -d . ]; then exec {server} app --workers $W; else exec {other} app --workers 1; fi",
    "if [ -f absent ]; then {server} app --workers 1; else {server} app --workers $W; fi",
    "[ -d /tmp ] && exec {server} app --workers $W\nexec {server} app --workers 1",
    "S={server}\nif [ -f absent ]; then S={other}; fi\nexec $S app --workers $W",
    "exec $(echo {server}) app --workers $W",
    "exec {server} app $(echo --workers $W)",
    "case $ROLE in\n  web) {server} app --workers $W ;;\n  *) {other} app ;;\nesac",
)


def generate_start_script(seed: int) -> str:
    """Return a script that starts exactly one server in `ENVIRONMENT`, and ends when that does."""
    rng = random.Random(seed)
    server, other = rng.sample(SERVERS, 2)
    lines = [
        "#!/bin/sh",
        *rng.sample(_PREPARATIONS, rng.randint(0, 3)),
        rng.choice(_COUNTS).format(n=rng.randint(3, 9)),
        *rng.sample(_PREPARATIONS, rng.randint(0, 3)),
        rng.choice(_STARTS).format(server=server, other=other),
    ]
    return "\n".join(lines) + "\n"
