"""Pages for the project list and for project and environment settings."""

from http import HTTPStatus
from typing import Any

import orjson
from django.contrib import messages
from django.db.models import Prefetch, QuerySet
from django.http import Http404, HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.access.project_permissions import (
    ProjectPermissions,
    build_permissions_annotation,
    get_project_permissions,
    parse_permissions,
)
from catalog.access.visible_project import find_project_with_permissions
from catalog.actions.create_environment import create_environment
from catalog.actions.create_project import create_project
from catalog.actions.update_environment import update_environment
from catalog.actions.update_project import update_project
from catalog.artifacts.recent_paths import describe_unmatched_source_paths
from catalog.forms.projects import (
    ArchiveReasonForm,
    EnvironmentForm,
    NewEnvironmentForm,
    NewProjectForm,
    ProjectSettingsForm,
    ProtectionForm,
    RenameForm,
)
from catalog.models import Environment, Project
from catalog.permissions import (
    GlobalPermission,
    Permission,
    has_global_permission,
    require_global_permission,
    require_permission,
)
from catalog.views.last_reviewer import LastReviewerWarningMixin
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.pagination import paginate
from common.forms.outdated import reject_if_outdated

Breadcrumbs = list[tuple[str, str]]

_TABS = (
    ("Overview", "portal:project"),
    ("Change requests", "releases:change-requests"),
    ("Releases", "releases:releases"),
    ("Artifacts", "releases:artifacts"),
    ("Models", "models_registry:models"),
)


class ProjectsPage(Page):
    """``/projects/``."""

    template_name = "catalog/projects.html"

    def get_context(self) -> dict[str, Any]:
        """List the projects that the user can see."""
        archived = bool(self.request.GET.get("archived"))
        projects = Project.objects.visible_to(self.caller).filter(archived_at__isnull=not archived)
        page = paginate(
            projects.prefetch_related(_prefetch_environments()), self.request, key="slug"
        )
        return {
            "shown": page,
            "archived": archived,
            "may_create": has_global_permission(self.caller, GlobalPermission.ADD_PROJECT),
        }


class NewProjectPage(FormPage):
    """``/new-project/``."""

    template_name = "catalog/project_new.html"
    form_class = NewProjectForm

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_global_permission(GlobalPermission.ADD_PROJECT, self.caller)
        return {
            "crumbs": [("Projects", reverse("catalog:projects"))],
            "title": "New project",
            "can_copy": Project.objects.visible_to(self.caller).filter(archived_at=None).exists(),
            "lead": (
                "A project groups the software and models that a team ships. You become its "
                "administrator."
            ),
            "submit_label": "Create project",
            "cancel_url": reverse("catalog:projects"),
        }

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Create the project and open its setup page."""
        project = create_project(**fields, by=self.caller)
        return redirect("portal:set-up", project.slug)


class ProjectPage(Page):
    """Base class for pages about one project."""

    tab = ""

    _loaded_permissions: ProjectPermissions | None = None

    @cached_property
    def project(self) -> Project:
        """The project in the URL; 404 if the user cannot see it."""
        result = find_project_with_permissions(self.kwargs["slug"], caller=self.caller)
        if result is None:
            raise Http404("This project does not exist.")
        project, self._loaded_permissions = result
        return project

    @cached_property
    def permissions(self) -> ProjectPermissions:
        project = self.project
        return self._loaded_permissions or get_project_permissions(project, self.caller)

    @property
    def crumbs(self) -> Breadcrumbs:
        """The breadcrumbs, excluding the current page."""
        return [("Projects", reverse("catalog:projects")), self.project_crumb]

    @property
    def project_crumb(self) -> tuple[str, str]:
        """The breadcrumb for the project's overview."""
        return self.project.name, reverse("portal:project", args=[self.project.slug])

    def get_context(self) -> dict[str, Any]:
        return {
            "project": self.project,
            "permissions": self.permissions,
            "crumbs": self.crumbs,
            "tabs": self._build_tabs() if self.tab else [],
        }

    def _build_tabs(self) -> list[dict[str, Any]]:
        """Return the project's sections. Settings opens the first page that the user can see."""
        may_manage = self.permissions.has(Permission.MANAGE_PROJECT)
        settings = "catalog:project-settings" if may_manage else "catalog:project-members"
        return [self._build_tab(*tab) for tab in (*_TABS, ("Settings", settings))]

    def _build_tab(self, label: str, route: str) -> dict[str, Any]:
        url = reverse(route, args=[self.project.slug])
        return {"label": label, "url": url, "is_current": route == self.tab, "count": None}

    def require_permission(self, permission: Permission) -> None:
        """Raise ``NotPermitted`` unless the user has the permission on the project."""
        if not self.permissions.has(permission):
            require_permission(permission, self.caller, self.project)


class ProjectSettingsPage(FormPage, ProjectPage):
    """``/projects/<slug>/settings/``."""

    template_name = "catalog/project_settings.html"
    form_class = ProjectSettingsForm

    def get_form(self, data: Any = None) -> ProjectSettingsForm:
        names = ProjectSettingsForm.base_fields
        return reject_if_outdated(
            ProjectSettingsForm(data, initial={name: getattr(self.project, name) for name in names})
        )

    def get_context(self) -> dict[str, Any]:
        self.require_permission(Permission.MANAGE_PROJECT)
        return {
            **super().get_context(),
            "title": "General",
            "lead": "Changes are recorded in the audit log.",
            "submit_label": "Save changes",
            "cancel_url": reverse("portal:project", args=[self.project.slug]),
            "closing_form": ArchiveReasonForm(),
            "path_warnings": describe_unmatched_source_paths(self.project),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        project = update_project(self.project, **fields, by=self.caller)
        for warning in describe_unmatched_source_paths(project):
            messages.warning(self.request, warning)
        return "Project settings saved."

    def get_success_url(self) -> str:
        return reverse("portal:project", args=[self.project.slug])


class NewEnvironmentPage(LastReviewerWarningMixin, FormPage, ProjectPage):
    """``/projects/<slug>/new-environment/``."""

    template_name = "catalog/project_form.html"
    form_class = NewEnvironmentForm

    def get_context(self) -> dict[str, Any]:
        self.require_permission(Permission.MANAGE_PROJECT)
        return {
            **super().get_context(),
            "title": "New environment",
            "lead": "After creating the environment, configure its deployment target and activate a policy.",
            "submit_label": "Create environment",
            "cancel_url": reverse("portal:project", args=[self.project.slug]),
        }

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        environment = create_environment(self.project, **fields, by=self.caller)
        return redirect("deployments:environment", self.project.slug, environment.name)


class BaseEnvironmentPage(ProjectPage):
    """Base class for pages about one environment."""

    @cached_property
    def environment(self) -> Environment:
        """The environment in the URL; 404 if the user cannot see it."""
        visible = (
            self.get_environment_queryset()
            .select_related("project")
            .annotate(permissions=build_permissions_annotation(self.caller))
        )
        environment = get_object_or_404(
            visible, project__slug=self.kwargs["slug"], name__now_or_formerly=self.kwargs["name"]
        )
        granted = environment.permissions  # type: ignore[attr-defined]  # annotated
        self._loaded_permissions = parse_permissions(orjson.loads(granted), self.caller)
        return environment

    def get_environment_queryset(self) -> QuerySet[Environment]:
        """Return the visible environments. Subclasses add the related objects they need."""
        return Environment.objects.visible_to(self.caller)

    @cached_property
    def project(self) -> Project:
        return self.environment.project

    @property
    def crumbs(self) -> Breadcrumbs:
        return [*super().crumbs, (self.environment.name, self.environment_url)]

    @property
    def environment_url(self) -> str:
        return reverse("deployments:environment", args=[self.project.slug, self.environment.name])

    def get_context(self) -> dict[str, Any]:
        return {**super().get_context(), "environment": self.environment}


class EnvironmentSettingsPage(FormPage, BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/settings/``."""

    template_name = "catalog/environment_settings.html"
    form_class = EnvironmentForm

    def get_form(self, data: Any = None) -> EnvironmentForm:
        names = EnvironmentForm.base_fields
        initial = {name: getattr(self.environment, name) for name in names}
        return reject_if_outdated(EnvironmentForm(data, initial=initial))

    def get_context(self) -> dict[str, Any]:
        self.require_permission(Permission.MANAGE_PROJECT)
        return {
            **super().get_context(),
            "title": "General",
            "lead": "Changes are recorded in the audit log.",
            "submit_label": "Save changes",
            "cancel_url": self.environment_url,
            "closing_form": ArchiveReasonForm(),
            "rename_form": RenameForm(auto_id="id_rename_%s"),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        update_environment(self.environment, **fields, by=self.caller)
        return "Environment settings saved."

    def get_success_url(self) -> str:
        return self.environment_url


class SetEnvironmentProtection(LastReviewerWarningMixin, PageAction, BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/protection/``."""

    form_class = ProtectionForm

    def perform_action(self, fields: dict[str, Any]) -> str:
        """Turn protection on, or propose to turn it off."""
        environment = update_environment(self.environment, **fields, by=self.caller)
        return f"{environment} is {'protected' if environment.protected else 'not protected'}."

    def render_page(self, status: int = HTTPStatus.OK, **overrides: Any) -> HttpResponse:
        """Show an error on the settings page."""
        settings_page = EnvironmentSettingsPage()
        settings_page.setup(self.request, **self.kwargs)
        return settings_page.render_page(status, form=settings_page.get_form())

    def get_success_url(self) -> str:
        """Return the environment's page."""
        return self.environment_url


def _prefetch_environments() -> "Prefetch[str, QuerySet[Environment]]":
    return Prefetch("environments", Environment.objects.in_use().order_by("position"))
