"""Approve several members of a train. Each approval is an ordinary one, in its own transaction."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from catalog.errors import DomainError, NotFound, NotPermitted
from catalog.models import User, get_system_user
from catalog.permissions import Permission, get_permitted_environment_ids
from common.governance import Safeguard, governed
from deployments.trains.models import ReleaseTrain
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.errors import StaleStatement
from releases.workflow.decisions import clean_comment


@dataclass(frozen=True)
class ApprovalResult:
    """The result for one member: its new state, or the error."""

    change_request: int
    state: str | None = None
    error: DomainError | None = None

    @property
    def approved(self) -> bool:
        return self.error is None


@governed(Safeguard.SECOND_PERSON)
def approve_members(
    train: ReleaseTrain,
    *,
    statement_digests: Mapping[int, str],
    risks: Mapping[int, Collection[str] | None] | None = None,
    comment: str = "",
    reauthentication: str = "",
    by: User,
) -> list[ApprovalResult]:
    """Approve each listed member. An error for one does not affect the others.

    Args:
        statement_digests: by change request number, the approval statement that the user reviewed.
        risks: by change request number, the serious findings that the user was shown.
        reauthentication: the method with which the user just re-authenticated, if any.

    Raises:
        NotPermitted: the user may approve in none of the train's environments.
    """
    permitted = get_permitted_environment_ids(by, Permission.APPROVE_CHANGE)
    if not train.members.filter(change_request__environment__in=permitted).exists():
        raise NotPermitted(
            f"You do not have permission to approve changes in any environment of release train "
            f"{train.label}. Ask a project administrator for a role that allows it.",
            extra={"permission": Permission.APPROVE_CHANGE.codename},
        )
    comment = clean_comment(comment)
    visible = set(train.members.visible_to(by).values_list("change_request", flat=True))
    return [
        _approve(number, digest, (risks or {}).get(number), comment, reauthentication, by)
        if number in visible
        else _not_found(train, number)
        for number, digest in statement_digests.items()
    ]


def _approve(
    number: int, digest: str, risks: Collection[str] | None, comment: str, method: str, user: User
) -> ApprovalResult:
    try:
        request = approve(
            number,
            statement_digest=digest,
            risks=risks,
            comment=comment,
            reauthentication=method,
            by=user,
        )
    except DomainError as error:
        if isinstance(error, StaleStatement):  # so that the next review shows the new statement
            reevaluate(number, why="an approval was attempted", by=get_system_user())
        return ApprovalResult(number, error=error)
    return ApprovalResult(number, state=request.state)


def _not_found(train: ReleaseTrain, number: int) -> ApprovalResult:
    message = (
        f"Release train {train.label} has no change request CR-{number} that you have access to."
    )
    return ApprovalResult(number, error=NotFound(message))
