"""The limits behind the words "saturated", "failing" and "growing", for every command."""

#: A resource that is this busy is saturated. Random arrivals leave even an overloaded one idle for
#: a moment while its queue is still short.
SATURATED_UTILIZATION = 0.98
#: From this utilization on, work waits so long that throughput hardly follows the offered load.
CONGESTED_UTILIZATION = 0.95
#: From this utilization on, a resource is worth naming as what slows its users down.
BUSY_UTILIZATION = 0.9
#: A CPU limit delays requests noticeably if it throttles a task in this fraction of its periods.
MIN_THROTTLED_FRACTION = 0.01
#: A service is unbalanced if its busiest task gets this many times its fair share of the requests.
MIN_IMBALANCE_RATIO = 1.3
#: The fraction of requests, calls, jobs or sessions that may fail, unless a threshold sets another.
MAX_ERROR_RATE = 0.01
#: A call usually fails from this error rate on, which is a problem even if it is optional.
FAILING_CALL_ERROR_RATE = 0.5
#: With a higher error rate while all nodes are up, the impact of an event cannot be measured.
MAX_BASELINE_ERROR_RATE = 0.05
#: The fraction of the arriving work by which a backlog may grow.
MAX_BACKLOG_GROWTH_FRACTION = 0.01
#: A count differs significantly from its expected value by this many standard deviations.
MIN_SIGNIFICANT_Z_SCORE = 3.0
#: Fewer runs show too little of their spread for a useful t interval.
MIN_RUNS_FOR_T_INTERVAL = 3
#: Many clean runs of an event do not make up for one that fails more requests than this.
MAX_NEGLIGIBLE_FAILURES = 5
#: Events rank by how they end. One that fails this multiple of the requests matters as much.
MIN_FAR_WORSE_RATIO = 10
#: A change for a fault has a side effect on the latency if it multiplies the p99 by this much.
MIN_NOTICEABLE_SLOWDOWN = 1.5
