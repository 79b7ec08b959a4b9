"""Resolution of network aliases: additional DNS names of a service or container on one network.

Docker resolves an alias exactly like the real name, including `tasks.ALIAS`
(`addEndpointNameResolution` in libnetwork/service_common.go). Calls and workloads can therefore be
rewritten to use the real name, and the rest of netsim never sees an alias. Docker looks for a name
in a container's networks in turn, and returns all its owners on the first network that has any
(`ResolveName` in libnetwork/sandbox.go). A name with several owners becomes a group of targets.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

from netsim.core.messages import message
from netsim.scenario.calls import ClientSpecT, transform_clients
from netsim.scenario.findings import Finding, VerdictEffect, make_finding
from netsim.scenario.problems import PathTuple, Problem
from netsim.scenario.schema.attachments import get_aliases
from netsim.scenario.schema.networks import BUILT_IN_NETWORKS
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target, TargetGroup
from netsim.scenario.schema.work import LOCALHOST
from netsim.scenario.validation.collector import DriverCheckerFactory, ProblemCollector
from netsim.scenario.yaml_tree import YamlNode


def resolve_network_aliases(
    scenario: Scenario, tree: YamlNode, driver_checks: DriverCheckerFactory
) -> tuple[Scenario, list[Problem]]:
    """Replace aliases in the targets of calls and workloads with real names.

    Args:
        scenario: The scenario to rewrite.
        tree: Its YAML tree, for the positions of problems.
        driver_checks: Supplies the order of networks, which depends on their drivers.

    Returns:
        The rewritten scenario, which has a finding for each ambiguous name that is used, and the
        problems with its aliases.
    """
    resolver = _NetworkAliasResolver(ProblemCollector(scenario, tree, driver_checks))
    resolver.check_alias_definitions()
    resolver.check_alias_updates()
    if not resolver.owners:
        return scenario, resolver.collector.problems
    rewritten = transform_clients(scenario, resolver.resolve_target_alias)
    rewritten._findings = tuple(resolver.findings)
    return rewritten, resolver.collector.problems


class _NetworkAliasResolver:
    """An index of the network aliases (additional DNS names) of services and containers.

    Attributes:
        networks: The networks that each endpoint is on at any time during the run.
        owners: The (network, endpoint) pairs that define each alias.
        definitions: The path, alias, network and endpoint of each definition.
    """

    def __init__(self, collector: ProblemCollector) -> None:
        scenario = self.scenario = collector.scenario
        self.collector = collector
        self.findings: list[Finding] = []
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
        self.networks.get(endpoint, set()).add(attachment)
        for index, alias in enumerate(get_aliases(attachment)):
            self.definitions.append(((*path, network, "aliases", index), alias, network, endpoint))
            self.owners[alias].append((network, endpoint))

    def check_alias_definitions(self) -> None:
        """Report aliases that are reserved, or on a network without DNS."""
        reserved = {"outside", LOCALHOST, *self.scenario.node_names()}
        for path, alias, network, _ in self.definitions:
            if network in BUILT_IN_NETWORKS:
                text = f'the built-in network "{network}" does not support aliases'
                self.collector.report(path, "BAD_VALUE", text, "use a user-defined network")
            elif alias in self.scenario.external:
                text = f'the alias "{alias}" is the name of an external service'
                self.collector.report(path, "NAME_CLASH", text, "choose another alias")
            elif alias in reserved:
                reason = "reserved" if alias in ("outside", LOCALHOST) else "the name of a node"
                text = f'the alias "{alias}" is {reason}'
                self.collector.report(path, "BAD_VALUE", text, "choose another alias")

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
                    self.collector.report(
                        ("operations", index, "update", name, "networks"),
                        "UNSUPPORTED",
                        f"cannot simulate an update of the networks of {name}, which has aliases",
                        "remove the aliases and call the service by its name",
                    )

    def resolve_target_alias(
        self, path: PathTuple, source: str, client: ClientSpecT
    ) -> ClientSpecT:
        """Replace a network alias in the `to` field of a call or workload with the real name.

        `client` is the call or workload, and `source` names its sender. Returns a copy that targets
        the service or container with that alias. If the target is not an alias that the sender can
        resolve, `client` is returned unchanged.
        """
        caller = source if source in self.networks else source.rpartition(".")[0]
        to = client.to
        if to.replica_set or caller not in self.networks:
            return client
        targets = []
        for each in to.members:
            alias = each.host if each.host in self.owners else each.name
            owners = (
                self._find_alias_owners((*path, "to"), caller, alias)
                if alias in self.owners
                else []
            )
            targets += [Target(x, each.port, is_tasks=alias != each.host) for x in owners] or [each]
        group = TargetGroup(to.host if isinstance(to, Target) else to.label, tuple(targets))
        return client.model_copy(update={"to": group if targets[1:] else targets[0]})

    def _list_owners(self, network: str, alias: str) -> list[str]:
        """Return the endpoints that have a name on a network, as an alias or as their own name."""
        own = [alias] if network in self.networks.get(alias, ()) else []
        return list(
            dict.fromkeys(own + [name for net, name in self.owners[alias] if net == network])
        )

    def _find_alias_owners(self, path: PathTuple, caller: str, alias: str) -> list[str]:
        """Return the services and containers that a network alias resolves to for a caller.

        The result is empty if the target needs no change or if a problem was reported.
        """
        order = self.collector.driver_checker.sort_in_dns_search_order(self.networks[caller])
        found = {
            network: names for network in order if (names := self._list_owners(network, alias))
        }
        if alias in self.networks:  # The real name counts as the caller's choice of network.
            found = {network: names for network, names in found.items() if alias in names}
            if not any(names[1:] for names in found.values()):
                return []
        if not found:
            network, owner = self.owners[alias][0]
            text = f'"{caller}" cannot resolve "{alias}", an alias of "{owner}" on "{network}" only'
            help = f"attach {caller} to {network}, or add the alias on a network of {caller}"
            self.collector.report(path, "UNKNOWN_TARGET", text, help)
            return []
        network, owners = next(iter(found.items()))
        for owner in owners:
            shared = self.networks[caller] & self.networks.get(owner, set())
            if without := sorted(net for net in shared if owner not in found.get(net, ())):
                reason = f"{owner} has it on {network} but not on {without[0]}"
                text = f'cannot simulate a call to the alias "{alias}": {reason}'
                self.collector.report(path, "UNSUPPORTED", text, f"call {owner} by its name")
                return []
        others = {name: net for net in found for name in found[net] if name not in owners}
        if owners[1:] or others:
            detail = message(
                "scenario.shared_name",
                caller=caller,
                name=alias,
                network=str(network),
                owners=owners,
                others=list(others),
                other_networks=sorted(set(map(str, others.values()))),
            )
            location = self.collector.tree.get_position(path)[:2]
            fix = message("scenario.fix_shared_name", owners=[*owners, *others])
            finding = make_finding("shared-name", location, detail, fix)
            self.findings.append(
                finding.with_effect(_rate_shared_name(caller, alias, owners, others))
            )
        return owners


def _rate_shared_name(
    caller: str, alias: str, owners: Sequence[str], others: Iterable[str]
) -> VerdictEffect:
    """Return how certain it is that a name leads to a service that the caller does not mean.

    A caller means the service of its own stack. An alias that several services state is deliberate.
    """
    stack_by_namesake = {
        name: name.removesuffix(alias) for name in (*owners, *others) if name.endswith(f"_{alias}")
    }
    meant = [name for name, prefix in stack_by_namesake.items() if caller.startswith(prefix)]
    if meant:
        return "none" if set(owners) <= set(meant) else "fails"
    return "prevents_pass" if len(stack_by_namesake.keys() & set(owners)) > 1 else "none"
