"""Congestion controls as step functions over a few integers, and the window rules that are common to all of them.

`steps.acked` decides whether the window may grow (``packets``, the kernel's cwnd); `reno` and `cubic` say how fast, `growth` adds it; `bbr` sets its own.
"""
