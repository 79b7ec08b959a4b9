"""HTML reports: self-contained dashboards that open in a browser without a network.

Read the modules in this order:

1. `page` renders a template from `report/templates` and embeds the styles and Plotly.
2. `charts` has the Plotly theme and the chart types that all pages share.
3. `run_page` is the report of a run. Its wording comes from `report.presentation`, its charts
   from `run_charts`, and its diagrams and tables from `service_map`, `network_layers` and
   `utilization`. `timeline` and its `tracks` show one failure, also on the what-if page.
4. `plan_page`, `sweep_page`, `compare_page` and `verify_page` are the other commands' reports.
5. `notebook` renders the summary of a run for a Jupyter cell.
"""
