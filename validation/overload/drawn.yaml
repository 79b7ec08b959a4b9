# Written by `python -m validation.overload draw`. The keys are those of `Case` in cases.py.
drawn1-proxy-1: {"proxy": "haproxy", "config": "balance roundrobin\n  option abortonclose\n  option redispatch", "each": "check", "server": "gthread", "backends": 2, "rate_per_s": 16, "timeout_s": 3, "retries": 1, "fault": ["refuse", "app1", 20]}
drawn1-proxy-2: {"proxy": "caddy", "config": "lb_policy round_robin", "server": "gthread", "backends": 2, "rate_per_s": 16, "timeout_s": 3, "retries": 1, "burst_per_s": 80}
drawn1-proxy-3: {"proxy": "traefik", "server": "gthread", "backends": 2, "rate_per_s": 16, "timeout_s": 2, "retries": 0, "burst_per_s": 80}
drawn1-proxy-4: {"proxy": "haproxy", "config": "balance roundrobin\n  no option abortonclose", "each": "maxconn 8", "server": "sync", "backends": 3, "rate_per_s": 24, "timeout_s": 3, "retries": 1, "fault": ["slow", "app1", 15]}
drawn1-proxy-5: {"proxy": "haproxy", "config": "balance leastconn", "server": "go", "backends": 2, "rate_per_s": 16, "timeout_s": 3, "retries": 0, "fault": ["slow", "app1", 20]}
drawn1-proxy-6: {"proxy": "traefik", "server": "uvicorn", "backends": 3, "rate_per_s": 42, "timeout_s": 3, "retries": 0, "fault": ["silent", "app1", 15]}
drawn1-proxy-7: {"proxy": "caddy", "config": "lb_policy round_robin\ntransport http {\nmax_conns_per_host 8\n}", "server": "puma", "backends": 3, "rate_per_s": 24, "timeout_s": 3, "retries": 0, "fault": ["refuse", "app1", 15]}
drawn1-proxy-8: {"proxy": "haproxy", "config": "balance roundrobin", "each": "maxconn 8", "server": "uvicorn", "backends": 1, "rate_per_s": 11, "timeout_s": 2, "retries": 0, "fault": ["slow", "app1", 15]}
drawn1-chain-1: {"proxy": "caddy", "config": "lb_policy round_robin\ntransport http {\nmax_conns_per_host 8\n}", "has_middle": true, "server": "sync", "rate_per_s": 11, "timeout_s": 2, "retries": 0, "fault": ["slow", "app1", 20]}
drawn1-chain-2: {"proxy": "haproxy", "config": "balance leastconn", "has_middle": true, "server": "granian", "rate_per_s": 8, "timeout_s": 2, "retries": 0, "fault": ["slow", "app1", 20]}
drawn1-chain-3: {"proxy": "traefik", "middleware": {"inFlightReq": {"amount": 24}}, "has_middle": true, "server": "go", "rate_per_s": 11, "timeout_s": 2, "retries": 1, "burst_per_s": 30}
drawn1-database-1: {"proxy": "caddy", "config": "lb_policy round_robin", "server": "pg", "pool": {"max": 4, "connectionTimeoutMillis": 500}, "rate_per_s": 11, "timeout_s": 2, "retries": 1, "fault": ["slow", "db", 15]}
drawn1-database-2: {"proxy": "caddy", "config": "lb_policy least_conn", "server": "sqlalchemy", "rate_per_s": 14, "timeout_s": 3, "retries": 1, "burst_per_s": 30}
drawn1-database-3: {"proxy": "haproxy", "config": "balance roundrobin\n  option abortonclose\n  option redispatch", "each": "check", "server": "pg", "pool": {"max": 6, "query_timeout": 1500}, "rate_per_s": 8, "timeout_s": 2, "retries": 0, "burst_per_s": 30}
drawn1-database-4: {"proxy": "nginx", "server": "pg", "pool": {"max": 4, "connectionTimeoutMillis": 500}, "rate_per_s": 8, "timeout_s": 3, "retries": 0, "fault": ["slow", "db", 10]}
drawn1-database-5: {"proxy": "haproxy", "config": "balance roundrobin", "each": "maxconn 8", "server": "pg", "pool": {"max": 4}, "rate_per_s": 8, "timeout_s": 2, "retries": 0, "fault": ["slow", "db", 20]}
drawn1-vip-1: {"proxy": "nginx", "each": "max_conns=12", "has_vip": true, "server": "gthread", "backends": 2, "rate_per_s": 22, "timeout_s": 3, "retries": 1, "fault": ["slow", "app1", 10]}
drawn1-vip-2: {"proxy": "nginx", "each": "max_conns=12", "has_vip": true, "server": "gthread", "backends": 2, "rate_per_s": 22, "timeout_s": 3, "retries": 0, "fault": ["slow", "app1", 10]}
drawn1-vip-3: {"proxy": "haproxy", "config": "balance roundrobin\n  option abortonclose\n  option redispatch", "each": "check", "has_vip": true, "server": "sync", "backends": 2, "rate_per_s": 28, "timeout_s": 3, "retries": 0, "burst_per_s": 60}
drawn1-vip-4: {"proxy": "haproxy", "config": "balance leastconn", "has_vip": true, "server": "sync", "backends": 2, "rate_per_s": 28, "timeout_s": 2, "retries": 1, "fault": ["slow", "app1", 20]}
