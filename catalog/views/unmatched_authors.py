"""The page that lists a project's unmatched authors, and its actions."""

from typing import Any

from django.contrib import messages
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property
from django.utils.text import slugify

from catalog.actions.add_identity import add_identity
from catalog.actions.create_service_account import create_service_account
from catalog.actions.identity_claims import (
    claim_identity,
    confirm_identity_claim,
    reject_identity_claim,
)
from catalog.artifacts.author_accounts import get_identity_keys
from catalog.artifacts.unmatched_authors import (
    MAX_AUTHOR_LISTS,
    PROVIDER_AUTHORS,
    find_unmatched_authors,
    get_claims,
)
from catalog.db.validation import check_text
from catalog.errors import DomainError, InvalidInput, NotPermitted
from catalog.models import IdentityClaim, User, UserKind
from catalog.permissions import GlobalPermission, has_global_permission, require_global_permission
from catalog.protection.errors import ApprovalRequired
from catalog.protection.proposal_context import review_together
from catalog.views.page import PageAction
from catalog.views.projects import ProjectPage


class UnmatchedAuthorsPage(ProjectPage):
    """``/projects/<slug>/unmatched-authors/``."""

    template_name = "catalog/unmatched_authors.html"

    def get_success_url(self) -> str:
        return reverse("catalog:unmatched-authors", args=[self.project.slug])

    def get_context(self) -> dict[str, Any]:
        authors = find_unmatched_authors(self.project, with_optional=True)
        return {
            "project": self.project,
            "crumbs": self.crumbs,
            "authors": [row for row in authors if not row.is_optional],
            "optional": [row for row in authors if row.is_optional],
            "claims": [
                claim for row in authors for claim in row.claims if claim.user_id != self.caller.pk
            ],
            "may_link": has_global_permission(self.caller, GlobalPermission.MANAGE_USERS),
        }


class AuthorAction(PageAction, UnmatchedAuthorsPage):
    """An action on one row. Rows have no form of their own, so errors appear as a banner."""

    @property
    def identity(self) -> dict[str, str]:
        return {name: self.request.POST.get(name, "") for name in ("kind", "value")}

    @cached_property
    def claim(self) -> IdentityClaim:
        return get_object_or_404(get_claims(self.project), pk=self.kwargs["pk"])


class ClaimAuthor(AuthorAction):
    """``…/unmatched-authors/claims/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        claim = claim_identity(self.project, **self.identity, by=self.caller)
        return f"You now count as {claim.value}. Ask a colleague to verify it on this page."


class LinkAuthor(AuthorAction):
    """``…/unmatched-authors/link/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        _ = self.project  # Check visibility first.
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        username = check_text("username", self.request.POST.get("username", ""), max_length=150)
        if "bot" in self.request.POST:
            return self._link_bot(username.strip())
        account = User.objects.filter(username__iexact=username.strip()).first()
        if account is None:
            raise InvalidInput.for_field(
                "username", "No user or service account has this username."
            )
        identity = add_identity(account, **self.identity, by=self.caller)
        return f"Linked {identity.value} to {account.display_name}."

    def _link_bot(self, username: str) -> str:
        """Link the author's address and login to a service account, which is created if needed."""
        key = self.identity["kind"], self.identity["value"]
        unmatched = {(row.kind, row.value) for row in find_unmatched_authors(self.project)}
        if key not in unmatched:
            raise InvalidInput("This author is not in the list. Reload the page.")
        pulls = PROVIDER_AUTHORS.load()(self.project, key[1], MAX_AUTHOR_LISTS)
        pairs = (get_identity_keys(author) for pull in pulls for author in pull.authors)
        keys = sorted({key}.union(*(row for row in pairs if key in row)) & unmatched)
        username = (
            username
            or slugify(keys[-1][1].partition("@")[0].replace("[", "-").replace("_", "-"))[:63]
        )
        account = User.objects.filter(username__iexact=username, kind=UserKind.SERVICE).first()
        account = (
            account
            or create_service_account(
                self.project, username=username, description="Bot", by=self.caller
            ).user
        )
        proposal = None
        with review_together():
            for kind, value in keys:
                try:
                    add_identity(account, kind=kind, value=value, by=self.caller)
                except ApprovalRequired as required:
                    proposal = required
        if proposal:
            raise proposal
        return f"Linked {', '.join(value for _, value in keys)} to the service account {account.username}."


class ConfirmClaim(AuthorAction):
    """``…/unmatched-authors/claims/<id>/confirm/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        identity = confirm_identity_claim(self.claim, by=self.caller)
        return f"Linked {identity.value} to {identity.user.display_name}."


class ConfirmClaims(AuthorAction):
    """``…/unmatched-authors/claims/confirm/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        """Confirm only the claims that the page showed, and report each one that fails."""
        shown, linked = self.request.POST.getlist("claims"), []
        claims = get_claims(self.project).exclude(user=self.caller)
        for claim in (row for row in claims if str(row.pk) in shown):
            try:
                linked.append(confirm_identity_claim(claim, by=self.caller).value)
            except DomainError as error:
                messages.error(self.request, f"{claim.value}: {error.message}")
        if not linked:
            raise NotPermitted("There are no match requests that you can verify.")
        return f"Verified {', '.join(linked)}."


class RejectClaim(AuthorAction):
    """``…/unmatched-authors/claims/<id>/reject/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        reject_identity_claim(self.claim, by=self.caller)
        return "Match request rejected."
