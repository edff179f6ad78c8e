"""The baseline: a plain Django project that serves the same rows with the same web server."""
