"""Derives routes, calls and service times from distributed traces.

Read the modules in this order:

1. `files` finds the records in a file, and `formats` decodes OTLP, Jaeger and Zipkin records.
   `spans` reduces each span to the few facts that the import needs.
2. `store` sorts the spans by trace on disk, so memory does not grow with the input.
3. `requests` turns the spans of one trace into requests and their calls. `routes` and `callees`
   name them.
4. `statistics` adds up the calls of each route, and `timing` measures each service's own time.
5. `application` runs these steps. `importer` writes the result into a draft scenario, using
   `naming`, `calls`, `work` and `load`.

Calls are counted instead of spans, because instrumentations record one call as up to three spans.
Each part of the scenario needs this evidence:

- A route: the framework's template or the RPC method, or else the URL path with `{id}` for its
  variable segments.
- `count` and `share`: the calls of each request. A Redis pipeline and the attempts of a retry count
  once, and connection setup and pool resets not at all.
- A group: the calls occur together in the same requests.
- `parallel`: the calls overlap in at least a quarter of the requests.
- `wait: false`: most of the call's duration is after its request has ended.
- `optional`: the call failed, but its request succeeded.
- `timeout`: the call failed without a response, and no successful call took longer.
- `connection: new`: each request has another source port, or the driver repeats its session setup.
- `publish` and `consume`: producer and consumer spans, as parent and child or joined by a link.
- Own time: the server span minus its calls, for the requests that found the service least busy.
- `workers`: requests waited before their server span whenever this many were in progress.
"""
