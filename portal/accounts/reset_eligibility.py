"""Who may reset their password by email."""

from django.db.models import Q

from audit.models import Event
from catalog.audit_events import CatalogEvent
from catalog.models import User, UserKind
from integrations.sso.password_policy import may_use_password


def may_reset_password(user: User) -> bool:
    """Return whether the user may be sent a reset link, and use one.

    A user without a password cannot get one this way, because it would bypass their identity provider.
    """
    return (
        user.is_active
        and user.is_person
        and bool(user.verified_email)
        and user.has_usable_password()
        and may_use_password(user)
        and _is_email_trusted(user)
    )


def _is_email_trusted(user: User) -> bool:
    """Only superusers can set passwords. A user manager must not get there by changing the address."""
    is_legacy_change = Q(facts__data__fields__isnull=True, facts__data__what__icontains="email")
    changes = Event.objects.filter(
        Q(facts__data__fields__contains="email") | is_legacy_change,
        stream=user.audit_stream,
        type=str(CatalogEvent.PERSON_CHANGED),
    )
    editor = changes.order_by("-pk").values_list("facts__actor__id", flat=True).first()
    administrators = User.objects.filter(Q(is_superuser=True) | Q(kind=UserKind.SYSTEM))
    return editor is None or administrators.filter(pseudonym=editor).exists()
