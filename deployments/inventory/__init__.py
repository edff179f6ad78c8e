"""The inventory: which deployed artifacts contain a package or vulnerability."""
