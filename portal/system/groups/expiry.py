"""Certificates, and tokens of machines, that end."""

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
    ends, now = noted_certificates(), timezone.now()
    if ends is None:
        yield Part(
            name="Certificates",
            how=How.UNKNOWN,
            sentence="No worker has read them lately.",
            next_step="See that beat and a worker run.",
        )
    for name, end in (ends or {}).items():
        is_due = end < now + SOON
        yield Part(
            name=name,
            how=How.BAD if is_due else How.GOOD,
            sentence=f"The certificate {'ended' if end < now else 'ends'} on {in_words(end)}.",
            next_step="Mount a new one under the same name." if is_due else "",
        )


def _tokens() -> Iterator[Part]:
    """Yield those that are in use and end soon; what was issued for a short time is meant to end."""
    now = timezone.now()
    ending = ApiToken.objects.usable(now).filter(
        user__in=ServiceAccount.objects.values("user"),
        expires_at__lt=now + SOON,
        created_at__lt=F("expires_at") - SOON,
        last_used_at__isnull=False,
    )
    for token in ending.select_related("user").order_by("expires_at"):
        yield Part(
            name=f"Token “{token.name}” of {token.user.username}",
            how=How.BAD,
            sentence=f"It ends on {in_words(token.expires_at)}.",
            next_step="Issue the next one, give it to the pipeline, and revoke this one.",
            url=reverse("catalog:service-account", args=[token.user.username]),
        )


GROUP: Final = Group(
    title="Certificates and tokens",
    position=90,
    parts=_parts,
    nothing="No certificate is mounted, and no token that a machine uses ends within two weeks.",
)
