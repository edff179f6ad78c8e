"""The queries behind the larger facts. Only the context calls them."""
