"""One module per searchable type. Each defines ``SOURCE``, a ``portal.search.source.SearchSource``."""
