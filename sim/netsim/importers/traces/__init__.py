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
"""
