"""Resolution of network aliases: additional DNS names of a service or container on one network.

Docker resolves an alias exactly like the real name, including `tasks.ALIAS`
(`addEndpointNameResolution` in libnetwork/service_common.go). Calls and workloads can therefore be
rewritten to use the real name, and the rest of netsim never sees an alias.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TypeVar

from netsim.core.formatting import join_with_conjunction
from netsim.scenario.call_graph import transform_calls, transform_endpoints
from netsim.scenario.problems import PathTuple, Problem
from netsim.scenario.schema.attachments import get_aliases
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.networks import BUILT_IN_NETWORKS
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import EndpointSpec
from netsim.scenario.schema.work import LOCALHOST, TASKS_DNS_PREFIX, CallSpec
from netsim.scenario.yaml_tree import YamlNode

_CallOrWorkloadT = TypeVar("_CallOrWorkloadT", WorkloadSpec, CallSpec)


def resolve_network_aliases(scenario: Scenario, tree: YamlNode) -> tuple[Scenario, list[Problem]]:
    """Replace aliases in the targets of calls and workloads with real names.

    Args:
        scenario: The scenario to rewrite.
        tree: Its YAML tree, for the positions of problems.

    Returns:
        The rewritten scenario, and the problems with its aliases.
    """
    resolver = _NetworkAliasResolver(scenario, tree)
    resolver.check_alias_definitions()
    resolver.check_alias_updates()
    if not resolver.owners:
        return scenario, resolver.problems

    def rewrite_calls(name: str, spec: EndpointSpec) -> EndpointSpec:
        base = scenario.get_endpoint_path(name)
        return transform_calls(
            spec, lambda path, call: resolver.resolve_target_alias((*base, *path), name, call)
        )

    rewritten = transform_endpoints(scenario, rewrite_calls)
    load = {
        name: resolver.resolve_target_alias(("load", name), workload.from_, workload)
        for name, workload in scenario.load.items()
    }
    return rewritten.model_copy(update={"load": load}), resolver.problems


class _NetworkAliasResolver:
    """An index of the network aliases (additional DNS names) of services and containers.

    Attributes:
        networks: The networks that each endpoint is on at any time during the run.
        owners: The (network, endpoint) pairs that define each alias.
        definitions: The path, alias, network and endpoint of each definition.
    """

    def __init__(self, scenario: Scenario, tree: YamlNode) -> None:
        self.scenario = scenario
        self.tree = tree
        self.problems: list[Problem] = []
        self.networks: dict[str, set[str]] = {name: set() for name in scenario.endpoints}
        self.owners: dict[str, list[tuple[str, str]]] = defaultdict(list)
        self.definitions: list[tuple[PathTuple, str, str, str]] = []
        for name, spec in scenario.endpoints.items():
            for attachment in spec.networks:
                self._add_attachment_aliases(
                    (*scenario.get_endpoint_path(name), "networks"), attachment, name
                )
        for index, operation in enumerate(scenario.operations):
            for name, attachment in (operation.connect or {}).items():
                self._add_attachment_aliases(
                    ("operations", index, "connect", name), attachment, name
                )
            for name, networks in operation.list_network_updates():
                self.networks.get(name, set()).update(networks)

    def _add_attachment_aliases(self, path: PathTuple, attachment: str, endpoint: str) -> None:
        network = str(attachment)
        self.networks.get(endpoint, set()).add(network)
        for index, alias in enumerate(get_aliases(attachment)):
            self.definitions.append(((*path, network, "aliases", index), alias, network, endpoint))
            self.owners[alias].append((network, endpoint))

    def _report(self, path: PathTuple, code: str, text: str, help: str) -> None:
        self.problems.append(self.tree.create_problem(path, code, text, help))

    def check_alias_definitions(self) -> None:
        """Report aliases that are ambiguous, reserved, or on a network without DNS."""
        reserved = {"outside", LOCALHOST, *self.scenario.node_names()}
        for path, alias, network, endpoint in self.definitions:
            rivals = [
                name for net, name in self.owners[alias] if net == network and name != endpoint
            ]
            if alias != endpoint and network in self.networks.get(alias, ()):
                rivals.append(alias)
            if network in BUILT_IN_NETWORKS:
                text = f'the built-in network "{network}" does not support aliases'
                self._report(path, "BAD_VALUE", text, "use a user-defined network")
            elif alias in reserved:
                text = f'the alias "{alias}" is a reserved name or the name of a node'
                self._report(path, "BAD_VALUE", text, "choose another alias")
            elif rivals:
                text = (
                    f'on network "{network}", the name "{alias}" resolves to both "{endpoint}" and '
                    f'"{rivals[0]}", and DNS round robin between them cannot be simulated'
                )
                self._report(path, "UNSUPPORTED", text, "give each a different alias")

    def check_alias_updates(self) -> None:
        """Report updates that would add or remove aliases during the run."""
        aliased = {endpoint for *_, endpoint in self.definitions}
        for index, operation in enumerate(self.scenario.operations):
            for name, update in (operation.update or {}).items():
                networks = update.get("networks")
                adds_aliases = isinstance(networks, dict) and any(
                    isinstance(options, dict) and "aliases" in options
                    for options in networks.values()
                )
                if adds_aliases or (networks is not None and name in aliased):
                    self._report(
                        ("operations", index, "update", name, "networks"),
                        "UNSUPPORTED",
                        f"cannot simulate an update of the networks of {name}, which has aliases",
                        "remove the aliases and call the service by its name",
                    )

    def resolve_target_alias(
        self, path: PathTuple, source: str, client: _CallOrWorkloadT
    ) -> _CallOrWorkloadT:
        """Replace a network alias in the `to` field of a call or workload with the real name.

        `client` is the call or workload, and `source` names its sender. Returns a copy that targets
        the service or container with that alias. If the target is not an alias that the sender can
        resolve, `client` is returned unchanged.
        """
        name, colon, port = client.to.partition(":")
        alias = name if name in self.owners else name.removeprefix(TASKS_DNS_PREFIX)
        caller = source if source in self.networks else source.rpartition(".")[0]
        if alias in self.networks or alias not in self.owners or caller not in self.networks:
            return client
        owner = self._find_alias_owner((*path, "to"), caller, alias)
        if owner is None:
            return client
        prefix = "" if alias == name else TASKS_DNS_PREFIX
        return client.model_copy(update={"to": f"{prefix}{owner}{colon}{port}"})

    def _find_alias_owner(self, path: PathTuple, caller: str, alias: str) -> str | None:
        """Return the service or container that a network alias resolves to for a caller.

        Reports a problem if the alias does not resolve for that caller.
        """
        visible = [pair for pair in self.owners[alias] if pair[0] in self.networks[caller]]
        network, owner = (visible or self.owners[alias])[0]
        shared = self.networks[caller] & self.networks.get(owner, set())
        without_alias = sorted(shared - {net for net, _ in visible})
        candidates = sorted({name for _, name in visible})
        if not visible:
            text = f'"{caller}" cannot resolve "{alias}", an alias of "{owner}" on "{network}" only'
            help = f"attach {caller} to {network}, or add the alias on a network of {caller}"
            self._report(path, "UNKNOWN_TARGET", text, help)
        elif without_alias or len(candidates) > 1:
            reason = (
                f"{owner} has it on {network} but not on {without_alias[0]}"
                if without_alias
                else f"it names {join_with_conjunction(candidates)} on different networks of "
                f"{caller}"
            )
            text = f'cannot simulate a call to the alias "{alias}": {reason}'
            self._report(path, "UNSUPPORTED", text, f"call {owner} by its name")
        else:
            return owner
        return None
