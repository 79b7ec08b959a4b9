"""A marker in each place where users keep secrets reaches no output of any command."""

from __future__ import annotations

import base64
import html
import os
import re
import subprocess
import zlib
from contextlib import suppress
from pathlib import Path

import pytest
from starlette.testclient import TestClient
from typer.main import get_command

from netsim.cli.main import app
from netsim.core.file_patch import FilePatch
from netsim.core.secrets import mask_secrets
from netsim.report.server.app import WhatIfServer
from tests.cli.helpers import invoke, invoke_json
from tests.importers.live.fake_daemons import (
    SECRET,
    host_options,
    load_api_recording,
    plant_secrets,
    serve_daemons,
)
from tests.importers.traces.helpers import span, write_traces

pytestmark = pytest.mark.slow

MARKER_PATTERN = re.compile(rf"zqx\w*|{SECRET}", re.IGNORECASE)
STACK = """\
x-shared: {token: a$zqx01}
services:
  proxy:
    image: nginx:1.27
    ports: ["80:80"]
    configs: [{source: nginx, target: /etc/nginx/conf.d/default.conf}]
    deploy:
      labels:
        - traefik.http.middlewares.a.basicauth.users=admin:$apr1$zqx02$zqx03/x
        - traefik.http.middlewares.b.headers.customrequestheaders.X-Key=zqx04
  web:
    image: example/shop:${TAG}
    command: gunicorn app -w 2 --api-token zqx05 --password=a$zqx06 --zqx0123456789abcdef
    env_file: web.env
    environment:
      DB_PASSWORD: Xk9$zqx07
      SESSION_KEY: $ZQX08
      ODD_NAME: ab$ZQX09
      QUESTION: ab$zqx10?zqx11
      BRACED_SECRET: ab${zqx12}cd
      DATABASE_URL: postgres://shop:$ZQX13@db:5432/shop
      CACHE_URL: redis://:zqx14@cache:6379
      PAYMENT_URL: https://zqx15:zqx16@api.example.com/v1/zqx17?key=zqx18
      FROM_SHELL: ${SHELL_SECRET}
      WITH_DEFAULT: ${OTHER_SECRET:-zqx19}
    healthcheck: {test: "curl -u admin:zqx20 localhost/health?token=zqx21"}
    logging: {driver: splunk, options: {splunk-token: a$zqx22}}
    secrets: [key]
    volumes: [share:/data]
  cache:
    image: redis:7
    command: redis-server --requirepass zqx23 --masterauth $zqx24
  db:
    image: postgres:17
    entrypoint: sh -c "PGPASSWORD=zqx25 ./migrate --password zqx26 && exec postgres"
    healthcheck: {test: "PGPASSWORD=zqx27 psql -h db"}
    environment: [POSTGRES_PASSWORD=zqx28]
configs: {nginx: {file: nginx.conf}}
secrets: {key: {file: key.txt}}
volumes:
  share: {driver_opts: {type: cifs, device: //nas/x, o: "username=u,password=zqx29$zqx30"}}
"""
REJECTED = """\
services:
  web:
    image: example/shop
    command: serve --password "zqx40
    environment:
      - PASSWORD=zqx41
      - PASSWORD=zqx41
      - TOKEN: zqx42
      - HASH=$2y$10$zqx43
      - NEEDED=${NEEDED:?}zqx44
  db:
    image: postgres
    env_file: exported.env
    environment: POSTGRES_PASSWORD=zqx45
    labels: {a: {password: zqx46}}
"""
#: Whatever cures this service changes a line with a secret, or the one before it.
BUSY_STACK = """\
services:
  web:
    image: example/shop
    ports: ["80:80"]
    command: gunicorn app -w 1 --api-token zqx60
    deploy: {replicas: 1, labels: [password=zqx61]}
    environment: {DB_PASSWORD: zqx62}
"""
FILES = {
    "busy.yml": BUSY_STACK,
    "stack.yml": STACK,
    "rejected.yml": REJECTED,
    **{
        f"syntax{index}.yml": f"services:\n  web:\n    environment:\n      PASSWORD: {value}\n"
        for index, value in enumerate(("*zqx50", "!zqx51 a", "@zqx52", '"\\zqx53"', "&zqx54 *zqx"))
    },
    "web.env": "API_KEY=zqx31\nzqx32\n",
    "exported.env": "export A=zqx47\nzqx48 zqx49\n",
    ".env": "SHELL_SECRET=zqx33\n",
    "key.txt": "zqx34",
    "nginx.conf": "server { listen 80; location / { proxy_pass http://web:8000;\n"
    'proxy_set_header Authorization "Bearer zqx35"; secure_link_secret zqx36; } }\n',
    "sweep.yaml": "sweep: {scenario: stack.yml, vary: {services.web.replicas: [1, 2]}}\n",
}
#: Each is requested often, but by one person.
PATHS = ("/invite/k7Qzqx2Z9aB", "/users/alice.zqx", "/d/aZqx7bKp", "/p?token=zqx", "/reset/zqx")
OPTIONS = "--nodes 2x2 --load 20/s --cpu web=5ms"
BUSY = "--nodes 1x4 --load 30/s --cpu web=40ms"
CI = "-o out --summary s.md"
FAST = "--jobs 1 --set duration=1s"


@pytest.fixture(autouse=True)
def project(workspace, monkeypatch):
    monkeypatch.setenv("GITHUB_ACTIONS", "true")
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "job.md")
    monkeypatch.setenv("SHELL_SECRET", "zqx37")
    for name, text in FILES.items():
        Path(name).write_text(text)
    paths = [*PATHS * 8, *["/products"] * 200, "/once/zqx"]
    Path("access.log").write_text(
        "".join(
            f'10.0.0.1 - zqx [20/Dec/2026:07:30:{index % 60:02} +0000] "GET {path} HTTP/1.1" 200 '
            '10 "http://example.com/zqx" "zqx"\n'
            for index, path in enumerate(paths)
        )
    )
    write_traces(
        Path("spans.jsonl"),
        [span(2, "GET", (0, 5), service="web", url_path=path.partition("?")[0]) for path in paths],
    )


def search_markers(text):
    """Return the markers in a text, also in the packed parts of a page and in binary patches."""
    packed = re.compile(r"[A-Za-z0-9+/]{200,}=*")
    texts = [packed.sub("", text)]
    for block in packed.findall(text):
        with suppress(ValueError, zlib.error):
            texts.append(zlib.decompress(base64.b64decode(block)).decode())
    binary = re.compile(r"(?m)^delta \d+\n((?:\S+\n)+)")
    texts = [html.unescape(each).replace("\\n", "\n") for each in texts]
    for block in binary.findall("\n".join(texts)):
        delta = zlib.decompress(b"".join(base64.b85decode(line[1:]) for line in block.split()))
        texts.append(delta.replace(b"\x01", b"").decode("latin-1"))
    return set(MARKER_PATTERN.findall(binary.sub("", " ".join(texts))))


def find_markers(line):
    """Return the markers on the screen and in new files."""
    inputs = set(Path().rglob("*"))
    result = invoke(line)
    assert result.exit_code not in (1, 2), result.output
    files = (path for path in Path().rglob("*") if path not in inputs and path.is_file())
    texts = [result.stdout, result.stderr, *(path.read_text("utf-8") for path in files)]
    return search_markers("\n".join(texts))


@pytest.mark.parametrize("file", [name for name in FILES if name.endswith(".yml")])
@pytest.mark.parametrize(
    "line", ["check {} -v", "check {} --format json", "import {} -v -o s.yaml"]
)
def test_reading_a_stack_shows_no_secret(file, line):
    assert not find_markers(line.format(file))


#: A later command of a case reads what an earlier one wrote.
CASES = [
    f"run stack.yml {OPTIONS} {FAST} -v {CI} --effort verdict --sarif s.sarif --export otlp "
    "--export openmetrics; report out -o again; compare out out -v -o compared",
    f"run rejected.yml {FAST} -v {CI} --effort verdict --sarif s.sarif",
    f"compare rejected.yml stack.yml {OPTIONS} {FAST} -v {CI} --effort verdict",
    f"sweep sweep.yaml {OPTIONS} {FAST} -v {CI}",
    f"plan stack.yml {OPTIONS} {FAST} -v -o out --min-nodes node",
    "trace stack.yml outside proxy:80 -v",
    "import stack.yml --format json",
    "import stack.yml --env-file .env --requests access.log",
    "import stack.yml --traces spans.jsonl",
    "calibrate web.env .env key.txt stack.yml",
    "verify stack.yml --against web.env; verify rejected.yml --against .; report .",
]
LONG_CASES = [
    f"fix stack.yml {OPTIONS} {FAST} --zero-downtime -v --patch fix.patch",
    f"fix busy.yml {BUSY} {FAST} --format json --patch fix.patch",
    f"plan busy.yml {BUSY} --load 2x {FAST} -v -o out",
    f"run busy.yml {BUSY} {FAST} -v {CI} --effort quick --no-failure-matrix",
    f"compare stack.yml --try encrypted {OPTIONS} {FAST} -v {CI} --effort verdict",
    "import stack.yml --load 20/s -o s.yaml; calibrate --softirq s.yaml=5% -o host.yaml",
]


@pytest.mark.parametrize(
    "case", [*CASES, *(pytest.param(each, marks=pytest.mark.full) for each in LONG_CASES)]
)
def test_command_shows_no_secret(case):
    for line in case.split("; "):
        assert not find_markers(line)


def test_each_command_that_reads_a_file_has_a_case():
    covered = {line.split()[0] for case in CASES + LONG_CASES for line in case.split("; ")}
    in_other_tests = {"check", "record", "serve"}
    without_input = {"init", "explain", "schema", "warmup"}

    assert set(get_command(app).list_commands(None)) <= covered | in_other_tests | without_input


@pytest.mark.parametrize(
    "case",
    [
        "import --live -v -o s.yaml {}",
        "record recording {}",
        pytest.param(
            "record recording {}; import recording -v -o s.yaml; "
            f"verify s.yaml --against recording {FAST} -v -o out",
            marks=pytest.mark.full,
        ),
    ],
)
def test_live_swarm_shows_no_secret(case, tmp_path_factory):
    data = load_api_recording("28.5.2")
    plant_secrets(data)
    with serve_daemons(tmp_path_factory.mktemp("d"), data) as servers:
        options = " ".join([*host_options(servers), "--duration 2s --requests access.log"])
        for line in case.format(options).split("; "):
            assert not find_markers(line)


@pytest.mark.sample("busy.yml")
@pytest.mark.parametrize("file", ["busy.yml", "rejected.yml", "syntax0.yml"])
def test_what_if_page_shows_no_secret(file, monkeypatch):
    monkeypatch.setenv("NETSIM_EFFORT", "verdict")
    origin = "http://127.0.0.1:8765"
    client = TestClient(WhatIfServer(file).app, origin, headers={"Origin": origin})

    page = client.get("/").text
    answer = client.post("/answer", json={"typed": {"services.web.replicas": "2"}}).text

    assert ("GIT binary patch" in answer) == (file == "busy.yml")
    assert not search_markers(page + answer)


def test_dollar_in_a_password_is_reported_by_its_line():
    findings = invoke_json("import stack.yml")["findings"]

    places = [x for each in findings for x in (each, *each["repeats"]) if "$$" in x["fix"]]
    assert STACK.splitlines().index("      DB_PASSWORD: Xk9$zqx07") + 1 in [
        x["line"] for x in places
    ]


@pytest.mark.parametrize("in_repository", [False, True])
@pytest.mark.parametrize(
    ("old", "is_binary"),
    [
        ("a:\n  ODD: zqx\nworkers: 1\nc: 1\ntoken: zqx\n", False),
        ("workers: 1\nDB_PASSWORD: two zqx words\n", True),
        ("workers: 1\r\ntest: redis-cli -a zqx ping", True),
        ("a: é\n" * 12_000 + "b: {workers: 1, command: serve --token zqx}\nc: 1\n", True),
    ],
    ids=["near", "next-line", "windows", "same-line"],
)
def test_patch_quotes_no_secret_and_applies(old, is_binary, in_repository, monkeypatch):
    if in_repository:
        subprocess.run(["git", "init", "-q"], check=True)
    Path("my stacks").mkdir()
    monkeypatch.chdir("my stacks")
    texts = {os.path.realpath("a.yml"): old, os.path.realpath("b.yml"): "workers: 1\n"}
    for path, text in texts.items():
        Path(path).write_bytes(text.encode())
    patch = FilePatch(texts, {x: text.replace("rs: 1", "rs: 12") for x, text in texts.items()})
    diff = patch.format_diff()

    subprocess.run(["git", "apply"], input=diff.encode(), check=True)

    assert ("GIT binary patch" in diff) == is_binary
    assert not search_markers(diff)
    assert {path: Path(path).read_bytes().decode() for path in texts} == patch.new


@pytest.mark.parametrize("line", [x for x in STACK.splitlines() if MARKER_PATTERN.search(x)])
def test_changed_line_is_shown_without_its_secret(line):
    assert not search_markers(mask_secrets(line))


@pytest.mark.parametrize(
    "line",
    [
        "-    proxy_pass http://auth:8000;",
        "+    set $upstream_keycloak tasks.keycloak:8080;",
        "+    server-template auth 8 tasks.auth:8000 check inter 1s",
        "+    - traefik.http.services.auth.loadbalancer.healthcheck.path=/up",
        '+    traefik.http.routers.auth.middlewares: "basic-auth,auth-retry"',
    ],
)
def test_route_to_a_service_is_no_secret(line):
    assert mask_secrets(line) == line


@pytest.mark.parametrize(
    "line",
    [
        "-    proxy_pass http://user:hunter@auth:8000;",
        "-    server api api:80 check socks-password hunter",
        "-    - traefik.http.middlewares.auth.basicauth.users=admin:hunter",
        "-    - traefik.http.services.auth.loadbalancer.healthcheck.headers.X-Id=hunter",
    ],
)
def test_secret_beside_a_route_stays_hidden(line):
    assert "hunter" not in mask_secrets(line)
