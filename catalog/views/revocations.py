"""Pages for revoking tokens and deactivating accounts, with their activity and unfinished work."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from django import forms
from django.db.models import QuerySet
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils import timezone
from django.utils.functional import cached_property

from audit.actions.record_reading import Way, record_reading
from audit.models import Event
from audit.paging import LogPage, asked_for, neighbours, page_of
from catalog.actions.deactivate_person import deactivate_person
from catalog.actions.deactivate_service_account import deactivate_service_account
from catalog.actions.revoke_token import revoke_token
from catalog.forms.under_way import EndForm
from catalog.log_readers import reach_of
from catalog.models import ApiToken, User
from catalog.permissions import (
    Permission,
    PortalPermission,
    allowed,
    require,
    require_portal,
)
from catalog.timeline import Entry, entry_of
from catalog.under_way import Cause, UnderWay, under_way, visible_to
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.people import PersonPage, people_crumbs
from catalog.views.service_accounts import ServiceAccountPage


@dataclass(frozen=True)
class Going:
    """Unfinished work, grouped for display."""

    waiting: Sequence[UnderWay]
    begun: Sequence[UnderWay]
    hidden: int
    """The number of items in projects that the user cannot see."""

    @property
    def form(self) -> forms.Form:
        """The form that decides about pending work, or an empty form if there is none."""
        return EndForm() if self.waiting or self.hidden else forms.Form()


def going_of(initiator: Cause, viewer: User) -> Going:
    """Return the initiator's unfinished work as the viewer can see it."""
    items = under_way(initiator)
    visible = visible_to(viewer, items)
    return Going(
        waiting=[item for item in visible if not item.has_begun],
        begun=[item for item in visible if item.has_begun],
        hidden=len(items) - len(visible),
    )


class TokenPage(Page):
    """Base page for a token's details, unfinished work and activity."""

    template_name = "catalog/token.html"
    form_class = EndForm

    @property
    def tokens(self) -> "QuerySet[ApiToken]":
        """The tokens that this page can show."""
        raise NotImplementedError

    @property
    def may_revoke(self) -> bool:
        """Whether the user can revoke the token."""
        return True

    @cached_property
    def token(self) -> ApiToken:
        """The token in the URL."""
        rows = self.tokens.select_related("user", "created_by")
        return get_object_or_404(rows, pk=self.kwargs["pk"])

    def context(self) -> dict[str, Any]:
        """Show the token, reloaded in case a failed action modified the instance."""
        token = self.token
        token.refresh_from_db()
        initiator, now = Cause(token.user, token), timezone.now()
        work, log = going_of(initiator, self.caller), self._did()
        is_unrevoked = token.revoked_at is None
        return {
            "token_row": token,
            "is_usable": is_unrevoked and token.expires_at > now and token.user.is_active,
            "going": work,
            "log": log,
            "entries": self._entries(log),
            "may_read_log": self._may_read_log,
            "may_revoke": self.may_revoke and (is_unrevoked or bool(work.waiting)),
            "form": work.form,
            **neighbours(self.request, log),
        }

    @cached_property
    def _may_read_log(self) -> bool:
        return reach_of(self.caller).includes(self.token.audit_project)

    def _did(self) -> LogPage:
        """Return the token's audit events. For another account's token, only readable ones."""
        filters = {"token": self.token.pk}
        is_own = self.token.user_id == self.caller.pk
        events = Event.objects.all() if is_own else reach_of(self.caller).events
        events = events.filter(facts__source__token=self.token.pk)
        events = events.defer("entry", "leaf_hash", "body")
        page = page_of([events], **asked_for(self.request))
        if page.events:
            project = self.token.audit_project
            record_reading(Way.PAGES, by=self.caller, wanted=filters, project=project)
        return page

    def _entries(self, log: LogPage) -> list[Entry]:
        return [
            entry_of(event, number=event.pk, may_read_log=self._may_read_log)
            for event in log.events
        ]


class MachineTokenPage(TokenPage, ServiceAccountPage):
    """``/service-accounts/<username>/tokens/<pk>/``."""

    template_name = TokenPage.template_name

    @property
    def tokens(self) -> "QuerySet[ApiToken]":
        return ApiToken.objects.filter(user=self.account.user_id)

    @property
    def may_revoke(self) -> bool:
        """Whether the user manages the service account."""
        return allowed(self.caller, Permission.MANAGE_SERVICE_ACCOUNTS, self.account.project)

    def back(self) -> str:
        return reverse("catalog:token", args=[self.kwargs["username"], self.kwargs["pk"]])

    def context(self) -> dict[str, Any]:
        account_url = ServiceAccountPage.back(self)
        crumbs = [
            ("Service accounts", reverse("catalog:service-accounts")),
            (self.kwargs["username"], account_url),
        ]
        return TokenPage.context(self) | {
            "crumbs": crumbs,
            "revoke_url": reverse("catalog:revoke-token", args=self._names()),
        }

    def _names(self) -> list[Any]:
        return [self.kwargs["username"], self.kwargs["pk"]]


class MyTokenPage(TokenPage):
    """``/account/tokens/<pk>/``."""

    @property
    def tokens(self) -> "QuerySet[ApiToken]":
        return ApiToken.objects.filter(user=self.caller)

    def back(self) -> str:
        return reverse("catalog:my-token", args=[self.kwargs["pk"]])

    def context(self) -> dict[str, Any]:
        return super().context() | {
            "crumbs": [("API tokens", reverse("catalog:my-tokens"))],
            "revoke_url": reverse("catalog:revoke-my-token", args=[self.kwargs["pk"]]),
        }


class Revoke(PageAction):
    """Revokes the token shown on a token page."""

    form_class = EndForm
    token: ApiToken

    def act(self, fields: dict[str, Any]) -> str:
        revoke_token(self.token, **fields, by=self.caller)
        return f"Revoked the token {self.token.prefix}…."


class RevokeToken(Revoke, MachineTokenPage):
    """``/service-accounts/<username>/tokens/<pk>/revoke/``."""


class RevokeMyToken(Revoke, MyTokenPage):
    """``/account/tokens/<pk>/revoke/``."""


class CloseAccount(FormPage):
    """Base page for deactivating an account and deciding about its pending work."""

    template_name = "catalog/close_account.html"
    form_class = EndForm

    @property
    def closing(self) -> User:
        """The account to deactivate."""
        raise NotImplementedError

    @cached_property
    def going(self) -> Going:
        """The account's unfinished work."""
        return going_of(Cause(self.closing), self.caller)

    def form(self, data: Any = None) -> forms.Form:
        """Return the pending work form."""
        return self.going.form if data is None else EndForm(data)


class DeactivateServiceAccount(CloseAccount, ServiceAccountPage):
    """``/service-accounts/<username>/deactivate/``."""

    template_name = CloseAccount.template_name

    @property
    def closing(self) -> User:
        return self.account.user

    def context(self) -> dict[str, Any]:
        """Check the permission and show the account's unfinished work."""
        require(Permission.MANAGE_SERVICE_ACCOUNTS, self.caller, self.account.project)
        name, url = self.account.user.username, self.back()
        return {
            "crumbs": [("Service accounts", reverse("catalog:service-accounts")), (name, url)],
            "title": f"Deactivate {name}",
            "lead": (
                "This permanently revokes the account's tokens and disables its roles. The "
                "username cannot be reused."
            ),
            "going": self.going,
            "cancel_url": url,
        }

    def act(self, fields: dict[str, Any]) -> str:
        deactivate_service_account(self.account, **fields, by=self.caller)
        return f"Deactivated {self.account.user.username} and revoked its tokens."


class DeactivatePerson(CloseAccount, PersonPage):
    """``/people/<username>/deactivate/``."""

    template_name = CloseAccount.template_name

    @property
    def closing(self) -> User:
        return self.person

    def context(self) -> dict[str, Any]:
        """Check the permission and show the account's unfinished work."""
        require_portal(PortalPermission.MANAGE_PEOPLE, self.caller)
        name, url = self.person.display_name, self.back()
        return {
            "crumbs": [*people_crumbs(), (name, url)],
            "title": f"Deactivate {name}",
            "lead": (
                "This permanently revokes the user's tokens, disables their roles and "
                "invalidates their unused approvals. Past decisions stay on record."
            ),
            "going": self.going,
            "cancel_url": url,
        }

    def act(self, fields: dict[str, Any]) -> str:
        deactivate_person(self.person, **fields, by=self.caller)
        return f"Deactivated {self.person.display_name} and revoked their tokens."
