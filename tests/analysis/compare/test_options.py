"""`compare --try`: what each option changes, and its paired figures."""

import json

import pytest
from typer.testing import CliRunner

import netsim
from netsim.analysis.compare.option_steps import list_steps
from netsim.analysis.compare.options import list_balanced_services, plan_option
from netsim.analysis.paired import estimate_max_load_ratio
from netsim.analysis.sweep.ranking import estimate_change
from netsim.cli.main import app
from netsim.core.errors import EngineError
from netsim.core.stats.intervals import Estimate
from netsim.network.build import build_model
from netsim.results.metrics.cost_range import load_network_stack_uncertainty

TEXT = """netsim: 1
duration: 2s
warmup: 0.5s
nodes: {manager: {role: manager, count: 3, cores: 1}}
networks: {back: {}}
services:
  web:
    mode: global
    networks: [back]
    ports: [{published: 80, target: 80}]
    work: {cpu: 1ms}
    calls: [{to: api, response_size: 60kB}]
  api: {mode: global, networks: [back], work: {cpu: 500us}}
load:
  users: {from: outside, to: "web:80", rate: 600/s}
thresholds: [users.latency.p95 < 500ms]
"""


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "swarm.yaml"
    path.write_text(TEXT)
    return str(path)


def apply(file, option, **values):
    plan = plan_option(option, build_model(netsim.load(file, values)))
    return build_model(netsim.load(file, netsim.Overrides(values).merge(plan)))


def test_encryption_fits_the_networks_into_a_small_mtu(file):
    today = build_model(netsim.load(file, {"nodes.manager.nic.mtu": 1450}))
    variant = apply(file, "encrypted", **{"nodes.manager.nic.mtu": 1450})

    for name in ("back", "ingress"):
        network = variant.networks[name]
        assert 1450 - 8 < network.driver.underlay_mtu(network.spec, 1450) <= 1450
    assert list_steps(today, variant)[-1].params["mtu"] == variant.networks["back"].spec.mtu
    assert apply(file, "encrypted").networks["back"].spec.mtu is None


def test_encryption_includes_the_ingress_network(file):
    networks = apply(file, "encrypted").networks

    assert networks["back"].spec.encrypted
    assert networks["ingress"].spec.encrypted


@pytest.mark.parametrize(
    ("option", "steps"),
    [
        ("encrypted", ["allow_esp", "recreate_networks"]),
        ("networks.back.encrypted=true", ["allow_esp", "recreate_networks"]),
        ("mtu=9000", ["raise_mtu", "recreate_networks", "network_mtu"]),
        ("host-mode", ["check_entry_nodes"]),
        ("dnsrr", ["resolve_again"]),
        ("scheduler=lc", ["set_scheduler"]),
        ("scheduler=rr", []),
    ],
)
def test_steps_follow_from_what_an_option_changes(file, option, steps):
    found = list_steps(build_model(netsim.load(file)), apply(file, option))

    assert [each.code for each in found] == [f"option.{each}" for each in steps]


@pytest.mark.slow
def test_cost_is_the_added_cpu_time_at_the_price_of_a_cpu(file):
    values = {"nodes.manager.price": "30 EUR/month", "load.users.rate": "{constant: 100/s}"}
    options = ["services.api.work.cpu=1500us", "encrypted"]

    comparison = netsim.compare_options(file, options, overrides=values, runs=2, effort="verdict")

    slower, encrypted = comparison.options
    # 100 req/s take 1 ms more each. The tolerance covers the requests at the ends of a run.
    assert slower.cpus_change.value == pytest.approx(0.1, rel=0.05)
    assert slower.monthly_cost_change.value == pytest.approx(30 * slower.cpus_change.value)
    assert (comparison.cpus, comparison.currency) == (3, "EUR")
    # The noise of paired runs is a few percent, and a slower kernel takes over 1.5 times as long.
    assert encrypted.cpus_change.high > 1.5 * encrypted.cpus_change.value > 0


def test_encryption_lowers_an_mtu_that_would_no_longer_fit(file):
    assert apply(file, "encrypted", **{"networks.back.mtu": 1450}).networks["back"].spec.mtu == 1424


def test_mtu_is_that_of_the_nics_and_overlays_get_what_fits(file):
    model = apply(file, "mtu=9000")

    assert {node.nic.mtu for node in model.nodes.values()} == {9000}
    assert [model.networks[name].spec.mtu for name in ("back", "ingress")] == [8950, 8950]


def test_dnsrr_leaves_out_a_service_of_the_routing_mesh(file):
    services = apply(file, "dnsrr").scenario.services

    assert [each.endpoint_mode for each in services.values()] == ["vip", "dnsrr"]


@pytest.mark.parametrize("option", ["encrypt", "mtu", "mtu=big", "scheduler=", "dnsrr=yes"])
def test_unknown_option_is_refused(file, option):
    with pytest.raises(EngineError, match="host-mode"):
        netsim.compare_options(file, [option])


@pytest.mark.slow
def test_options_get_paired_changes_or_a_reason(file):
    options = ["encrypted", "host-mode", "services.api.work.cpu=500us", "services.db.replicas=2"]

    comparison = netsim.compare_options(file, options, effort="verdict", runs=3)

    encrypted, host_mode, same, invalid = comparison.options
    change = encrypted.network_cpu_change_s
    # The noise is under 10%, and the rest of the interval is that of the kernel's costs.
    spread = load_network_stack_uncertainty()
    assert change.low * spread.faster == pytest.approx(change.value, rel=0.1)
    assert change.high / spread.slower == pytest.approx(change.value, rel=0.1)
    assert sum(encrypted.stage_changes_s.values()) == pytest.approx(change.value)
    assert {"esp.encrypt", "esp.decrypt"} <= set(encrypted.added_stages)
    assert encrypted.latency_changes_s["users.latency.p95"].value > 0
    assert host_mode.network_cpu_change_s.high < 0
    assert same.reason.code == "option.unchanged"
    assert invalid.reason.code == "analysis.invalid_scenario"


@pytest.mark.full
def test_calculated_max_load_agrees_with_the_throughput_of_saturated_cpus(file):
    def measure_throughput(**values):
        scenario = netsim.load(file, {"load.users.rate": None, "load.users.users": 900, **values})
        result = netsim.run(scenario, effort="verdict", runs=2)
        return result.workload_metrics["users"].throughput_per_s.value

    (option,) = netsim.compare_options(
        file, ["networks.back.encrypted=true"], effort="quick"
    ).options

    ratio = option.max_load_ratio
    expected = measure_throughput(**{"networks.back.encrypted": True}) / measure_throughput()
    assert expected < 0.97
    assert option.is_calculated
    assert ratio.value == pytest.approx(expected, abs=0.02)
    spread = load_network_stack_uncertainty()
    assert (1 - ratio.low) / spread.slower - (1 - ratio.high) * spread.faster < 0.06
    assert option.failover.after.failed.value > 0


@pytest.mark.parametrize(
    ("option", "balanced"),
    [("encrypted", ["api"]), ("dnsrr", []), ("host-network", []), ("macvlan", [])],
)
def test_options_that_take_a_vip_away(file, option, balanced):
    assert list_balanced_services(apply(file, option)) == balanced


@pytest.mark.slow
def test_option_that_fails_requests_names_the_cause(file):
    settings = {"overrides": {"load.users.timeout": "200ms"}, "effort": "verdict", "runs": 2}
    options = ["services.api.work.cpu=10ms"]

    comparison = netsim.compare_options(file, options, **settings)

    assert comparison.options[0].failure_cause.code == "cpu"


def test_searches_overrule_a_prediction_outside_their_intervals():
    before, after = Estimate(100, 90, 110), Estimate(50, 45, 55)

    ratio = estimate_max_load_ratio(before, after, Estimate(0.99, 0.98, 1.0))

    assert ratio == Estimate(0.5, 45 / 110, 55 / 90)


def test_command_writes_the_comparison_and_its_report(file, tmp_path):
    arguments = ["compare", file, "--try", "mtu=9000", "--effort", "verdict", "--runs", "2"]

    result = CliRunner().invoke(app, [*arguments, "--jobs", "1", "-o", str(tmp_path / "out")])

    assert result.exit_code == 0
    (option,) = json.loads((tmp_path / "out/comparison.json").read_text())["options"]
    assert option["name"] == "mtu=9000"
    assert option["network_cpu_change_s"]["value"] < 0
    assert "networks.back.mtu=8950" in (tmp_path / "out/report.html").read_text()


@pytest.mark.full
def test_sweep_pairs_the_max_loads_of_a_cost_but_not_of_another_change(file, tmp_path):
    path = tmp_path / "sweep.yaml"
    path.write_text(
        """sweep:
  scenario: swarm.yaml
  measure: [max_load]
  variants:
    today: {}
    encrypted: {"networks.*.encrypted": true}
    timeout: {load.users.timeout: 9s}
"""
    )

    today, encrypted, timeout = netsim.sweep(str(path), runs=3).points

    paired, searched = (estimate_change(today, x, "max_load") for x in (encrypted, timeout))
    assert -0.1 < paired.low < paired.high < -0.04
    assert searched.low < -0.03 < 0.03 < searched.high
