# The value of `--event` for each case. worker-1 is the host node-2.
freeze: freeze=worker-1,for=15s
power-loss: crash=worker-1,for=10s
restart: restart_daemon=worker-1,for=5s
