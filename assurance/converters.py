"""URL path converters."""

from django.urls.converters import StringConverter


class StreamConverter(StringConverter):
    """Matches a stream name such as ``change-request/12``. Invalid names result in a 404."""

    regex = r"[a-z-]{1,60}/[A-Za-z0-9_.-]{1,100}"


class ExportFormatConverter(StringConverter):
    """Matches an export file extension."""

    regex = "csv|json"
