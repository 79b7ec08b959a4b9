"""The command of any evidence gives the same checks."""

from __future__ import annotations

import json
from pathlib import Path
from unittest import mock

import pytest

import netsim
from netsim import Overrides
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.replay import describe_command, list_commands
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.cli.main import main
from netsim.results.thresholds.judge import select_reported
from tests.analysis.failures.scenarios import SHOP
from tests.helpers import split_command
from tools.consistency.sizing import CATALOG
from tools.consistency.verdicts import COARSE_SEARCH

pytestmark = pytest.mark.slow

VALUES = {
    "services.web.work": "{cpu: 60ms, workers: 2}",
    "nodes.worker": "{count: 3, cores: 1, labels: {rack: [a, b]}, price: 5 EUR/month}",
    "thresholds": "[users.latency.p50 < 300ms, nodes.*.cpu < 90%]",
}
PROFILE = VALUES | {
    "load.users.rate": "{poisson: [[0s, 5/s], [1h, 15/s]]}",
    "services.web.autoscale": "{min: 1, max: 3, target: {requests: 8/s}}",
}
COMMANDS = {
    "run": lambda file: netsim.run(
        netsim.load(file, netsim.Overrides(PROFILE, load=2)), effort="quick"
    ),
    "max-load": lambda file: netsim.plan(
        file, max_load="users", overrides=PROFILE, search=COARSE_SEARCH
    ),
    "cheapest": lambda file: netsim.plan(
        file, cheapest="worker", catalog=file.with_name("c.json"), overrides=VALUES
    ),
    "n-plus": lambda file: netsim.plan(
        file, n_plus=2, overrides=VALUES | {"nodes.manager.count": 5}
    ),
}


@pytest.mark.full
@pytest.mark.parametrize("name", COMMANDS)
def test_plain_run_repeats_each_kind_of_evidence(
    name: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (file := tmp_path / "shop.yaml").write_text(SHOP)
    file.with_name("c.json").write_text(json.dumps(CATALOG))
    by_kind = dict[object, Evidence]()
    decide = Runner.decide

    def keep(runner: Runner, experiment: Experiment, *rule: StoppingRule) -> Evidence:
        evidence = decide(runner, experiment, *rule)
        kind = experiment.case and experiment.case.description.kind, bool(evidence.case_runs)
        changes = tuple(map(type, experiment.changes))
        if evidence.runs:
            by_kind[kind, changes, experiment.scope, experiment.load_factor == 1] = evidence
        return evidence

    with mock.patch.object(Runner, "decide", keep):
        COMMANDS[name](file)

    assert len(by_kind) >= 3
    for evidence in by_kind.values():
        command = list_commands(evidence)[0].format_for_shell()
        main([*split_command(command)[1:], "--format", "json"])
        output = capsys.readouterr()
        assert output.out, (command, output.err)
        result = json.loads(output.out)
        if evidence.case_runs:
            # Simultaneous crashes each list the requests whose cause leads to neither.
            failed = [each["failed_requests"] for each in result["failovers"]]
            expected = round(evidence.case_runs[0].impact.failed_requests)
            assert round(max(failed)) <= expected <= round(sum(failed)), command
        else:
            found = [
                (x["text"], x["status"], x["value"])
                for x in result["thresholds"]
                if x["text"] != "headroom"
            ]
            assert found == [
                (x.text, x.status, x.value) for x in select_reported(evidence.checks)
            ], command


def test_command_for_a_multiple_of_a_stated_rate_gives_the_rate(tmp_path: Path) -> None:
    """With a factor, the load of a stack file would stay assumed, and get no verdict."""
    (tmp_path / "stack.yml").write_text('services: {web: {image: nginx, ports: ["80:80"]}}')
    scenario = netsim.load(tmp_path / "stack.yml", Overrides(load_rps=100))

    command = describe_command(
        Experiment(scenario).at_load(5).loaded, seed=1, runs=None, engine="auto", effort="verdict"
    )

    assert command.list_input_arguments()[-2:] == ["--load", "500/s"]
