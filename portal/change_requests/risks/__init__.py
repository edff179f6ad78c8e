"""The risks of a change request. ``collect.collect_risks`` is the one list."""
