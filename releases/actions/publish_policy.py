"""Publish a policy version, which makes it immutable. Publishing does not activate it."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.errors import Conflict, NotFound
from catalog.models import Role, User
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.errors import InvalidPolicy
from releases.models import PolicyVersion
from releases.policy.document import validate
from releases.policy.editors import require_policy_editor


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def publish_policy(version: PolicyVersion, *, by: User, digest: str = "") -> PolicyVersion:
    """Publish the draft. Does nothing if the version is already published.

    Args:
        digest: that of the draft that the user saw.

    Raises:
        Conflict: the draft was replaced since.
        NotPermitted: ``by`` may not edit this policy.
        InvalidPolicy: a role that it names was deleted after it was saved.
    """
    locked = (
        PolicyVersion.objects.select_for_update(of=("self",))
        .select_related("policy")
        .filter(pk=version.pk)
        .first()
    )
    if locked is None:
        raise NotFound("The policy version does not exist.")
    require_policy_editor(by, locked.policy)
    if digest and digest != locked.digest:
        raise Conflict(
            f"{locked.created_by.display_name} changed {locked} after you opened it. Review it again."
        )
    if locked.state == PolicyVersion.State.PUBLISHED:
        return locked
    problems = validate(
        locked.document, known_roles=set(Role.objects.values_list("slug", flat=True))
    )
    if problems:
        raise InvalidPolicy(f"The draft cannot be published: {problems[0].sentence}")
    locked.state = PolicyVersion.State.PUBLISHED
    locked.published_by = by
    locked.published_at = timezone.now()
    locked.save()
    record(
        ReleaseEvent.POLICY_PUBLISHED,
        subject=locked,
        by=by,
        version=locked.number,
        digest=locked.digest,
    )
    return locked
