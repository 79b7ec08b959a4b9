"""Checks the tunnel's cost of `netsim calibrate`: fits one flow, and predicts four and other MTUs.

Usage: `python -m validation.kernel_lab.tunnel_costs [--measure]`. Measuring needs root, two CPUs,
ethtool and iperf3, and replaces the recording. Each node has one CPU. A veth pair stands for NICs
that can neither segment nor merge the packets of a tunnel.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import time
from collections import defaultdict
from itertools import product
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

import netsim
from netsim.analysis.inputs.host_calibration import HostCosts, calibrate
from netsim.importers.benchmarks import read_measurements
from validation.kernel_lab.host_costs import PATHS, SCENARIO, build_hosts
from validation.kernel_lab.recordings import FOLDER
from validation.kernel_lab.topology import Topology, ip, isolate, shell

RECORDING = FOLDER / "tunnel-costs"
#: The path, the number of flows and the MTU of the overlay. The first two are fitted.
FIGURES = ("host-1-1450", "overlay-1-1450", "overlay-4-1450", "overlay-1-750", "overlay-1-8950")
ROUNDS = 3
TUNNEL_BYTES, STANDARD_MTU_BYTES = 50, 1500


def _set_mtu(topology: Topology, mtu: int) -> None:
    for node in topology.nodes:
        ip(node, f"link set eth0 mtu {max(STANDARD_MTU_BYTES, mtu + TUNNEL_BYTES)}")
    for namespace in ("ov-n-1", "ov-n-2", "nw1", "nw3"):
        links = json.loads(shell(f"ip -n {namespace} -j link"))
        names = [each["ifname"] for each in links if each["ifname"].startswith(("v", "eth"))]
        ip(namespace, *(f"link set {name} mtu {mtu}" for name in names))


def measure() -> None:
    """Record all figures, and iperf3's own output for the median round of the fitted ones."""
    topology = build_hosts()
    for node, cpu_mask in (("n-1", 2), ("n-2", 1)):
        offloads = "tx-udp_tnl-segmentation off tx-udp_tnl-csum-segmentation off"
        shell(f"ip netns exec {node} ethtool -K eth0 {offloads}")
        shell(f"ip netns exec {node} tee /sys/class/net/eth0/queues/rx-0/rps_cpus", str(cpu_mask))
    for path in ("host", "overlay"):
        command = f"ip netns exec {topology.namespaces[PATHS[path][1]]} taskset -c 0 iperf3 -s"
        subprocess.Popen(command.split(), stdout=subprocess.DEVNULL)
    time.sleep(1)
    trials = defaultdict(list)
    for _, name in product(range(ROUNDS), FIGURES):
        path, flows, mtu = name.split("-")
        client, _, address = PATHS[path]
        _set_mtu(topology, int(mtu))
        program = f"taskset -c 1 iperf3 -J -C cubic -t 2 -P {flows} -c {address}"
        text = shell(f"ip netns exec {topology.namespaces[client]} {program} | tee /run/out")
        trials[name].append((read_measurements({"": ["/run/out"]})[0].value, text))
    RECORDING.mkdir(exist_ok=True)
    for name in FIGURES[:2]:
        document = json.loads(sorted(trials[name])[ROUNDS // 2][1])
        document["start"].pop("system_info")
        (RECORDING / f"{name}.json").write_text(json.dumps(document) + "\n")
    values = {name: [float(f"{x:.4g}") for x, _ in each] for name, each in trials.items()}
    (RECORDING / "figures.json").write_text(json.dumps(values).replace("], ", "],\n ") + "\n")


def predict(name: str, costs: HostCosts) -> float:
    """Return the goodput of a figure in bit/s."""
    path, flows, mtu = name.split("-")
    load = {"from": PATHS[path][0], "to": PATHS[path][1], "bulk": "1TB", "flows": int(flows)}
    overrides = {
        "duration": "300ms",
        "warmup": "200ms",
        "nodes.n.profile": "host.yaml",
        "nodes.n.cores": 1,
        "nodes.n.nic.mtu": max(STANDARD_MTU_BYTES, int(mtu) + TUNNEL_BYTES),
        "networks.nw.mtu": int(mtu),
    }
    with TemporaryDirectory() as folder:
        Path(folder, "host.yaml").write_text(costs.format_profile())
        Path(folder, "lab.yaml").write_text(json.dumps(SCENARIO | {"load": {"x": load}}))
        scenario = netsim.load(Path(folder, "lab.yaml"), overrides)
        result = netsim.run(scenario, effort="verdict", execution=netsim.Execution(jobs=1))
    return float(result.workload_metrics["x"].goodput_bps.value)


def main() -> None:
    """Print each figure with its predictions before and after the calibration."""
    host, overlay = (str(RECORDING / f"{name}.json") for name in FIGURES[:2])
    calibration = calibrate(read_measurements({"host": [host], "overlay": [overlay]}))
    print(calibration.format_profile())
    for name, values in json.loads((RECORDING / "figures.json").read_text()).items():
        before, after = (predict(name, costs) / 1e9 for costs in (HostCosts(), calibration))
        print(f"{name}: {median(values) / 1e9:.3g} Gbit/s, {before:.3g} with stock, {after:.3g}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--measure", action="store_true")
    if parser.parse_args().measure:
        isolate()
        measure()
    else:
        main()
