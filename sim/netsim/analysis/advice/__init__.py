"""What to do about a result: all of it tried by simulation, nothing extrapolated. `answer` leads a run through it:

1. `normal_times` takes faults and operations away.
2. `capacity` looks for the load that is no longer `carried`. `search` chooses the loads, `bench` simulates each as a `trial`, and `keep` says what has to hold.
3. `causes` relieves each of the `suspects` alone, to see which holds the load back.
4. `changes` tries what a person could change, and `guesses` what the answer hangs on.
5. `faults` tries `remedies` for faults and operations; where there are none, `node_loss` lets a node die.
6. `sentences` says it.
"""
