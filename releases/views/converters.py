"""URL path converters. Values that cannot be valid result in 404 instead of a server error."""

from django.urls.converters import StringConverter


class ReleaseVersionConverter(StringConverter):
    """A release's version, such as ``2026.3`` or ``4.12.0+build.7``."""

    regex = r"[A-Za-z0-9][A-Za-z0-9.+_-]{0,127}"


class ChangeRequestConverter:
    """A change request number, written as ``CR-12`` or ``12``."""

    regex = r"(?:[Cc][Rr]-)?[0-9]{1,18}"

    def to_python(self, value: str) -> int:
        return int(value.rpartition("-")[2])

    def to_url(self, value: int) -> str:
        return f"CR-{value}"
