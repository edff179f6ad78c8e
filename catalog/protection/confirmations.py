"""Credentials that can act in a protected environment are unconfirmed until a second person agrees.

They work at once. Every row that they create carries the ID of the confirmation, which is a configuration
change. Until that is approved, the row counts as the work of the credential's issuer.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from django.apps import apps
from django.db.models import BigIntegerField, F, Func, QuerySet, Value
from django.db.models.functions import Cast

from catalog.access.issuers import get_responsible_user
from catalog.models import (
    ConfigChange,
    ConfigChangeState,
    Confirmable,
    Environment,
    Membership,
    Project,
    ServiceAccount,
    User,
    UserKind,
    get_system_user,
)
from catalog.permissions import Permission
from catalog.protection.closing import close_config_change
from catalog.protection.diff import build_diff
from catalog.protection.proposal_context import get_proposal_context
from catalog.protection.review import save_proposal
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task

CONFIRM_ACTION: Final = "confirm_credential"
CONFIRM_SOURCE_ACTION: Final = "confirm_source"
"""For a system that Gatehouse reads. Unlike a credential, it does not count at all until it is confirmed."""
CONFIRM_ACTIONS: Final = (CONFIRM_ACTION, CONFIRM_SOURCE_ACTION)


def request_confirmation(
    *,
    summary: str,
    details: Mapping[str, Any],
    permission: Permission,
    project: Project | None,
    environments: Iterable[Environment],
    includes: Iterable[int] = (),
    action: str = CONFIRM_ACTION,
    by: User,
) -> list[int]:
    """Return the ``confirmation_ids`` of a new credential; empty if it reaches no protected environment.

    Args:
        summary: one line without personal data.
        details: what the second person needs to recognize the credential. No secrets.
        permission: what qualifies the second person.
        includes: other confirmations that ``details`` describes. They are approved with this one.
    """
    if by.kind == UserKind.SYSTEM:
        return []
    protected = [environment for environment in environments if environment.protected]
    if not protected or not get_proposal_context().stores_confirmations:
        return []
    change = ConfigChange(
        project=project,
        summary=summary,
        diff=build_diff({}, details),
        action=action,
        arguments=sorted(includes),
        permission=permission.value,
        proposed_by=get_responsible_user(by),
    )
    return [save_proposal(change, protected).pk]


def request_ci_confirmation(
    account: ServiceAccount, credential: str, details: Mapping[str, Any], *, by: User
) -> list[int]:
    """Return the ``confirmation_ids`` of a new token, OIDC trust or role of a service account."""
    if by.kind == UserKind.SYSTEM:
        return []
    roles = list(Membership.objects.active().filter(user=account.user).select_related("role"))
    return request_confirmation(
        summary=f"Confirm a new {credential} of the service account {account}",
        details={
            "service account": str(account),
            **details,
            "roles": ", ".join(sorted(membership.role.slug for membership in roles)) or None,
        },
        permission=Permission.MANAGE_SERVICE_ACCOUNTS,
        project=account.project,
        environments=account.project.environments.protected(),
        includes=[pk for membership in roles for pk in membership.confirmation_ids],
        by=by,
    )


def lock_pending(confirmation_ids: Iterable[int]) -> QuerySet[ConfigChange]:
    """Lock and return those of the confirmations that are still pending."""
    pending = ConfigChange.objects.pending().filter(pk__in=list(confirmation_ids))
    return pending.select_for_update(no_key=True)


def apply_confirmation(change: ConfigChange) -> None:
    """Confirm the credential and everything that was done with it."""
    for model in apps.get_models():
        if issubclass(model, Confirmable):
            remaining = Func(
                F("confirmation_ids"), Cast(Value(change.pk), BigIntegerField()),
                function="array_remove", output_field=model._meta.get_field("confirmation_ids"),
            )  # fmt: skip
            rows = model._default_manager.filter(confirmation_ids__contains=[change.pk])
            rows.update(confirmation_ids=remaining)
    reevaluate_affected_requests(change)


def reevaluate_affected_requests(change: ConfigChange) -> None:
    """Update the requests that may wait for the confirmation or link to it, after any decision."""
    for project_id in set(change.environments.values_list("project", flat=True)):
        enqueue_task(REEVALUATE_PROJECT_TASK, project_id)


def cancel_confirmation(credential: Confirmable) -> None:
    """Close the confirmation of a credential that has ended. What it did stays its issuer's work."""
    cancel_confirmations(credential.confirmation_ids)


def cancel_confirmations(confirmation_ids: Iterable[int]) -> None:
    for change in lock_pending(confirmation_ids):
        reason = "The credential was revoked or changed before it was confirmed."
        close_config_change(change, ConfigChangeState.OUTDATED, reason, by=get_system_user())
        reevaluate_affected_requests(change)
