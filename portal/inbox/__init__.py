"""A user's inbox. Each module in ``sections`` defines one section and is discovered automatically."""
