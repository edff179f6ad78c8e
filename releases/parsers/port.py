"""Documented import path for custom parsers; see ``report_formats.port``."""

from report_formats.outcomes import EvidenceOutcome
from report_formats.port import Facts, Parsed, Parser

__all__ = ["EvidenceOutcome", "Facts", "Parsed", "Parser"]
