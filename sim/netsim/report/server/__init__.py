"""The what-if page of `netsim serve`, which needs the `serve` extra.

1. `app` is the web application. It checks requests and streams the answers.
2. `session` answers one question after another for one file, and renders each stage as HTML.

The page itself is in `report/templates/what_if`.
"""
