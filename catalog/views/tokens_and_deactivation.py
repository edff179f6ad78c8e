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

from audit.actions.record_log_access import AccessChannel, record_log_access
from audit.models import Event
from audit.reading.pagination import LogPage, get_event_page, get_page_urls, parse_event_cursor
from catalog.access.audit_log_readers import get_audit_scope
from catalog.accounts.in_progress import (
    UnfinishedWorkItem,
    WorkInitiator,
    filter_visible_work,
    find_unfinished_work,
)
from catalog.actions.deactivate_service_account import deactivate_service_account
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.promote_user import WAIT_AFTER_DEACTIVATION
from catalog.actions.revoke_token import revoke_token
from catalog.display.timeline import TimelineEntry, build_timeline_entry
from catalog.forms.members import NewTokenForm
from catalog.forms.pending_work import KEEP_PENDING_WORK, PendingWorkForm
from catalog.models import ApiToken, User
from catalog.permissions import (
    GlobalPermission,
    Permission,
    has_permission,
    require_global_permission,
    require_permission,
)
from catalog.views.last_reviewer import LastReviewerWarningMixin
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.service_accounts import ServiceAccountPage
from catalog.views.users import UserPage, build_user_breadcrumbs

_SUCCESSOR_ADVICE = (
    " If only one superuser would remain, add a successor first: for the next "
    f"{WAIT_AFTER_DEACTIVATION.days} days, that takes a command on the server."
)


@dataclass(frozen=True)
class UnfinishedWorkSummary:
    """Unfinished work, grouped for display."""

    waiting: Sequence[UnfinishedWorkItem]
    begun: Sequence[UnfinishedWorkItem]
    hidden: int
    """The number of items in projects that the user cannot see."""

    @property
    def form(self) -> forms.Form:
        """The form that decides about pending work, or an empty form if there is none."""
        return PendingWorkForm() if self.waiting or self.hidden else forms.Form()


def summarize_unfinished_work(initiator: WorkInitiator, viewer: User) -> UnfinishedWorkSummary:
    """Return the initiator's unfinished work as the viewer can see it."""
    items = find_unfinished_work(initiator)
    visible = filter_visible_work(viewer, items)
    return UnfinishedWorkSummary(
        waiting=[item for item in visible if not item.has_begun],
        begun=[item for item in visible if item.has_begun],
        hidden=len(items) - len(visible),
    )


class TokenPage(Page):
    """Base page for a token's details, unfinished work and activity."""

    template_name = "catalog/token.html"
    form_class = PendingWorkForm

    @property
    def tokens(self) -> QuerySet[ApiToken]:
        """The tokens that this page can show."""
        raise NotImplementedError

    @property
    def can_revoke(self) -> bool:
        return True

    @cached_property
    def token(self) -> ApiToken:
        rows = self.tokens.select_related("user", "created_by")
        return get_object_or_404(rows, pk=self.kwargs["pk"])

    def get_context(self) -> dict[str, Any]:
        """Show the token, reloaded in case a failed action modified the instance."""
        token = self.token
        token.refresh_from_db()
        initiator, now = WorkInitiator(token.user, token), timezone.now()
        work, log = summarize_unfinished_work(initiator, self.caller), self._get_activity()
        is_unrevoked = token.revoked_at is None
        return {
            "token_row": token,
            "is_usable": is_unrevoked and token.expires_at > now and token.user.is_active,
            "going": work,
            "log": log,
            "entries": self._build_entries(log),
            "may_read_log": self._can_read_log,
            "may_revoke": self.can_revoke and (is_unrevoked or bool(work.waiting)),
            "form": work.form,
            **get_page_urls(self.request, log),
        }

    @cached_property
    def _can_read_log(self) -> bool:
        return get_audit_scope(self.caller).includes(self.token.audit_project)

    def _get_activity(self) -> LogPage:
        """Return the token's audit events. For another account's token, only readable ones."""
        filters = {"token": self.token.pk}
        is_own = self.token.user_id == self.caller.pk
        events = Event.objects.all() if is_own else get_audit_scope(self.caller).events
        events = events.filter(facts__source__token=self.token.pk)
        events = events.defer("entry", "leaf_hash", "body")
        page = get_event_page([events], **parse_event_cursor(self.request))
        if page.events:
            project = self.token.audit_project
            record_log_access(AccessChannel.PAGES, by=self.caller, wanted=filters, project=project)
        return page

    def _build_entries(self, log: LogPage) -> list[TimelineEntry]:
        return [
            build_timeline_entry(event, number=event.pk, can_read_log=self._can_read_log)
            for event in log.events
        ]


class ServiceAccountTokenPage(TokenPage, ServiceAccountPage):
    """``/service-accounts/<username>/tokens/<pk>/``."""

    template_name = TokenPage.template_name

    @property
    def tokens(self) -> QuerySet[ApiToken]:
        return ApiToken.objects.filter(user=self.account.user_id)

    @property
    def can_revoke(self) -> bool:
        """Whether the user manages the service account."""
        return has_permission(self.caller, Permission.MANAGE_SERVICE_ACCOUNTS, self.account.project)

    def get_success_url(self) -> str:
        return reverse("catalog:token", args=[self.kwargs["username"], self.kwargs["pk"]])

    def get_context(self) -> dict[str, Any]:
        account_url = ServiceAccountPage.get_success_url(self)
        crumbs = [
            ("Service accounts", reverse("catalog:service-accounts")),
            (self.kwargs["username"], account_url),
        ]
        context: dict[str, Any] = TokenPage.get_context(self) | {
            "crumbs": crumbs,
            "revoke_url": reverse("catalog:revoke-token", args=self._get_url_args()),
            **self._get_replacement_context(),
        }
        if "replacement" in context:
            context["form"].initial = KEEP_PENDING_WORK
        return context

    def _get_replacement_context(self) -> dict[str, Any]:
        """Offer a token with the same name and scopes. Once it exists, revoking keeps the pending work."""
        token = self.token
        has_expired = not token.revoked_at and token.expires_at <= timezone.now()
        if not (
            self.can_revoke
            and (token.is_expiring or (has_expired and token.created_by != token.user))
        ):
            return {}
        later = ApiToken.objects.usable().filter(
            user=token.user, name=token.name, expires_at__gt=token.expires_at
        )
        if replacement := later.first():
            return {"replacement": replacement}
        initial = {"name": token.name, "scopes": token.scopes}
        return {"replace_form": NewTokenForm(token.user, initial=initial)}

    def _get_url_args(self) -> list[Any]:
        return [self.kwargs["username"], self.kwargs["pk"]]


class MyTokenPage(TokenPage):
    """``/account/tokens/<pk>/``."""

    @property
    def tokens(self) -> QuerySet[ApiToken]:
        return ApiToken.objects.filter(user=self.caller)

    def get_success_url(self) -> str:
        return reverse("catalog:my-token", args=[self.kwargs["pk"]])

    def get_context(self) -> dict[str, Any]:
        return super().get_context() | {
            "crumbs": [("API tokens", reverse("catalog:my-tokens"))],
            "revoke_url": reverse("catalog:revoke-my-token", args=[self.kwargs["pk"]]),
        }


class BaseRevokeToken(PageAction):
    """Revokes the token shown on a token page."""

    form_class = PendingWorkForm
    token: ApiToken

    def perform_action(self, fields: dict[str, Any]) -> str:
        revoke_token(self.token, **fields, by=self.caller)
        return f"Revoked the token {self.token.prefix}…."


class RevokeToken(BaseRevokeToken, ServiceAccountTokenPage):
    """``/service-accounts/<username>/tokens/<pk>/revoke/``."""


class RevokeMyToken(BaseRevokeToken, MyTokenPage):
    """``/account/tokens/<pk>/revoke/``."""


class BaseDeactivatePage(FormPage):
    """Base page for deactivating an account and deciding about its pending work."""

    template_name = "catalog/deactivate_account.html"
    form_class = PendingWorkForm

    @property
    def target_account(self) -> User:
        raise NotImplementedError

    @cached_property
    def unfinished_work(self) -> UnfinishedWorkSummary:
        return summarize_unfinished_work(WorkInitiator(self.target_account), self.caller)

    def get_form(self, data: Any = None) -> forms.Form:
        """Return the pending work form."""
        return self.unfinished_work.form if data is None else PendingWorkForm(data)


class DeactivateServiceAccount(BaseDeactivatePage, ServiceAccountPage):
    """``/service-accounts/<username>/deactivate/``."""

    template_name = BaseDeactivatePage.template_name

    @property
    def target_account(self) -> User:
        return self.account.user

    def get_context(self) -> dict[str, Any]:
        """Check the permission and show the account's unfinished work."""
        require_permission(Permission.MANAGE_SERVICE_ACCOUNTS, self.caller, self.account.project)
        name, url = self.account.user.username, self.get_success_url()
        return {
            "crumbs": [("Service accounts", reverse("catalog:service-accounts")), (name, url)],
            "title": f"Deactivate {name}",
            "lead": (
                "This permanently revokes the account's tokens and disables its roles. The "
                "username cannot be reused."
            ),
            "going": self.unfinished_work,
            "cancel_url": url,
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        deactivate_service_account(self.account, **fields, by=self.caller)
        return f"Deactivated {self.account.user.username} and revoked its tokens."


class DeactivateUser(LastReviewerWarningMixin, BaseDeactivatePage, UserPage):
    """``/people/<username>/deactivate/``."""

    template_name = BaseDeactivatePage.template_name

    @property
    def target_account(self) -> User:
        return self.person

    def get_context(self) -> dict[str, Any]:
        """Check the permission and show the account's unfinished work."""
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        name, url = self.person.display_name, self.get_success_url()
        return {
            "crumbs": [*build_user_breadcrumbs(), (name, url)],
            "title": f"Deactivate {name}",
            "lead": (
                "This permanently revokes the user's tokens, disables their roles and "
                "invalidates their unused approvals. Past decisions stay on record."
                + (_SUCCESSOR_ADVICE if self.person.is_superuser else "")
            ),
            "going": self.unfinished_work,
            "cancel_url": url,
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        deactivate_user(self.person, **fields, by=self.caller)
        return f"Deactivated {self.person.display_name} and revoked their tokens."
