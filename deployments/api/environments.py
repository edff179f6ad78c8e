"""API view for an environment's approved state and live state."""

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Any

from django.db.models import Exists
from django.utils import timezone
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.update_environment import update_environment
from catalog.api.environments import (
    MAX_POSITION_VALUE,
    EnvironmentSerializer,
    list_protection_warnings,
)
from catalog.api.strict import StrictChoiceField, StrictIntegerField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Patch
from catalog.models import Environment, Tier
from deployments.api.findings import FoundSerializer
from deployments.findings.display import get_unresolved_findings
from deployments.live_state.deployed_state import DeployedArtifact, DeployedState
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.quarantined_environments import get_quarantines_by_environment
from deployments.live_state.rollback import get_active_pin
from deployments.live_state.verification import DigestVerificationStatus
from deployments.manual_fixes.api import ManualFixSerializer
from deployments.observation.display import LiveState, compare_with_approved, get_live_states
from deployments.status.notices import (
    find_pending_aliases,
    find_running_rollbacks,
    with_disputed_environments,
)
from deployments.status.observed_versions import apply_doubts, apply_findings
from deployments.status.unregistered import UNREGISTERED_MESSAGE, may_run_unregistered
from models_registry.models import DigestProof, ModelVersion
from models_registry.models.proof import MODEL_KINDS, get_digest_proofs
from releases.api.change_request_serializers import MayBeginSerializer
from releases.api.locks import LockSerializer
from releases.blockers.calendar import find_calendar_blockers
from releases.calendar.environment_calendar import load_environment_calendar
from releases.contents.not_applied import may_apply_more
from releases.models import Lock


class RunningSerializer(serializers.Serializer[Any]):
    """An artifact version in an environment, and the change request that deployed it."""

    artifact = serializers.CharField()
    kind = serializers.CharField()
    version = serializers.CharField()
    artifact_version = serializers.IntegerField()
    digest = serializers.CharField()
    release = serializers.CharField()
    change_request = serializers.IntegerField()
    report_only = serializers.BooleanField(
        required=False,
        help_text="Present if it was deployed in report-only mode, without approval.",
    )


class ArtifactVerificationSerializer(serializers.Serializer[Any]):
    """How far an approved artifact was deployed and verified."""

    artifact = serializers.CharField()
    status = serializers.ChoiceField(DigestVerificationStatus.choices)
    reason = serializers.CharField(help_text="Empty if it was compared by digest.")
    digest_proof = serializers.ChoiceField(
        DigestProof.choices, required=False, help_text="What the digest proves. Only for models."
    )
    model_version = serializers.IntegerField(
        required=False,
        help_text="The ID under `model-versions/`, if it was imported from a registry.",
    )


class BarOnSerializer(serializers.Serializer[Any]):
    """A quarantine that applies to deployed content."""

    what = serializers.CharField()
    bar = serializers.IntegerField(source="bar.pk")
    reason = serializers.CharField(source="bar.reason")


class SeenImageSerializer(serializers.Serializer[Any]):
    """An observed container image or served model."""

    workload_kind = serializers.CharField()
    workload = serializers.CharField(help_text="The workload, or the snapshot source.")
    container = serializers.CharField(help_text="Empty for a model.")
    image = serializers.CharField(
        help_text="The image reference in the pod spec, or the model URI."
    )
    digest = serializers.CharField(help_text="Empty until the cluster reports it.")
    approved_by = serializers.IntegerField(
        allow_null=True,
        help_text=(
            "The change request that deployed this digest. Null if it was not approved for this "
            "environment."
        ),
    )


class ConfigurationStatusSerializer(serializers.Serializer[Any]):
    """The baseline for configuration drift. Without `change_request`, earlier changes were not detected."""

    recorded_at = serializers.DateTimeField(allow_null=True)
    change_request = serializers.IntegerField(allow_null=True)
    unavailable_checks = serializers.ListField(child=serializers.CharField())


class ObservedSerializer(serializers.Serializer[Any]):
    """The live state. If `is_known` is false, this is the last observation and may be outdated."""

    at = serializers.DateTimeField(allow_null=True)
    is_known = serializers.BooleanField()
    why_not = serializers.CharField()
    images = SeenImageSerializer(many=True)
    configuration = ConfigurationStatusSerializer()


class PinnedSerializer(serializers.Serializer[Any]):
    """The rollback that pinned the environment. Ordinary changes are blocked until it is unpinned."""

    release = serializers.CharField(source="change_request.release.version")
    change_request = serializers.IntegerField(source="change_request_id")
    since = serializers.DateTimeField(source="pinned_at")


class EnvironmentNowSerializer(EnvironmentSerializer):
    """The current state of an environment.

    `should_run` is the approved state. `runs` lists the approved artifacts that were applied and
    verified at deployment time and have not since been observed as replaced or not running,
    or left in an unknown state. `verification` gives the status of each, and the reason.
    """

    release = serializers.CharField(
        allow_null=True, help_text="The most recently deployed release."
    )
    change_request = serializers.IntegerField(allow_null=True)
    since = serializers.DateTimeField(allow_null=True)
    should_run = RunningSerializer(many=True)
    runs = RunningSerializer(many=True)
    verification = ArtifactVerificationSerializer(many=True)
    barred = BarOnSerializer(many=True, help_text="Quarantines that apply to the deployed content.")
    may_begin = MayBeginSerializer(
        help_text="Whether the calendar allows a planned change to start now."
    )
    lock = LockSerializer(allow_null=True, help_text="The active lock, if any.")
    may_apply_more = serializers.BooleanField(
        help_text="Whether the release has retired items, or unapplied ones and a changed target."
    )
    warnings = serializers.ListField(
        child=serializers.CharField(),
        help_text="Deployed content that was rolled back elsewhere, pending alias updates and, after a "
        "change of tier, an unprotected production environment.",
    )
    doubts = serializers.ListField(
        child=serializers.CharField(),
        help_text="A message for each deployment that is running, or that left an unknown state.",
    )
    uncertain = serializers.ListField(
        child=serializers.CharField(),
        help_text="The deployed artifacts that a failed or errored deployment may have changed.",
    )
    manual_fixes = ManualFixSerializer(
        many=True, help_text="The self-reported fixes that run in place of the approved versions."
    )
    pinned = PinnedSerializer(allow_null=True)
    observed = ObservedSerializer(help_text="The latest observation of the target.")
    findings = FoundSerializer(many=True, help_text="Open and accepted findings.")


class EnvironmentChangesSerializer(StrictSerializer):
    """The fields to update.

    Omitted fields are unchanged. If the position is taken, other environments move.
    """

    tier = StrictChoiceField(Tier.choices, required=False)
    position = StrictIntegerField(min_value=0, max_value=MAX_POSITION_VALUE, required=False)
    protected = serializers.BooleanField(required=False)
    auto_promote = serializers.BooleanField(
        required=False,
        help_text="Turning it on in a protected environment needs approval from a second person.",
    )
    report_only = serializers.BooleanField(
        required=False, help_text="Only for an unprotected environment with a pipeline target."
    )


class EnvironmentDetailViewSet(BaseViewSet):
    """One environment, with its approved and live state."""

    tag = "environments"
    serializer_class = EnvironmentNowSerializer

    @Get("Get an environment with its approved and live state")
    def read(self, request: Request, slug: str, name: str) -> Response:
        """A release changes only the artifacts it contains, so the state can come from several releases."""
        return Response(_serialize_environment(self.get_environment(slug, name)))

    @Patch("Update an environment", body=EnvironmentChangesSerializer)
    def change(self, request: Request, slug: str, name: str) -> Response:
        """Requires `manage_project`."""
        environment = self.get_environment(slug, name)
        fields = self.validate_body(EnvironmentChangesSerializer)
        environment = update_environment(environment, **fields, by=self.caller)
        body = _serialize_environment(environment)
        if "tier" in fields:
            body["warnings"] = [*body["warnings"], *list_protection_warnings(environment)]
        return Response(body)


def _serialize_verification(runs: Sequence[DeployedArtifact]) -> list[dict[str, Any]]:
    models = [run.version_id for run in runs if run.kind in MODEL_KINDS]
    details: dict[int, dict[str, Any]] = {
        pk: {"digest_proof": proof.value} for pk, proof in get_digest_proofs(models).items()
    }
    imported = ModelVersion.objects.filter(artifact_version__in=models)
    for version_id, pk in imported.values_list("artifact_version_id", "pk"):
        details[version_id]["model_version"] = pk
    return [
        {
            "artifact": run.artifact,
            "status": run.verification.value,
            "reason": run.verification.reason,
            **details.get(run.version_id, {}),
        }
        for run in runs
    ]


def _serialize_environment(environment: Environment) -> dict[str, Any]:
    state = get_deployed_state(environment.pk)
    at = timezone.now()
    lock = Lock.objects.active(at).filter(environment=environment).select_related("locked_by")
    annotated = with_disputed_environments(Environment.objects.filter(pk=environment.pk))
    disputed_in, is_locked = annotated.values_list("disputed_in", Exists(lock)).get()
    pinned = get_active_pin(environment)
    findings = get_unresolved_findings(environment)
    runs = apply_findings(state.runs, ((row.kind, row.facts.get("artifact")) for row in findings))
    live_state = get_live_states([environment.pk])[environment.pk]
    runs = apply_doubts(runs, environment, live_state)
    doubts = [unknown.sentence for unknown in (state.in_progress, *state.doubts) if unknown]
    if may_run_unregistered(environment, [run.since for run in state.applied]):
        doubts.append(UNREGISTERED_MESSAGE)
    fixes = environment.manual_fixes.filter(
        finding__in=[row for row in findings if "artifact" in row.facts]
    ).select_related("artifact", "recorded_by", "reviewed_by")
    return {
        **EnvironmentSerializer(environment).data,
        "release": state.release or None,
        "change_request": state.number,
        "since": state.since,
        "may_apply_more": state.is_partly_retired
        or any(
            may_apply_more(environment.change_requests.get(pk=run.number))
            for run in state.not_applied[:1]
        ),
        "should_run": _serialize_versions(state.runs),
        "runs": _serialize_versions(
            version for version in runs if version.verification.is_verified
        ),
        "verification": _serialize_verification(runs),
        "barred": BarOnSerializer(
            get_quarantines_by_environment([(environment, state)])[environment.pk], many=True
        ).data,
        "may_begin": _serialize_calendar_status(environment, at),
        "lock": LockSerializer(active_lock).data
        if is_locked and (active_lock := lock.first())
        else None,
        "doubts": doubts,
        "warnings": [
            *(row.message for row in find_running_rollbacks(environment, state, disputed_in)),
            *find_pending_aliases(environment, state),
        ],
        "uncertain": sorted(
            name for doubt in state.doubts for name in doubt.artifacts if name in state.by_artifact
        ),
        "pinned": PinnedSerializer(pinned).data if pinned else None,
        "manual_fixes": ManualFixSerializer(fixes, many=True).data,
        "findings": FoundSerializer(findings, many=True).data,
        "observed": serialize_live_state(live_state, state),
    }


def serialize_live_state(live_state: LiveState, state: DeployedState) -> dict[str, Any]:
    """Serialize the live state, with the change request that approved each image."""
    return {
        "at": live_state.at,
        "is_known": live_state.is_known,
        "why_not": live_state.why_not,
        "configuration": vars(live_state.configuration),
        "images": [
            {
                **comparison.image.as_json(),
                "approved_by": comparison.running.number
                if comparison.running and not comparison.running.report_only
                else None,
            }
            for comparison in compare_with_approved(live_state, state)
        ],
    }


def _serialize_calendar_status(environment: Environment, at: datetime) -> dict[str, Any]:
    calendar = load_environment_calendar(environment, at=at)
    reasons = [blocker.message for blocker in find_calendar_blockers(calendar, at)]
    next_opening = calendar.find_next_opening(at) if reasons else None
    return MayBeginSerializer(
        {"now": not reasons, "reasons": reasons, "next_opening": next_opening}
    ).data


def _serialize_versions(versions: Iterable[DeployedArtifact]) -> list[dict[str, Any]]:
    return [
        {
            "artifact": version.artifact,
            "kind": version.kind,
            "version": version.version,
            "artifact_version": version.version_id,
            "digest": version.digest,
            "release": version.release,
            "change_request": version.number,
            **({"report_only": True} if version.report_only else {}),
        }
        for version in versions
    ]
