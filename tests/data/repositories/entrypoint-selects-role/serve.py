"""Settings of gunicorn."""

bind = ":8000"
workers = 3
