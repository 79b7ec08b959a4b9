"""Tests for the needs that the commands of a stack show.

What a failure does to each script follows POSIX, and the wait scripts follow their manuals.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import load
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.needs import NeedFinder
from netsim.network.build import build_model
from netsim.results.findings import collect_findings
from tests.importers.stack.helpers import read_services_with_files

EXITS, WAITS = (("db",), False, None), (("db",), True, None)
PACKAGE = {"scripts": {"prestart": "prisma migrate deploy", "start": "node server.js"}}


def read(folder: Path, script: str = "", **keys: object) -> Stack:
    """Read an application that calls db and cache, and has a script at /app/run.sh."""
    app = {
        "image": "example/app",
        "working_dir": "/app",
        "volumes": ["./:/app"],
        "ports": ["80:80"],
        "environment": {"DB_HOST": "db", "REDIS_URL": "redis://cache"},
    }
    return read_services_with_files(
        folder,
        {"run.sh": script, "package.json": json.dumps(PACKAGE)},
        "app: " + json.dumps(app | keys),
        "db: {image: 'postgres:17'}",
        "cache: {image: 'redis:8'}",
        "far: {image: 'redis:8', networks: [other]}",
        rest="networks: {other: {}}",
    )


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ("alembic upgrade head && exec uvicorn app:app", EXITS),
        ("set -e\npython manage.py migrate --noinput\nexec gunicorn app", EXITS),
        ("#!/bin/sh -e\nbundle exec rails db:prepare\nexec puma", EXITS),
        ("php artisan migrate --force || exit 1\nphp-fpm", EXITS),
        ("if ! npx prisma migrate deploy; then exit 1; fi\nnode main.js", EXITS),
        ("npm start", EXITS),
        ("python manage.py migrate\nexec gunicorn app", None),
        ("set -e\nalembic upgrade head || true\nexec uvicorn app:app", None),
        ("set -e\nalembic upgrade head && echo done\nexec uvicorn app:app", None),
        ("set -e\nset +e\nalembic upgrade head\nexec uvicorn app:app", None),
        ("set -e\nalembic upgrade head &\nexec uvicorn app:app", None),
        ('set -e\nif [ "$MIGRATE" = 1 ]; then alembic upgrade head; fi\nuvicorn app:app', None),
        ("set -e\necho alembic upgrade head\npython manage.py makemigrations\ngunicorn app", None),
        ('until pg_isready -h "$DB_HOST"; do sleep 1; done\nexec gunicorn app', WAITS),
        ("set -e\nwhile ! nc -z db 5432; do sleep 1; done\nalembic upgrade head\nuvicorn a", WAITS),
        ("until (echo > /dev/tcp/db/5432) 2>/dev/null; do sleep 1; done\nnode main.js", WAITS),
        ("until nc -z far 6379; do sleep 1; done\nnode main.js", None),
        ("until nc -z localhost 6379; do sleep 1; done\nnode main.js", None),
        ("while ! nc -z $SQL_HOST $SQL_PORT; do sleep 1; done\nnode main.js", WAITS),
        ("until pg_isready -h other.example; do sleep 1; done\nnode main.js", None),
        ("until mc alias set s3 http://db:9000; do sleep 1; done\nnode main.js", WAITS),
        ("until php bin/migrate.php; do sleep 2; done\napache2-foreground", WAITS),
        ("ready() {\npython << E\nimport a\nE\n}\nuntil ready; do sleep 1; done\nnode a", WAITS),
        ("set -e\npython << E\nimport a\nE\nnode main.js", None),
        ("python manage.py wait_for_db && gunicorn app", WAITS),
        ("./wait-for-it.sh db:5432 -- node main.js", WAITS),
        ("./wait-for-it.sh db:5432 -s -t 40 -- node main.js", (("db",), True, 40)),
        (
            "./wait-for-it.sh db:5432 -- sh -c 'alembic upgrade head && uvicorn a'",
            (("db",), True, 15),
        ),
        (
            "dockerize -wait tcp://db:5432 -wait tcp://cache:6379 node main.js",
            (("db", "cache"), True, 10),
        ),
        (
            "set -e\nfor i in $(seq 1 30); do pg_isready -h db && break; sleep 2; done\n"
            "alembic upgrade head\nuvicorn app:app",
            (("db",), True, 60),
        ),
    ],
)
def test_start_needs_what_its_script_cannot_do_without(
    script: str, expected: object, tmp_path: Path
) -> None:
    stack = read(tmp_path, script, command="./run.sh")

    needs = NeedFinder(stack).find_start_needs(stack.services["app"])

    assert (needs and needs[:3]) == expected


@pytest.mark.parametrize(
    ("test", "expected"),
    [
        ("curl -f localhost/health && pg_isready -h db", ("db",)),
        ("redis-cli -h cache ping || exit 1", ("cache",)),
        (["CMD", "celery", "-A", "app", "inspect", "ping"], ("cache",)),
        (["CMD", "/app/run.sh"], ("db",)),
        ("pg_isready -h db || curl -f localhost", ()),
        ("pg_isready -h db; curl -f localhost", ()),
        ("curl -f -H 'Host: db' localhost", ()),
        ("curl -f http://app/health", ()),
    ],
)
def test_check_needs_what_makes_it_fail(test: object, expected: object, tmp_path: Path) -> None:
    stack = read(tmp_path, "nc -z $DB_HOST 5432", healthcheck={"test": test})

    assert NeedFinder(stack).list_check_needs(stack.services["app"]) == expected


@pytest.mark.parametrize(
    ("policy", "is_risk"),
    [({}, False), ({"max_attempts": 3}, True), ({"max_attempts": 3, "window": "5s"}, False)],
)
def test_need_is_a_risk_only_if_the_restarts_can_end(
    *, policy: object, is_risk: bool, tmp_path: Path
) -> None:
    command = "sh -c 'alembic upgrade head && uvicorn app:app --host 0.0.0.0 --port 80'"
    read(tmp_path, command=command, deploy={"restart_policy": policy})

    scenario = load(tmp_path / "stack.yml")

    assert scenario.services["app"].image.needs == ("db",)
    codes = {each.code for each in collect_findings(build_model(scenario))}
    assert ("start-needs-service" in codes) == is_risk


@pytest.mark.parametrize(("attempts", "values"), [(3, [("[]", "[db]")]), (0, [])])
def test_need_of_unknown_code_is_a_guess_if_it_could_last(
    attempts: int, values: object, tmp_path: Path
) -> None:
    read(tmp_path, depends_on=["db"], deploy={"restart_policy": {"max_attempts": attempts}})

    scenario = load(tmp_path / "stack.yml")

    assert not scenario.services["app"].image.needs
    assert [each.values for each in scenario.guesses if each.kind == "needs"] == values
