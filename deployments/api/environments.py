"""One environment: what should run there and what was seen running, by digest."""

from collections.abc import Iterable
from datetime import datetime
from typing import Any

from django.utils import timezone
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.change_environment import change_environment
from catalog.api.describe import call
from catalog.api.endpoint import Endpoint
from catalog.api.environments import LAST_POSITION, EnvironmentSerializer
from catalog.api.strict import Choice, StrictSerializer, Whole
from catalog.models import Environment, Tier
from catalog.models import TokenScope as Scope
from deployments.api.findings import FoundSerializer
from deployments.barred import barred_in
from deployments.findings.present import findings_in
from deployments.observation.present import Seen, compared, seen_in
from deployments.rolling_back import pin_of
from deployments.running import Now, Running, runs_in
from deployments.status.verification import Verification
from releases.api.change_request_documents import MayBeginSerializer
from releases.api.locks import LockSerializer
from releases.calendar.environment_calendar import calendar_of
from releases.models import Lock
from releases.start_holds.calendar import of_calendar


class RunningSerializer(serializers.Serializer[Any]):
    """An artifact version in an environment, and the change request that put it there."""

    artifact = serializers.CharField()
    kind = serializers.CharField()
    version = serializers.CharField()
    artifact_version = serializers.IntegerField()
    digest = serializers.CharField()
    release = serializers.CharField()
    change_request = serializers.IntegerField()


class ArtifactVerificationSerializer(serializers.Serializer[Any]):
    """How far an approved artifact was deployed and verified."""

    artifact = serializers.CharField()
    status = serializers.ChoiceField(Verification.choices, source="verification.value")
    reason = serializers.CharField(
        source="verification.reason", help_text="Empty if it was compared by digest."
    )


class BarOnSerializer(serializers.Serializer[Any]):
    """A bar on something that runs."""

    what = serializers.CharField()
    bar = serializers.IntegerField(source="bar.pk")
    reason = serializers.CharField(source="bar.reason")


class SeenImageSerializer(serializers.Serializer[Any]):
    """A container that was seen to run an image, or a service that serves a model."""

    workload_kind = serializers.CharField()
    workload = serializers.CharField()
    container = serializers.CharField(help_text="Empty for a model.")
    image = serializers.CharField(help_text="As the pod was told, or the model's address.")
    digest = serializers.CharField(help_text="Empty while the cluster does not say.")
    approved_by = serializers.IntegerField(
        allow_null=True,
        help_text="The change request that put this digest there; null: nobody approved it here.",
    )


class ObservedSerializer(serializers.Serializer[Any]):
    """What was seen to run. Where ``is_known`` is false, it is what was seen last, and may be over."""

    at = serializers.DateTimeField(allow_null=True)
    is_known = serializers.BooleanField()
    why_not = serializers.CharField()
    images = SeenImageSerializer(many=True)


class PinnedSerializer(serializers.Serializer[Any]):
    """A rollback after which nothing ordinary begins there until somebody unpins the environment."""

    release = serializers.CharField(source="change_request.release.version")
    change_request = serializers.IntegerField(source="change_request_id")
    since = serializers.DateTimeField(source="pinned_at")


class EnvironmentNowSerializer(EnvironmentSerializer):
    """An environment now.

    ``should_run`` is the approved state. ``runs`` lists the artifacts of it that were applied and verified
    at deployment time, with no doubt since. ``verification`` gives the status of each, and the reason.
    """

    release = serializers.CharField(allow_null=True, help_text="The one that was put there last.")
    change_request = serializers.IntegerField(allow_null=True)
    since = serializers.DateTimeField(allow_null=True)
    should_run = RunningSerializer(many=True)
    runs = RunningSerializer(many=True)
    verification = ArtifactVerificationSerializer(many=True)
    barred = BarOnSerializer(
        many=True, help_text="What runs there, or should, and was found to be bad."
    )
    may_begin = MayBeginSerializer(
        help_text="Whether the calendar lets a planned change begin here now."
    )
    lock = LockSerializer(allow_null=True, help_text="Who holds it, if somebody does.")
    doubts = serializers.ListField(
        child=serializers.CharField(),
        help_text="Change requests after which nobody knows what runs, each as a sentence.",
    )
    pinned = PinnedSerializer(allow_null=True)
    observed = ObservedSerializer(help_text="What the watcher saw on the cluster.")
    findings = FoundSerializer(many=True, help_text="What is wrong there now, accepted or not.")


class EnvironmentChangesSerializer(StrictSerializer):
    """What is to change; what is not named stays. A position that is taken is made free."""

    tier = Choice(Tier.choices, required=False)
    position = Whole(min_value=0, max_value=LAST_POSITION, required=False)
    protected = serializers.BooleanField(required=False)


class EnvironmentView(Endpoint):
    """``projects/{slug}/environments/{name}/``."""

    required_scope = Scope.ADMIN

    @call(
        "environments",
        "Read an environment with what should run and what runs there",
        name="environments_read",
        answer=EnvironmentNowSerializer,
    )
    def get(self, request: Request, slug: str, name: str) -> Response:
        """By digest. A release leaves alone what it does not contain, so several may have a part."""
        return Response(_now(self.environment(slug, name)))

    @call(
        "environments",
        "Change an environment",
        name="environments_change",
        body=EnvironmentChangesSerializer,
        answer=EnvironmentNowSerializer,
        scope=Scope.ADMIN,
    )
    def patch(self, request: Request, slug: str, name: str) -> Response:
        """Needs ``manage_project`` there."""
        environment = self.environment(slug, name)
        fields = self.body(EnvironmentChangesSerializer)
        return Response(_now(change_environment(environment, **fields, by=self.caller)))


def _now(environment: Environment) -> dict[str, Any]:
    now = runs_in(environment.pk)
    at = timezone.now()
    lock = Lock.objects.standing(at).filter(environment=environment).select_related("locked_by")
    pinned = pin_of(environment)
    return {
        **EnvironmentSerializer(environment).data,
        "release": now.release or None,
        "change_request": now.number,
        "since": now.since,
        "should_run": _documents(now.runs),
        "runs": _documents(each for each in now.runs if each.verification.is_verified),
        "verification": ArtifactVerificationSerializer(now.runs, many=True).data,
        "barred": BarOnSerializer(barred_in([(environment, now)])[environment.pk], many=True).data,
        "may_begin": _may_begin(environment, at),
        "lock": LockSerializer(standing_lock).data if (standing_lock := lock.first()) else None,
        "doubts": [each.sentence for each in now.doubts],
        "pinned": PinnedSerializer(pinned).data if pinned else None,
        "findings": FoundSerializer(findings_in(environment), many=True).data,
        "observed": observed(seen_in([environment.pk])[environment.pk], now),
    }


def observed(seen: Seen, now: Now) -> dict[str, Any]:
    """Return what was seen, with who approved it."""
    return {
        "at": seen.at,
        "is_known": seen.is_known,
        "why_not": seen.why_not,
        "images": [
            {**each.image.as_json(), "approved_by": each.running.number if each.running else None}
            for each in compared(seen, now)
        ],
    }


def _may_begin(environment: Environment, at: datetime) -> dict[str, Any]:
    calendar = calendar_of(environment, at=at)
    reasons = [hold.sentence for hold in of_calendar(calendar, at)]
    opens = calendar.opening(at) if reasons else None
    return MayBeginSerializer({"now": not reasons, "reasons": reasons, "next_opening": opens}).data


def _documents(running: Iterable[Running]) -> list[dict[str, Any]]:
    return [
        {
            "artifact": each.artifact,
            "kind": each.kind,
            "version": each.version,
            "artifact_version": each.version_id,
            "digest": each.digest,
            "release": each.release,
            "change_request": each.number,
        }
        for each in running
    ]
