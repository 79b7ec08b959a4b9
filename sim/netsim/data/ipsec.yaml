# The limits of the IPsec associations of encrypted overlays. Each direction between two nodes has one.
sequence_numbers: {value: 4294967296, source: "Docker does not enable extended sequence numbers (moby/moby issue 52005). Linux then drops all further packets (xfrm_replay_overflow), as measured on 28.5.2", confidence: high}
key_rotation_s: {value: 43200, unit: s, source: "DefaultKeyRotationInterval in SwarmKit. A new leader starts it anew", confidence: high}
