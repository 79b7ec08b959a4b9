"""The calling side. It owns requests, their timeouts, and pools and channels of connections.

1. `requests` creates attempts and retries them. `timeout_queue` and `timeouts` limit their time,
   and `abandon` ends a call that its caller no longer wants.
2. `connection_pool` lends each connection to one attempt. `connect` reuses it, or opens one after
   `dns`, if need be to the `next_address`. A client of a replica set tries its `host_list`.
3. `exchange` writes the request and reads the response.
4. A channel shares its connections among requests: `connection_manager`, then `subchannels`,
   `streams` and `connection_checks`.
5. Proxies and poolers add `call_limits`, `backend_choice` and `proxy_checks`. `route_choice` has
   the draws that differ between requests.
"""
