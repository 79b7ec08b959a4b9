"""What a service keeps on its node, judging by its program and its mounts."""

from __future__ import annotations

import pytest

from netsim.importers.stack.storage import classify_storage, may_be_shared
from tests.importers.stack.helpers import parse_services

VOLUMES = """volumes:
  disk: {}
  given: {external: true}
  bound: {driver_opts: {type: none, o: bind, device: /srv/a}}
  mounted: {driver_opts: {type: none, o: bind, device: /mnt/ceph/a}}
  remote: {driver_opts: {type: cifs}}
  plugin: {driver: rexray/ebs}"""


@pytest.mark.parametrize(
    ("image", "mount", "storage"),
    [
        ("a", "disk:/data", "local"),
        ("a", "disk:/data:ro", "local"),
        ("a", "bound:/data", "local"),
        ("a", "/srv/a:/data:rw", "local"),
        ("a", "./shop.sqlite3:/srv/shop.sqlite3", "local"),
        ("a", "mounted:/data", "shared"),
        ("a", "remote:/data", "shared"),
        ("a", "plugin:/data", "shared"),
        ("a", "/srv/a:/data:z,ro", "host-files"),
        ("a", "./a.conf:/srv/a.conf", "host-files"),
        ("a", "./config:/srv/config", "host-files"),
        ("a", "/etc/ssl:/ssl", "host-files"),
        ("a", "/data", "none"),
        ("a", "disk:/app/logs", "none"),
        ("a", "disk:/app/cache", "none"),
        ("a", "cache:/data", "none"),
        ("redis", "cache:/data", "local"),
        ("postgres", "plugin:/data", "shared"),
        ("traefik", "disk:/letsencrypt", "certificates"),
        ("traefik", "disk:/plugins", "local"),
        ("a", "disk:/letsencrypt", "local"),
    ],
)
def test_mount_decides_the_storage(image: str, mount: str, storage: str) -> None:
    stack = parse_services(f"web: {{image: {image}, volumes: ['{mount}']}}", rest=VOLUMES)
    assert classify_storage(stack, stack.services["web"]) == storage


@pytest.mark.parametrize(
    ("pool", "storage"), [("http://m{1...4}/a", "replicated"), ("/a", "local")]
)
def test_minio_replicates_only_in_a_pool(pool: str, storage: str) -> None:
    stack = parse_services(f"m1: {{image: minio/minio, command: 'server {pool}'}}")
    assert classify_storage(stack, stack.services["m1"]) == storage


def test_volume_that_is_set_up_elsewhere_may_be_shared() -> None:
    stack = parse_services("web: {volumes: ['disk:/a', 'given:/b', 'bound:/c']}", rest=VOLUMES)
    assert [may_be_shared(stack, x) for x in stack.services["web"].mounts] == [False, True, True]
