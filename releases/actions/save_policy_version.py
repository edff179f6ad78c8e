"""Save a policy document as the draft of the next version."""

from typing import Any, Final

from django.db import transaction

from audit.recording.record import record
from catalog.errors import Conflict
from catalog.models import Role, User
from common.canonical import CanonicalizationError, canonical_digest
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.errors import InvalidPolicy
from releases.evidence.custom_kinds import get_all_kinds
from releases.models import Policy, PolicyVersion
from releases.policy.document import validate
from releases.policy.document.problems import PolicyProblem
from releases.policy.editors import require_policy_editor

NO_VERSION: Final = "none"


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def save_policy_version(
    policy: Policy, *, document: Any, by: User, based_on: str = ""
) -> PolicyVersion:
    """Save the document. An unpublished draft is replaced; a published version never is.

    Args:
        based_on: the digest of the newest version that the user saw, or ``NO_VERSION``.

    Raises:
        Conflict: another document was saved since.
        NotPermitted: ``by`` may not edit this policy.
        InvalidPolicy: the document is invalid or can never be satisfied; one message per problem.
    """
    locked = Policy.objects.select_for_update().get(pk=policy.pk)
    require_policy_editor(by, locked)
    digest = _validate_and_digest(document)
    newest = locked.versions.order_by("-number").first()
    if based_on and newest and newest.digest not in {based_on, digest}:
        raise Conflict(
            f"Nothing was saved, because {newest.created_by.display_name} saved {newest} after you "
            "opened the editor. Open the editor again, and repeat your change."
        )
    if newest is not None and newest.state == PolicyVersion.State.DRAFT:
        version = newest
    else:
        version = PolicyVersion(policy=locked, number=(newest.number if newest else 0) + 1)
    version.document = document
    version.digest = digest
    version.created_by = by
    version.save()
    record(
        ReleaseEvent.POLICY_VERSION_SAVED,
        subject=version,
        by=by,
        version=version.number,
        digest=digest,
    )
    return version


def find_policy_problems(document: Any) -> list[PolicyProblem]:
    roles = set(Role.objects.values_list("slug", flat=True))
    kinds = {kind.kind for kind in get_all_kinds()}
    return validate(document, known_roles=roles, known_evidence_kinds=kinds)


def find_policy_errors(document: Any) -> list[str]:
    """Return the document's validation errors, each prefixed with its JSON path."""
    return [f"{problem.path}: {problem.sentence}" for problem in find_policy_problems(document)]


def _validate_and_digest(document: Any) -> str:
    if problems := find_policy_errors(document):
        raise InvalidPolicy(
            f"The policy is invalid: {problems[0]}"
            + (f" (and {len(problems) - 1} more)" if len(problems) > 1 else ""),
            fields={"document": problems},
        )
    try:
        return canonical_digest(document)
    except CanonicalizationError as error:
        raise InvalidPolicy.for_field("document", f"{error.path}: {error.sentence}") from error
