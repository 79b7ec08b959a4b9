"""`netsim explain` knows every name that netsim prints or reads."""

import pytest

from netsim.core.cause import CauseCode
from netsim.core.metrics import METRICS
from netsim.report.text.explain import find_entries, list_entries, suggest_names
from netsim.scenario.findings import load_finding_kinds
from tests.cli.helpers import invoke

ENTRIES = list_entries()


@pytest.mark.parametrize(
    ("kind", "names"),
    [
        ("cause", list(CauseCode)),
        ("finding", list(load_finding_kinds())),
        ("metric", [name for metrics in METRICS.values() for name in metrics if name]),
    ],
)
def test_every_name_has_an_entry(kind, names):
    assert [x for x in names if kind not in {each.kind for each in find_entries(x, ENTRIES)}] == []


@pytest.mark.parametrize(
    ("typed", "name", "kind"),
    [
        ("dead-connection", "dead_connection", "cause"),
        ("MAX LOAD", "Max load", "term"),
        ("users.latency.p99 < 50ms", "latency.STATISTIC", "metric"),
        ("n-plus", "--n-plus N", "goal"),
        ("replicas", "services.NAME.replicas", "key"),
        ("services.web.calls[0].timeout", "services.NAME.calls.timeout", "key"),
    ],
)
def test_name_is_found_as_users_type_it(typed, name, kind):
    assert find_entries(typed, ENTRIES)[0][:2] == (name, kind)


def test_finding_is_printed_with_its_fix():
    result = invoke("explain single-replica")

    assert result.exit_code == 0
    assert load_finding_kinds()["single-replica"].fix in " ".join(result.stdout.split())


def test_unknown_name_gets_suggestions():
    result = invoke("explain conntrak")

    assert result.exit_code == 2
    assert suggest_names("conntrak", ENTRIES)[0] == "conntrack"
    assert "conntrack" in result.stderr
