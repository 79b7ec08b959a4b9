"""What all components of the control plane share.

Read `context` first: it is the passive state that each component receives. It includes the
`channel`, through which the components send commands to the data plane.
"""
