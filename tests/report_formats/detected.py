"""Read a report as an upload without a kind does."""

import io

from report_formats.detection import detect_report_kind

LIMIT = 10**6


def read_report(text, encoding="utf-8"):
    stream = io.BytesIO(text.encode(encoding))
    return detect_report_kind(stream, limit=LIMIT).parse(stream, limit=LIMIT)
