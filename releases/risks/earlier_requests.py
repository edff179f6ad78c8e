"""Rejections, objections and failed attempts of a request's content or Helm values in its environment.

They follow the content through other labels, builds, releases and kinds of change, until it is deployed.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from django.db.models import F, prefetch_related_objects
from django.utils.text import Truncator

from catalog.artifacts.identity import find_fact_sources
from catalog.models import ArtifactVersion
from releases.changes.list_rows import get_change_request_url, join_first
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.values import changes_values
from releases.contents.version_changes import VersionChange
from releases.history.outcomes import is_running
from releases.models import ApprovalDecision, ChangeRequest, CommentKind
from releases.risks.risk import Risk, Severity
from releases.states import ChangeRequestState

MAX_QUOTE_LENGTH: Final = 200
_FAILED_STATES: Final = (ChangeRequestState.FAILED, ChangeRequestState.ERRORED)


def find_in_earlier_requests(
    change_request: ChangeRequest, steps: Sequence[VersionChange]
) -> Iterator[Risk]:
    """Yield the risks, newest first. Runs two queries if the content is requested for the first time."""
    subjects = _find_requests(change_request, steps)
    requests = sorted(subjects, key=lambda request: -request.number)
    prefetch_related_objects(requests, "approvals__person", "comments__written_by")
    for request in requests:
        yield from _find_decisions(request, subjects[request])
    if failed := [
        row for row in requests if row.state in _FAILED_STATES or row.has_been_rolled_back
    ]:
        attempts = [
            f"{row.label} ({'rolled back' if row.has_been_rolled_back else row.state})"
            for row in failed
        ]
        message = (
            f"An earlier deployment of {subjects[failed[0]]} went wrong: {join_first(attempts)}."
        )
        yield _build_risk("failed_attempt", message, failed[0])


def _find_decisions(request: ChangeRequest, subject: str) -> Iterator[Risk]:
    for review in request.approvals.all():
        if review.decision == ApprovalDecision.REJECTED:
            message = f"{review.person.display_name} rejected {subject} in {request.label}"
            yield _build_risk("earlier_rejection", _quote(message, review.comment), request)
    objections = {
        comment.written_by: comment.text
        for comment in request.comments.all()
        if comment.kind == CommentKind.CHANGES_ASKED and comment.is_unresolved
    }
    for user, text in objections.items():
        message = f"{user.display_name} requested changes to {subject} in {request.label}"
        yield _build_risk("open_objection", _quote(message, text), request)


def _quote(message: str, text: str) -> str:
    return f"{message}: “{Truncator(' '.join(text.split())).chars(MAX_QUOTE_LENGTH)}”"


def _build_risk(code: str, message: str, request: ChangeRequest) -> Risk:
    url = get_change_request_url(request.number)
    return Risk(code, message, url, f"View {request.label}", Severity.SERIOUS)


def _find_requests(
    change_request: ChangeRequest, steps: Sequence[VersionChange]
) -> dict[ChangeRequest, str]:
    """Return the other requests for the same change, each with the name of what they share."""
    others = ChangeRequest.objects.filter(environment=change_request.environment_id)
    others = others.exclude(pk=change_request.pk).defer("rules", "dry_run", "risks")
    changed = [step.to for step in steps if step.changes_content]
    subjects: dict[ChangeRequest, str] = {}
    if changes_values(change_request):
        same = _since_last_success(others.filter(helm_values=change_request.helm_values_id))
        subjects = dict.fromkeys(same, "these Helm values")
    elif not changed:  # it deploys the running release again
        same = _since_last_success(
            others.filter(release__content_digest=change_request.release.content_digest)
        )
        return dict.fromkeys(same, "this release")
    sources = find_fact_sources(changed)
    builds = _find_other_builds(changed)
    content = {
        row: {other.pk: other for other in (row, *sources[row.pk], *builds.get(row, ()))}
        for row in changed
    }
    requests = others.annotate(version_id=F("release__items__artifact_version")).filter(
        version_id__in=[pk for versions in content.values() for pk in versions]
    )
    for version, versions in content.items():
        matches = {
            row: versions[pk] for row in requests if (pk := vars(row)["version_id"]) in versions
        }
        # Deploying another build ends nothing that was held against this one.
        same = [row for row, other in matches.items() if other in (version, *sources[version.pk])]
        for request in {*_since_last_success(same), *_since_last_success(matches)}:
            if not is_running(matches[request], request.running):
                is_same = request in same
                name = str(version) if is_same else f"another build of commit {version.commit[:8]}"
                subjects[request] = name if subjects.get(request, name) == name else "this change"
    return subjects


def _find_other_builds(
    versions: Sequence[ArtifactVersion],
) -> dict[ArtifactVersion, list[ArtifactVersion]]:
    """A rerun of a pipeline rarely has the same digest. A model depends on more than its commit."""
    built = [
        row for row in versions if row.commit and row.artifact.kind not in NON_CUMULATIVE_KINDS
    ]
    others = ArtifactVersion.objects.select_related("artifact").filter(
        artifact__in=[row.artifact_id for row in built], commit__in=[row.commit for row in built]
    )
    return {
        row: [
            other
            for other in others
            if (other.artifact_id, other.commit) == (row.artifact_id, row.commit)
        ]
        for row in built
    }


def _since_last_success(requests: Iterable[ChangeRequest]) -> list[ChangeRequest]:
    """Return the requests that are open, or ended after the last deployment that was not rolled back."""
    rows = list(requests)
    successes = [
        row.state_since for row in rows if row.deployed_at and not row.has_been_rolled_back
    ]
    last = max(successes, default=None)
    return [row for row in rows if last is None or not row.is_final or row.state_since > last]
