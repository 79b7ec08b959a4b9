description: a tunnel
role: tunnel
priority: 230
image_contains: [cloudflared, ngrok, tailscale, wireguard]
cost:
  cpu: [50us, 150us, 500us]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
