"""The REST API for release trains and their templates."""
