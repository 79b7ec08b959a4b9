"""The sections that take the place of guessed figures, if nodes, load or CPU times are unknown."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from netsim.core.harm_levels import HarmLevel
from netsim.report.presentation.view import FindingRow, UnknownsView
from netsim.report.text.sections import ListEntry, Rank, SectionContentBlock, TextSection, TextTable

RISKS_TITLE = "Risks"
#: The groups of services with milder outcomes follow with `--verbose`.
MAX_NODE_LOSSES = 3


class _Form(NamedTuple):
    """How many risks are listed, explained and given a fix, and how many more share a paragraph."""

    listed: int
    explained: int
    fixed: int
    packed: int = 0


def build_risks_section(risks: Sequence[FindingRow]) -> TextSection:
    """Return a numbered list of all risks with their fixes."""
    return _build_form(risks, _Form(len(risks), len(risks), len(risks)))


def _build_form(risks: Sequence[FindingRow], form: _Form) -> TextSection:
    blocks: list[SectionContentBlock] = []
    for index, risk in enumerate(risks[: form.listed]):
        text = risk.problem if index < form.explained else f"{risk.headline}."
        if risk.location:
            text = f"{text} ({risk.location})"
        has_fix = risk.fix and index < form.fixed and not risk.has_recommendation
        blocks.append(ListEntry(f"{index + 1}.", text, [risk.fix] if has_fix else []))
    shown = form.listed + form.packed
    if form.packed:
        text = " ".join(f"{risk.headline}." for risk in risks[form.listed : shown])
        blocks.append(ListEntry("", f"Further risks: {text}", []))
    scope = "worst first"
    if shown < len(risks):
        scope += f"; {len(risks) - shown} more with -v"
    elif form.fixed < len(risks):
        scope += "; details and fixes with -v"
    return TextSection(RISKS_TITLE, scope, blocks, min_paragraphs=len(blocks))


def _iter_forms(risks: Sequence[FindingRow]) -> Iterator[_Form]:
    """Yield ever shorter forms. Each cut starts at the end, and no lost data goes unnamed."""
    count = len(risks)
    for fixed in range(count, 0, -1):
        yield _Form(count, count, fixed)
    for explained in range(count - 1, 0, -1):
        yield _Form(count, explained, 1)
    losses = sum(risk.harm is HarmLevel.DATA_LOSS for risk in risks)
    fewest = max(losses, 1)
    for listed in range(count - 2, fewest - 1, -1):
        yield _Form(listed, 1, 1, count - listed)
    yield _Form(fewest, 1, 0, count - fewest)
    yield _Form(fewest, 0, 0, count - fewest)
    for packed in range(count - fewest - 1, -1, -1):
        yield _Form(fewest, 1, 1, packed)
    yield _Form(fewest, 1, 0)
    yield _Form(fewest, 0, 0)


def count_headline_lines(
    risks: Sequence[FindingRow], format_section: Callable[[TextSection], str]
) -> int:
    """Return the lines that it takes to name every risk."""
    form = _Form(1, 0, 0, len(risks) - 1)
    return len(format_section(_build_form(risks, form)).splitlines())


def fit_risks(
    risks: Sequence[FindingRow], format_section: Callable[[TextSection], str], max_lines: int
) -> str:
    """Return the longest form of the risks that fits, or else the shortest."""
    text = ""
    for form in _iter_forms(risks):
        text = format_section(_build_form(risks, form))
        if len(text.splitlines()) <= max_lines:
            break
    return text


def build_node_loss_section(unknowns: UnknownsView) -> TextSection:
    """Return what happens if a node fails, with one node and with several."""
    if not unknowns.node_losses:
        return TextSection("If a node fails", "", [])
    rows = [("With one node", "everything is down until it is back")]
    for index, each in enumerate(unknowns.node_losses):
        rows.append(("" if index else "With several", f"{each.services}: {each.effect}"))
    table = TextTable((), rows, min_rows=2, max_rows=1 + MAX_NODE_LOSSES)
    return TextSection("If a node fails", "Swarm reacts only while most managers are up", [table])


def build_ceilings_section(unknowns: UnknownsView, rank: Rank) -> TextSection:
    """Return the limits on CPUs that the input sets."""
    text = " ".join(unknowns.ceilings)
    return TextSection("Capacity", "not measured", [text] if text else [], rank)
