"""Expiry of certificates and service account tokens."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from django.db.models import F
from django.urls import reverse
from django.utils import timezone

from catalog.models import ApiToken, ServiceAccount
from catalog.zones import in_words
from portal.system.certificates import noted_certificates
from portal.system.part import Group, How, Part

SOON: Final = timedelta(days=14)


def _parts() -> Iterator[Part]:
    yield from _certificates()
    yield from _tokens()


def _certificates() -> Iterator[Part]:
    expiry_dates, now = noted_certificates(), timezone.now()
    if expiry_dates is None:
        yield Part(
            name="Certificates",
            how=How.UNKNOWN,
            sentence="No worker has checked the certificates recently.",
            next_step="Make sure that Celery beat and a worker are running.",
        )
    for name, expires_at in (expiry_dates or {}).items():
        expires_soon = expires_at < now + SOON
        yield Part(
            name=name,
            how=How.BAD if expires_soon else How.GOOD,
            sentence=(
                f"The certificate {'expired' if expires_at < now else 'expires'} on "
                f"{in_words(expires_at)}."
            ),
            next_step="Mount a renewed certificate under the same file name."
            if expires_soon
            else "",
        )


def _tokens() -> Iterator[Part]:
    """Yield tokens in use that expire soon, except those issued as short-lived."""
    now = timezone.now()
    expiring = ApiToken.objects.usable(now).filter(
        user__in=ServiceAccount.objects.values("user"),
        expires_at__lt=now + SOON,
        created_at__lt=F("expires_at") - SOON,
        last_used_at__isnull=False,
    )
    for token in expiring.select_related("user").order_by("expires_at"):
        yield Part(
            name=f"Token “{token.name}” of {token.user.username}",
            how=How.BAD,
            sentence=f"The token expires on {in_words(token.expires_at)}.",
            next_step="Create a new token, update the pipeline, then revoke this token.",
            url=reverse("catalog:service-account", args=[token.user.username]),
        )


GROUP: Final = Group(
    title="Certificates and tokens",
    position=90,
    parts=_parts,
    nothing="No certificates are mounted, and no service account token in use expires within two weeks.",
)
