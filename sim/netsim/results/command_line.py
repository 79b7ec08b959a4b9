command_line = None  # REMOVED
