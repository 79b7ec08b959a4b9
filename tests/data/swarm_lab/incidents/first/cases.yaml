# The value of `--event` for each case. worker-1 is the host node-2.
freeze: freeze=worker-1,for=30s
power-loss: crash=worker-1,for=30s
restart: restart_daemon=worker-1
