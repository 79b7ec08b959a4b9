"""Sleeps in PostgreSQL, through a pool of four connections with the options in `POOL`."""

import json
import os

import sqlalchemy

_QUERY = "select pg_sleep(%s + pg_read_file('/run/delay-db')::float)"
_options = json.loads(os.environ["POOL"])
_url = f"postgresql+psycopg://postgres@{_options.pop('host')}:{_options.pop('port')}/postgres"
_engine = sqlalchemy.create_engine(_url, pool_size=4, max_overflow=0, **_options)


def wsgi(environ, start_response):
    """Serve a WSGI request."""
    with _engine.connect() as connection:
        connection.exec_driver_sql(_QUERY, (float(environ["QUERY_STRING"]),))
    start_response("200 OK", [("Content-Length", "2")])
    return [b"ok"]
