"""Replica sets: services that hold the same data, and stand in for each other."""

from typing import Annotated, Any

from netsim.scenario.schema.distributions import ZERO_DURATION, RandomDuration
from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.software import OptionValue, PresetName
from netsim.scenario.schema.types import (
    NonEmptyText,
    SchemaModel,
    StrictBoolean,
    ValidatedName,
    ValueParser,
    build_any_of_json_schema,
    choice,
    make_integer_range_parser,
)

_MEMBER_COUNT = make_integer_range_parser(1, 1000)
_CONFIRMATION_WORDS = ("majority", "all", "auto")
#: How many members must have a write before it is confirmed.
Confirmations = Annotated[
    int | str,
    ValueParser(
        lambda value: value if value in _CONFIRMATION_WORDS else _MEMBER_COUNT.parse(value),
        build_any_of_json_schema({"enum": list(_CONFIRMATION_WORDS)}, _MEMBER_COUNT.json_schema),
    ),
]


class ReplicaSetSpec(SchemaModel):
    """Services that replicate the same data. A call or workload names the set as its target."""

    members: tuple[ValidatedName, ...] = declare_key(
        Effect.TIMED,
        description="Services whose tasks serve the clients. The first task of the first service "
        "starts as the primary.",
    )
    software: PresetName | None = declare_key(
        Effect.TIMED,
        default=None,
        description="Preset that supplies the omitted keys: `mongodb`, `sentinel`, "
        "`redis-cluster`, `patroni`, `galera`, `rabbitmq`, `nats`, `etcd`, `kafka` or `cassandra`.",
    )
    software_options: dict[NonEmptyText, OptionValue] = declare_key(
        Effect.TIMED,
        default={},
        description="Timing settings of the software, such as `{down_after_ms: 5000}` (see "
        "docs/software.md).",
    )
    mode: Annotated[str, choice("primary", "forwarding", "multi-primary")] = declare_key(
        Effect.TIMED,
        default="primary",
        description="Who serves a request: only the `primary`, any member by `forwarding` it to "
        "the primary, or any member by itself (`multi-primary`).",
    )
    shards: Annotated[int, _MEMBER_COUNT] = declare_key(
        Effect.TIMED,
        default=1,
        description="Number of parts of the data, each with its own primary. A request needs one "
        "of them. The members' tasks are dealt to the shards in turn, and the primaries vote.",
    )
    needs_all_shards: StrictBoolean = declare_key(
        Effect.TIMED,
        default=False,
        description="Whether no shard serves while one of them cannot elect a primary.",
    )
    copies: Annotated[int, _MEMBER_COUNT] | None = declare_key(
        Effect.TIMED,
        default=None,
        description="Number of the members' tasks, from the first, that hold the data. With "
        "`forwarding`, 1 is a queue that is on one node. Default: all.",
    )
    confirmations: Confirmations = declare_key(
        Effect.TIMED,
        default=1,
        description="Members that must confirm a request: a number, `all`, or a `majority` of the "
        "voters. A voter without data confirms nothing. `auto` is a majority unless that takes "
        "all members, and then 1, as in MongoDB.",
    )
    while_unavailable: Annotated[str, choice("wait", "fail")] = declare_key(
        Effect.TIMED,
        default="wait",
        description="What a request does at a member that lacks the primary or the confirmations.",
    )
    failover: RandomDuration | None = declare_key(
        Effect.TIMED,
        default=None,
        description="Time from the loss of the primary until another member is promoted. With "
        "`multi-primary`, the time for which all members stall when one is lost. Required without "
        "`software`.",
    )
    failover_after_exit: RandomDuration | None = declare_key(
        Effect.TIMED,
        default=None,
        description="Failover time if the primary's process dies while its node stays up, which "
        "closes its connections. Default: `failover`.",
    )
    switchover: RandomDuration | None = declare_key(
        Effect.TIMED,
        default=None,
        description="Failover time if Swarm stops the primary, as in a rolling update. Default: "
        "`failover_after_exit`.",
    )
    catch_up: RandomDuration = declare_key(
        Effect.TIMED,
        default=ZERO_DURATION,
        description="Time from the replacement of a silent primary until the other members "
        "replicate from the new one, and confirm requests again.",
    )
    announcement: RandomDuration = declare_key(
        Effect.TIMED,
        default=ZERO_DURATION,
        description="Time from a promotion until the set notifies clients that subscribe to its "
        "changes (`connection.on_promotion: close`).",
    )
    voters: tuple[ValidatedName, ...] | None = declare_key(
        Effect.TIMED,
        default=None,
        description="Services whose tasks elect the primary, such as Sentinels, or members and an "
        "arbiter. `[]` stands for voters that never fail. Default: the scenario's Sentinels for "
        "Redis, otherwise `members`.",
    )
    quorum: Annotated[int, _MEMBER_COUNT] = declare_key(
        Effect.TIMED,
        default=1,
        description="Number of votes that a promotion needs, if that is more than a majority.",
    )
    known_by: Annotated[str, choice("task", "address", "data")] = declare_key(
        Effect.TIMED,
        default="task",
        description="How the members recognize the primary. Its replacement keeps the role if it "
        "listens before the promotion and has the same `address` (the first member's VIP), even "
        "without data, or the same `data` on the same node. A new `task` never does.",
    )
    resumes_after_update: StrictBoolean | None = declare_key(
        Effect.TIMED,
        default=None,
        description="Short for `known_by`, which takes precedence: true is `address`, and false "
        "is `task`.",
    )
    steps_down: StrictBoolean = declare_key(
        Effect.TIMED,
        default=True,
        description="Whether a primary that cannot reach a quorum stops serving after `failover`.",
    )

    expected_description = "a replica set such as {members: [db1, db2, db3], failover: 11s}"

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Expand `resumes_after_update` to `known_by`."""
        if isinstance(value, dict) and isinstance(value.get("resumes_after_update"), bool):
            return {"known_by": "address" if value["resumes_after_update"] else "task"} | value
        return value

    @property
    def voting_services(self) -> tuple[str, ...]:
        """The services whose tasks elect the primary."""
        return self.members if self.voters is None else self.voters

    def count_required_votes(self, voter_count: int) -> int:
        """Return the number of votes that a promotion needs, out of `voter_count`."""
        return max(self.quorum, voter_count // 2 + 1) if voter_count else 0
