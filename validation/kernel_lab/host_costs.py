"""Checks `netsim calibrate`: fits three figures of this machine, and predicts seventeen others.

Usage: `python -m validation.kernel_lab.host_costs [--measure]`. Measuring needs root, two CPUs,
sockperf and iperf3, and replaces the recording. A veth pair stands for the NICs.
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
from validation.kernel_lab.recordings import FOLDER
from validation.kernel_lab.topology import Topology, ip, isolate, shell

RECORDING = FOLDER / "host-costs"
SCENARIO = {
    "netsim": 1,
    "duration": "50ms",
    "warmup": "20ms",
    "start": "cold",
    "runs": 3,
    "nodes": {"n": {"count": 2, "role": "manager", "cores": 2, "nic": {"rate": "400Gbit"}}},
    "networks": {"nw": {"driver": "overlay", "attachable": True}},
    "containers": {
        f"{network}{number}": {"node": node, "networks": [network]}
        for network in ("nw", "bridge", "host")
        for number, node in enumerate(("n-1", "n-1", "n-2"), 1)
    },
}
#: The client, the server and the server's address.
PATHS = {
    "host": ("host1", "host3", "10.77.0.2"),
    "overlay": ("nw1", "nw3", "10.1.0.4"),
    "overlay-local": ("nw1", "nw2", "10.1.0.3"),
    "bridge": ("bridge1", "bridge2", "172.18.0.6"),
    "nat": ("bridge1", "host3", "10.77.0.2"),
}
SIZES = ("64", "4096", "32000", "bulk")
FITTED = {"host": ("host-64", "host-bulk"), "overlay": ("overlay-64",)}
ROUNDS = 3


def build_hosts() -> Topology:
    """Create two nodes that a veth pair joins, with the containers of `PATHS`."""
    topology = Topology(SCENARIO)
    for node in topology.nodes:
        topology.add_namespace(node, node)
    ip("n-1", "link add eth0 type veth peer name eth0 netns n-2")
    for node in topology.nodes:
        ip(node, f"addr add {topology.addresses[node]}/24 dev eth0", "link set eth0 up")
    topology.add_containers()
    time.sleep(1.2)  # Bridge ports notice their carrier within a second.
    return topology


def measure() -> None:
    """Record all figures, and the tools' own output for the median round of the fitted ones."""
    namespaces = build_hosts().namespaces
    trials = defaultdict(list)
    for server in {server for _, server, _ in PATHS.values()}:
        for program in "sockperf server --tcp", "iperf3 -s":
            command = f"ip netns exec {namespaces[server]} taskset -c 0 {program}"
            subprocess.Popen(command.split(), stdout=subprocess.DEVNULL)
    time.sleep(1)
    for _, (path, (client, _, address)), size in product(range(ROUNDS), PATHS.items(), SIZES):
        program = f"sockperf ping-pong --tcp -t 1 -i {address} -m {size}"
        if size == "bulk":
            program = f"iperf3 -J -C cubic -t 1 -c {address}"
        text = shell(f"ip netns exec {namespaces[client]} taskset -c 1 {program} | tee /run/out")
        trials[f"{path}-{size}"].append((read_measurements({"": ["/run/out"]})[0].value, text))
    RECORDING.mkdir(exist_ok=True)
    for name in sum(FITTED.values(), ()):
        (RECORDING / f"{name}.txt").write_text(sorted(trials[name])[ROUNDS // 2][1])
    values = {name: [float(f"{x:.4g}") for x, _ in each] for name, each in trials.items()}
    (RECORDING / "figures.json").write_text(json.dumps(values).replace("], ", "],\n ") + "\n")


def predict(name: str, profile: str) -> float:
    """Return the goodput in bit/s or the round trip in seconds, given the text of a profile."""
    path, size = name.rsplit("-", 1)
    load = {"from": PATHS[path][0], "to": PATHS[path][1]}
    if size == "bulk":
        load["bulk"] = "1TB"
    else:
        load |= dict.fromkeys(("request_size", "response_size"), f"{size}B")
        load |= {"users": 1, "connection": {"pool": 1}}
    overrides = {"nodes.n.profile": "host.yaml", "containers.bridge1.links": ["bridge2"]}
    with TemporaryDirectory() as folder:
        Path(folder, "host.yaml").write_text(profile)
        Path(folder, "lab.yaml").write_text(json.dumps(SCENARIO | {"load": {"x": load}}))
        scenario = netsim.load(Path(folder, "lab.yaml"), overrides)
        result = netsim.run(
            scenario, effort="verdict", execution=netsim.Execution(jobs=1)
        ).to_dict()["workloads"]["x"]
    return (result["goodput_bps"] if size == "bulk" else result["latency_s"]["p50"])["value"]


def compare(*, is_calibrated: bool = True) -> dict[str, float]:
    """Return predicted over measured for each figure that is not fitted."""
    files = {key: [str(RECORDING / f"{x}.txt") for x in names] for key, names in FITTED.items()}
    costs = calibrate(read_measurements(files)) if is_calibrated else HostCosts()
    return {
        name: predict(name, costs.format_profile()) / median(values)
        for name, values in json.loads((RECORDING / "figures.json").read_text()).items()
        if name not in sum(FITTED.values(), ())
    }


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--measure", action="store_true")
    if parser.parse_args().measure:
        isolate()
        measure()
    else:
        before = compare(is_calibrated=False)
        for figure, ratio in compare().items():
            print(f"{figure}: {before[figure]:.2f}x with stock, {ratio:.2f}x calibrated")
