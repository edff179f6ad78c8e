"""Expiry of certificates and service account tokens."""

from collections.abc import Iterator
from typing import Final

from django.db.models import F
from django.urls import reverse
from django.utils import timezone

from catalog.models import ApiToken, ServiceAccount
from catalog.zones import format_local_time
from common.credential_expiry import NOTICE_PERIOD
from integrations.directory.models import ScimToken
from portal.system.certificates import get_certificate_expiry, get_token_expiry
from portal.system.component import Component, ComponentGroup, ComponentStatus


def _check_expiry() -> Iterator[Component]:
    yield from _check_certificates()
    yield from _check_cluster_tokens()
    yield from _check_tokens()
    yield from _check_scim_tokens()


def _check_certificates() -> Iterator[Component]:
    expiry_dates, now = get_certificate_expiry(), timezone.now()
    if expiry_dates is None:
        yield Component(
            name="Certificates",
            status=ComponentStatus.UNKNOWN,
            message="No worker has checked the certificates recently.",
            next_step="Make sure that Celery beat and a worker are running.",
        )
    for name, expires_at in (expiry_dates or {}).items():
        expires_soon = expires_at < now + NOTICE_PERIOD
        yield Component(
            name=name,
            status=ComponentStatus.BAD if expires_soon else ComponentStatus.GOOD,
            message=(
                f"The certificate {'expired' if expires_at < now else 'expires'} on "
                f"{format_local_time(expires_at)}."
            ),
            next_step="Mount a renewed certificate under the same file name."
            if expires_soon
            else "",
        )


def _check_cluster_tokens() -> Iterator[Component]:
    """A short-lived token is renewed by a job, so it is a fault only near the end of its lifetime."""
    now = timezone.now()
    for name, token in get_token_expiry().items():
        status, next_step = ComponentStatus.GOOD, ""
        if token.is_overdue and token.at < now + NOTICE_PERIOD:
            status, next_step = ComponentStatus.BAD, "Write a new token to the same file."
        verb = "expired" if token.is_overdue and token.at < now else "expires"
        message = f"The token {verb} on {format_local_time(token.at)}."
        yield Component(name=name, status=status, message=message, next_step=next_step)


def _check_tokens() -> Iterator[Component]:
    """Yield tokens in use that expire soon, except those issued as short-lived."""
    now = timezone.now()
    expiring = ApiToken.objects.usable(now).filter(
        user__in=ServiceAccount.objects.values("user"),
        expires_at__lt=now + NOTICE_PERIOD,
        created_at__lt=F("expires_at") - NOTICE_PERIOD,
        last_used_at__isnull=False,
    )
    for token in expiring.select_related("user").order_by("expires_at"):
        yield Component(
            name=f"Token “{token.name}” of {token.user.username}",
            status=ComponentStatus.BAD,
            message=f"The token expires on {format_local_time(token.expires_at)}.",
            next_step="Create a new token, update the pipeline, then revoke this token.",
            url=reverse("catalog:service-account", args=[token.user.username]),
        )


def _check_scim_tokens() -> Iterator[Component]:
    """Yield tokens in use that expire soon, because deactivations stop arriving afterwards."""
    expiring = ScimToken.objects.usable().filter(
        expires_at__lt=timezone.now() + NOTICE_PERIOD, last_used_at__isnull=False
    )
    for token in expiring.select_related("provider").order_by("expires_at"):
        yield Component(
            name=f"SCIM token {token} of {token.provider}",
            status=ComponentStatus.BAD,
            message=f"The token expires on {format_local_time(token.expires_at)}.",
            next_step="Issue a new token, enter it in the identity provider, then revoke this token.",
            url=reverse("directory:provider", args=[token.provider.slug]),
        )


GROUP: Final = ComponentGroup(
    title="Certificates and tokens",
    position=90,
    check=_check_expiry,
    empty_message=(
        "No certificates are mounted, and no service account token in use expires within two weeks."
    ),
)
