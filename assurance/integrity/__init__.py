"""The log integrity page and its warning banner."""
