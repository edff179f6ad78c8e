"""Documented import path for custom parsers; see ``report_formats.kind``."""

from report_formats.kind import FallbackKind as OtherKind
from report_formats.kind import Kind, Row, as_list, as_mapping
from report_formats.kind import ScanFinding as Flaw
from report_formats.kind import get_shared_name as name_of_all
from report_formats.kind import get_worst_outcome as worst
from report_formats.kind import join_summaries as summaries
from report_formats.kind import sum_facts as summed

__all__ = [
    "Flaw",
    "Kind",
    "OtherKind",
    "Row",
    "as_list",
    "as_mapping",
    "name_of_all",
    "summaries",
    "summed",
    "worst",
]
