"""Pages that an identity provider sends the browser back to."""

import json
from collections.abc import Mapping
from typing import Any, Final

import structlog
from allauth.account.internal.flows.login import record_authentication
from allauth.account.internal.flows.reauthentication import resume_request
from allauth.account.utils import perform_login
from allauth.socialaccount.sessions import LoginSession
from django.contrib import messages
from django.core.cache import cache
from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import get_object_or_404, redirect, render
from django.utils.decorators import method_decorator
from django.utils.http import urlencode
from django.views import View
from django.views.decorators.csrf import csrf_exempt

from catalog.access.account_authority import require_superuser
from catalog.accounts.invitations import INVITATION_SESSION_KEY
from catalog.errors import DomainError
from catalog.models import User
from integrations.sso.actions.link_identity import link_own_identity
from integrations.sso.actions.sign_in import (
    accept_invitation_with_identity,
    authenticate,
    find_link,
    record_failure,
    sync_email,
)
from integrations.sso.claims import Profile, read_profile
from integrations.sso.errors import InvalidResponse
from integrations.sso.hooks import DIRECTORY
from integrations.sso.models import IdentityProvider, ProviderKind
from integrations.sso.reauthentication import is_adding_first_factor
from integrations.sso.round_trip import Attempt, Purpose, take_attempt
from integrations.sso.views.start import get_provider, render_failure

log = structlog.get_logger(__name__)

_MAX_SAML_RESPONSE_LENGTH: Final = 512 * 1024
_HANDOVER_SECONDS: Final = 60
_FAILURE_EVENT_SECONDS: Final = 10


def _get_handover(request: HttpRequest) -> Any:
    return LoginSession(request, "saml_acs_session", "saml-acs-session")


@method_decorator(csrf_exempt, name="dispatch")
class AssertionConsumer(View):
    """``/accounts/sso/<slug>/acs/``.

    Browsers send no ``SameSite=Lax`` cookie with a POST from another site. So the response is stored, and
    verified after a redirect, when the session is available.
    """

    def post(self, request: HttpRequest, slug: str) -> HttpResponse:
        provider = get_object_or_404(IdentityProvider, slug=slug, kind=ProviderKind.SAML)
        handover = _get_handover(request)
        handover.store["parameters"] = {
            "SAMLResponse": request.POST.get("SAMLResponse", "")[:_MAX_SAML_RESPONSE_LENGTH],
            "state": request.POST.get("RelayState", "")[:100],
        }
        handover.store.set_expiry(_HANDOVER_SECONDS)
        response = redirect("sso:callback", provider.slug)
        handover.save(response)
        return response


class Callback(View):
    """``/accounts/sso/<slug>/callback/``."""

    provider: IdentityProvider

    def get(self, request: HttpRequest, slug: str) -> HttpResponse:
        self.provider = get_provider(slug)
        parameters = self._read_parameters()
        attempt = None
        try:
            attempt = take_attempt(request, self.provider, parameters.get("state", ""))
            if attempt.purpose == Purpose.TEST:
                return self._show_claims(attempt, parameters)
            return self._complete(attempt, parameters)
        except DomainError as error:
            log.warning("sso.sign_in_failed", provider=slug, code=error.code)
            if attempt and attempt.purpose != Purpose.TEST:
                self._record_failure(error)
            return render_failure(request, self.provider, error)

    def _read_parameters(self) -> Mapping[str, str]:
        if self.provider.kind != ProviderKind.SAML:
            return {name: self.request.GET.get(name, "") for name in self.request.GET}
        handover = _get_handover(self.request)
        parameters: dict[str, str] = handover.store.get("parameters", {})
        if parameters:
            handover.delete()
        return parameters

    def _record_failure(self, error: DomainError) -> None:
        """Anyone can cause a failure, so limit how fast one client fills the audit log."""
        key = f"sso:failed:{self.provider.pk}:{error.code}:{self.request.META.get('REMOTE_ADDR')}"
        if not cache.get(key):
            cache.set(key, 1, _FAILURE_EVENT_SECONDS)
            record_failure(self.provider, error)

    @property
    def _user(self) -> User:
        return User.objects.get(pk=self.request.user.pk or 0)

    def _complete(self, attempt: Attempt, parameters: Mapping[str, str]) -> HttpResponse:
        if not self.provider.enabled:
            raise InvalidResponse(f"{self.provider.name} is disabled.")
        response = attempt.verify(self.provider, parameters)
        profile = read_profile(self.provider, response.claims, is_complete=response.is_complete)
        if attempt.purpose == Purpose.SIGN_IN:
            return self._sign_in(attempt, profile, response.session_ends_at)
        if attempt.purpose == Purpose.LINK:
            link_own_identity(self.provider, subject=profile.subject, by=self._user)
            messages.success(self.request, f"You can now sign in with {self.provider.name}.")
            return redirect("sso:linked-accounts")
        if attempt.is_fresh(response):
            return self._reauthenticate(attempt, profile, reauthenticated=True)
        is_unreported = response.authentication_age is None
        if is_unreported and is_adding_first_factor(self._user, attempt.next_url):
            # The browser can remove prompt and max_age from the request, which makes auth_time optional.
            if not self.provider.allow_unconfirmed_first_factor:
                raise InvalidResponse(
                    f"{self.provider.name} did not report that you signed in again just now, because "
                    "it sent no auth_time claim. An administrator must add that claim, or allow "
                    "adding a first passkey or authenticator app without it."
                )
            return self._reauthenticate(attempt, profile, for_first_factor=True)
        raise InvalidResponse(
            f"{self.provider.name} did not report that you signed in again just now. Try again, or "
            "add a passkey or authenticator app to your account and use that."
        )

    def _authenticate(self, profile: Profile, **details: float | None) -> User:
        person = authenticate(self.provider, profile)
        if not sync_email(self.provider, person, profile.email):
            messages.warning(
                self.request,
                f"Your email address at {self.provider.name}, {profile.email}, is invalid or belongs "
                "to another account, so its commits are not attributed to you. Contact an administrator.",
            )
        DIRECTORY.load().sync_sign_in_groups(self.provider, person, profile.groups)
        person.refresh_from_db()
        record_authentication(
            self.request, person, "socialaccount", provider=self.provider.slug, **details
        )
        return person

    def _sign_in(self, attempt: Attempt, profile: Profile, ends_at: float | None) -> HttpResponse:
        if digest := self.request.session.pop(INVITATION_SESSION_KEY, ""):
            for message in accept_invitation_with_identity(self.provider, profile, digest):
                messages.info(self.request, message)
        person = self._authenticate(profile, session_ends_at=ends_at)
        response: HttpResponse = perform_login(
            self.request, person, redirect_url=attempt.next_url or None
        )
        return response

    def _reauthenticate(self, attempt: Attempt, profile: Profile, **details: bool) -> HttpResponse:
        link = find_link(self.provider, profile.subject)
        if link is None or link.user_id != attempt.user_id:
            raise InvalidResponse(
                f"You signed in to {self.provider.name} as someone else. Use the identity that is "
                "linked to this account."
            )
        self._authenticate(profile, **details)
        # allauth reads the destination from the query string.
        self.request.GET = QueryDict(urlencode({"next": attempt.next_url}))
        response: HttpResponse | None = resume_request(self.request)
        return response or redirect("portal:inbox")

    def _show_claims(self, attempt: Attempt, parameters: Mapping[str, str]) -> HttpResponse:
        require_superuser(self._user, "test an identity provider")
        response = attempt.verify(self.provider, parameters)
        context: dict[str, Any] = {
            "provider": self.provider,
            "claims": json.dumps(response.claims, indent=2, sort_keys=True, ensure_ascii=False),
            "is_fresh": attempt.is_fresh(response),
        }
        try:
            context["profile"] = profile = read_profile(
                self.provider, response.claims, is_complete=response.is_complete
            )
            context["link"] = find_link(self.provider, profile.subject)
        except InvalidResponse as error:
            context["problem"] = error.message
        page = render(self.request, "sso/test_result.html", context)
        page["Cache-Control"] = "no-store"
        return page
