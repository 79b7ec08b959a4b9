"""When requests start, for every engine alike.

An engine draws gaps of mean one; `arrivals.grow_by` stretches each by the rate that holds at the time, a line through the workload's points.
"""
