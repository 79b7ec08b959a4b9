"""A light run that counts few failures is repeated at a higher share of the load."""

from types import SimpleNamespace

import pytest

from netsim.analysis.experiment.case import Extent
from netsim.analysis.failures.extent import choose_sharper_extent


@pytest.mark.parametrize(
    ("failed", "share", "sharper"),
    [
        pytest.param(100, 0.02, 0.25, id="two failures can stand for 12 to 360"),
        pytest.param(1100, 0.02, 0.1, id="22 become over 100"),
        pytest.param(5000, 0.02, None, id="100 are enough"),
        pytest.param(0, 0.02, None, id="none"),
        pytest.param(40, 0.1, None, id="within 150 requests"),
        pytest.param(40, 0.25, None, id="the highest share"),
    ],
)
def test_share_rises_until_the_count_is_precise(failed, share, sharper) -> None:
    impact = SimpleNamespace(failed=failed)
    run = SimpleNamespace(impact=impact, load_share=share, counted_share=share, sample=None)

    found = choose_sharper_extent(SimpleNamespace(figure_runs=[run]))

    assert found == (sharper and Extent(sharper))
