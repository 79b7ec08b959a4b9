"""TCP congestion control: CUBIC, Reno and BBR, and the window rules that they share.

Start with `window`, which defines the state, and `steps`, which handles ACKs, losses and timeouts.
`steps` calls `reno` or `cubic` to grow the window (see `growth`). `bbr` sets the window itself from
the measurements in `bbr_model`. `rtt` has the round-trip time and the retransmission timeout.
"""
