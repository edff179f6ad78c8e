"""Generate and check invitation links."""

import secrets
from collections.abc import Callable
from typing import Final

from django.conf import settings
from django.db.models import Q
from django.urls import reverse

from catalog.accounts.lookup import find_user_by_email
from catalog.accounts.tokens import hash_token
from catalog.errors import AlreadyExists, NotFound
from catalog.models import Invitation, User
from catalog.permissions import GlobalPermission, has_global_permission
from common.hooks import Hook

INVITATION_SESSION_KEY: Final = "invitation_digest"

AssignmentHandler = Callable[[Invitation, User], list[str]]
INVITATION_ASSIGNMENTS: Final = Hook[AssignmentHandler]("invitation assignments")
"""Applies an invitation's assignments to the new account, and returns messages for its user."""


def generate_link() -> tuple[str, str]:
    """Return a URL and the digest to store. The token is in the query, because error logs name the path."""
    token = secrets.token_urlsafe(32)
    page = f"{settings.PUBLIC_URL.rstrip('/')}{reverse('account_invitation')}"
    return f"{page}?token={token}", hash_token(token)


def get_usable_invitation(digest: str) -> Invitation:
    """Return the invitation that a link belongs to.

    Raises:
        NotFound: the link is invalid, or the inviter may no longer create accounts.
        AlreadyExists: the address has an account by now.
    """
    matches = Invitation.objects.unexpired().filter(
        Q(copied_digest=digest) | Q(emailed_digest=digest)
    )
    invitation = matches.select_related("project", "role", "invited_by").first() if digest else None
    if not invitation or not has_global_permission(
        invitation.invited_by, GlobalPermission.MANAGE_USERS
    ):
        raise NotFound(
            "This link was already used, has expired or was revoked. If you have no account yet, ask "
            "for a new invitation."
        )
    if find_user_by_email(invitation.email):
        raise AlreadyExists(
            "This address already has an account. Sign in, and ask a project administrator for any "
            "role that you are missing."
        )
    return invitation
