# The loss of a node or task.
one_copy: >-
  {{ where }} is down until it runs again. It cannot simply have a second replica, so it needs a standby.
