"""The dates of a growth plan."""

from __future__ import annotations

from datetime import date

from netsim.analysis.plan.result import Forecast, ForecastStep, Growth, Runway
from netsim.core.stats.intervals import Estimate
from netsim.report.html.forecast_page import render_forecast
from netsim.report.text.forecast import ForecastText
from tests.analysis.sample_results import make_plan


def test_thresholds_fail_only_after_the_last_date_on_which_they_hold() -> None:
    start = date(2030, 7, 31)
    capacity = Runway(factor=Estimate(1.8, 1.72, 1.9), months=Estimate(7.6, 7.0, 8.3))
    today = ForecastStep(
        month=0, due=start, last_month=7, status="pass", command="", capacity=capacity
    )
    forecast = Forecast(
        growth=Growth(per_month=0.08), start=start, months=12, load_rps=100, today=today
    )
    plan = make_plan().model_copy(update={"forecast": forecast, "status": "inconclusive"})

    text = ForecastText(plan, forecast)

    _, (_, value, detail, _) = text.list_key_figures()
    assert "through 28 Feb 2031" in text.verdict.sentence
    assert (value, detail.partition(";")[0]) == ("after 28 Feb 2031", "by 30 Apr 2031")
    assert "28 Feb 2031" in render_forecast(plan, forecast)
    assert plan.to_dict()["forecast"]["start"] == "2030-07-31"
