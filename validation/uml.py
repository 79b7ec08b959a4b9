"""Run scripts in user-mode Linux (UML), whose kernel has IPVS.

Requires the Debian packages user-mode-linux, ipvsadm, kmod and gcc. The guest uses the host's
files.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

KERNEL_MODULE_DIR = Path("/usr/lib/uml/modules")
REQUIRED_PROGRAMS = ("linux.uml", "ipvsadm", "depmod", "ip", "busybox", "gcc")
XSTATE_SOURCE = Path(__file__).with_name("uml_xstate.c")
SCHEDULERS = ("rr", "wrr", "lc", "wlc", "lblc", "lblcr", "dh", "sh", "sed", "nq", "fo", "ovf", "mh")


def describe_missing_tools() -> str:
    """Return the missing programs and directories, separated by commas; empty if none."""
    missing = [name for name in REQUIRED_PROGRAMS if shutil.which(name) is None]
    if not KERNEL_MODULE_DIR.is_dir():
        missing.append(str(KERNEL_MODULE_DIR))
    return ", ".join(missing)


def run_script(script: Path, *args: str, timeout_s: int = 240, more_modules: str = "") -> str:
    """Run a Python script as the init process of a UML kernel and return the console output."""
    with tempfile.TemporaryDirectory() as folder:
        version = next(KERNEL_MODULE_DIR.iterdir())
        tree = Path(folder) / "lib" / "modules"
        shutil.copytree(version, tree / version.name)
        subprocess.run(["depmod", "-b", folder, version.name], check=True)
        init = Path(folder) / "init"
        modules = " ".join(f"ip_vs_{name}" for name in (*SCHEDULERS, "twos"))
        init.write_text(
            "#!/bin/sh\n"
            "export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root\n"
            "mount -t proc none /proc\nmount -t sysfs none /sys\n"
            "mount -t tmpfs none /run\nip link set lo up\n"
            f"for m in veth ip_vs {modules} {more_modules}; do modprobe -d {folder} $m; done\n"
            f"{sys.executable} {script} {' '.join(args)}\nbusybox poweroff -f\n"
        )
        init.chmod(0o755)
        library = f"{folder}/xstate.so"
        subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, XSTATE_SOURCE], check=True)
        done = subprocess.run(
            [
                "linux.uml",
                "mem=512M",
                "rootfstype=hostfs",
                "rootflags=/",
                "rw",
                f"init={init}",
                "con=null",
                "con0=null,fd:1",
                "ssl=null",
                "quiet",
            ],
            env=os.environ | {"LD_PRELOAD": f"{os.environ.get('LD_PRELOAD', '')} {library}"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=timeout_s,
            check=False,
        )
        return done.stdout
