"""Serve the manual in ``docs/`` under ``/help/``, with navigation, search and contextual links."""
