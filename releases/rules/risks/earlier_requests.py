"""Rejections, objections and failed attempts of a request's content or Helm values in its environment.

They follow the content through other labels, builds, releases and kinds of change, until it is deployed.
Objections also follow their commit into later commits.
"""

from collections.abc import Iterable, Iterator
from functools import partial
from itertools import chain
from typing import Final

from django.utils.text import Truncator

from releases.changes.list_rows import get_change_request_url
from releases.contents.earlier_requests import ADVERSE_OUTCOME_STATES, EarlierRequest
from releases.context.change import ChangeContext
from releases.models import Approval, ChangeKind, Comment
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding
from releases.rules.risks.discussion import identify_objection
from releases.states import FINAL_STATES, ChangeRequestState

MAX_QUOTE_LENGTH: Final = 200


def find_in_earlier_requests(context: ChangeContext) -> Iterator[Reason]:
    """Yield the risks, newest first."""
    subjects: dict[int, str] = {}
    requests: dict[int, EarlierRequest] = {}
    for row, name in _find_requests(context):
        subjects[row.number] = name if subjects.get(row.number, name) == name else "this change"
        requests[row.number] = row
    rejections, comments = context.past.get_objections(subjects)
    objections = {row.comment: f"commit {row.commit[:8]}" for row in context.past.commit_objections}
    objections |= {row: subjects[row.change_request_id] for row in comments}
    risks = [
        *(_quote_rejection(row, subjects[row.change_request_id]) for row in rejections),
        *(_quote_objection(row, subject) for row, subject in objections.items()),
    ]
    yield from sorted(map(_link, risks), key=lambda risk: -(risk.params["change_request"] or 0))
    unsuccessful = set(ADVERSE_OUTCOME_STATES) - {ChangeRequestState.REJECTED}
    if failed := sorted(
        (pk for pk, row in requests.items() if row.state in unsuccessful), reverse=True
    ):
        risk = Risk.FAILED_ATTEMPT(
            "An earlier deployment of {subject} went wrong: {attempts}.",
            subject=subjects[failed[0]],
            attempts=[f"CR-{pk} ({requests[pk].state.replace('_', ' ')})" for pk in failed],
            change_request=failed[0],
        )
        yield _link(risk).serious(
            RiskFinding.of(
                risk.code, pk, label=f"the outcome of CR-{pk}", since=requests[pk].state_since
            )
            for pk in failed
        )


def find_rollbacks_elsewhere(context: ChangeContext) -> Iterator[Reason]:
    for row in context.past.rollbacks_elsewhere:
        template = "{subject} {state} in {environment} (CR-{change_request})."
        if row.is_included:
            template = (
                "It includes {subject}, which {state} in {environment} (CR-{change_request})."
            )
        risk = Risk.ROLLED_BACK_ELSEWHERE(
            template,
            subject=row.subject,
            state=row.status,
            environment=row.environment,
            change_request=row.number,
        )
        label = f"the rollback in {row.environment}"
        yield _link(risk).serious(
            [RiskFinding.of(risk.code, row.undone, label=label, since=row.at)]
        )


def _quote_rejection(rejection: Approval, subject: str) -> Reason:
    risk = Risk.EARLIER_REJECTION(
        "{users} rejected {subject} in CR-{change_request}: “{quote}”",
        subject=subject,
        change_request=rejection.change_request_id,
        quote=_shorten(rejection.comment),
    ).with_users({rejection.person.pk: rejection.person.display_name})
    label = f"the rejection of CR-{rejection.change_request_id}"
    return risk.serious(
        [RiskFinding.of(risk.code, rejection.pk, label=label, since=rejection.given_at)]
    )


def _quote_objection(comment: Comment, subject: str) -> Reason:
    risk = Risk.OPEN_OBJECTION(
        "{users} requested changes to {subject} in CR-{change_request}: “{quote}”",
        subject=subject,
        change_request=comment.change_request_id,
        comment=comment.pk,
        quote=_shorten(comment.text),
    ).with_users({comment.written_by_id: comment.written_by.display_name})
    return risk.serious([identify_objection(comment)])


def _shorten(text: str) -> str:
    return Truncator(" ".join(text.split())).chars(MAX_QUOTE_LENGTH)


def _link(risk: Reason) -> Reason:
    number = risk.params["change_request"]
    return risk.with_link(get_change_request_url(number), f"View CR-{number}")


def _find_requests(context: ChangeContext) -> Iterator[tuple[EarlierRequest, str]]:
    """Yield the other requests for the same change, each with the name of what they share."""
    past = context.past
    unsettled = partial(_since_last_success, besides=context.change_request.pk)
    content = {
        row: [row, *past.versions_with_same_content[row.pk]]
        for row in context.changed or context.versions
    }
    requests = past.get_requests(chain(*content.values(), *past.other_builds.values()))
    if context.changes_values:
        yield from ((row, "these Helm values") for row in unsettled(past.requests_with_values))
    elif not context.changed:  # it deploys the running release again
        same = [row for row in requests if row.content_digest == context.release.content_digest]
        if context.restored:  # a change of only its settings or values is what failed
            same = [row for row in same if not _is_unsuccessful_change(row)]
        yield from ((row, "this release") for row in unsettled(same))
    for version in context.changed:
        # Deploying another build ends nothing that was held against this one.
        same = past.get_requests(content[version])
        builds = past.get_requests([*content[version], *past.other_builds.get(version, ())])
        for row in (*unsettled(same), *unsettled(builds)):
            if not row.was_running():
                is_same = row.version in content[version]
                yield (
                    row,
                    str(version) if is_same else f"another build of commit {version.commit[:8]}",
                )


def _is_unsuccessful_change(request: EarlierRequest) -> bool:
    is_rejected = request.state == ChangeRequestState.REJECTED
    return request.is_adverse and not is_rejected and request.kind != ChangeKind.ROLLBACK


def _since_last_success(
    requests: Iterable[EarlierRequest], *, besides: int
) -> list[EarlierRequest]:
    """Return the requests that are open, or ended after the last deployment that was not rolled back."""
    rows = [row for row in requests if row.number != besides]
    successes = (row.state_since for row in rows if row.state == ChangeRequestState.DEPLOYED)
    last = max(successes, default=None)
    return [
        row
        for row in rows
        if last is None or row.state not in FINAL_STATES or row.state_since > last
    ]
