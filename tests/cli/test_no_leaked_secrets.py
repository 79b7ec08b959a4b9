"""A marker in each place where users keep secrets reaches no output of any command."""

from __future__ import annotations

import base64
import re
import subprocess
import zlib
from contextlib import suppress
from pathlib import Path

import pytest

from netsim.core.file_patch import FilePatch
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
FILES = {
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


def find_markers(line):
    """Return the markers on the screen and in new files, also in the packed parts of a page."""
    inputs = set(Path().rglob("*"))
    result = invoke(line)
    assert result.exit_code not in (1, 2), result.output
    files = (path for path in Path().rglob("*") if path not in inputs and path.is_file())
    texts = [result.stdout, result.stderr, *(path.read_text("utf-8") for path in files)]
    packed = re.compile(r"[A-Za-z0-9+/]{200,}=*")
    for block in packed.findall(" ".join(texts)):
        with suppress(ValueError, zlib.error):
            texts.append(zlib.decompress(base64.b64decode(block)).decode())
    return set(MARKER_PATTERN.findall(packed.sub("", " ".join(texts))))


@pytest.mark.parametrize("file", [name for name in FILES if name.endswith(".yml")])
@pytest.mark.parametrize(
    "line", ["check {} -v", "check {} --format json", "import {} -v -o s.yaml"]
)
def test_reading_a_stack_shows_no_secret(file, line):
    assert not find_markers(line.format(file))


@pytest.mark.parametrize(
    "line",
    [
        f"run stack.yml {OPTIONS} {FAST} -v {CI} --effort verdict --sarif s.sarif --export otlp",
        f"run rejected.yml {FAST} -v {CI} --effort verdict --sarif s.sarif",
        f"compare rejected.yml stack.yml {OPTIONS} {FAST} -v {CI} --effort verdict",
        f"sweep sweep.yaml {OPTIONS} {FAST} -v {CI}",
        f"plan stack.yml {OPTIONS} {FAST} -v -o out --min-nodes node",
        pytest.param(
            # The patch itself is left out: it must quote each changed line and the one after it.
            f"fix stack.yml {OPTIONS} {FAST} --zero-downtime -v",
            marks=pytest.mark.full,
        ),
        "trace stack.yml outside proxy:80 -v",
        "import stack.yml --format json",
        "import stack.yml --env-file .env --requests access.log",
        "import stack.yml --traces spans.jsonl",
    ],
)
def test_command_shows_no_secret(line):
    assert not find_markers(line)


@pytest.mark.parametrize("command", ["record recording", "import --live -v -o s.yaml"])
def test_live_swarm_shows_no_secret(command, tmp_path_factory):
    data = load_api_recording("28.5.2")
    plant_secrets(data)
    with serve_daemons(tmp_path_factory.mktemp("d"), data) as servers:
        hosts = " ".join(host_options(servers))
        assert not find_markers(f"{command} {hosts} --duration 2s --requests access.log")


def test_dollar_in_a_password_is_reported_by_its_line():
    findings = invoke_json("import stack.yml")["findings"]

    places = [x for each in findings for x in (each, *each["repeats"]) if "$$" in x["fix"]]
    assert STACK.splitlines().index("      DB_PASSWORD: Xk9$zqx07") + 1 in [
        x["line"] for x in places
    ]


def test_patch_quotes_no_secret_near_a_change_and_applies():
    old = "a:\n  PASSWORD: zqx\nb: 1\nc: 1\nTOKEN: zqx\n"
    file = Path("patched.yml").resolve()
    file.write_text(old)
    patch = FilePatch({str(file): old}, {str(file): old.replace("b: 1", "b: 2")})

    subprocess.run(["git", "apply"], input=patch.format_diff(), text=True, check=True)

    assert "zqx" not in patch.format_diff()
    assert file.read_text() == patch.new[str(file)]
