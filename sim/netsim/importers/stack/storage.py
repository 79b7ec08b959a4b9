"""Works out what a service of a stack keeps on its node.

A service has data only if it runs the server of a data store that is no cache. A name such as
`icon-cacher` is not enough, nor is a database image whose command runs a client or a script.
"""

from __future__ import annotations

from netsim.core.grouping import group_by_key
from netsim.importers.stack.conventions import get_pattern, is_one_shot
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service
from netsim.importers.stack.service import StackService, VolumeMount


def classify_storage(stack: Stack, service: StackService) -> str:
    """Return the value of the scenario key `storage` for a service."""
    stack = stack.origins.get(service.name, stack)
    program = identify_service(service)
    if program.is_stateful and is_cluster_member(stack, service):
        return "replicated"
    lasting = _list_lasting_mounts(service)
    mounts = [each for each in lasting if is_node_local(stack, each)]
    # A volume that the service only reads would be empty on another node, too.
    if local := [m for m in mounts if is_data_mount(m) or (m.kind == "volume" and m.is_read_only)]:
        is_tls = all(get_pattern("certificates").search(f"{m.source} {m.target}") for m in local)
        return "certificates" if program.role == "proxy" and is_tls else "local"
    is_shared = any(map(is_data_mount, lasting))
    if program.is_stateful and not is_shared and not is_one_shot(service):
        return "local"  # Its data is in its memory or its container.
    if any(each.kind == "bind" for each in mounts):
        return "host-files"
    return "shared" if is_shared else "none"


def is_cluster_member(stack: Stack, service: StackService) -> bool:
    """Return whether a store's command lists its peers, or it shares a seed with a similar one."""
    if get_pattern("cluster_command").search(service.command_text):
        return True
    if not stack.services_by_seed:
        pairs = (
            ((x.image, seed), x.name) for x in stack.services.values() for seed in _list_seeds(x)
        )
        stack.services_by_seed.update(group_by_key(pairs))
    peers = (stack.services_by_seed.get((service.image, seed), ()) for seed in _list_seeds(service))
    return any(name != service.name for names in peers for name in names)


def _list_seeds(service: StackService) -> set[str]:
    """Return a service's own name, and the hosts through which it joins a cluster."""
    seeds = {service.name}
    for key, node in service.get_mapping_at_path("environment").items():
        if node.value and get_pattern("seed_variable").search(key):
            hosts = str(node.value).replace(",", " ").split()
            seeds.update(host.partition(":")[0].removeprefix("tasks.") for host in hosts)
    return seeds - {"localhost", "127.0.0.1"}


def _list_lasting_mounts(service: StackService) -> list[VolumeMount]:
    """Return the mounts of a service without the volumes that are named as a cache."""
    if identify_service(service).is_stateful:
        return list(service.mounts)
    is_cache = get_pattern("cache_volume").search
    return [
        mount
        for mount in service.mounts
        if mount.kind != "volume" or not (is_cache(mount.source) or is_cache(mount.target))
    ]


def is_node_local(stack: Stack, mount: VolumeMount) -> bool:
    """Return whether the contents of a mount are on the node's own disk."""
    if mount.kind != "volume":
        return mount.kind == "bind" and not _is_shared_path(mount.source)
    driver = stack.get_resource_setting("volumes", mount.source, "driver")
    file_system = stack.get_resource_setting("volumes", mount.source, "driver_opts", "type")
    is_disk = file_system in (None, "", "none", "bind", "ext4", "xfs", "btrfs")
    device = stack.get_resource_setting("volumes", mount.source, "driver_opts", "device")
    return driver in (None, "local", "local-persist") and is_disk and not _is_shared_path(device)


def _is_shared_path(path: object) -> bool:
    return str(path).startswith("/") and bool(get_pattern("shared_path").search(str(path)))


def may_be_shared(stack: Stack, mount: VolumeMount) -> bool:
    """Return whether a mount that looks local is set up outside the file, and so need not be."""
    if mount.kind != "volume":
        return mount.source.startswith("/")
    device = stack.get_resource_setting("volumes", mount.source, "driver_opts", "device")
    return bool(device) or stack.is_external("volumes", mount.source)


def is_data_mount(mount: VolumeMount) -> bool:
    """Return whether a service writes lasting data to a mount. Logs and settings do not count."""
    if mount.is_read_only or not mount.source or get_pattern("log_target").search(mount.target):
        return False
    if mount.has_settings:
        return False
    if mount.kind != "bind" or get_pattern("data_file").search(mount.target):
        return True
    return not (
        get_pattern("config_target").search(mount.target)
        or get_pattern("system_source").search(mount.source)
        or (mount.source.startswith(".") and get_pattern("config_folder").search(mount.target))
    )


def find_local_data_mount(stack: Stack, service: StackService) -> VolumeMount | None:
    """Return the first mount through which a service writes data to its node's disk, if any."""
    mounts = _list_lasting_mounts(service)
    return next((m for m in mounts if is_data_mount(m) and is_node_local(stack, m)), None)
