"""SciPy's compiled functions, loaded without the package that has them."""

from __future__ import annotations

import subprocess
import sys


def test_the_package_is_whole_for_who_imports_it_later() -> None:
    code = (
        "import sys\n"
        "from netsim.core.jit import distributions as own\n"
        "assert 'scipy.special' not in sys.modules\n"
        "import scipy.special as whole\n"
        "assert all(getattr(whole, name) is getattr(own, name) for name in own.__all__)\n"
        "assert whole.logsumexp([0.0]) == 0\n"
    )
    subprocess.run([sys.executable, "-c", code], check=True)
