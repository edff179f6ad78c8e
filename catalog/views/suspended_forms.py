"""Keep a submitted form in the session while the user re-authenticates."""

import secrets
from collections.abc import Iterable
from typing import Any, Final
from urllib.parse import urlencode

from allauth.account.adapter import get_adapter
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse

from catalog.accounts.authentication_methods import ReauthenticationRequirement

PASSKEY_METHOD_ID: Final = "mfa_reauthenticate:webauthn"
"""allauth's name for re-authentication with a passkey."""

_SESSION_KEY: Final = "suspended_forms"
_MAX_FORMS: Final = 5
"""One for each browser tab. Older ones are dropped."""


def suspend_form(
    request: HttpRequest,
    requirement: ReauthenticationRequirement,
    *,
    purpose: str,
    fields: Iterable[tuple[str, str]],
) -> HttpResponse | None:
    """Redirect to re-authentication, after which the browser posts ``fields`` to this URL again.

    The form is resumed only through its random key, so a later, unrelated re-authentication does not
    submit an abandoned form.

    Args:
        purpose: completes the sentence "Re-authenticate to …".

    Returns:
        None if the user has no method that meets the requirement.
    """
    methods = get_adapter().get_reauthentication_methods(request.user)
    if requirement is ReauthenticationRequirement.PASSKEY:
        methods = [method for method in methods if method["id"] == PASSKEY_METHOD_ID]
    if not methods:
        return None
    key = secrets.token_hex(16)
    form = {
        "key": key,
        "url": request.get_full_path(),
        "fields": list(fields),
        "purpose": purpose,
        "requirement": str(requirement),
    }
    request.session[_SESSION_KEY] = [*request.session.get(_SESSION_KEY, ()), form][-_MAX_FORMS:]
    return redirect(f"{methods[0]['url']}?{urlencode({'next': _build_resume_url(key)})}")


def find_suspended_form(request: HttpRequest, resume_url: str) -> dict[str, Any] | None:
    """Return the form that the URL resumes."""
    forms = request.session.get(_SESSION_KEY, ())
    return next((form for form in forms if _build_resume_url(form["key"]) == resume_url), None)


def discard_suspended_form(request: HttpRequest, form: dict[str, Any]) -> None:
    forms = request.session[_SESSION_KEY]
    request.session[_SESSION_KEY] = [other for other in forms if other["key"] != form["key"]]


def _build_resume_url(key: str) -> str:
    return reverse("account_resume", args=[key])
