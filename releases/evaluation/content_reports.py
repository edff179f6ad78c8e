"""Load the reports that hold something against a release's content, under any label or name."""

from collections.abc import Sequence
from typing import Final, NamedTuple

from django.db.models import Q

from catalog.artifacts.identity import find_same_content, shares_digest
from catalog.models import ArtifactVersion
from releases.contents.same_releases import find_same_releases
from releases.contents.version_changes import VersionChange
from releases.models import Evidence, Release
from report_formats.discovery import get_evidence_kind, get_uploadable_kinds
from report_formats.outcomes import EvidenceOutcome

FAILED_OUTCOMES: Final = (EvidenceOutcome.FAIL, EvidenceOutcome.ERROR)


class SubjectReports(NamedTuple):
    """The current and replaced reports about an item or, without a version, about a release."""

    version: ArtifactVersion | None
    is_changed: bool
    reports: Sequence[Evidence]


def load_content_reports(
    steps: Sequence[VersionChange], sources: Sequence[Release] = ()
) -> list[SubjectReports]:
    """Return the reports of each kind with a failure or an adverse fact; two queries if there is none."""
    versions = [step.to for step in steps]
    same = find_same_content(versions)
    content = {
        row: {other.pk for other in (row, *same[row.pk]) if shares_digest(row, other)}
        for row in versions
    }
    reports = Evidence.objects.without_monitoring().filter(
        Q(artifact_version__in=set().union(*content.values()))
        | Q(release__in=[row.pk for row in (*find_same_releases(versions), *sources)])
    )
    with_facts = [kind.kind for kind in get_uploadable_kinds() if kind.adverse_facts]
    candidates = reports.filter(Q(outcome__in=FAILED_OUTCOMES) | Q(kind__in=with_facts))
    kinds = {
        kind
        for kind, outcome, facts in candidates.values_list("kind", "outcome", "facts")
        if outcome in FAILED_OUTCOMES
        or any(fact.describe(facts) for fact in get_evidence_kind(kind).adverse_facts)
    }
    if not kinds:
        return []
    rows = reports.filter(kind__in=kinds).order_by("pk")
    rows = rows.select_related("run", "added_by", "release__project", "artifact_version__artifact")
    changed = [step.to for step in steps if step.changes_content] or versions
    # One source release's report is no rerun of another's.
    by_source = {
        pk: [row for row in rows if row.release_id == pk] for pk in (row.pk for row in sources)
    }
    of_release = [row for row in rows if row.release_id and row.release_id not in by_source]
    return [
        *(
            SubjectReports(
                version, version in changed, [row for row in rows if row.artifact_version_id in ids]
            )
            for version, ids in content.items()
        ),
        *(
            SubjectReports(None, is_changed=True, reports=own)
            for own in (of_release, *by_source.values())
        ),
    ]
