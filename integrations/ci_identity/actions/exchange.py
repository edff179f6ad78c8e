"""Give a job a token of its machine, for what its CI says of it."""

import hashlib
from datetime import UTC, datetime, timedelta
from typing import Final

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.actions.issue_token import issue_token
from catalog.errors import InvalidInput
from catalog.models import ApiToken, the_portal
from integrations.ci_identity.audit_events import CiIdentityEvent
from integrations.ci_identity.errors import IdentityNotTrusted, IdentityUsed
from integrations.ci_identity.issuers.port import Claims
from integrations.ci_identity.models import Trust, UsedToken
from integrations.ci_identity.verifying import LEEWAY, digest_of, run_in_words, verified

LIFETIME: Final = timedelta(minutes=15)
_SWEPT: Final = 100


def exchange(token: str, *, key: str = "", project: str = "") -> tuple[ApiToken, str]:
    """Return a new token's row and the token itself.

    Args:
        token: the CI's identity token. It works once.
        key: the caller's own secret word. Some CIs give one token per job: who used it first gets another for
            it with the same key, while the identity token lasts.
        project: which one is meant, where several trust the same job.

    Raises:
        IdentityRefused, IdentityNotTrusted, IdentityUsed: why there is none.
        Unavailable: the issuer does not tell its keys now.
    """
    trusts, claims = verified(token)
    chosen = _chosen(trusts, project)
    _use(token, claims, key, chosen[0])
    opened = {scope for trust in chosen for scope in trust.scopes}
    return issue_token(
        chosen[0].account.user,
        name=f"job of {chosen[0]}"[:100],
        scopes=opened,
        expires_at=timezone.now() + LIFETIME,
        by=the_portal(),
    )


def _chosen(trusts: list[Trust], project: str) -> list[Trust]:
    """Return the trusts of the one machine that is meant; never guess between two."""
    meant = [trust for trust in trusts if project in ("", trust.account.project.slug)]
    if not meant:
        raise IdentityNotTrusted(f"The project {project:.80} does not trust this job.")
    machines = {trust.account_id for trust in meant}
    if len(machines) > 1:
        raise InvalidInput.of(
            "project",
            "Several machines trust this job. Name the project, and let one machine of it trust the job.",
        )
    return meant


@transaction.atomic(durable=True)
def _use(token: str, claims: Claims, key: str, trust: Trust) -> None:
    now = datetime.now(UTC)
    until = datetime.fromtimestamp(claims["exp"], UTC) + timedelta(seconds=2 * LEEWAY)
    word = hashlib.sha256(key.encode()).hexdigest() if key else ""
    used, is_new = UsedToken.objects.get_or_create(
        digest=digest_of(token, claims), defaults={"key_digest": word, "until": until}
    )
    if not is_new and not (word and used.key_digest == word):
        raise IdentityUsed(
            "This identity token was used before, and each works once. Ask the CI for a new one."
        )
    Trust.objects.filter(pk=trust.pk).update(last_used_at=now)
    _forget_old(now)
    record(
        CiIdentityEvent.SIGNED_IN,
        subject=trust,
        by=trust.account.user,
        account=trust.account.user.username,
        job=run_in_words(trust, claims),
    )


def _forget_old(now: datetime) -> None:
    old = UsedToken.objects.filter(until__lt=now).select_for_update(skip_locked=True)
    UsedToken.objects.filter(pk__in=list(old.values_list("pk", flat=True)[:_SWEPT])).delete()
