"""Help lines for keys that Compose or the Docker CLI has but scenarios do not."""

_HINT_KEY_HAS_NO_EFFECT = "remove it; it does not affect the simulation"
_HINT_IPV4_ONLY = "remove it; only IPv4 is simulated"
_HINT_FOR_EXPOSE_KEY = (
    "remove it; containers on the same network can reach all of each other's ports"
)
_HINT_FOR_CPUS_KEY = 'write "resources: {limits: {cpus: 0.5}}" instead'
_HINT_FOR_ALIASES_KEY = 'write "networks: {NETWORK: {aliases: [NAME]}}" instead'

#: The help line for an unknown key, by the name of the model in which it was found.
UNKNOWN_KEY_HINTS: dict[str, dict[str, str]] = {
    "NetworkSpec": {
        "enable_ipv6": _HINT_IPV4_ONLY,
        "driver_opts": 'rename it to "options"',
        "ipam": 'set the subnet directly on the network, as in "subnet: 10.1.0.0/24"',
        "gateway": "remove it; the gateway is always the first address of the subnet",
        "external": 'describe the existing network with "driver", "subnet" and "options"',
        "scope": "remove it; every network that services use has swarm scope",
        "labels": _HINT_KEY_HAS_NO_EFFECT,
    },
    "ServiceSpec": {
        "deploy": 'move the keys under "deploy", such as "replicas", up one level',
        "network_mode": 'write "networks: [host]" instead',
        "aliases": _HINT_FOR_ALIASES_KEY,
        "links": "remove it; services on the same network reach each other by name",
        "container_name": "remove it; tasks are named SERVICE.1, SERVICE.2 and so on",
        "expose": _HINT_FOR_EXPOSE_KEY,
        "depends_on": "remove it; a swarm starts services in any order",
        "cpus": _HINT_FOR_CPUS_KEY,
        "restart": 'write "restart_policy: {condition: any}" instead',
        "node": 'write "placement: {constraints: [node.hostname == NODE]}", or use a container',
    },
    "CallSpec": dict.fromkeys(
        ("probability", "chance", "fraction", "percent", "ratio"),
        'write "share: 10%" for a call that only some requests make',
    ),
    "ContainerSpec": {
        "network_mode": 'write "networks: [host]" or "networks: [none]"; sharing another '
        "container's network namespace is not supported",
        "network": 'write "networks: [NAME]" instead',
        "expose": _HINT_FOR_EXPOSE_KEY,
        "restart_policy": 'write "restart: on-failure:5" for at most 5 restarts',
        "cpus": _HINT_FOR_CPUS_KEY,
        "replicas": "a standalone container has no replicas; use a service",
        "ip": 'write "networks: {NAME: {ipv4_address: 10.1.0.9}}" instead',
        "network_alias": _HINT_FOR_ALIASES_KEY,
    },
    "PublishedPortSpec": {
        "host_ip": "remove it; ports are published on all addresses of a node",
        "name": _HINT_KEY_HAS_NO_EFFECT,
        "app_protocol": _HINT_KEY_HAS_NO_EFFECT,
    },
    "NetworkAttachment": {
        "ipv6_address": 'only IPv4 is simulated; use "ipv4_address"',
        "link_local_ips": "remove it; each attachment has exactly one IPv4 address",
        "mac_address": _HINT_KEY_HAS_NO_EFFECT,
        "priority": 'use "gw_priority" to choose the default route',
        "interface_name": _HINT_KEY_HAS_NO_EFFECT,
    },
}
