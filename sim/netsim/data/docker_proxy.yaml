# Constants of docker-proxy, which dockerd starts for each published host port unless userland-proxy is off.
memory_per_port_bytes: {value: 1572864, unit: B, source: "Memory of the processes of one port, measured with 1,000 ports on Docker 20.10.24; 1.2 MB in moby#34328", confidence: medium}
