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
  - mkdocstrings:
      handlers:
        python:
          paths: [sim]
          options:
            docstring_section_style: list
            filters: ["!^_", "!^(model_config|wrap|with_tables)$"]
            heading_level: 3
            inherited_members: true
            members_order: source
            separate_signature: true
            show_bases: false
            show_root_heading: true
            show_source: false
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
  - Core keys: core.md
  - How-to guides:
      - Get answers:
          - howto/stack-file.md
          - howto/fix.md
          - howto/capacity.md
          - howto/what-if.md
          - howto/compare.md
          - howto/sweep.md
      - Describe your stack:
          - howto/proxies.md
          - howto/dockerfiles.md
          - howto/runtimes.md
          - howto/long-lived-connections.md
          - howto/external.md
          - howto/several-stacks.md
          - howto/hardware.md
      - Import measurements:
          - howto/live-swarm.md
          - howto/traces.md
      - Test failures:
          - howto/failures.md
          - howto/availability.md
          - howto/hot-spots.md
          - howto/limits.md
          - howto/job-queues.md
          - howto/sessions.md
          - howto/replica-sets.md
      - Special networks:
          - howto/cloud.md
          - howto/sites.md
          - howto/vpn.md
          - howto/firewall.md
          - howto/routes.md
      - Automate and extend:
          - howto/ci.md
          - howto/python.md
          - howto/export.md
          - howto/dask.md
          - howto/simpy.md
          - howto/plugins.md
  - Reference:
      - commands.md
      - Scenario keys: scenario.md
      - Preset keys: preset-keys.md
      - thresholds.md
      - findings/index.md
      - result.md
      - causes.md
      - report.md
      - network.md
      - api.md
      - examples.md
      - Machine catalog: machines.md
      - Software presets: software.md
      - Model reference: model.md
      - glossary.md
  - Explanation:
      - how-it-works.md
      - packet-path.md
      - statistics.md
      - limitations.md
      - platforms.md
      - Validation:
          - Summary: validation.md
          - validation/network.md
          - validation/host-costs.md
          - validation/failover.md
          - validation/orchestration.md
          - validation/wan.md
          - validation/clients.md
          - validation/stores.md
          - validation/capacity.md
          - validation/latency.md
          - validation/cpu.md
          - validation/inputs.md
          - validation/shortcuts.md
          - validation/servers.md
          - validation/overload.md
          - validation/proxies.md
          - validation/balancing.md
          - validation/advice.md
      - Benchmarks: benchmarks.md
      - For contributors:
          - Design: design.md
          - internals/analysis.md
          - internals/dataplane.md
          - internals/controlplane.md
          - internals/compiler.md
          - internals/consistency.md
          - internals/swarm-lab.md
          - internals/kernel-lab.md
          - internals/extending.md
          - internals/software-files.md
