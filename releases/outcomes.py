"""Released import path for custom parsers; see ``report_formats.outcomes``."""

from report_formats.outcomes import EvidenceOutcome

__all__ = ["EvidenceOutcome"]
