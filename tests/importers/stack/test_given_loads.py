"""`netsim import --load SERVICE=RATE` and `--sessions`."""

import pytest

import netsim
from netsim.core.errors import EngineError
from netsim.importers.stack.given_loads import set_service_loads
from tests.importers.stack.helpers import write_services

ROUTED = (
    "%s: {image: example/%s, deploy: {labels: ['traefik.http.routers.%s.rule=PathPrefix(`%s`)']}}"
)
PATHS = {"web": "/", "api": "/api", "live": "/socket.io"}


def import_with(folder, names, rps, sessions):
    services = [ROUTED % (name, name, name, PATHS[name]) for name in names]
    imported = netsim.import_stack(write_services(folder, *services, "db: {image: postgres}"))
    set_service_loads(imported, rps, sessions)
    (folder / "swarm.yaml").write_text(imported.to_yaml(str(folder))[0])
    return netsim.load(folder / "swarm.yaml")


def test_each_route_gets_its_own_workload(tmp_path):
    scenario = import_with(tmp_path, PATHS, {"web": 20, "api": 40}, {"live": 400})

    rates = {name: (x.route, x.rate.points[0][1]) for name, x in scenario.load.items()}
    sessions = scenario.sessions["sessions-of-live"]
    assert rates == {"users-of-web": ("/web", 20), "users-of-api": ("/api", 40)}
    assert (sessions.route, sessions.sessions) == ("/live", 400)
    assert not [key for key in scenario.assumed if key.endswith((".share", ".rate"))]


def test_sessions_join_the_users_of_the_only_backend(tmp_path):
    scenario = import_with(tmp_path, ["web"], {}, {"web": 50})

    sessions = scenario.sessions["sessions-of-web"]
    assert (sessions.to, sessions.route) == (scenario.load["users"].to, None)


def test_service_that_users_cannot_reach_is_refused(tmp_path):
    with pytest.raises(EngineError, match="db"):
        import_with(tmp_path, PATHS, {"db": 20}, {})
