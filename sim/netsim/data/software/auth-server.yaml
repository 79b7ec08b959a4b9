description: an authentication server
extends: [app]
priority: 290
image_contains: [forward-auth, oauth2-proxy, authelia, authentik, keycloak]
