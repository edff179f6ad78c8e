"""Drop-in folder for custom parsers: name the file after its kind.

The built-in parsers are in ``report_formats``.
"""

from report_formats.errors import EvidenceRejected
from report_formats.port import Parsed, Parser

__all__ = ["EvidenceRejected", "Parsed", "Parser"]
