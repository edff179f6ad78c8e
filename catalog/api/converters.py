"""URL path converters for the API."""

from django.urls.converters import StringConverter


class NameConverter(StringConverter):
    """Matches a name without slashes or NUL characters, so that a NUL returns 404 instead of 500."""

    regex = r"[^/\x00]{1,300}"
