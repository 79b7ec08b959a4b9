"""Findings: everything that netsim has to say about an input that it can simulate.

Stack file checks, limits and simulation warnings all become a `Finding`. Settings
that are not modeled do too, but results list them separately. `data/findings.yaml` is the registry
of codes.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Sequence
from functools import cache
from typing import Any, Literal, NamedTuple, get_args

from pydantic import (
    BaseModel,
    ConfigDict,
    Field,
    SerializationInfo,
    field_serializer,
    model_validator,
)

from netsim.core.data_files import load_data_table
from netsim.core.grouping import group_by_key
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import Message, message
from netsim.scenario.assumptions import Unknown
from netsim.scenario.engine_defects import UNRELEASED, EngineDefect, load_engine_defects
from netsim.scenario.hazards import Hazard
from netsim.scenario.yaml_tree import YamlNode

#: Ordered from worst to best.
Severity = Literal["error", "warning", "note"]
#: What a finding does to the verdict. Ordered from worst to best.
VerdictEffect = Literal["fails", "prevents_pass", "none"]
#: The only note that short reports and sweeps show, because it qualifies every figure.
FINDING_NEWER_ENGINE = "newer-engine"
#: Where a finding comes from. Exceeding a `limit` makes requests or tasks fail. A `risk` needs a
#: fault, an update or more load to do harm. A `known_issue` is a defect that a run does not show.
FindingGroup = Literal[
    "stack", "scenario", "limit", "risk", "known_issue", "simulation", "not_modeled"
]
#: A YAML value, or a file name and a line number.
SourceLocation = YamlNode | tuple[str, int]

#: Code of a finding for which `docker stack deploy` rejects the file.
FINDING_REFUSED_BY_DOCKER = "deploy-error"
#: Code of the one finding that summarizes all `FINDING_REFUSED_BY_DOCKER` findings.
FINDING_WILL_NOT_DEPLOY = "stack-rejected"
#: The codes of the findings for which `docker stack deploy` ends with an error.
REJECTION_CODES = (FINDING_WILL_NOT_DEPLOY, FINDING_REFUSED_BY_DOCKER, "build-without-image")
#: Code of a finding about a proxy that exits at once or never becomes healthy.
FINDING_PROXY_CANNOT_START = "proxy-cannot-start"
#: Code of the note that a stack file is only a part, so that nothing follows from what it lacks.
FINDING_OVERRIDE_FILE = "override-file"
#: Code of the note that says where netsim sends the requests of a stack file's users.
FINDING_REQUEST_PATH = "request-path"
#: Code of the note on the variables and files that the deployment supplies, and the checkout lacks.
FINDING_NOT_CHECKED = "not-checked"
#: Code of a finding about a value that netsim could not read, and that can decide the verdict.
FINDING_DROPPED_INPUT = "dropped-input"
#: Code of a finding about a change of the stack files that the scenario lacks.
FINDING_STALE_SCENARIO = "stale-scenario"
#: Code of a finding about a call that usually fails while all nodes are up.
FINDING_FAILING_CALL = "failing-call"
#: The message parameters that name what a finding is about, in order of preference.
_FINDING_SUBJECT_PARAMETER_NAMES = ("service", "caller", "services", "workload")
#: The other parameters that hold a name, so that a sentence can list several of them.
_NAME_PARAMETER_NAMES = ("callee", "server", "network", "node", "rack", "site", "hypervisor")
#: The parameters that change what a message says. Other names and numbers are only its details.
_ESSENTIAL_PARAMETER_NAMES = ("key", "outcome", "cause", "name", "role", "front")


class FindingKind(NamedTuple):
    """The general description of one warning or error code, from `data/findings.yaml`.

    Attributes:
        group: The top-level section of that file, such as "stack".
        title: A short name.
        why: What happens, and when.
        fix: What to do, for findings that have no more specific fix.
        verdict_effect: The most that such a finding does to the verdict.
        severity: "error", "warning" or "note".
        messages: For a simulation warning, the codes of the messages that the engines emit.
        quotes_repeats: Whether merged findings keep their own texts, because each has other facts.
        harm: What it does to the users.
        requires: The inputs without which netsim cannot know of it.
        needs_other_node: Whether it can happen only if a task can run on more than one node.
        short: The harm and its condition in a few words. `{}` stands for the subjects.
        stands_in_for: A code that says it better, once its required inputs are known.
        qualifies_verdict: Whether the verdict names such a setting if it is on the request path.
        needs_requests: Whether `verdict_effect` holds only if requests depend on a subject.
        lacks_input: Whether a part of the input is missing, so that no comparison is decided.
        proposals: The changes that `fix` describes, which are simulated for an event on its path.
    """

    group: FindingGroup
    title: str
    why: str
    fix: str
    verdict_effect: VerdictEffect
    severity: Severity = "warning"
    messages: Sequence[str] = ()
    quotes_repeats: bool = False
    harm: HarmLevel = HarmLevel.NONE
    requires: Sequence[Unknown] = ()
    needs_other_node: bool = False
    short: str = ""
    stands_in_for: str | None = None
    qualifies_verdict: bool = False
    proposals: Sequence[str] = ()
    needs_requests: bool = False
    lacks_input: bool = False

    def applies(self, unknowns: Collection[Unknown]) -> bool:
        """Return whether such a finding is reported while these inputs are only assumed."""
        if self.stands_in_for:
            return not get_finding_kind(self.stands_in_for).applies(unknowns)
        return not any(each in unknowns for each in self.requires)


@cache
def load_finding_kinds() -> dict[str, FindingKind]:
    """Load the description of every kind of warning from `data/findings.yaml`, by code.

    Each defect of a Docker Engine release is a kind too.
    """
    table = load_data_table("findings.yaml")
    kinds = {}
    for group in get_args(FindingGroup):
        for code, entry in table[group].items():
            kind = FindingKind(group, **table["defaults"].get(group, {}) | entry)
            kinds[code] = kind._replace(harm=HarmLevel(kind.harm))
    return kinds | {
        defect.code: _describe_engine_defect(defect) for defect in load_engine_defects()
    }


def _describe_engine_defect(defect: EngineDefect) -> FindingKind:
    ranges = "; ".join(f"from {first}, fixed in {fixed}" for first, fixed in defect.affected)
    ranges = ranges.replace(f"fixed in {UNRELEASED}", "not fixed so far")
    why = f"In some Docker Engine releases ({ranges}), {defect.effect}."
    fix = f"Use a release with the fix. Source in moby/moby: {defect.source}."
    kind = FindingKind("known_issue", defect.title, why, fix, "none", defect.severity)
    return kind._replace(harm=HarmLevel.BRIEF_OUTAGE, requires=("nodes",))


def get_finding_kind(code: str) -> FindingKind:
    """Return the title, explanation and fix for a finding code such as `single-replica`.

    An unknown code, as in a result from another netsim release, gets a placeholder.
    """
    return load_finding_kinds().get(code) or FindingKind("stack", code, "", "", "none")


class Finding(BaseModel):
    """A problem in the input or in a simulation, with its location and a suggested fix."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    code: str = Field(description="The kind of problem, such as local-data.")
    severity: Severity = Field(
        description="error: something cannot deploy, start or finish. warning: it can lose data or "
        "requests, or the result can be inaccurate. note: anything else."
    )
    harm: HarmLevel = Field(
        default=HarmLevel.NONE,
        description="What it does to the users. Findings are sorted by this.",
    )
    verdict_effect: VerdictEffect = Field(
        description="fails: it fails this run. prevents_pass: the verdict is at best inconclusive. "
        "none: it changes no verdict, as when no request depends on its subjects."
    )
    file: str = Field(description="The file that contains the problem.")
    line: int = Field(description="The line number, counted from 1, or 0 for the whole file.")
    text: str = Field(default="", description="What is wrong, in English.")
    fix: str = Field(default="", description="What to do about it, in English.")
    subjects: tuple[str, ...] = Field(
        default=(), description="The services, network, node group or workload that it is about."
    )
    is_exceeded_limit: bool = Field(
        default=False, description="Whether a limit is exceeded so that requests or tasks fail."
    )
    detail: Message = Field(description="The message behind `text`, with its names and numbers.")
    remedy: Message | None = Field(
        default=None, description="The message behind `fix`. Null if the fix is a general one."
    )
    #: The proxy, if the finding is that it forwards nothing. An overload behind it would be missed.
    proxy_without_calls: str | None = Field(default=None, exclude=True)
    #: For a setting that is not modeled: how it can reject or stall requests, if it can.
    hazard: Hazard | None = Field(default=None, exclude=True, repr=False)
    #: What is wrong, apart from the place. Docker's errors are merged only if this is equal.
    mistake: str = Field(default="", exclude=True, repr=False)
    repeats: tuple[Finding, ...] = Field(
        default=(),
        description="The findings that this one stands for: the same problem in other places, and "
        "other symptoms of it. `subjects`, `text` and `fix` cover them.",
    )

    @model_validator(mode="before")
    @classmethod
    def _add_effect_of_earlier_release(cls, data: Any) -> Any:
        """Fill in the effect for a stored result that has none. Warnings had no effect then."""
        if not isinstance(data, dict) or "verdict_effect" in data:
            return data
        kind = get_finding_kind(str(data.get("code")))
        has_counted = data.get("severity") == "error" or data.get("is_exceeded_limit")
        effect = kind.verdict_effect if has_counted or kind.lacks_input else "none"
        return data | {"verdict_effect": effect}

    @field_serializer("text")
    def _render_text(self, text: str, info: SerializationInfo) -> str:
        return info.context(self.full_detail) if callable(info.context) else text

    @field_serializer("fix")
    def _render_fix(self, fix: str, info: SerializationInfo) -> str:
        if not callable(info.context):
            return fix
        full = self.full_remedy
        return info.context(full) if full else self.kind.fix

    @property
    def _likes(self) -> list[Finding]:
        """The repeats that are the same problem, not another symptom of it."""
        return [each for each in self.repeats if each.code == self.code]

    def with_harm(self, harm: HarmLevel) -> Finding:
        """Return a copy whose harm differs from that of its kind."""
        return self.model_copy(update={"harm": harm})

    def with_doubt(self) -> Finding:
        """Return it as a warning that rests on a guess, and so fails no run by itself."""
        return self.with_effect("prevents_pass").model_copy(update={"severity": "warning"})

    def with_effect(self, effect: VerdictEffect) -> Finding:
        """Return a copy that does at most this to the verdict, because its evidence is weaker."""
        weaker = max(self.verdict_effect, effect, key=get_args(VerdictEffect).index)
        return self.model_copy(update={"verdict_effect": weaker})

    def list_places(self) -> list[Finding]:
        """Return one finding for each place that has this problem, without repeats."""
        subjects = _list_subjects(self.detail) if self._likes else self.subjects
        return [self.model_copy(update={"repeats": (), "subjects": subjects}), *self._likes]

    def _group_by_statement(self) -> list[list[Finding]]:
        """Group the places at which the message says the same, apart from names and numbers."""
        places = self.list_places()
        if self.kind.quotes_repeats:
            return [[each] for each in places]
        return list(group_by_key((_identify_statement(each), each) for each in places).values())

    @property
    def full_detail(self) -> Message:
        """`detail`, followed by what the repeats add to it."""
        if not self._likes:
            return self.detail
        sentences = [each for same in self._group_by_statement() for each in _summarize(same)]
        return message("merged.sentences", sentences=sentences)

    @property
    def full_remedy(self) -> Message | None:
        """`remedy`, followed by one example of each other fix that the repeats need."""
        if not any(each.remedy for each in self._likes):
            return self.remedy
        examples = []
        for same in self._group_by_statement():
            proposals = dict.fromkeys(each.remedy for each in same if each.remedy)
            for first, *others in group_by_key((each.code, each) for each in proposals).values():
                examples.append(message("merged.fix", example=first) if others else first)
        return message("merged.sentences", sentences=list(dict.fromkeys(examples)))

    @property
    def kind(self) -> FindingKind:
        """The general title, explanation and fix for findings with this code."""
        return get_finding_kind(self.code)

    @property
    def keys(self) -> frozenset[tuple[str, str]]:
        """The finding's code paired with the name of each service or other object it is about.

        Unlike line numbers, these pairs still identify the finding after the file has been edited.
        """
        own = frozenset((self.code, subject) for subject in self.subjects or ("",))
        return own.union(*(each.keys for each in self.repeats))

    @property
    def rank(self) -> tuple[int, int, bool]:
        """A sort key that puts the most serious finding first."""
        return self.harm.rank, get_args(Severity).index(self.severity), not self.is_exceeded_limit

    @property
    def is_risk(self) -> bool:
        """Whether it is a warning or an error that can harm users."""
        return self.harm is not HarmLevel.NONE and self.severity != "note"

    @property
    def stops_deployment(self) -> bool:
        """Whether Docker rejects the stack for it. One finding stands for all errors of syntax."""
        return self.code in REJECTION_CODES and self.code != FINDING_REFUSED_BY_DOCKER

    @property
    def stops_service(self) -> bool:
        """Whether the input shows that requests to its subjects fail, although they deploy."""
        is_about_input = self.kind.group in ("stack", "scenario")
        is_fatal = self.severity == "error" and self.kind.verdict_effect == "fails"
        return is_about_input and is_fatal and self.code not in REJECTION_CODES


def make_finding(
    code: str,
    location: SourceLocation,
    detail: Message,
    fix: Message | None = None,
    mistake: str = "",
) -> Finding:
    """Create a warning or error about the input, with the default severity of its `code`.

    The services or other objects that it is about are taken from the parameters of `detail`.
    """
    file, line = location if isinstance(location, tuple) else location.location
    return Finding(
        code=code,
        severity=get_finding_kind(code).severity,
        harm=get_finding_kind(code).harm,
        verdict_effect=get_finding_kind(code).verdict_effect,
        file=file,
        line=line,
        subjects=_list_subjects(detail),
        detail=detail,
        remedy=fix,
        mistake=mistake,
    )


def _identify_statement(finding: Finding) -> Hashable:
    essentials = [
        (name, value)
        for name, value in finding.detail.params.items()
        if name in _ESSENTIAL_PARAMETER_NAMES or name.startswith("is_")
    ]
    return finding.detail.code, *essentials


def _summarize(findings: Sequence[Finding]) -> list[Message]:
    """Return the message of the first of several like findings, and where else it applies."""
    first, *others = findings
    if not others:
        return [first.detail]
    if first.code == FINDING_REFUSED_BY_DOCKER:
        lines = sorted({each.line for each in others})
        return [first.detail, message("merged.lines", lines=lines)]
    subjects = dict.fromkeys(name for each in others for name in each.subjects)
    services = [name for name in subjects if name not in first.subjects]
    if not services:
        details = dict.fromkeys(each.detail for each in findings)
        equal = group_by_key((identify_apart_from_names(each), each) for each in details)
        return [sentence for same in equal.values() for sentence in _name_others(same)]
    nodes = {each.detail.params.get("node") or each.detail.params.get("nodes") for each in findings}
    return [first.detail, message("merged.services", services=services, nodes=len(nodes))]


def identify_apart_from_names(detail: Message) -> Hashable:
    """Return a key that is equal for messages that differ only in what they name."""
    values = (x for x in detail.params.items() if not isinstance(x[1], str | tuple))
    return detail.code, *values


def _name_others(details: Sequence[Message]) -> list[Message]:
    """Return the first of some messages that differ in one name, and the names of the others."""
    first, *others = details
    keys = {key for each in others for key, x in each.params.items() if x != first.params.get(key)}
    key = next(iter(keys), "")
    if len(keys) != 1 or key not in _NAME_PARAMETER_NAMES:
        return list(details)
    names = [each.params[key] for each in others]
    return [first, message("merged.services", services=names, nodes=1)]


def _list_subjects(detail: Message) -> tuple[str, ...]:
    named = next(filter(None, map(detail.params.get, _FINDING_SUBJECT_PARAMETER_NAMES)), ())
    return tuple(map(str, named if isinstance(named, tuple) else (named,)))
