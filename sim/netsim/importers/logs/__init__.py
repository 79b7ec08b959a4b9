"""Reads requests from access logs, load test results and HAR files.

Read the modules in this order:

1. `sources` recognizes the kind of file.
2. For access logs, `formats` turns a log format into a regular expression, `reader` reads the file
   in blocks (with `json_logs` for JSON), and `columns` converts the fields to numbers.
3. `table` joins the requests of all files, and `traffic` summarizes them. `load_test_summaries`
   reads the summaries of k6 and Locust, which have no single requests. `unlogged` finds the
   requests that a log leaves out, and `transactions` the rows of Locust that are no requests.
4. `periods` chooses the period whose rate is the load. `saturation` decides whether load tests have
   found the capacity.
"""
