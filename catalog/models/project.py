"""Projects, environments and the permission grants on them."""

from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Any, ClassVar

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.core.validators import RegexValidator
from django.db import models
from django.db.models.expressions import RawSQL
from django.utils import timezone
from guardian.managers import UserObjectPermissionManager
from guardian.models import UserObjectPermissionBase

from catalog.models.visibility import build_visible_project_ids_sql, can_view_all_projects
from catalog.roles import get_granting_codenames
from common.db.compiled_query import compiled_query

if TYPE_CHECKING:
    from catalog.models.user import User

SLUG_VALIDATOR = RegexValidator(
    r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\Z",
    "Use 1 to 63 lowercase letters, digits and hyphens. Start and end with a letter or digit.",
)


class RiskTier(models.TextChoices):
    """The potential impact of a bad release."""

    LOW = "low", "Low"
    MEDIUM = "medium", "Medium"
    HIGH = "high", "High"
    CRITICAL = "critical", "Critical"


class ProjectQuerySet(models.QuerySet["Project"]):
    """Queries for projects."""

    def for_team(self, team_id: int) -> ProjectQuerySet:
        """Return the projects in which the team has a role."""
        return self.filter(memberships__team=team_id, memberships__ended_at=None).distinct()

    def visible_to(self, user: "User") -> ProjectQuerySet:
        """Return the projects that the user can see. Start every lookup with this method."""
        if can_view_all_projects(user):
            return self
        return self.filter(pk__in=get_visible_project_ids(user))


def get_visible_project_ids(user: "User") -> RawSQL:
    """Return a subquery for the IDs of the projects in which the user has a role.

    Ignores superuser status.
    """
    sql = build_visible_project_ids_sql(user_id="%s", now="%s")
    return RawSQL(sql, [user.pk, timezone.now()], models.BigIntegerField())  # noqa: S611 -- constants


def in_visible_project(user: "User", column: str = "project_id") -> models.Func:
    """Return the condition that ``column`` is a project in which the user has a role.

    The IDs are read into an array first. With a plain subquery, PostgreSQL estimates three projects
    where there are two hundred, and sorts the whole table to return one page.
    """
    return models.Func(
        models.F(column),
        get_visible_project_ids(user),
        template="%(expressions)s)",
        arg_joiner=" = ANY (ARRAY",
        output_field=models.BooleanField(),
    )


class Project(models.Model):
    """A product that a team ships: software, models or both."""

    slug = models.CharField(max_length=63, unique=True, validators=[SLUG_VALIDATOR])
    name = models.CharField(max_length=100)
    description = models.TextField(blank=True, max_length=2000)
    risk_tier = models.CharField(max_length=10, choices=RiskTier)
    source_paths = models.JSONField(default=dict, db_default={}, blank=True)
    """Repository paths by artifact name; see ``catalog.artifacts.source_paths``."""
    pipeline_settings = models.JSONField(default=dict, db_default={}, blank=True, editable=False)
    """Answers from the setup wizard. Only the suggested pipeline reads them."""
    pipeline_files = models.JSONField(default=list, db_default=[], blank=True, editable=False)
    """The wizard's pipeline file, Dockerfile and deploy script. They count besides any source paths."""
    created_at = models.DateTimeField(auto_now_add=True)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    archived_at = models.DateTimeField(null=True, blank=True, editable=False)
    """When the project was archived.

    It then accepts no artifacts or changes, but its history stays readable.
    """

    objects = ProjectQuerySet.as_manager()

    class Meta:
        ordering = ["slug"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(risk_tier__in=RiskTier.values), name="project_risk_tier_is_known"
            ),
        ]
        permissions = [
            ("manage_project", "Change the project, its environments and targets"),
            ("manage_members", "Assign and remove roles in the project"),
            ("manage_service_accounts", "Create service accounts and their tokens"),
            ("register_artifact", "Register artifact versions"),
            ("add_evidence", "Add evidence"),
            ("excuse_findings", "Suppress vulnerabilities (VEX)"),
            ("edit_model_card", "Edit and review model cards"),
            ("seal_release", "Create releases"),
            ("bar_content", "Add and remove quarantines"),
            ("add_quarantine", "Quarantine releases and versions"),
            ("manage_calendar", "Manage and override freezes and change windows"),
            ("view_audit", "View the project's audit log"),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def audit_stream(self) -> str:
        return f"project/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this project in an audit event."""
        return {"type": "project", "id": self.pk, "label": self.slug}

    @property
    def audit_project(self) -> str:
        return self.slug


class Tier(models.TextChoices):
    """The deployment tier of an environment."""

    DEVELOPMENT = "development", "Development"
    TESTING = "testing", "Testing"
    STAGING = "staging", "Staging"
    PRODUCTION = "production", "Production"


class CurrentOrFormerNameLookup(models.Lookup):
    """Lookup that matches an environment's current or former name: ``name__now_or_formerly="staging"``."""

    lookup_name = "now_or_formerly"

    def as_sql(self, compiler: Any, connection: Any) -> tuple[str, Any]:
        """Compare the value with ``name`` and ``former_names``."""
        name, parameters = self.process_rhs(compiler, connection)
        return environment_name_matches_sql(compiler.quote_name(self.lhs.alias), name), parameters


def environment_name_matches_sql(table: str, name: str) -> str:
    """Return the SQL condition that an environment has or had this name."""
    return f"{name} = ANY({table}.former_names || {table}.name)"


class EnvironmentQuerySet(models.QuerySet["Environment"]):
    """Queries for environments."""

    def visible_to(self, user: "User") -> EnvironmentQuerySet:
        """Return the environments of the projects that the user can see."""
        return self.filter(project__in=Project.objects.visible_to(user))

    def with_names(self, names: Sequence[str]) -> EnvironmentQuerySet:
        """Return the environments that have or had one of these names."""
        return self.filter(models.Q(name__in=names) | models.Q(former_names__overlap=list(names)))

    def in_use(self) -> EnvironmentQuerySet:
        """Return the environments that are not retired."""
        return self.filter(retired_at=None)

    def protected(self) -> EnvironmentQuerySet:
        """Return the protected environments, including retired ones, which can be reinstated."""
        return self.filter(protected=True)

    def unprotected_production(self) -> EnvironmentQuerySet:
        """Return the production environments in use that one person can reconfigure."""
        return self.in_use().filter(tier=Tier.PRODUCTION, protected=False)


class Environment(models.Model):
    """A deployment environment of a project, such as staging or production."""

    project = models.ForeignKey(Project, models.PROTECT, related_name="environments")
    name = models.CharField(max_length=63, validators=[SLUG_VALIDATOR])
    name.register_lookup(CurrentOrFormerNameLookup)
    former_names = ArrayField(
        models.CharField(max_length=63), default=list, db_default=[], editable=False
    )
    """Former names, oldest first.

    They still resolve, and other environments of the project cannot use them.
    """
    tier = models.CharField(max_length=12, choices=Tier)
    protected = models.BooleanField(
        default=False,
        db_default=False,
        help_text="Changes that could weaken this environment need approval from a second person.",
    )
    auto_promote = models.BooleanField(
        default=False,
        db_default=False,
        help_text="Open a change request here when a release is verified in the previous environment.",
    )
    report_only = models.BooleanField(
        default=False,
        db_default=False,
        help_text="Pipelines deploy at once. Gatehouse records what the policy would have blocked.",
    )
    protect_after_setup = models.BooleanField(default=False, db_default=False, editable=False)
    """Set by the setup wizard: if the tier is production, the project's first deployment protects it."""
    position = models.PositiveSmallIntegerField()
    created_at = models.DateTimeField(auto_now_add=True)
    retired_at = models.DateTimeField(null=True, blank=True, editable=False)
    """When the environment was retired. It then accepts no deployments, but keeps its name and history."""

    objects = EnvironmentQuerySet.as_manager()

    class Meta:
        ordering = ["project", "position"]
        constraints = [
            models.UniqueConstraint(
                fields=["project", "name"], name="environment_name_once_per_project"
            ),
            models.UniqueConstraint(
                fields=["project", "position"], name="one_environment_per_position_of_the_path"
            ),
            models.CheckConstraint(
                condition=models.Q(tier__in=Tier.values), name="environment_tier_is_known"
            ),
            models.CheckConstraint(
                condition=~models.Q(protected=True, report_only=True),
                name="protected_environment_is_enforced",
            ),
        ]
        permissions = [
            ("submit_change", "Submit change requests for this environment"),
            ("approve_change", "Approve or reject changes to this environment"),
            ("deploy_to_environment", "Manage deployments, locks and other users' requests"),
            ("handle_incidents", "Stop deployments, lock, unpin and withdraw automatic requests"),
            ("activate_policy", "Activate a policy for this environment"),
            ("waive_gate", "Temporarily waive a failed gate"),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def names(self) -> list[str]:
        """All former names and the current name, oldest first."""
        return list(dict.fromkeys([*self.former_names, self.name]))

    @property
    def other_names(self) -> list[str]:
        """The former names, excluding the current name if the environment was renamed back."""
        return [name for name in self.former_names if name != self.name]

    @property
    def audit_stream(self) -> str:
        return f"environment/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this environment in an audit event."""
        return {"type": "environment", "id": self.pk, "label": f"{self.project.slug}/{self.name}"}

    @property
    def audit_project(self) -> str:
        return self.project.slug


class GrantQuerySet(models.QuerySet[Any]):
    """Queries for permission grants. Expired grants are ignored even if their rows still exist."""

    def with_permission(self, codename: str, at: datetime | None = None) -> GrantQuerySet:
        """Return the unexpired grants that give the permission to active users."""
        return self.filter(
            models.Q(expires_at=None)
            | models.Q(expires_at__gt=timezone.now() if at is None else at),
            user__is_active=True,
            permission__codename__in=get_granting_codenames(codename),
        )

    def granted_to(self, user: "User", codename: str) -> GrantQuerySet:
        """Return the user's unexpired grants of one permission."""
        return self.with_permission(codename).filter(user=user)


GrantManager = UserObjectPermissionManager.from_queryset(GrantQuerySet)


class ProjectUserObjectPermission(UserObjectPermissionBase):
    """A django-guardian grant on a project, derived from memberships."""

    content_object = models.ForeignKey(Project, models.CASCADE)
    expires_at = models.DateTimeField(null=True)

    objects: ClassVar[Any] = GrantManager()

    class Meta(UserObjectPermissionBase.Meta):
        indexes = [models.Index(fields=["user", "permission"], name="project_permissions_of")]


class EnvironmentUserObjectPermission(UserObjectPermissionBase):
    """A django-guardian grant on an environment, derived from memberships."""

    content_object = models.ForeignKey(Environment, models.CASCADE)
    expires_at = models.DateTimeField(null=True)

    objects: ClassVar[Any] = GrantManager()

    class Meta(UserObjectPermissionBase.Meta):
        indexes = [models.Index(fields=["user", "permission"], name="environment_permissions_of")]


def find_environment(project: Project, name: str) -> Environment | None:
    """Return the project's environment that has or had this name."""
    for environment in _load_environment(project.pk, name):
        environment.project = project
        return environment
    return None


@compiled_query()
def _load_environment(project_id: int, name: str) -> models.QuerySet[Environment]:
    return Environment.objects.filter(project=project_id, name__now_or_formerly=name)
