"""Sign-in through django-allauth. Accounts are made by administrators, never by whoever comes by."""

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
    """No sign-up; who came, went and tried is in the audit log."""

    def is_open_for_signup(self, request: HttpRequest) -> bool:
        """Return False: people are invited."""
        return False

    def login(self, request: HttpRequest, user: User) -> None:
        """Sign in. Recorded first: nobody is signed in whose sign-in could not be written down."""
        record_sign_in(user, time_zone=request.COOKIES.get(zones.COOKIE, ""))
        super().login(request, user)

    def logout(self, request: HttpRequest) -> None:
        """Sign out."""
        if isinstance(request.user, User):
            record_sign_out(request.user)
        super().logout(request)

    def authentication_failed(self, request: HttpRequest, **credentials: Any) -> None:
        """Write down the name that was tried; never the password."""
        tried = credentials.get("username") or credentials.get("email") or ""
        record_failed_sign_in(str(tried))

    def get_password_change_redirect_url(self, request: HttpRequest) -> str:
        """Go on to the work: at the first sign-in the password was only in its way."""
        return reverse("portal:inbox")

    def clean_password(self, password: str, user: User | None = None) -> str:
        """Reject the temporary password as its own replacement: someone else knows it."""
        if user is not None and user.password_is_given and user.check_password(password):
            raise ValidationError("Choose a password that differs from the temporary one.")
        return str(super().clean_password(password, user))

    def set_password(self, user: User, password: str) -> None:
        """Set the password that somebody chose for themselves."""
        set_password(user, password=password, by=user)
