"""Administrator actions on streaming destinations, one per module."""
