"""URL path converters for pages."""

from django.urls.converters import StringConverter


class UsernameConverter(StringConverter):
    """Matches only valid usernames, so that any other value returns 404."""

    regex = r"[\w.@+-]{1,150}"
