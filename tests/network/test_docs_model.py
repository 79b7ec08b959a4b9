"""Tests of the generator of the model reference page."""

from netsim.network.drivers.registry import BUILT_IN_DRIVERS
from netsim.network.linux.host_profile import STAGE_DESCRIPTIONS
from tools.docs_model import render_page
from tools.pages import read_page


def test_page_is_current() -> None:
    assert read_page("model.md") == render_page()


def test_page_has_a_row_for_every_stage_and_driver() -> None:
    first_cells = {line.split(" | ")[0][2:].strip("`") for line in render_page().splitlines()}

    assert {*STAGE_DESCRIPTIONS, *BUILT_IN_DRIVERS} <= first_cells
