"""Calendar models: freezes, change windows, locks, overrides and feed URLs."""

from typing import TYPE_CHECKING, Any, ClassVar
from zoneinfo import ZoneInfo

from django.conf import settings
from django.contrib.postgres.expressions import ArraySubquery
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.utils import timezone

from catalog.models import Environment, Project, Tier
from catalog.models.visibility import can_view_all_projects
from catalog.zones import MAX_ZONE_NAME_LENGTH, check_zone
from releases.models.change_request import ChangeRequest
from releases.recurrence.descriptions import describe_recurrence

if TYPE_CHECKING:
    from catalog.models import User


class PeriodKind(models.TextChoices):
    """The type of a calendar period."""

    FREEZE = "freeze", "Freeze"
    WINDOW = "window", "Change window"


class InProgressAction(models.TextChoices):
    """What happens to a deployment in progress when a freeze starts."""

    FINISH = "finish", "Let it finish"
    PUT_BACK = "put_back", "Roll it back"


class PeriodQuerySet(models.QuerySet["Period"]):
    """Queries for freezes and change windows."""

    def visible_to(self, user: "User") -> PeriodQuerySet:
        """Return the periods that apply to a project the user can see."""
        if can_view_all_projects(user):
            return self
        visible = list(Project.objects.visible_to(user).values_list("pk", flat=True))
        return self.filter(models.Q(project_ids=[]) | models.Q(project_ids__overlap=visible))

    def with_visible_scope(self, user: "User") -> PeriodQuerySet:
        """Return the visible periods, annotated with ``projects`` (slugs) and ``project_names``."""
        is_selected = models.Func(
            models.F("pk"),
            models.OuterRef("project_ids"),
            template="%(expressions)s)",
            arg_joiner=" = ANY (",
            output_field=models.BooleanField(),
        )
        visible = Project.objects.visible_to(user).filter(is_selected).order_by("slug")
        names = Environment.objects.visible_to(user).values(
            known=models.Func(
                "former_names",
                "name",
                function="unnest",
                arg_joiner=" || ",
                output_field=models.TextField(),
            )
        )
        return (
            self.visible_to(user)
            .annotate(
                known_environments=ArraySubquery(names.order_by().distinct()),
                projects=ArraySubquery(visible.values("slug")),
                project_names=ArraySubquery(visible.values("name")),
            )
            .select_related("created_by", "lifted_by")
        )

    def active(self) -> PeriodQuerySet:
        """Return the periods that have not been removed."""
        return self.filter(lifted_at=None)

    def from_same_import(self, period: Period) -> PeriodQuerySet:
        """Return the other current or future periods from the same import."""
        if period.taken_with is None:
            return self.none()
        not_over = models.Q(over_at=None) | models.Q(over_at__gt=timezone.now())
        return self.active().filter(not_over, taken_with=period.taken_with).exclude(pk=period.pk)


class Period(models.Model):
    """A freeze or a change window, either one-time or recurring in its own time zone."""

    TIMES: ClassVar = ("starts_at", "ends_at", "recurrence", "time_zone")
    SCOPE: ClassVar = ("project_ids", "tiers", "environment_names")

    kind = models.CharField(max_length=10, choices=PeriodKind)
    name = models.CharField(max_length=100, help_text="For example, Year-end closing.")
    reason = models.TextField(
        max_length=2000,
        help_text="Shown to everyone whose change is delayed.",
        error_messages={
            "blank": "Enter a reason. It is shown to everyone whose change is delayed."
        },
    )
    starts_at = models.DateTimeField()
    ends_at = models.DateTimeField(null=True, blank=True)
    """The end of the first occurrence. A freeze without an end lasts until it is removed."""
    recurrence = models.CharField(max_length=200, blank=True)
    """An RRULE of RFC 5545; see releases.recurrence.rules."""
    time_zone = models.CharField(
        max_length=MAX_ZONE_NAME_LENGTH, default="UTC", validators=[check_zone]
    )
    over_at = models.DateTimeField(null=True, blank=True)
    """The end of the last occurrence; null if there is none."""
    project_ids = ArrayField(models.BigIntegerField(), default=list, blank=True)
    """Empty matches every project, and likewise for tiers and names. All three must match."""
    tiers = ArrayField(models.CharField(max_length=12, choices=Tier), default=list, blank=True)
    environment_names = ArrayField(models.CharField(max_length=63), default=list, blank=True)
    allows = ArrayField(models.CharField(max_length=10), default=list, blank=True)
    """The kinds of change that are exempt from a freeze."""
    under_way = models.CharField(
        max_length=10, choices=InProgressAction, default=InProgressAction.FINISH
    )
    taken_with = models.UUIDField(null=True, blank=True)
    """Identifies the import that created it."""
    import_uid = models.CharField(max_length=64, blank=True, default="", db_default="")
    """SHA-256 of the UID of the calendar event that it was imported from."""
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)
    lifted_at = models.DateTimeField(null=True, blank=True)
    lifted_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    why_lifted = models.TextField(max_length=2000, blank=True)

    objects = PeriodQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(kind__in=PeriodKind.values), name="period_kind_is_known"
            ),
            models.CheckConstraint(
                condition=models.Q(under_way__in=InProgressAction.values),
                name="what_is_under_way_has_a_known_result",
            ),
            models.CheckConstraint(
                condition=models.Q(ends_at=None) | models.Q(ends_at__gt=models.F("starts_at")),
                name="a_period_ends_after_it_begins",
            ),
            models.CheckConstraint(
                condition=models.Q(ends_at__isnull=False) | models.Q(recurrence="", kind="freeze"),
                name="only_a_freeze_that_does_not_recur_may_have_no_end",
            ),
        ]
        indexes = [
            models.Index(
                fields=["over_at"], condition=models.Q(lifted_at=None), name="standing_periods"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.get_kind_display().lower()} {self.name}"

    @property
    def repeats(self) -> str:
        """A description of the recurrence; empty if it does not recur."""
        if not self.recurrence:
            return ""
        return describe_recurrence(
            self.recurrence, self.starts_at.astimezone(ZoneInfo(self.time_zone))
        )

    @property
    def visible_environments(self) -> list[str]:
        """Its environment names, masking those that exist only in hidden projects. Needs ``as_seen_by``."""
        known = self.known_environments  # type: ignore[attr-defined]  # an annotation
        return [name if name in known else "(hidden)" for name in self.environment_names]

    @property
    def tier_names(self) -> list[str]:
        return [str(Tier(tier).label) for tier in self.tiers]

    def applies_to(self, environment: Environment) -> bool:
        return (
            (not self.project_ids or environment.project_id in self.project_ids)
            and (not self.tiers or environment.tier in self.tiers)
            and (
                not self.environment_names or bool({*self.environment_names} & {*environment.names})
            )
        )

    @property
    def affected_requests(self) -> models.Q:
        """A filter for the change requests in its scope."""
        condition = models.Q()
        if self.project_ids:
            condition &= models.Q(project__in=self.project_ids)
        if self.tiers:
            condition &= models.Q(environment__tier__in=self.tiers)
        if self.environment_names:
            condition &= models.Q(
                environment__in=Environment.objects.with_names(self.environment_names)
            )
        return condition

    @property
    def audit_stream(self) -> str:
        return f"period/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": str(self.kind), "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str | None:
        """The project's slug, if the period applies to exactly one."""
        if len(self.project_ids) != 1:
            return None
        return Project.objects.values_list("slug", flat=True).get(pk=self.project_ids[0])


class LockQuerySet(models.QuerySet["Lock"]):
    def active(self, at: Any) -> LockQuerySet:
        return self.filter(
            models.Q(until=None) | models.Q(until__gt=at), unlocked_at=None, locked_at__lte=at
        )


class Lock(models.Model):
    """A lock on an environment, with a message for users who want to deploy there."""

    environment = models.ForeignKey(Environment, models.PROTECT, related_name="locks")
    reason = models.TextField(
        max_length=2000, help_text="Shown to everyone who tries to deploy to this environment."
    )
    locked_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    locked_at = models.DateTimeField()
    until = models.DateTimeField(
        null=True, blank=True, help_text="Leave empty to keep the lock until it is removed."
    )
    unlocked_at = models.DateTimeField(null=True, blank=True)
    unlocked_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )

    objects = LockQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["environment"],
                condition=models.Q(unlocked_at=None),
                name="one_lock_per_environment",
            ),
        ]

    def __str__(self) -> str:
        return f"lock on {self.environment}"


class Override(models.Model):
    """Exempts one change request from the restrictions that blocked it when the override was given."""

    change_request = models.ForeignKey(ChangeRequest, models.PROTECT, related_name="overrides")
    reason = models.TextField(max_length=2000)
    given_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    given_at = models.DateTimeField(auto_now_add=True)
    holds = models.JSONField()
    """The overridden restrictions: ``what``, ``id`` and ``until`` (ISO 8601 or null)."""

    class Meta:
        ordering = ["id"]

    def __str__(self) -> str:
        return f"override for {self.change_request}"


class CalendarAddress(models.Model):
    """A personal feed URL that shows calendar apps the periods its owner can see."""

    person = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    digest = models.CharField(max_length=64, unique=True)
    """SHA-256 of the secret in the URL, which is shown only once."""
    made_at = models.DateTimeField(auto_now_add=True)
    revoked_at = models.DateTimeField(null=True, blank=True)

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["person"],
                condition=models.Q(revoked_at=None),
                name="one_calendar_address_per_person",
            ),
        ]

    def __str__(self) -> str:
        return f"calendar feed of {self.person}"
