"""The run behind a report: its tools, subjects, platform and path."""

import re
from collections.abc import Iterable
from dataclasses import replace
from hashlib import blake2b
from typing import Final

from catalog.artifacts.rebuild_labels import parse_build_label
from releases.evidence.current_reports import get_effective_results
from releases.models import Evidence, Release, ReportNameSource, ReportRun
from releases.models.inventory import INDEXED_KINDS
from report_formats.discovery import get_evidence_kind
from report_formats.facts.listed_packages import SCANNERS_UNKNOWN
from report_formats.port import Parsed

_COMMIT: Final = re.compile(r"(?<![^\W_])(?=[a-f]*[0-9])[0-9a-f]{7,40}(?![^\W_])")


def build_run(evidence: Evidence, parsed: Parsed, path: str = "") -> ReportRun:
    kind = get_evidence_kind(evidence.kind)
    tools = parsed.tools
    if kind.excuses_others and not tools:
        tools = (f"account {evidence.added_by_id}",)  # the uploader stands in for the author
    keeps_run = (
        evidence.named_by == ReportNameSource.REPORT
        or kind.reads_runs
        or has_unknown_scanners(evidence)
    )
    return ReportRun(
        evidence_id=evidence.pk,
        ran=parsed.ran if keeps_run else b"",
        tools=hash_names(tools),
        subjects=hash_names(parsed.subjects),
        stable_subjects=_hash_stable_subjects(evidence, parsed),
        platform=sorted(parsed.platform),
        path=path,
    )


def has_unknown_scanners(report: Evidence) -> bool:
    """Return whether it is a scan that may have looked only for secrets or licenses."""
    return report.kind == "vulnerabilities" and SCANNERS_UNKNOWN in report.facts


def _hash_stable_subjects(evidence: Evidence, parsed: Parsed) -> list[int] | None:
    """A scan or an SBOM often names a file of its build, such as ``shop-1.4.2.jar``."""
    if evidence.kind not in INDEXED_KINDS:
        return None
    label = parse_build_label(evidence.about.version).base.removeprefix("v")
    pattern = re.compile(rf"(?<![0-9a-f.]){re.escape(label)}(?![0-9a-f])")
    subjects = {_COMMIT.sub("", pattern.sub("", subject)) for subject in parsed.subjects}
    return None if subjects == set(parsed.subjects) else hash_names(subjects)


def hash_names(names: Iterable[str]) -> list[int]:
    """Return short hashes: the names may be many, and may be personal data or secrets."""
    digests = (blake2b(name.encode(errors="replace"), digest_size=8).digest() for name in names)
    return sorted({int.from_bytes(digest, signed=True) for digest in digests})


def get_stored_run(report: Evidence) -> ReportRun:
    return getattr(report, "run", None) or ReportRun(ran=b"")


def get_results_with_run(report: Evidence) -> Parsed:
    return replace(get_effective_results(report), ran=bytes(get_stored_run(report).ran))


def get_path(report: Evidence) -> str:
    return get_stored_run(report).path or report.file_name


def have_paths(*reports: Evidence) -> bool:
    return all(get_stored_run(report).path for report in reports)


def adapt_to_rebuild(report: Evidence, label: str) -> None:
    """Remove the build's own digests and label from a loaded report, so that a rebuild can rerun it.

    Do not save the report afterwards.
    """
    run, subject = get_stored_run(report), report.about
    versions = subject.artifact_versions.all() if isinstance(subject, Release) else [subject]
    markers = {marker for marker in run.platform or () if ":sha256:" in marker}
    digests = {marker.partition(":")[2] for marker in markers}
    digests.update(*(version.digests for version in versions))
    run.platform = sorted(set(run.platform or ()) - markers)
    run.subjects = sorted(set(run.subjects) - set(hash_names(digests)))
    old, new = (parse_build_label(row).base.removeprefix("v") for row in (subject.version, label))
    if old.count(".") > 1:  # a shorter label could also be a version in a build matrix
        vars(report)["paths"] = tuple(path.replace(old, new) for path in report.paths)
        run.path = run.path.replace(old, new)
