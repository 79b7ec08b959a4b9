"""The queue of events, in the order of (time, phase, key): `queue` is a wheel of buckets for what is near, `ties` sorts those of one
picosecond, `heap` keeps the rest."""
