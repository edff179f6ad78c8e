"""Errors raised by the releases app."""

from catalog.accounts.authentication_methods import ReauthenticationRequirement
from catalog.errors import (
    Conflict,
    DomainError,
    InvalidInput,
    InvalidState,
    NotFound,
    NotPermitted,
    Unavailable,
)


class IllegalTransition(InvalidState):
    """The change request's state does not allow this transition."""

    code = "wrong_state"


class NotAnApprover(DomainError):
    """No approval rule of the change request includes this user."""

    code = "not_an_approver"


class SelfApproval(DomainError):
    """The user is involved in the change, for example as requester, release creator, author or trainer."""

    code = "own_change"


class ReauthenticationRequired(NotPermitted):
    """The policy requires the approver to re-authenticate first."""

    code = "reauthentication_required"

    def __init__(self, message: str, requirement: ReauthenticationRequirement) -> None:
        super().__init__(message, extra={"reauthentication": str(requirement)})
        self.requirement = requirement


class AlreadyDecided(Conflict):
    """The user has already approved or rejected this statement."""

    code = "already_decided"


class StaleStatement(Conflict):
    """The change request changed after the user reviewed it; the message lists the changes."""

    code = "stale_statement"


class AlreadyRequested(InvalidState):
    """An automatic request is not needed, because its content is deployed or was requested."""


class IncompatibleModel(InvalidState):
    """An automatic request would deploy a model that the deployed code cannot call."""

    def __init__(self, message: str, version_id: int) -> None:
        super().__init__(message)
        self.version_id = version_id


class Quarantined(Conflict):
    """The release contains quarantined content."""

    code = "barred"


class AlreadyQuarantined(Conflict):
    """The content is already quarantined in this scope."""

    code = "already_barred"


class QuarantineAlreadyRemoved(InvalidState):
    """The quarantine was already removed."""

    code = "bar_lifted"


class PeriodAlreadyRemoved(InvalidState):
    """The freeze or change window was already removed."""

    code = "period_lifted"


class AlreadyLocked(Conflict):
    """The environment is already locked."""

    code = "already_locked"


class NotLocked(InvalidState):
    """The environment is not locked."""

    code = "not_locked"


class NothingToOverride(InvalidState):
    """No restriction blocks the change request, so there is nothing to override."""

    code = "nothing_holds"


class AccessChanged(Conflict):
    """Permissions changed after the owner of an access review loaded them."""

    code = "access_changed"


class CardChanged(Conflict):
    """Another user saved the model card in the meantime."""

    code = "card_changed"


class SelfReview(SelfApproval):
    """Users cannot review their own model card."""

    code = "own_card"


class EvidenceStorageError(Unavailable):
    """The report could not be written to storage; nothing was recorded."""

    code = "evidence_not_kept"


class EvidenceStorageUnavailable(EvidenceStorageError):
    """The object store is down or refused the report; nothing was recorded."""


class EvidenceLost(NotFound):
    """The report is on record, but its file is missing or corrupted."""

    code = "evidence_lost"


class OutdatedBuild(InvalidState):
    """A later build has overtaken or replaced the release, and the caller wants no downgrade."""

    code = "outdated_build"


class InvalidPolicy(InvalidInput):
    """The policy document is invalid or can never be satisfied."""

    code = "policy_refused"


class InvalidRelease(InvalidInput):
    """The artifact versions do not form a valid release."""

    code = "release_refused"
