"""One module per benchmark. Each has a ``measure()`` function that yields rows of the results table."""
