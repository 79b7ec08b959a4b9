"""From a result to ``report.html``, one file that needs no network. No module here sees an engine.

1. `pages.render` asks `content` for all that the page shows, in words and tables.
2. `content` collects it from one module for each part: `answer` (the first screen), `curve`, `latencies`, `request_path`, `busy`, `overtime`,
   `topology`, `infrastructure`, `limits`. What is to be drawn is a `chart.Chart`: what to read in it, and its numbers. `glossary` has the words.
3. `figures` and ``figures_*`` make a `drawing` of the same numbers, in the look of `style` and `palette`.
4. `pages` puts words, drawings and Plotly's script into a template of ``templates/``; `svg` draws the one picture that needs no script.

`comparisons` and `verifications` are the pages of ``netsim compare`` and ``netsim verify``. `recorded` renews the results of the shipped scenarios.
"""
