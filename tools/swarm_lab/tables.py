def format_matrix(x): return ""
