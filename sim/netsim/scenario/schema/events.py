"""Operations, and the form that they share with faults: `{at: TIME, VERB: TARGET}`."""

from collections.abc import Mapping
from typing import Annotated, Any, ClassVar

from pydantic import Field

from netsim.scenario.problems import join_quoted, suggest_closest_name
from netsim.scenario.schema.attachments import SingleNetworkAttachment
from netsim.scenario.schema.effects import Effect, KeyUse
from netsim.scenario.schema.services import ServiceSpec
from netsim.scenario.schema.targets import SelectorField
from netsim.scenario.schema.types import (
    NonEmptyText,
    SchemaModel,
    SignedDurationPs,
    ValidatedName,
    make_integer_range_parser,
    make_schema_error,
)

#: The operations whose target is a node.
OPERATIONS_TARGETING_NODES = ("drain", "pause", "activate", "promote", "demote", "unlock")
#: The operations whose value is a mapping, each with an example in which NAME is its target.
_MAPPING_FORM_BY_OPERATION = {
    "scale": "{NAME: 4}",
    "update": "{NAME: {force: true}}",
    "connect": "{NAME: NETWORK}",
    "disconnect": "{NAME: NETWORK}",
}


class ScheduledEvent(SchemaModel):
    """Base class of faults and operations, which happen at a given time.

    Exactly one of the keys in `verbs` must be given. It selects the kind of event, and its value is
    the target.
    """

    at: SignedDurationPs = Field(
        default=0,
        description="Time of the event, counted from the end of the warm-up. An event with a "
        "negative time happens during the warm-up, and only the state that it leaves is judged.",
    )

    shared_use = KeyUse(Effect.TIMED)
    verbs: ClassVar[tuple[str, ...]] = ()
    #: A valid event, for error messages.
    example: ClassVar[str] = ""

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Check that an event has exactly one action key, such as `crash`, with a value."""
        if not isinstance(value, dict):
            raise make_schema_error("WRONG_TYPE", expected=f"a mapping such as {cls.example}")
        given = [verb for verb in cls.verbs if verb in value]
        given = [verb for verb in given if value[verb] is not None] or given
        if len(given) > 1:
            text = f"the actions {join_quoted(given)} cannot be combined in one entry"
            raise make_schema_error("BAD_VALUE", text, help="write a separate list entry for each")
        if not given:
            unknown = next((key for key in value if key not in cls.get_fields_by_key()), None)
            text = f'unknown action "{unknown}"' if unknown else "the entry has no action"
            help = (
                suggest_closest_name(unknown, cls.verbs) or f"valid actions: {', '.join(cls.verbs)}"
            )
            raise make_schema_error("BAD_VALUE", text, help=help)
        if value[given[0]] is None:
            text = f'the action "{given[0]}" has no target'
            help = f'name the node, service or other target after "{given[0]}:"'
            raise make_schema_error("WRONG_TYPE", text, help=help, at=(given[0],))
        return value

    @property
    def verb(self) -> str:
        """The key that selects the kind of event, such as "crash" or "scale"."""
        return next(verb for verb in self.verbs if getattr(self, verb) is not None)


class OperationSpec(ScheduledEvent):
    """An action that an operator takes during the run. Each entry has `at` and one other key.

    In place of a node, a group, a pattern or a label selects several at once.
    """

    verbs = (
        *OPERATIONS_TARGETING_NODES,
        "scale",
        "update",
        "rollback",
        "reload",
        "connect",
        "disconnect",
    )
    example = "{at: 20s, scale: {web: 60}}"

    drain: SelectorField | None = Field(
        default=None, description="Node to drain. Its tasks move to other nodes."
    )
    pause: SelectorField | None = Field(
        default=None, description="Node that stops accepting new tasks."
    )
    activate: SelectorField | None = Field(
        default=None, description="Node that accepts tasks again after `drain` or `pause`."
    )
    promote: SelectorField | None = Field(default=None, description="Worker to promote to manager.")
    demote: SelectorField | None = Field(default=None, description="Manager to demote to worker.")
    unlock: SelectorField | None = Field(
        default=None,
        description="Locked manager to unlock with the swarm's key. See `swarm.autolock`.",
    )
    scale: dict[ValidatedName, Annotated[int, make_integer_range_parser(0, 100_000)]] | None = (
        Field(
            default=None,
            description="New number of replicas, by service. A job starts again from zero, and "
            "keeps its concurrency.",
        )
    )
    update: dict[ValidatedName, dict[str, Any]] | None = Field(
        default=None,
        description="Service keys to change in a rolling update, by service. `force: true` "
        "replaces the tasks even if nothing changes. `work`, `memory` and `resources` keep the "
        "keys that are not given; any other section is replaced. An `image` that is only a name "
        "keeps the size and behavior of the current image, except for `fails_after`.",
    )
    rollback: NonEmptyText | None = Field(
        default=None,
        description="Service to roll back to before its last update, scaling or rollback.",
    )
    reload: NonEmptyText | None = Field(
        default=None,
        description="Service that reloads its configuration and closes all `sessions` that pass "
        "through it, as Caddy does. Its tasks keep running, and requests are not affected.",
    )
    connect: dict[ValidatedName, SingleNetworkAttachment] | None = Field(
        default=None,
        description="Network to connect to, by container: a name, or `{NAME: {gw_priority: 1, "
        "ipv4_address: 10.1.0.9}}`.",
    )
    disconnect: dict[ValidatedName, ValidatedName] | None = Field(
        default=None, description="Network to disconnect from, by container."
    )

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Also show the form of an operation that names its target where a mapping belongs."""
        value = super().expand_short_form(value)
        for verb, form in _MAPPING_FORM_BY_OPERATION.items():
            target = value.get(verb)
            if verb == "update" and isinstance(target, dict):
                target = target.get("service")
            if isinstance(target, str):
                text = f'the action "{verb}" needs a mapping whose key is its target'
                help = f"write {verb}: {form.replace('NAME', target[:60])}"
                raise make_schema_error("WRONG_TYPE", text, help=help, at=(verb,))
        return value

    @property
    def replicas_by_service(self) -> dict[str, int]:
        """The number of replicas that this `scale` or `update` gives to each service."""
        if self.scale:
            return dict(self.scale)
        counts = {name: changes.get("replicas") for name, changes in (self.update or {}).items()}
        # An invalid value is reported with the other keys of the update.
        return {name: count for name, count in counts.items() if isinstance(count, int)}

    def list_network_updates(self) -> list[tuple[str, tuple[str, ...]]]:
        """Return each service whose `networks` this operation updates, with its new networks."""
        return [
            (service, tuple(map(str, update["networks"])))
            for service, update in (self.update or {}).items()
            if isinstance(update.get("networks"), (list, dict))
        ]


#: These belong to the service's command, so a new image keeps them unless it sets them.
_NEED_KEYS = ("needs", "if_unavailable", "max_wait")


def parse_service_update(update: Mapping[str, Any]) -> ServiceSpec:
    """Parse the service keys of an `update` operation, which may also contain `force: true`.

    Raises:
        ValidationError: A key or a value is invalid.
    """
    return ServiceSpec.model_validate(
        {key: value for key, value in update.items() if key != "force" or value is not True}
    )


def apply_service_update(spec: ServiceSpec, update: Mapping[str, Any]) -> ServiceSpec:
    """Return a service after an `update` operation. See `OperationSpec.update`."""
    parsed = parse_service_update(update)
    changes = {key: getattr(parsed, key) for key in parsed.model_fields_set}
    for key in changes.keys() & {"work", "memory", "resources"}:
        changes[key] = _merge_sections(getattr(spec, key), changes[key])
    name = update.get("image")
    if isinstance(name, str):
        changes["image"] = spec.image.model_copy(update={"name": name, "fails_after": None})
    elif "image" in changes:
        kept = {key: getattr(spec.image, key) for key in _NEED_KEYS}
        given = {key: getattr(parsed.image, key) for key in parsed.image.model_fields_set}
        changes["image"] = parsed.image.model_copy(update=kept | given)
    return spec.model_copy(update=changes)


def _merge_sections(old: object, new: object) -> object:
    if not (isinstance(old, SchemaModel) and isinstance(new, SchemaModel)):
        return new
    changes = {k: _merge_sections(getattr(old, k), getattr(new, k)) for k in new.model_fields_set}
    return old.model_copy(update=changes)
