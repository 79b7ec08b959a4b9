# Situations in which TCP deviates from the fair sharing that the flow engine assumes.
same_node: >-
  The flow engine may be inaccurate: a transfer stays within {{ node }}, where its rate depends on
  which cores its threads run on. Check the transfer rates with --engine fast.
several_bottlenecks: >-
  The flow engine may be inaccurate: a transfer loses packets at more than one saturated resource,
  including the {{ resource | resource }}. Check the transfer rates with --engine fast.
queued_acks: >-
  The flow engine may be inaccurate: ACKs queue behind other traffic at the {{ resource | resource }}, which slows
  their transfer. Check the transfer rates with --engine fast.
saturated_cpu: >-
  The flow engine may be inaccurate: the {{ resource | resource }} is saturated, or would be after packet loss.
  Check the transfer rates with --engine fast.
