"""Built-in evidence kinds, one module each. They are discovered automatically."""
