"""The calendar: freezes, change windows, locks, and who was let through them."""

from typing import TYPE_CHECKING, Any, ClassVar
from zoneinfo import ZoneInfo

from django.conf import settings
from django.contrib.postgres.expressions import ArraySubquery
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.utils import timezone

from catalog.models import Environment, Project, Tier
from catalog.visibility import sees_all_projects
from catalog.zones import LONGEST_NAME, check_zone
from releases.calendar.in_words import rule_in_words
from releases.models.change_request import ChangeRequest

if TYPE_CHECKING:
    from catalog.models import User


class PeriodKind(models.TextChoices):
    """What a period means for the environments that it is about."""

    FREEZE = "freeze", "Freeze"
    WINDOW = "window", "Change window"


class UnderWay(models.TextChoices):
    """What becomes of a change that has begun when a freeze begins."""

    FINISH = "finish", "It is finished"
    PUT_BACK = "put_back", "What ran before is put back"


class PeriodQuerySet(models.QuerySet["Period"]):
    """Reads of freezes and change windows."""

    def visible_to(self, user: "User") -> "PeriodQuerySet":
        """Return those that concern a project which this account may see."""
        if sees_all_projects(user):
            return self
        seen = list(Project.objects.visible_to(user).values_list("pk", flat=True))
        return self.filter(models.Q(project_ids=[]) | models.Q(project_ids__overlap=seen))

    def as_seen_by(self, user: "User") -> "PeriodQuerySet":
        """Return the same with ``projects`` (slugs) and ``project_names`` that the account may see."""
        named = models.Func(
            models.F("pk"),
            models.OuterRef("project_ids"),
            template="%(expressions)s)",
            arg_joiner=" = ANY (",
            output_field=models.BooleanField(),
        )
        seen = Project.objects.visible_to(user).filter(named).order_by("slug")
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
                projects=ArraySubquery(seen.values("slug")),
                project_names=ArraySubquery(seen.values("name")),
            )
            .select_related("created_by", "lifted_by")
        )

    def standing(self) -> "PeriodQuerySet":
        """Return those that nobody has lifted."""
        return self.filter(lifted_at=None)

    def taken_beside(self, one: "Period") -> "PeriodQuerySet":
        """Return the others that came from the same calendar at once, and are still to come or hold."""
        if one.taken_with is None:
            return self.none()
        left = models.Q(over_at=None) | models.Q(over_at__gt=timezone.now())
        return self.standing().filter(left, taken_with=one.taken_with).exclude(pk=one.pk)


class Period(models.Model):
    """A freeze or a change window: once, or again and again by the clocks of its own time zone."""

    TIMES: ClassVar = ("starts_at", "ends_at", "recurrence", "time_zone")
    SCOPE: ClassVar = ("project_ids", "tiers", "environment_names")

    kind = models.CharField(max_length=10, choices=PeriodKind)
    name = models.CharField(
        max_length=100, help_text="What people call it, such as Year-end closing."
    )
    reason = models.TextField(
        max_length=2000,
        help_text="Everybody whose change waits reads this.",
        error_messages={"blank": "Say why: everybody whose change waits reads it."},
    )
    starts_at = models.DateTimeField()
    ends_at = models.DateTimeField(null=True, blank=True)
    """Of the first time, if it recurs. A freeze without an end lasts until it is lifted."""
    recurrence = models.CharField(max_length=200, blank=True)
    """An RRULE of RFC 5545; see releases.calendar.recurrence."""
    time_zone = models.CharField(max_length=LONGEST_NAME, default="UTC", validators=[check_zone])
    over_at = models.DateTimeField(null=True, blank=True)
    """From when on it has no time left; empty if it has no end."""
    project_ids = ArrayField(models.BigIntegerField(), default=list, blank=True)
    """Empty: every project. So it is with tiers and names; all three have to fit."""
    tiers = ArrayField(models.CharField(max_length=12, choices=Tier), default=list, blank=True)
    environment_names = ArrayField(models.CharField(max_length=63), default=list, blank=True)
    allows = ArrayField(models.CharField(max_length=10), default=list, blank=True)
    """Kinds of change that a freeze lets through."""
    under_way = models.CharField(max_length=10, choices=UnderWay, default=UnderWay.FINISH)
    taken_with = models.UUIDField(null=True, blank=True)
    """The same for all that one import took from another calendar."""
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
                condition=models.Q(under_way__in=UnderWay.values),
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
        """How it comes again, in words; empty if it does not."""
        if not self.recurrence:
            return ""
        return rule_in_words(self.recurrence, self.starts_at.astimezone(ZoneInfo(self.time_zone)))

    @property
    def visible_environments(self) -> list[str]:
        """Its environment names, masking those that exist only in hidden projects. Needs ``as_seen_by``."""
        known = self.known_environments  # type: ignore[attr-defined]  # an annotation
        return [name if name in known else "(hidden)" for name in self.environment_names]

    @property
    def tier_names(self) -> list[str]:
        """Of its tiers, as pages call them."""
        return [str(Tier(each).label) for each in self.tiers]

    @property
    def concerned(self) -> models.Q:
        """Which change requests it is about."""
        about = models.Q()
        if self.project_ids:
            about &= models.Q(project__in=self.project_ids)
        if self.tiers:
            about &= models.Q(environment__tier__in=self.tiers)
        if self.environment_names:
            about &= models.Q(environment__in=Environment.objects.called(self.environment_names))
        return about

    @property
    def audit_stream(self) -> str:
        """The stream of its events."""
        return f"period/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """Its identity in an entry."""
        return {"type": str(self.kind), "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str | None:
        """The slug of its project, if it is about one alone."""
        if len(self.project_ids) != 1:
            return None
        return Project.objects.values_list("slug", flat=True).get(pk=self.project_ids[0])


class LockQuerySet(models.QuerySet["Lock"]):
    """Reads of locks."""

    def standing(self, at: Any) -> "LockQuerySet":
        """Return those that hold then."""
        return self.filter(
            models.Q(until=None) | models.Q(until__gt=at), unlocked_at=None, locked_at__lte=at
        )


class Lock(models.Model):
    """An environment that somebody holds, with a message for whoever wants to deploy there."""

    environment = models.ForeignKey(Environment, models.PROTECT, related_name="locks")
    reason = models.TextField(
        max_length=2000, help_text="Whoever wants to deploy there reads this."
    )
    locked_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    locked_at = models.DateTimeField()
    until = models.DateTimeField(
        null=True, blank=True, help_text="Leave it empty to hold it until somebody unlocks it."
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
    """One change request that was let through what held it at that moment, and through nothing else."""

    change_request = models.ForeignKey(ChangeRequest, models.PROTECT, related_name="overrides")
    reason = models.TextField(max_length=2000)
    given_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    given_at = models.DateTimeField(auto_now_add=True)
    holds = models.JSONField()
    """Of each: ``what``, ``id`` and ``until``, in ISO 8601 or null."""

    class Meta:
        ordering = ["id"]

    def __str__(self) -> str:
        return f"override for {self.change_request}"


class CalendarAddress(models.Model):
    """A personal address under which calendar programs read what its person may see."""

    person = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    digest = models.CharField(max_length=64, unique=True)
    """SHA-256 of the secret in it, which is shown once."""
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
        return f"calendar address of {self.person}"
