"""Parse a stored report again, for data that its facts do not contain."""

import zipfile
from dataclasses import replace
from io import BytesIO
from typing import BinaryIO, cast

from django.conf import settings

from releases.evidence.multi_file import ReportFile, parse_report_files
from releases.evidence.platforms import identify_platform
from releases.evidence.storage import open_evidence_file
from releases.evidence.unpacking import extract_reports
from releases.models import Evidence
from report_formats.discovery import get_evidence_kind
from report_formats.port import Parsed


def parse_stored_report(report: Evidence) -> Parsed:
    """Parse the stored file. Signatures were verified on upload and are not checked again.

    Raises:
        EvidenceLost: the file is missing or corrupted.
        EvidenceRejected: the current parser does not accept it.
    """
    kind = get_evidence_kind(report.kind)
    with open_evidence_file(report.sha256) as stored:
        files = [ReportFile(cast("BinaryIO", stored))]
        if report.files:
            with zipfile.ZipFile(stored) as archive:
                files = [ReportFile(BytesIO(archive.read(name))) for name in archive.namelist()]
        opened = extract_reports(files, kind)
        parsed = parse_report_files(opened.files, kind, limit=settings.EVIDENCE_MAX_BYTES)
    return replace(parsed, platform=identify_platform(report, parsed, opened.about))
