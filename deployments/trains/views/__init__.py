"""Pages for release trains."""
