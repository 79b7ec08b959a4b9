"""What the owner of a stack is told, whatever its load is: the right thing, in words that can be followed."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.loading import load
from netsim.cli.main import main
from netsim.importers.stack.call_graph import call_graph
from netsim.importers.stack.lint import findings
from netsim.importers.stack.loader import read_texts
from netsim.importers.stack.notes import Note


def found(text: str, code: str, folder: Path | None = None, **variables: str) -> list[Note]:
    stack = read_texts([(str((folder or Path("/nowhere")) / "docker-stack.yml"), text)], variables)
    return [note for note in findings(stack, call_graph(stack)) if note.code == code]


BLOG = """\
services:
  web: {image: example/blog}
  streaming: {image: example/streaming}
  uploads: {image: example/uploads, volumes: ["files:/srv/files"]}
  pool: {image: edoburu/pgbouncer}
  postgres: {image: "postgres:16", volumes: ["data:/var/lib/postgresql/data"]}
  redis: {image: "redis:7"}
volumes: {files: {}, data: {}}
"""


def test_replicas_are_advised_for_what_has_no_data_of_its_own() -> None:
    (note,) = found(BLOG, "SINGLE_TASK")
    assert note.help == (
        "set replicas: 2 for web, streaming and pool, "
        "not for uploads, postgres and redis: each replica would have its own data"
    )
    (note,) = found("services: {db: {image: postgres}}", "SINGLE_TASK")
    assert note.help == "more would not help: each replica would have its own data"


@pytest.mark.parametrize(
    ("service", "told"),
    [
        (
            "image: postgres, volumes: ['disk:/var/lib/postgresql/data']",
            "each with data of its own",
        ),
        ("image: redis", "each with data of its own"),
        ("image: example/data-node, volumes: ['disk:/data']", "disk is another disk on each node"),
        (
            "image: example/shop, volumes: ['/etc/localtime:/etc/localtime:ro', './app.conf:/srv/app.conf']",
            None,
        ),
        ("image: example/shop, volumes: ['shared:/data']", None),
        ("image: elasticsearch, environment: {HOSTS: '[\"one\"]'}", None),
        (
            "image: cassandra, environment: {CASSANDRA_SEEDS: tasks.one}, volumes: ['disk:/var/lib/cassandra']",
            None,
        ),
    ],
)
def test_two_replicas_with_data_of_their_own_are_warned_of(service: str, told: str | None) -> None:
    volumes = "volumes: {disk: {}, shared: {driver_opts: {type: nfs, device: ':/x'}}}"
    notes = found(
        f"services:\n  one: {{{service}, deploy: {{replicas: 2}}}}\n{volumes}\n", "COPIED_DATA"
    )
    assert [told in note.text for note in notes if told] == ([True] if told else [])
    assert len(notes) == bool(told)


def test_two_database_servers_on_one_directory_are_warned_of() -> None:
    deploy = "{replicas: 2, placement: {constraints: [node.hostname == ant]}}"
    text = f"services: {{db: {{image: postgres, volumes: ['disk:/var/lib/postgresql/data'], deploy: {deploy}}}}}\nvolumes: {{disk: {{}}}}\n"
    (note,) = found(text, "COPIED_DATA")
    assert "two database servers on one directory destroy its data" in note.text
    assert note.help == "set replicas: 1"


REFUSED = """\
services:
  web: {image: "registry.example/web:${TAG}", environment: {A: "${ID:?needed}", B: "${KEY:?needed}"}, configs: [site]}
configs: {site: {file: ./Caddyfile}}
"""


def check(folder: Path, text: str, capsys: pytest.CaptureFixture[str]) -> tuple[int, str]:
    (folder / "docker-stack.yml").write_text(text)
    code = main(["check", str(folder / "docker-stack.yml")])
    return code, capsys.readouterr().out.partition("\n")[0].partition("docker-stack.yml: ")[2]


def test_what_docker_will_refuse_comes_first_with_what_to_do(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("TAG", "ID", "KEY"):
        monkeypatch.delenv(name, raising=False)
    assert check(tmp_path, REFUSED, capsys) == (
        3,
        "docker stack deploy will refuse this file: first run `export ID=... KEY=... TAG=...`; create ./Caddyfile",
    )
    (tmp_path / ".env").write_text("ID=1\nTAG=2\n")
    (tmp_path / "Caddyfile").write_text("")
    assert check(tmp_path, REFUSED, capsys)[1].endswith(
        "first run `set -a; . ./.env; set +a; export KEY=...`"
    )
    for name in ("TAG", "ID", "KEY"):
        monkeypatch.setenv(name, "1")
    code, first = check(tmp_path, REFUSED, capsys)
    assert code == 0
    assert first.startswith("valid: ")


def test_empty_secrets_and_networks_of_others_are_told_with_the_command() -> None:
    text = "services: {web: {image: a, environment: {S: $OTP_SECRET, T: $TITLE}, networks: [out]}}\nnetworks: {out: {external: true, name: traefik-net}}\n"
    (secret,), (network,) = found(text, "EMPTY_SECRET"), found(text, "NEEDED_BEFORE")
    assert (
        secret.whole == "1 secret is empty, so web may not start. Run `export OTP_SECRET=...` first"
    )
    assert network.text == "needed before: the network traefik-net"
    assert "`docker network create -d overlay --attachable traefik-net`" in network.help


def test_what_is_assumed_is_said_in_one_sentence_with_the_command_that_replaces_it(
    tmp_path: Path,
) -> None:
    stack = "services: {web: {image: example/shop, ports: ['80:80']}}\n"
    (tmp_path / "docker-stack.yml").write_text(stack)
    (note,) = [
        one for one in load(str(tmp_path / "docker-stack.yml")).notes if one.code == "ASSUMED"
    ]
    assert note.text == (
        "the file does not say, so this is assumed: 3 nodes with 4 cores, 50 requests/s, "
        "10 ms of processor time a request at web"
    )
    command = note.help.split("`")[1]
    assert command == "netsim import docker-stack.yml --nodes 3x4 --load 50/s -o swarm.yaml"
    out = tmp_path / "swarm.yaml"
    words = command.replace("docker-stack.yml", str(tmp_path / "docker-stack.yml")).split()[1:-1]
    assert main([*words, str(out), "--quiet"]) == 0
    (note,) = [one for one in load(str(out)).notes if one.code == "ASSUMED"]
    assert note.text.endswith("assumed: 10 ms of processor time a request at web")
    out.write_text(out.read_text().replace("mean: 10ms", "mean: 12ms"))
    assert not [one for one in load(str(out)).notes if one.code == "ASSUMED"]


def test_what_is_set_is_assumed_no_more(tmp_path: Path) -> None:
    (tmp_path / "stack.yml").write_text("services: {web: {image: nginx, ports: ['80:80']}}\n")
    file = str(tmp_path / "stack.yml")
    first = load(file)
    assert {"nodes", "load"} <= {one.path[0] for one in first.guesses}
    found = load(file, {"load.users.rate": "{poisson: 77/s}", "nodes.node.count": 9})
    (note,) = [one for one in found.notes if one.code == "ASSUMED"]
    assert "9 nodes with 4 cores" in note.text
    assert "requests/s" not in note.text
    assert "load" not in {one.path[0] for one in found.guesses}


LATER = """\
services:
  web:
    image: example/web
    command: bash -c "rails db:migrate; rails s"
    healthcheck: {test: curl localhost}
    networks: [inside, out]
    volumes: [system:/srv/system]
    deploy: {labels: ["traefik.http.routers.web.rule=Host(`a`)"]}
  worker: {image: example/web, volumes: [system:/srv/system], deploy: {update_config: {order: start-first}}}
  db: {image: postgres, volumes: [data:/var/lib/postgresql/data]}
volumes: {system: {}, data: {}}
networks: {inside: {}, out: {external: true, name: traefik-net}}
"""


@pytest.mark.parametrize(
    ("code", "told"),
    [
        (
            "LOCAL_DATA",
            "db has its data on one node's disk (volume data): started on another node, it comes back EMPTY",
        ),
        (
            "SHARED_VOLUME",
            "web and worker share the volume system, but on two nodes it is two disks",
        ),
        ("UPDATE_DOWNTIME", "each update of web and db means downtime"),
        ("NOT_READY", "after an update worker may get requests before being ready"),
        (
            "SLOW_START",
            "web is killed if it is not healthy soon after its start, and it begins with db:migrate",
        ),
        ("TRAEFIK_NETWORK", "Traefik may ask web over the wrong one of its 2 networks"),
    ],
)
def test_what_goes_wrong_later_is_told(code: str, told: str) -> None:
    assert found(LATER, code)[0].text.startswith(told)


def test_what_is_mended_is_not_told() -> None:
    text = LATER.replace("curl localhost}", "curl localhost, start_period: 5m}")
    text = text.replace("labels: [", "labels: [traefik.swarm.network=traefik-net, ")
    text = text.replace("system: {}, data: {}", "system: {driver: nfs}, data: {driver: nfs}")
    for code in ("LOCAL_DATA", "SHARED_VOLUME", "SLOW_START", "TRAEFIK_NETWORK"):
        assert not found(text, code)


def test_python_and_the_command_agree_on_what_is_refused(tmp_path: Path) -> None:
    file = tmp_path / "docker-stack.yml"
    file.write_text(REFUSED, encoding="utf-8")
    found = netsim.check(file)
    assert not found.valid
    assert found.refused
    assert not found.to_dict()["valid"]
    assert not found.problems
    assert found.to_dict()["limits"]
