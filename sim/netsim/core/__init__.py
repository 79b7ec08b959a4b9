"""Support code that knows nothing about Docker. Every other package may import it.

- `units`, `time_units` and `formatting` parse and format quantities.
- `errors`, `messages`, `cause` and `metrics` define what other packages raise and report.
- `missing_parts` keeps an internal error in one part of an answer from costing the others.
- `criteria` has the limits behind words such as "saturated".
- `client_timing` has the rules for backoff and idle connections, for runs and analyses alike.
- `stats` computes estimates and confidence intervals, and `grouping` groups values by key.
- `jit` compiles the data plane to machine code.
- `packing` turns data into bytes, and `digests` hashes the parts that scenarios share only once.
- `data_files`, `cache_dir`, `atomic_write` and `process_pool` deal with files and processes.
- `output_files` is the one place that writes and removes files in the user's folders.
- `secrets` recognizes text that must reach no output.
- `text` turns the bytes of a user's file into text, and `build_id` identifies this build.
- `garbage` frees finished answers.
- `paging` moves large objects out of memory while they are not needed.
- `portability` has what differs on Windows, such as the quoting of suggested commands.
- `watchdog` ends a process that is stuck in machine code, and `ticker` runs such periodic work.
- `crash` lets a command report that its machine code has crashed.
"""
