"""Evidence parsers. Each one turns an uploaded report into facts and an outcome."""

from report_formats.errors import EvidenceRejected as EvidenceRejected
from report_formats.port import Parsed as Parsed
from report_formats.port import Parser as Parser
from report_formats.registry import ParserLoadError as ParserLoadError
from report_formats.registry import ParserRegistry as ParserRegistry
