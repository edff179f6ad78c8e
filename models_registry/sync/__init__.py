"""Building blocks for importing models and versions from a registry."""
