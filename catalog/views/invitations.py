"""Pages that create, list, reissue and revoke invitations."""

from collections.abc import Sequence
from http import HTTPStatus
from typing import Any

from django import forms
from django.conf import settings
from django.contrib import messages
from django.http import HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse

from catalog.accounts.people_plan import plan_people
from catalog.actions.add_people import add_people
from catalog.actions.invitations import InvitationLink, create_invitation, revoke_invitation
from catalog.forms.people_list import PeopleField, PeopleList
from catalog.models import Invitation, Project, Role, User
from catalog.models.invitation import InvitationQuerySet
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.protection.access import role_needs_review
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.pagination import paginate
from catalog.views.preview import Preview, PreviewMixin
from common.mail.mailbox import goes_to_mailbox


class InvitationForm(forms.Form):
    """Invites several people with the same role."""

    emails = PeopleField(
        label="Email addresses",
        help_text="Type them, or paste them from a spreadsheet, an email or a chat.",
    )

    def __init__(self, user: User, data: Any = None, *, project: str = "") -> None:
        super().__init__(data)
        self.fields["emails"].help_text = f"{self.fields['emails'].help_text} {_get_mail_warning()}"
        projects = Project.objects.visible_to(user).filter(archived_at=None)
        slugs = list(projects.values_list("slug", flat=True)[:2])
        self.fields["project"] = forms.ModelChoiceField(
            projects,
            to_field_name="slug",
            required=False,
            empty_label="No project",
            initial=project or (slugs[0] if len(slugs) == 1 else None),
        )
        self.fields["role"] = forms.ModelChoiceField(
            Role.objects.exclude(slug="ci"),
            to_field_name="slug",
            initial="developer",
            help_text="Applies in the chosen project.",
        )


def build_people_preview(
    project: Project | None,
    people: Sequence[tuple[User | str, Role | None]],
    lists: Sequence[PeopleList],
    *,
    submit_label: str,
    by: User,
) -> Preview:
    """Describe what ``add_people`` will do with the people who were read from the lists."""
    labels = {person: label for row in lists for person, label in row.labels.items() if label}
    roles = {role for _, role in people if role}
    reviewed = {role for role in roles if project and role_needs_review(project, role)}
    note = ". A reviewer must approve the role"
    titles: dict[tuple[User | str, str], list[str]] = {}
    for person, role, outcome in plan_people(project, people, by=by):
        result = outcome.capitalize() + (note if outcome.writes and role in reviewed else "")
        titles.setdefault((person, result), []).append(role.title if role else "None")
    return Preview(
        title=f"Add people to {project.name}" if project else "Invite people",
        submit_label=submit_label,
        columns=["Person", "Listed as", "Role", "Result"],
        rows=[
            (
                person if isinstance(person, str) else f"{person.display_name} ({person.username})",
                labels.get(person, ""),
                ", ".join(names),
                result,
            )
            for (person, result), names in titles.items()
        ],
        ignored=[text for row in lists for text in row.ignored],
        details=project.slug if project else "",
    )


def build_links_context(links: list[InvitationLink]) -> dict[str, Any]:
    """Return the context of ``catalog/users/invitation_links.html``."""
    roles = dict.fromkeys((link.invitation.project, link.invitation.role) for link in links)
    return {
        "invitation_links": links,
        "mail_warning": _get_mail_warning(),
        "reviewed_roles": [
            role for project, role in roles if project and role and role_needs_review(project, role)
        ],
    }


def _get_mail_warning() -> str:
    if goes_to_mailbox():
        return "This installation sends no email, so give each person their link."
    host = settings.MAIL_SERVER["host"]
    if (host, settings.DEFAULT_FROM_EMAIL) == ("localhost", "gatehouse@localhost"):
        return "Email is not configured (EMAIL_HOST), so give each person their link."
    return ""


class BaseInvitationsPage(Page):
    """The open invitations, and the form for new ones."""

    template_name = "catalog/users/invitations.html"

    def get_invitations(self) -> InvitationQuerySet:
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        return Invitation.objects.visible_to(self.caller)

    def get_context(self) -> dict[str, Any]:
        return {
            "invitations": paginate(self.get_invitations(), self.request, descending=True),
            "form": InvitationForm(self.caller),
        }

    def get_success_url(self) -> str:
        return reverse("catalog:invitations")

    def render_links(self, links: list[InvitationLink]) -> HttpResponse:
        """Show the links once, without caching."""
        response = self.render_page(HTTPStatus.CREATED, **build_links_context(links))
        response["Cache-Control"] = "no-store"
        return response


class InvitationsPage(PreviewMixin, FormPage, BaseInvitationsPage):
    """``/people/-/invitations/``."""

    def get_form(self, data: Any = None) -> forms.Form:
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        return InvitationForm(self.caller, data, project=self.request.GET.get("project", ""))

    def get_people(self, fields: dict[str, Any]) -> list[tuple[User | str, Role | None]]:
        role = fields["role"] if fields["project"] else None
        return [(person, role) for person in fields["emails"].labels]

    def build_preview(self, fields: dict[str, Any]) -> Preview:
        return build_people_preview(
            fields["project"],
            self.get_people(fields),
            [fields["emails"]],
            submit_label="Send invitations",
            by=self.caller,
        )

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        added = add_people(fields["project"], self.get_people(fields), by=self.caller)
        if added.messages:
            messages.info(self.request, " ".join(added.messages))
        return self.render_links(added.links)


class ReissueInvitation(PageAction, BaseInvitationsPage):
    """``/people/-/invitations/<pk>/reissue/``."""

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        old = get_object_or_404(self.get_invitations(), pk=self.kwargs["pk"])
        link = create_invitation(
            email=old.email, project=old.project, role=old.role, by=self.caller
        )
        return self.render_links([link])


class RevokeInvitation(PageAction, BaseInvitationsPage):
    """``/people/-/invitations/<pk>/revoke/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        invitation = get_object_or_404(self.get_invitations(), pk=self.kwargs["pk"])
        revoke_invitation(invitation, by=self.caller)
        others = self.get_invitations().unexpired().filter(email=invitation.email)
        note = " Their other invitations still work." if others.exists() else ""
        return f"Revoked the invitation of {invitation.email}.{note}"
