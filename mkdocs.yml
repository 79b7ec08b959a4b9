site_name: netsim
site_description: Predict the capacity, bottlenecks and failover of a Docker Swarm cluster
docs_dir: docs
strict: true
theme:
  name: material
  font: false # Do not load fonts from other sites.
  features: [navigation.sections, content.code.copy]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
plugins:
  - search
markdown_extensions:
  - admonition
  - attr_list
  - tables
  - toc: {permalink: true}
  - pymdownx.superfences
  - pymdownx.highlight
not_in_nav: /findings/*.md # The index links to the page of each code.
validation:
  nav: {omitted_files: warn}
  links: {not_found: warn, anchors: warn, unrecognized_links: warn}
nav:
  - Home: index.md
  - Tutorial: tutorial.md
  - Your own swarm:
      - stack-files.md
      - plan.md
      - ci.md
  - Describe a system:
      - write-a-scenario.md
      - thresholds.md
      - applications.md
      - images-and-proxies.md
      - queues-and-stores.md
      - networks.md
      - measurements.md
  - Get an answer:
      - read-the-result.md
      - failures.md
      - fix.md
      - sweeps.md
      - python.md
  - How far to trust it:
      - packet-path.md
      - statistics.md
      - accuracy.md
      - limitations.md
  - Reference:
      - commands.md
      - Scenario keys: scenario.md
      - Preset keys: preset-keys.md
      - metrics.md
      - findings/index.md
      - causes.md
      - result.md
      - api.md
      - examples.md
      - Machine catalog: machines.md
      - Software presets: software.md
      - Model reference: model.md
      - glossary.md
  - Rules and corner cases:
      - Stack files: reference/stack-files.md
      - Proxies: reference/proxies.md
      - Client libraries and stores: reference/clients.md
      - Networks and kernels: reference/networks.md
      - Measurements: reference/measurements.md
      - Failures: reference/failures.md
      - Answers: reference/answers.md
      - Sweeps and comparisons: reference/sweeps.md
      - reference/not-modeled.md
  - For contributors:
      - design.md
      - engines.md
      - extending.md
