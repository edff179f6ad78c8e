"""Documented import path for custom parsers; see ``report_formats.errors``."""

from report_formats.errors import EvidenceRejected

__all__ = ["EvidenceRejected"]
