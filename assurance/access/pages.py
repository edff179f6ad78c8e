"""Pages for project access and access reviews."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from http import HTTPStatus
from typing import Any, Final

import orjson
from django import forms
from django.contrib import messages
from django.core.exceptions import PermissionDenied
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse
from django.utils.functional import cached_property

from assurance.access.actions.decide import AccessDecisionInput, record_access_decisions
from assurance.access.actions.open_review import open_access_review
from assurance.access.actions.sign import sign_access_review
from assurance.access.changes import get_access_changes
from assurance.access.conflicts import describe_conflict
from assurance.access.export import (
    build_access_csv,
    build_signed_review_csv,
    get_conflicts_by_grant,
)
from assurance.access.forms import OpenReviewForm, SignReviewForm
from assurance.access.grants import EDIT_POLICIES_PERMISSION, AccessGrant, EnvironmentRules
from assurance.access.models import AccessReview, AccessReviewState
from assurance.access.permissions import can_view_access, get_reviewable_projects
from assurance.access.project_access import (
    ProjectAccess,
    ReviewProgress,
    get_project_access,
    get_review_notes,
    get_review_progress,
)
from assurance.access.review_due import ProjectReviewStatus, ReviewStatus, get_review_statuses
from catalog.access.audit_log_readers import get_audit_scope
from catalog.models import Project, User
from catalog.permissions import Permission, has_permission
from catalog.views.csv_download import download_csv
from catalog.views.last_reviewer import LastReviewerWarningMixin
from catalog.views.page import Page, PageAction
from catalog.views.projects import Breadcrumbs, ProjectPage

REVIEW_BADGES: Final = {
    ReviewStatus.FIRST: ("Never reviewed", "neutral", "calendar-event"),
    ReviewStatus.CURRENT: ("Reviewed", "good", "circle-check"),
    ReviewStatus.OPEN: ("In review", "active", "list-check"),
    ReviewStatus.DUE: ("Due soon", "warn", "calendar-event"),
    ReviewStatus.OVERDUE: ("Overdue", "bad", "alert-octagon"),
}
MAX_REVIEWS: Final = 20
_ADMIN_PERMISSIONS: Final = (
    Permission.MANAGE_PROJECT.codename,
    Permission.MANAGE_MEMBERS.codename,
    Permission.MANAGE_SERVICE_ACCOUNTS.codename,
)
_PERMISSION_GROUPS: Final = (
    ("Request changes", (Permission.SUBMIT_CHANGE.codename,)),
    (
        "Retry or stop deployments",
        (Permission.DEPLOY.codename, Permission.HANDLE_INCIDENTS.codename),
    ),
    ("Activate policies", (Permission.ACTIVATE_POLICY.codename,)),
    ("Edit policies", (EDIT_POLICIES_PERMISSION,)),
    ("Administer", _ADMIN_PERMISSIONS),
)


class AccessReviewsPage(Page):
    """``/access-reviews/``: the review status of each project."""

    template_name = "assurance/access/reviews.html"

    def get_context(self) -> dict[str, Any]:
        projects = get_reviewable_projects(self.caller)
        if not projects:
            raise Http404
        return {"rows": [_build_status_row(item) for item in get_review_statuses(projects)]}


class AccessPage(ProjectPage):
    """``/projects/<slug>/access/``: permissions by environment, conflicts and past reviews."""

    template_name = "assurance/access/project.html"

    @cached_property
    def project(self) -> Project:
        """The project in the URL. Users who can read the whole audit log need no role in it."""
        slug = self.kwargs["slug"]
        project = Project.objects.visible_to(self.caller).filter(slug=slug).first()
        if project is None and get_audit_scope(self.caller).is_global:
            project = Project.objects.filter(slug=slug).first()
        if project is None:
            raise Http404
        return project

    @property
    def crumbs(self) -> Breadcrumbs:
        return [("Access reviews", reverse("audit:access-reviews"))]

    @cached_property
    def access(self) -> ProjectAccess:
        """The project's current access. Raises PermissionDenied if the user cannot view it."""
        if not can_view_access(self.caller, self.project):
            raise PermissionDenied(
                "To view access in this project, you need a role that can read its audit log or "
                "manage its members."
            )
        return get_project_access(self.project)

    def get_context(self) -> dict[str, Any]:
        access = self.access
        [review_status] = get_review_statuses([self.project])
        reviews = self.project.access_reviews.select_related("owner").defer("document")
        may_manage = self.permissions.has(Permission.MANAGE_MEMBERS)
        return {
            **super().get_context(),
            "is_inside": self.permissions.has(Permission.VIEW_PROJECT),
            "standing": _build_status_row(review_status),
            "places": [_build_environment_row(place, access.rights) for place in access.places],
            "rows": _build_grant_rows(access),
            "combinations": access.combinations,
            "changes": get_access_changes(self.project, review_status.last),
            "reviews": reviews[:MAX_REVIEWS],
            "form": OpenReviewForm(self.project) if may_manage and not review_status.open else None,
        }

    def get_success_url(self) -> str:
        return reverse("audit:access", args=[self.project.slug])


class OpenAccessReview(PageAction, AccessPage):
    """``/projects/<slug>/access/open/``."""

    def get_form(self, data: Any = None) -> forms.Form:
        return OpenReviewForm(self.project, data)

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        review = open_access_review(self.project, **fields, by=self.caller)
        messages.success(self.request, f"Started {review}.")
        return redirect("audit:access-review", pk=review.pk)


class ProjectAccessCsvExport(AccessPage):
    """``/projects/<slug>/access/export.<kind>``: download as CSV or JSON."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        name = f"access-{self.project.slug}"
        if kwargs["kind"] == "csv":
            return download_csv(name, build_access_csv(self.access))
        return _download_json(name, self.access.document)


class AccessReviewPage(Page):
    """``/access-reviews/<pk>/``: the grants, their decisions and the sign-off form."""

    template_name = "assurance/access/review.html"

    @cached_property
    def review(self) -> AccessReview:
        """The review in the URL. Raises Http404 if the user cannot view the project's access."""
        rows = AccessReview.objects.select_related("project", "owner", "opened_by")
        review = rows.filter(pk=min(self.kwargs["pk"], 2**63 - 1)).first()
        if review is None or not can_view_access(self.caller, review.project):
            raise Http404
        return review

    @cached_property
    def reviewed(self) -> ReviewProgress:
        """The open review combined with the project's current access."""
        return get_review_progress(self.review)

    @property
    def crumbs(self) -> Breadcrumbs:
        slug = self.review.project.slug
        return [
            ("Access reviews", reverse("audit:access-reviews")),
            (self.review.project.name, reverse("audit:access", args=[slug])),
        ]

    def get_context(self) -> dict[str, Any]:
        """Return the forms for an open review, or the signed document for a signed one."""
        common = {"review": self.review, "crumbs": self.crumbs}
        if self.review.state == AccessReviewState.SIGNED:
            return {**common, "signed": _build_signed_context(self.review)}
        progress = self.reviewed
        may_decide = self.caller.is_person and has_permission(
            self.caller, Permission.MANAGE_MEMBERS, self.review.project
        )
        [review_status] = get_review_statuses([self.review.project])
        return {
            **common,
            "standing": _build_status_row(review_status),
            "rows": _build_grant_rows(progress.access, progress, self.caller),
            "combinations": progress.access.combinations,
            "revoked": progress.revoked,
            "undecided": len(progress.undecided),
            "left": progress.to_revoke,
            "may_decide": may_decide,
            "is_owner": self.review.owner_id == self.caller.pk,
            "digest": progress.digest,
            "form": SignReviewForm(initial={"digest": progress.digest}),
            "changes": get_access_changes(self.review.project, review_status.last),
        }

    def get_success_url(self) -> str:
        return reverse("audit:access-review", args=[self.review.pk])


class RecordAccessDecisions(LastReviewerWarningMixin, PageAction, AccessReviewPage):
    """``/access-reviews/<pk>/decide/``."""

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse | str:
        """Save the decisions and apply the revocations."""
        errors = record_access_decisions(
            self.review, _parse_decisions(self.request), by=self.caller
        )
        for message in errors:
            messages.error(self.request, message)
        return redirect(self.get_success_url()) if errors else "Decisions saved."

    def render_page(self, status: int = HTTPStatus.OK, **instead: Any) -> HttpResponse:
        """Render the page with access reloaded, because a failed action may have changed it."""
        self.__dict__.pop("reviewed", None)
        return super().render_page(status, **instead)


class SignAccessReview(PageAction, AccessReviewPage):
    """``/access-reviews/<pk>/sign/``."""

    form_class = SignReviewForm

    def perform_action(self, fields: dict[str, Any]) -> str:
        review = sign_access_review(self.review, **fields, by=self.caller)
        return f"Signed {review}."


class AccessReviewCsvExport(AccessReviewPage):
    """``/access-reviews/<pk>/export.<kind>``: download as CSV or JSON."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        review, name = self.review, f"access-review-{self.review.pk}"
        is_signed = review.state == AccessReviewState.SIGNED
        if kwargs["kind"] == "csv":
            progress = None if is_signed else self.reviewed
            data = (
                build_access_csv(progress.access, progress)
                if progress
                else build_signed_review_csv(review)
            )
            return download_csv(name, data)
        document = review.document if is_signed else self.reviewed.document
        digest = review.digest if is_signed else self.reviewed.digest
        notes = get_review_notes(review)
        return _download_json(name, {"digest": digest, "document": document, "notes": notes})


def _parse_decisions(request: HttpRequest) -> Mapping[str, AccessDecisionInput]:
    """Return the submitted verdict and note for each grant."""
    decisions = {}
    for name, verdict in request.POST.items():
        prefix, _, key = name.partition(":")
        if prefix == "verdict" and verdict:
            note = request.POST.get(f"note:{key}", "")
            decisions[key] = AccessDecisionInput(str(verdict), str(note))
    return decisions


def _build_status_row(review_status: ProjectReviewStatus) -> dict[str, Any]:
    label, tone, icon = REVIEW_BADGES[review_status.standing]
    return {"standing": review_status, "label": label, "tone": tone, "icon": icon}


def _build_grant_rows(
    access: ProjectAccess, progress: ReviewProgress | None = None, caller: User | None = None
) -> list[dict[str, Any]]:
    conflicts = get_conflicts_by_grant(access)
    return [
        {
            "right": right,
            "odd": conflicts.get(right.key, []),
            "decision": progress.get_decision(right) if progress else None,
            "is_own": caller is not None and right.account.pk == caller.pk,
        }
        for right in access.rights
    ]


def _build_environment_row(
    place: EnvironmentRules, rights: Sequence[AccessGrant]
) -> dict[str, Any]:
    """Return the users of one environment by approval rule and by permission."""
    grants = [right for right in rights if place.environment.name in right.environments]
    rules = []
    for rule in place.rules:
        title = rule.title or rule.name
        names = _get_account_names(
            right for right in grants if (rule, place.environment.name) in right.approval_rules
        )
        rules.append({"title": f"Approvers of {title} ({rule.required} required)", "names": names})
    verbs = [
        {
            "title": title,
            "names": _get_account_names(
                right for right in grants if right.effective_verbs & set(codenames)
            ),
        }
        for title, codenames in _PERMISSION_GROUPS
    ]
    return {"environment": place.environment, "may": [*rules, *verbs]}


def _get_account_names(rights: Any) -> list[str]:
    return sorted({right.account.display_name for right in rights}, key=str.casefold)


def _build_signed_context(review: AccessReview) -> dict[str, Any]:
    """Return the signed document with the users' current names. Runs one query."""
    document: Mapping[str, Any] = review.document or {}
    grants = [*document["rights"], *document["revoked"]]
    pseudonyms = {item[name] for item in grants for name in ("account", "decided_by") if item[name]}
    pseudonyms |= {item["account"] for item in document["combinations"]}
    names: dict[str, str] = defaultdict(
        str,
        {
            item.pseudonym: item.display_name
            for item in User.objects.filter(pseudonym__in=pseudonyms)
        },
    )
    return {
        "rows": [
            {**item, "name": names[item["account"]], "by": names[item["decided_by"]]}
            for item in grants
        ],
        "combinations": [
            {
                **item,
                "who": names[item["account"]],
                "sentence": describe_conflict(item["name"], item["sentence"]),
            }
            for item in document["combinations"]
        ],
        "kept": len(document["rights"]),
        "revoked": len(document["revoked"]),
    }


def _download_json(name: str, document: Any) -> HttpResponse:
    data = orjson.dumps(document, option=orjson.OPT_INDENT_2 | orjson.OPT_SORT_KEYS) + b"\n"
    headers = {"Content-Disposition": f'attachment; filename="{name}.json"'}
    return HttpResponse(data, content_type="application/json", headers=headers)
