"""Requests as files tell of them: access logs of twelve programs, what load tests and browsers saw.

`sources` knows each kind of file. Of access logs, `formats` makes a pattern of a program's own format, `reading` goes through files in large blocks, and
`columns` turns texts into times and sizes; `objects` does the same for requests in JSON. `traffic` sums up what a scenario needs, and `summaries`
reads what was summed up before.
"""
