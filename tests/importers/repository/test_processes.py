"""Tests of following a Dockerfile to the program and its options."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.importers.repository.container_files import ContainerFiles, Layer
from netsim.importers.repository.files import Repository, SourceFile
from netsim.importers.repository.processes import Process, find_main_process
from netsim.importers.repository.python_source import simplify_python_config
from netsim.importers.repository.words import Variables
from netsim.importers.stack.container_facts import list_container_facts
from netsim.importers.stack.programs import identify_service, read_service_options
from tests.importers.repository.helpers import read_repository

FILES = {
    "Dockerfile": "FROM debian\nWORKDIR /srv\nENV N=3\nCOPY . .\n"
    'ENTRYPOINT ["./run.sh"]\nCMD ["http"]',
    "forks.js": "cluster.fork()",
    "lib.sh": "W=3",
    "conf.py": "import os\nn = int(os.getenv('N', '1'))\nworkers = n",
    "main.py": "import uvicorn\nif __name__ == '__main__':\n  uvicorn.run('a:b', workers=3)",
    "u.ini": "[uwsgi]\nprocesses = 3\nenable-threads = true",
    "package.json": '{"scripts": {"start": "npm run go", "go": "x && pm2-runtime -i 3 a.js"}}',
    "s.conf": "[program:a]\ncommand=gunicorn -w %(ENV_N)s a\n[program:b]\ncommand=nginx",
}


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("script", "program", "count"),
    [
        ('if [ "$1" = http ]; then gunicorn -w $N; else uvicorn a; fi', "gunicorn", 3),
        (
            "if [[ $1 == j* || -n $X ]]; then puma; elif test $N -gt 2; then uvicorn; fi",
            "uvicorn",
            None,
        ),
        ('[ "$ENV" = dev ] && exec uvicorn a\nexec gunicorn -w "${W:-3}"', "gunicorn", 3),
        ('main() { shift; exec gosu node "$@"; }\nmain x granian --workers 3', "granian", 3),
        ('. "$(dirname "$0")/lib.sh"\nC="gunicorn -w $W"\neval $C', "gunicorn", 3),
        ('A=(-w 3)\nA+=(a:b)\ngunicorn "${A[@]}" 2>&1 | tee log', "gunicorn", 3),
        ("gunicorn -w $((2 * $(nproc) + 1))", "gunicorn", "2*auto+1"),
        ("W=1\nif [ -f /big ]; then W=8; fi\ngunicorn -w $W", "gunicorn", "unknown"),
        ("until nc db 1; do sleep 1; done\nuv run gunicorn -c conf.py", "gunicorn", 3),
        ("gunicorn -w 3 &\ncelery -A a worker &\nwait", "gunicorn", 3),
        ("gunicorn -w 3\nif [ $? != 0 ]; then report; fi", "gunicorn", 3),
        ("php-fpm -D\nnginx -g 'daemon off;'", "php-fpm", None),
        ("npm run build\nexec ./server", "", None),
        ("python main.py", "uvicorn", 3),
        ("python -m main", "uvicorn", 3),
        ("uwsgi --ini u.ini", "uwsgi", 3),
        ("node forks.js", "node", "unknown"),
        ("yarn start", "pm2", 3),
        ("supervisord -c s.conf", "gunicorn", 3),
    ],
)
def test_script_leads_to_program(script: str, program: str, count: object, tmp_path: Path) -> None:
    stack = read_repository(tmp_path, FILES | {"run.sh": script})
    service = stack.services["web"]

    assert identify_service(service).name == program
    assert [*read_service_options(service).values.values()] == ([count] if count else [])
    assert stack.repository.notes == []


@pytest.mark.parametrize(
    ("dockerfile", "program"),
    [
        ('FROM golang AS b\nFROM scratch\nCOPY --from=b /a /a\nCMD ["/a"]', "go"),
        ('FROM node AS b\nFROM scratch\nCOPY --from=b /a /a\nCMD ["/a"]', ""),
        ('FROM gcr.io/distroless/nodejs22\nCMD ["a.js"]', "node"),
        ("ARG V=8\nfrom php:${V}-${KIND:-fpm} as Base\nFROM base", "php-fpm"),
        ('FROM x AS a\nCMD ["puma"]\nFROM a\nENTRYPOINT ["/b"]', ""),
        ("FROM x AS a\nCOPY . /a\nFROM x\nCOPY --from=a /a/*.sh /usr/bin/\nCMD go.sh", "puma"),
        ("FROM x\nCOPY go.sh /tmp/\nRUN mv /tmp/go.sh /s.sh\nCMD /s.sh", "puma"),
        ("FROM x\nCOPY <<EOF /s\n#!/bin/sh\npuma\nEOF\nCMD /s", "puma"),
        ("FROM x\nRUN cat > /s.sh <<'EOF'\npuma\nEOF\nCMD /s.sh", "puma"),
        ("FROM x\nRUN echo '#!/bin/sh' > /s && \\\n echo puma >> /s && ls\nCMD /s", "puma"),
        ("FROM x\nCOPY . .\nCMD /workdir/of/x/go.sh", "puma"),
        ("FROM nginx\nCOPY dist /usr/share/nginx/html", "static"),
        ("FROM nginx\nCOPY dist /var/www\nCOPY a.conf /etc/nginx/conf.d", "nginx"),
    ],
)
def test_dockerfile_leads_to_program(dockerfile: str, program: str, tmp_path: Path) -> None:
    files = {"Dockerfile": dockerfile, "go.sh": "puma", "a.conf": "proxy_pass http://a;"}

    assert identify_service(read_repository(tmp_path, files).services["web"]).name == program


@pytest.mark.slow
def test_facts_have_lines_and_reach_the_scenario(tmp_path: Path) -> None:
    extra = "\nSTOPSIGNAL SIGINT\nHEALTHCHECK --interval=1m30s --retries=2 CMD curl localhost"
    files = {
        "Dockerfile": FILES["Dockerfile"] + extra,
        "run.sh": "set -e\nexec tini -- gunicorn a:b",
        "gunicorn.conf.py": "import os\n\nworkers = os.cpu_count() * 2 + 1",
    }
    stack = read_repository(tmp_path, files, build=".", healthcheck={"retries": 5})

    assert list_container_facts(stack.services["web"]) == [
        ("dockerfile", "Dockerfile", "stack.yml", 1),
        ("program", "gunicorn", "run.sh", 2),
        ("workers", "2*auto+1", "gunicorn.conf.py", 3),
        ("pid_1", "tini", "run.sh", 2),
        ("stop_signal", "SIGINT", "Dockerfile", 7),
        ("healthcheck", "on", "stack.yml", 1),
    ]
    web = netsim.load(stack.files[0]).services["web"]
    assert (web.work.workers, web.image.shutdown_time) == (9, 0)
    assert (web.healthcheck.interval, web.healthcheck.retries) == (90 * 10**12, 5)


@pytest.mark.parametrize(
    ("lines", "is_valid"),
    [
        ('ENV log.level=info\nCMD ["puma"]', True),
        ('RUN cat <<< "x"\nRUN echo "a <<b" $((1 << 2))\nCMD ["puma"]', True),
        ('CMD ["env", \\\n  # The server\n\n  "puma"]', True),
        ("CMD puma\nRUN <<-ONE cat && cat <<'TWO'\nCMD a\n\tONE\nCMD b\nTWO", True),
        ("CMD puma\nRUN <<END\nCMD a", False),
        ("CMD puma\nRUN a\n  && b", False),
    ],
)
def test_only_an_invalid_dockerfile_gets_a_note(
    lines: str, tmp_path: Path, *, is_valid: bool
) -> None:
    stack = read_repository(tmp_path, {"Dockerfile": f"FROM debian\n{lines}\n"}, build=".")

    assert identify_service(stack.services["web"]).name == "puma"
    assert [note.line for note in stack.repository.notes] in ([[]] if is_valid else [[3], [4]])


def test_escape_directive_changes_the_line_continuation(tmp_path: Path) -> None:
    dockerfile = "# escape=`\nFROM debian\nWORKDIR C:\\\nCMD env `\n puma\n"
    stack = read_repository(tmp_path, {"Dockerfile": dockerfile}, build=".")

    assert identify_service(stack.services["web"]).name == "puma"
    assert stack.repository.notes == []


@pytest.mark.parametrize(
    ("command", "is_graceful"), [("gunicorn a:b", False), ("gunicorn a:b &\nwait", True)]
)
def test_trap_passes_a_signal_on_only_to_a_background_command(
    command: str, tmp_path: Path, *, is_graceful: bool
) -> None:
    files = FILES | {"run.sh": f"#!/bin/sh\ntrap 'kill $!' TERM\n{command}"}

    image = netsim.load(read_repository(tmp_path, files).files[0]).services["web"].image

    assert (image.shutdown_time is not None) == is_graceful


def test_server_that_python_calls_by_its_bare_name_is_found(tmp_path: Path) -> None:
    code = "from waitress import serve\nserve(app, threads=7)"
    stack = read_repository(tmp_path, FILES | {"run.sh": "python main.py", "main.py": code})

    assert [*read_service_options(stack.services["web"]).values.values()] == [7]


def test_command_after_code_that_cannot_be_read_gets_a_note(tmp_path: Path) -> None:
    script = '. /run/secrets/settings.sh\nexec gunicorn -w "${W:-3}"'
    stack = read_repository(tmp_path, FILES | {"run.sh": script})

    assert identify_service(stack.services["web"]).name == "gunicorn"
    assert [note.line for note in stack.repository.notes] == [2]


def follow(command: str, script: str = "") -> Process:
    """Follow a command in a container that has `FILES`, and `script` as `/run.sh`."""
    texts = FILES | {
        "run.sh": script,
        "package.json": '{"scripts": {"start": "pm2-runtime a.js", "own": "serve-it"}}',
        "cli": "#!/usr/bin/env node",
        "etc/supervisord.conf": "[include]\nfiles = more/*.conf",
        "etc/more/a.conf": "[program:a]\ncommand=puma\nstopsignal=QUIT\ndirectory=/a\n"
        'environment=A="1",B=2\n[program:b]\ncommand=gunicorn\nautostart=false',
    }
    layers = [Layer(f"/{name}", name, text=text) for name, text in texts.items()]
    start = Process(Variables().split(command), {"N": "3"})
    return find_main_process(start, ContainerFiles(layers=layers), "debian")


@pytest.mark.parametrize(
    ("command", "main", "parents"),
    [
        ("tini -g -- gosu app nice -n 5 puma", "puma", {"tini": True}),
        ("dumb-init -r 15:3 bundle exec puma", "puma", {"dumb-init": True}),
        ("wait-for-it.sh db:1 -- poetry run uv run --with a puma", "puma", {"uv": True}),
        ("doppler run -- su app -c 'exec puma'", "puma", {"secrets loader": True, "su": True}),
        ("npx -y next start", "node next start", {"npx": True}),
        ("npm start -- -i 3", "pm2-runtime a.js -i 3", {"npm": True, "shell": False}),
        ("pnpm run own", "node serve-it", {"pnpm": True}),
        ("bun run own", "bun serve-it", {"bun": True}),
        ("node --run own", "node serve-it", {"node --run": False, "shell": False}),
        ("supervisord -c s.conf", "gunicorn -w 3 a", {"supervisord": True}),
        ("./cli a", "node ./cli a", {}),
        ("bun a.ts", "bun a.ts", {}),
        ("docker-entrypoint.sh puma", "puma", {}),
        ("/entrypoint.sh puma", "puma", {"wrapper": None}),
        ("launch-it puma", "launch-it puma", {"wrapper": None}),
    ],
)
def test_launchers_lead_to_the_main_process_and_may_forward_signals(
    command: str, main: str, parents: dict[str, bool | None]
) -> None:
    process = follow(command)

    assert (process.text, {each.name: each.forwards for each in process.parents}) == (main, parents)


def test_supervisord_starts_the_programs_of_included_files_with_their_settings() -> None:
    process = follow("env C=4 supervisord")

    assert (process.text, process.workdir, process.is_alone) == ("puma", "/a", True)
    assert process.environment == {"N": "3", "A": "1", "B": "2", "C": "4"}
    assert process.parents[0].signal == "QUIT"


@pytest.mark.parametrize(
    ("script", "main", "others", "is_computed"),
    [
        ("php-fpm -D\nnginx -g 'daemon off;'", "php-fpm -D", ("nginx",), False),
        ("python migrate.py\npuma &\nwait", "puma", (), False),
        ("echo | puma | logger", "puma", (), False),
        ("puma\n[ -f x ] && report", "puma", (), False),
        ("[ -f x ] && exec gosu app puma\nexec puma", "puma", (), False),
        ("[ -f x ] && exec puma -w 1\nexec puma -w 8", "puma -w 8", (), True),
        ("if [ -f x ]; then puma -w 1; else puma -w 8; fi", "puma -w 8", (), True),
        ("exec puma $(flags)", "puma \ufffd", (), True),
        ("exec $(which puma)", "\ufffd", (), True),
        ("[ -f x ] && exec ./setup\nexec puma", "puma", (), False),
        ("exec puma -b $(hostname)", "puma -b \ufffd", (), False),
    ],
)
def test_main_command_of_a_script_is_computed_if_a_run_could_change_it(
    script: str, main: str, others: tuple[str, ...], *, is_computed: bool
) -> None:
    process = follow("./run.sh", script)

    assert (process.text, process.others, bool(process.computed_at)) == (main, others, is_computed)


@pytest.mark.parametrize(
    ("code", "value"),
    [
        ("w = multiprocessing.cpu_count() * 2 + 1", "2*auto+1"),
        ("w = min(os.cpu_count(), 8)", "unknown"),
        ("w: int = max(int(os.environ['N']), 2) - 1", "5"),
        ("w = int(os.getenv('N', 2)) // 2", "3"),
        ("w = os.environ.get('NONE') or 4", "4"),
        ("w = os.environ.get('N') or 4", "6"),
        ("w = 2\nif is_large:\n    w = 8", "unknown"),
        ("w = 2\nw += 1", "unknown"),
    ],
)
def test_value_in_a_python_file_is_worked_out(code: str, value: str) -> None:
    file = simplify_python_config(SourceFile("conf.py", code), {"N": "6"}, Repository())

    assert file.text.strip() == f"w = {value}"


@pytest.mark.parametrize(
    ("command", "main", "forwards"),
    [
        # Bash replaces itself with its last command, unless that runs in the background.
        ("bash -c 'cd /a && puma'", "puma", []),
        ("bash -c 'puma &'", "puma", [False]),
        ("bash -c 'puma; echo done'", "puma", [False]),
        ("""bash -c 'trap "kill $!" TERM; puma & wait'""", "puma", [True]),
        ("""bash -c 'trap "kill $!" HUP; puma & wait'""", "puma", [False]),
        ("bash -c 'gunicorn a; exec puma'", "puma", []),
    ],
)
def test_shell_stays_a_parent_unless_the_server_is_its_last_command(
    command: str, main: str, forwards: list[bool]
) -> None:
    process = follow(command)

    assert (process.text, [each.forwards for each in process.parents]) == (main, forwards)
