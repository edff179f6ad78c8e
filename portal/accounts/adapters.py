"""The django-allauth adapter. Only administrators can create accounts."""

from typing import Any

from allauth.account.adapter import DefaultAccountAdapter
from django.core.exceptions import ValidationError
from django.http import HttpRequest
from django.urls import reverse

from catalog import zones
from catalog.actions.record_sign_in import (
    record_failed_sign_in,
    record_sign_in,
    record_sign_out,
)
from catalog.actions.set_password import set_password
from catalog.models import User


class ClosedAccountAdapter(DefaultAccountAdapter):  # type: ignore[misc]  # allauth has no types
    """Disable sign-up, and record sign-ins, sign-outs and failed attempts in the audit log."""

    def is_open_for_signup(self, request: HttpRequest) -> bool:
        return False

    def login(self, request: HttpRequest, user: User) -> None:
        """Record the sign-in first, so that it fails if it cannot be audited."""
        record_sign_in(user, time_zone=request.COOKIES.get(zones.TIME_ZONE_COOKIE, ""))
        super().login(request, user)

    def logout(self, request: HttpRequest) -> None:
        if isinstance(request.user, User):
            record_sign_out(request.user)
        super().logout(request)

    def authentication_failed(self, request: HttpRequest, **credentials: Any) -> None:
        """Record the attempted username, but never the password."""
        username = credentials.get("username") or credentials.get("email") or ""
        record_failed_sign_in(str(username))

    def get_password_change_redirect_url(self, request: HttpRequest) -> str:
        """Redirect to the inbox, since a password change is usually part of the first sign-in."""
        return reverse("portal:inbox")

    def clean_password(self, password: str, user: User | None = None) -> str:
        """Reject the temporary password as its own replacement: someone else knows it."""
        if user is not None and user.password_is_given and user.check_password(password):
            raise ValidationError(
                "Choose a password that is different from your temporary password."
            )
        return str(super().clean_password(password, user))

    def set_password(self, user: User, password: str) -> None:
        """Set the user's new password through the audited action."""
        set_password(user, password=password, by=user)
