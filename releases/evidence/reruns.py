"""Decide whether one report is a rerun of another.

A rerun comes from the same tool, on the same subject and platform. Without a name, it must also come from
the same path.
"""

from collections.abc import Iterable
from dataclasses import replace

from releases.evidence.current_reports import get_report_label
from releases.evidence.platforms import get_platform
from releases.evidence.report_names import is_rerun_name, parse_shard_name
from releases.evidence.report_paths import (
    find_retried_paths,
    get_path_key,
    get_path_keys,
    list_paths_in_run,
)
from releases.evidence.report_runs import (
    get_path,
    get_results_with_run,
    get_stored_run,
    has_unknown_scanners,
    hash_names,
    have_paths,
)
from releases.models import Evidence, ReportNameSource
from report_formats.discovery import get_evidence_kind
from report_formats.facts.listed_packages import may_list_vulnerable_package
from report_formats.facts.platforms import covers_platform
from report_formats.kind import Kind
from report_formats.outcomes import EvidenceOutcome
from report_formats.port import Parsed


def is_rerun_by(report: Evidence, later_reports: Iterable[Evidence]) -> bool:
    """Return whether the later reports would have replaced this one, had they the same subject."""
    kind = get_evidence_kind(report.kind)
    remainder = get_results_with_run(report)
    complete = (row for row in later_reports if not is_incomplete_rerun(report, row))
    for later in complete:
        if not report.named_by:
            return True
        if not may_be_rerun(report, later, kind):
            continue
        if ReportNameSource.SENDER in {report.named_by, later.named_by}:
            if is_named_rerun(report, later, kind):
                return True
        elif kind.tracks_cases or is_unnamed_rerun(report, later, kind):
            remainder = mark_other_shard(remainder, report, later)
            [left] = kind.what_stays([remainder], get_results_with_run(later))
            if left is None:
                return True
            remainder = left
    return False


def is_same_job(earlier: Evidence, later: Evidence) -> bool:
    """Compare the reports of different content, whose titles and lists of tests may differ."""
    kind = get_evidence_kind(earlier.kind)
    if not earlier.named_by:
        return True
    if not may_be_rerun(earlier, later, kind):
        return False
    if ReportNameSource.SENDER in {earlier.named_by, later.named_by}:
        return is_named_rerun(earlier, later, kind)
    if not kind.tracks_cases:
        return is_unnamed_rerun(earlier, later, kind)
    results = kind.without_times(get_results_with_run(earlier))  # pipelines can overlap
    results = mark_other_shard(results, earlier, later)
    new_results = get_results_with_run(later)
    [left] = kind.what_stays([results], new_results)
    if left is None or left.outcome != results.outcome:
        return True
    # The failed tests were removed or disabled, unless this is another shard.
    as_shard = replace(new_results, is_other_shard=True)  # so that only common tests are removed
    [added] = kind.what_stays([as_shard], results)
    shares_tests = left != results or added != new_results or not get_stored_run(earlier).ran
    return shares_tests and _have_same_paths(earlier, later, kind)


def mark_other_shard(results: Parsed, earlier: Evidence, later: Evidence) -> Parsed:
    """Prepare the earlier report's results for ``Kind.what_stays``."""
    kind = get_evidence_kind(earlier.kind)
    is_other_shard = have_paths(earlier, later) and not _have_same_paths(earlier, later, kind)
    return replace(results, is_other_shard=is_other_shard)


def is_incomplete_rerun(earlier: Evidence, later: Evidence) -> bool:
    """A crash, a run without tests or a partial plan ends nothing, except an earlier one like it."""
    if later.outcome == earlier.outcome:
        return False
    if later.outcome == EvidenceOutcome.INCONCLUSIVE:
        return not get_evidence_kind(later.kind).names_flaws  # some clean scans are empty
    return later.outcome == EvidenceOutcome.ERROR


def may_repeat(earlier: Evidence, later: Evidence) -> bool:
    """A person's upload does not end what CI or another person has reported."""
    return not later.is_manual or (earlier.is_manual and later.added_by_id == earlier.added_by_id)


def may_be_rerun(earlier: Evidence, later: Evidence, kind: Kind) -> bool:
    before, now = (get_platform(report, get_stored_run(report)) for report in (earlier, later))
    # A VEX revision must end the statements that it omits. No gate reads monitoring reports.
    ignores_path = kind.excuses_others or later.is_monitoring or not have_paths(earlier, later)
    return (
        covers_platform(now, before)
        and not kind.is_newer(earlier.facts, later.facts)
        and (ignores_path or not may_come_from_different_jobs(earlier, later))
        and not _leaves_vulnerability(earlier, later)
    )


def _leaves_vulnerability(earlier: Evidence, later: Evidence) -> bool:
    """A scan that may have looked only for secrets says nothing about a version that it lists."""
    return has_unknown_scanners(later) and may_list_vulnerable_package(
        bytes(get_stored_run(later).ran), earlier.facts
    )


def is_named_rerun(earlier: Evidence, later: Evidence, kind: Kind) -> bool:
    """The sender's name decides, unless the reports show another tool or an unrelated subject."""
    if later.named_by != ReportNameSource.SENDER:
        return earlier.name == later.name and is_unnamed_rerun(earlier, later, kind)
    if not is_rerun_name(get_report_label(earlier), later.name):
        return False
    is_label = earlier.named_by == ReportNameSource.REPORT and not kind.excuses_others
    if is_label and may_withdraw(earlier, later):
        return True  # the sender names the earlier report by its label on the page
    if not _has_same_tools(earlier, later):
        return False
    before, now = set(get_stored_run(earlier).subjects), set(get_stored_run(later).subjects)
    # Parts cover other files whenever the run is split differently.
    is_split = parse_shard_name(earlier.name) or parse_shard_name(later.name)
    return bool(is_split or not before or not now or before & now)


def is_unnamed_rerun(earlier: Evidence, later: Evidence, kind: Kind) -> bool:
    if not _has_same_tools(earlier, later):
        return False
    before, now = (
        {*get_stored_run(report).subjects, *hash_names(kind.speaks_of(report.facts))}
        for report in (earlier, later)
    )
    is_same_file = (
        get_path_key(get_path(earlier)) == get_path_key(get_path(later))
        or earlier.file_name == later.file_name == ""
        or (have_paths(earlier, later) and _have_same_paths(earlier, later, kind))
    )
    if not before:
        was_read = get_stored_run(earlier).tools is not None
        return was_read or not now or earlier.file_name == later.file_name
    if kind.excuses_others:
        return not now or bool(before & now)  # a revision may withdraw statements by omitting them
    mostly_overlaps = not now or 2 * len(before & now) > min(len(before), len(now))
    return before <= now or (is_same_file and mostly_overlaps)


def may_withdraw(earlier: Evidence, later: Evidence) -> bool:
    """A person who could withdraw a report from CI would be waiving a gate without a waiver."""
    return earlier.is_manual or not later.is_manual


def may_come_from_different_jobs(earlier: Evidence, later: Evidence) -> bool:
    """Return whether an unnamed report came from another path, and is no retry of failed tests."""
    if later.named_by == ReportNameSource.SENDER:
        return False
    kind, both_have_paths = get_evidence_kind(later.kind), have_paths(earlier, later)
    old, new = _align_paths(earlier, later, kind)
    before, now = (get_path_keys(paths, is_test_run=kind.tracks_cases) for paths in (old, new))
    repeated = before & now
    if kind.tracks_cases:
        repeated |= {get_path_key(path, is_test_run=True) for path in find_retried_paths(old, new)}
    # File names alone do not tell modules apart.
    lacks_files = (
        not both_have_paths and have_paths(earlier) and len(later.files) < len(earlier.files)
    )
    if repeated == before and not lacks_files:
        return False
    return not (repeated and _is_partial_rerun(earlier, later, kind))


def _align_paths(
    earlier: Evidence, later: Evidence, kind: Kind
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the paths of both, the earlier ones with the later run's number where that makes them match."""
    if not have_paths(earlier, later):
        return (earlier.file_name,), (later.file_name,)
    old, new = earlier.run.run_number, later.run.run_number
    if old is None or new is None or old == new:
        return earlier.paths, later.paths
    keys = get_path_keys(later.paths, is_test_run=kind.tracks_cases)

    def align(path: str) -> str:
        candidates = list_paths_in_run(path, old, new)
        matches = (
            row for row in candidates if get_path_key(row, is_test_run=kind.tracks_cases) in keys
        )
        return next(matches, path)

    return tuple(map(align, earlier.paths)), later.paths


def _is_partial_rerun(earlier: Evidence, later: Evidence, kind: Kind) -> bool:
    """A current report keeps the failures that did not run again, but a withdrawn one loses them."""
    results = get_results_with_run(earlier)
    if not kind.can_rerun_in_part(results):
        return False
    if earlier.replaced_by_id is None:
        return True
    [left] = kind.what_stays([kind.without_times(results)], get_results_with_run(later))
    return left is None or left.outcome != EvidenceOutcome.FAIL


def _have_same_paths(earlier: Evidence, later: Evidence, kind: Kind) -> bool:
    before, now = (
        get_path_keys(row, is_test_run=False) for row in _align_paths(earlier, later, kind)
    )
    return before == now


def _has_same_tools(earlier: Evidence, later: Evidence) -> bool:
    before, now = get_stored_run(earlier).tools, get_stored_run(later).tools
    return not before or not now or set(before) <= set(now)
