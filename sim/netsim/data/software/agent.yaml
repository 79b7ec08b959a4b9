description: a node agent
role: agent
priority: 250
image_contains: [portainer/agent, portainer-agent, swarmpit/agent, node-agent,
  newrelic/infrastructure, datadog/agent, netdata, zabbix-agent, zabbix-agent2, checkmk-agent,
  beszel-agent, wazuh-agent]
cost:
  cpu: [1ms, 5ms, 20ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
