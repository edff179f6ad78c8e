"""API serializers for the point-in-time view."""

from collections.abc import Sequence
from typing import Any

from rest_framework import serializers

from assurance.point_in_time.approvals import ApprovalHistory
from assurance.point_in_time.history import get_event_data
from assurance.point_in_time.live_state import PastLiveState
from assurance.point_in_time.past_deployments import PastArtifact
from assurance.point_in_time.state import PointInTimeState
from audit.entries.timestamps import format_utc
from audit.models import Event
from catalog.models import User


class ProofSerializer(serializers.Serializer[Any]):
    """The audit event that proves a fact. Null if you cannot read the event."""

    event = serializers.IntegerField()
    uid = serializers.UUIDField()
    index = serializers.IntegerField(allow_null=True)
    recorded_at = serializers.DateTimeField()
    sentence = serializers.CharField()
    seal = serializers.ChoiceField(["recorded", "sealed", "witnessed"])


class RanSerializer(serializers.Serializer[Any]):
    """A deployed artifact version."""

    artifact = serializers.CharField()
    kind = serializers.CharField()
    version = serializers.CharField()
    artifact_version = serializers.IntegerField()
    digest = serializers.CharField()
    release = serializers.CharField()
    change_request = serializers.IntegerField()
    put_there = ProofSerializer(allow_null=True)
    verified = ProofSerializer(
        allow_null=True, help_text="The event that verified the deployed digest."
    )


class UncertainAtSerializer(serializers.Serializer[Any]):
    """An unsuccessful deployment, and the artifacts that it may have changed."""

    change_request = serializers.IntegerField()
    artifacts = serializers.ListField(child=serializers.CharField())


class ObservationAtSerializer(serializers.Serializer[Any]):
    """The last observed change of the live state, or why it was unknown."""

    is_known = serializers.BooleanField()
    proof = ProofSerializer(allow_null=True)


class SourceAtSerializer(serializers.Serializer[Any]):
    """An active snapshot source."""

    name = serializers.CharField()
    interval_seconds = serializers.IntegerField()
    proof = ProofSerializer(allow_null=True)


class DriftAtSerializer(serializers.Serializer[Any]):
    """A drift finding that was open or accepted."""

    finding = serializers.IntegerField()
    kind = serializers.CharField()
    message = serializers.CharField()
    proof = ProofSerializer(allow_null=True)


class UnregisteredAtSerializer(serializers.Serializer[Any]):
    """A report-only deployment without a release that may have replaced a deployed artifact."""

    version = serializers.CharField()
    proof = ProofSerializer(allow_null=True)


class PrincipalAtSerializer(serializers.Serializer[Any]):
    """A user for whom a delegate acted."""

    account = serializers.CharField()
    name = serializers.CharField(help_text="The current name.")


class EndorserAtSerializer(serializers.Serializer[Any]):
    """The user behind an endorsement."""

    account = serializers.CharField()
    on_behalf_of = PrincipalAtSerializer(many=True)


class SignatureAtSerializer(serializers.Serializer[Any]):
    """An approval that counted toward a rule."""

    rule = serializers.CharField()
    roles = serializers.ListField(child=serializers.CharField())
    account = serializers.CharField()
    name = serializers.CharField(help_text="The name at the time, unless it was erased.")
    on_behalf_of = PrincipalAtSerializer(many=True)
    proof = ProofSerializer(allow_null=True)


class GateAtSerializer(serializers.Serializer[Any]):
    """A gate result as recorded in the approval statement."""

    name = serializers.CharField()
    item = serializers.CharField()
    outcome = serializers.CharField()
    evidence = serializers.CharField(
        help_text="The digest of the latest report, or empty if there was none."
    )
    reports = serializers.ListField(
        child=serializers.CharField(),
        help_text="The digests of all reports that the gate evaluated.",
    )
    proof = ProofSerializer(allow_null=True)


class PolicyAtSerializer(serializers.Serializer[Any]):
    """A policy version."""

    policy = serializers.CharField(help_text="Name and version, such as `standard v3`.")
    digest = serializers.CharField()
    proof = ProofSerializer(allow_null=True)


class DecisionSerializer(serializers.Serializer[Any]):
    """The approval history of the deployed release."""

    change_request = serializers.IntegerField()
    kind = serializers.CharField()
    statement_digest = serializers.CharField()
    policy = PolicyAtSerializer(
        allow_null=True, help_text="The policy under which the change was approved."
    )
    baselines = PolicyAtSerializer(many=True, help_text="Baseline policies that also applied.")
    submitted = ProofSerializer(allow_null=True)
    rules_met = ProofSerializer(allow_null=True)
    signatures = SignatureAtSerializer(many=True)
    endorsements = ProofSerializer(
        many=True, help_text="Reviews by a requester or registrar. They are not approvals."
    )
    endorsers = EndorserAtSerializer(many=True, help_text="In the order of `endorsements`.")
    gates = GateAtSerializer(many=True)


class HolderSerializer(serializers.Serializer[Any]):
    """An account that had a permission."""

    account = serializers.CharField()
    name = serializers.CharField()
    kind = serializers.CharField()
    role = serializers.CharField()
    team = serializers.CharField(help_text="The team that provided the role, if any.")
    proof = ProofSerializer(allow_null=True)


class RightSerializer(serializers.Serializer[Any]):
    """A permission and the accounts that had it."""

    permission = serializers.CharField()
    holders = HolderSerializer(many=True)


class MomentSerializer(serializers.Serializer[Any]):
    """An environment at a point in time."""

    project = serializers.CharField()
    environment = serializers.CharField()
    time = serializers.DateTimeField()
    release = serializers.CharField(
        allow_null=True, help_text="The most recently deployed release."
    )
    since = ProofSerializer(allow_null=True)
    until = ProofSerializer(allow_null=True, help_text="The next deployment, if any.")
    runs = RanSerializer(many=True)
    uncertain = UncertainAtSerializer(many=True)
    observation = ObservationAtSerializer(allow_null=True)
    sources = SourceAtSerializer(many=True)
    drift = DriftAtSerializer(many=True)
    unregistered = UnregisteredAtSerializer(many=True)
    decision = DecisionSerializer(allow_null=True)
    policy_in_force = PolicyAtSerializer(allow_null=True)
    baselines = PolicyAtSerializer(many=True)
    being_carried_out = serializers.IntegerField(
        allow_null=True, help_text="The number of the change request that was being deployed."
    )
    rights = RightSerializer(many=True)
    problems = serializers.ListField(
        child=serializers.CharField(),
        help_text="Inconsistencies between the tables and the audit log.",
    )


def serialize_point_in_time(moment: PointInTimeState) -> dict[str, Any]:
    running = moment.running
    return {
        "project": moment.environment.project.slug,
        "environment": moment.environment.name,
        "time": format_utc(moment.at),
        "release": running.newest.release.version if running.newest else None,
        "since": _serialize_proof(running.since),
        "until": _serialize_proof(running.until),
        "runs": [_serialize_artifact(deployed) for deployed in running.runs],
        "uncertain": [
            {"change_request": doubt.number, "artifacts": list(doubt.artifacts)}
            for doubt in running.state.doubts
        ],
        **_serialize_live_state(moment.live),
        "decision": _serialize_approvals(moment.decision) if moment.decision else None,
        "policy_in_force": _serialize_policy(
            moment.policy_label, moment.policy_digest, moment.policy
        ),
        "baselines": [
            _serialize_policy(row.label, row.digest, row.event) for row in moment.baselines
        ],
        "being_carried_out": moment.under_way[0] if moment.under_way else None,
        "rights": [
            {
                "permission": right.permission.codename,
                "holders": [
                    {
                        "account": holder.pseudonym,
                        "name": holder.name,
                        "kind": holder.kind,
                        "role": holder.membership.role,
                        "team": holder.membership.team,
                        "proof": _serialize_proof(holder.membership.event),
                    }
                    for holder in right.holders
                ],
            }
            for right in moment.rights
        ],
        "problems": moment.problems,
    }


def _serialize_live_state(live: PastLiveState) -> dict[str, Any]:
    observation = {"is_known": live.is_known, "proof": _serialize_proof(live.observation)}
    return {
        "observation": observation if live.observation else None,
        "sources": [
            _serialize_event(event, name="source", interval_seconds="seconds")
            for event in live.sources.values()
        ],
        "drift": [
            _serialize_event(event, finding="finding", kind="kind", message="what")
            for event in live.drift
        ],
        "unregistered": [_serialize_event(event, version="version") for event in live.unregistered],
    }


def _serialize_event(event: Event, **keys: str) -> dict[str, Any]:
    """Return the proof, and each named field with the value of that key in the event's data."""
    data = get_event_data(event)
    return {**{name: data[key] for name, key in keys.items()}, "proof": _serialize_proof(event)}


def _serialize_principals(users: Sequence[User]) -> list[dict[str, str]]:
    return [{"account": user.pseudonym, "name": user.display_name} for user in users]


def _serialize_artifact(deployed: PastArtifact) -> dict[str, Any]:
    return {
        "artifact": deployed.version.artifact.name,
        "kind": deployed.version.artifact.kind,
        "version": deployed.version.version,
        "artifact_version": deployed.version.pk,
        "digest": deployed.version.digest,
        "release": deployed.release,
        "change_request": deployed.number,
        "put_there": _serialize_proof(deployed.put_there),
        "verified": _serialize_proof(deployed.verified),
    }


def _serialize_approvals(decision: ApprovalHistory) -> dict[str, Any]:
    policy = decision.policy
    return {
        "change_request": decision.request.pk,
        "kind": decision.request.kind,
        "statement_digest": decision.statement_digest,
        "policy": policy
        and _serialize_policy(
            f"{policy['name']} v{policy['version']}", policy["digest"], decision.policy_published
        ),
        "baselines": [
            _serialize_policy(row.label, row.digest, row.event) for row in decision.baselines
        ],
        "submitted": _serialize_proof(decision.submitted),
        "rules_met": _serialize_proof(decision.rules_met),
        "signatures": [
            {
                "rule": signature.rule,
                "roles": signature.roles,
                "account": signature.event.actor,
                "name": signature.event.actor_name,  # type: ignore[attr-defined]  # by with_sentences
                "on_behalf_of": _serialize_principals(signature.principals),
                "proof": _serialize_proof(signature.event),
            }
            for signature in decision.signatures
        ],
        "endorsements": [_serialize_proof(event) for event in decision.endorsements],
        "endorsers": [
            {"account": event.actor, "on_behalf_of": _serialize_principals(principals)}
            for event, principals in decision.endorsers
        ],
        "gates": [
            {
                "name": gate.name,
                "item": gate.item,
                "outcome": gate.outcome,
                "evidence": gate.evidence,
                "reports": list(gate.reports),
                "proof": _serialize_proof(gate.event),
            }
            for gate in decision.gates
        ],
    }


def _serialize_policy(label: str, digest: str, event: Event | None) -> dict[str, Any] | None:
    return {"policy": label, "digest": digest, "proof": _serialize_proof(event)} if label else None


def _serialize_proof(event: Any) -> dict[str, Any] | None:
    if event is None or not event.is_readable:
        return None
    return {
        "event": event.pk,
        "uid": event.uid,
        "index": event.sealing.index,
        "recorded_at": event.recorded_at,
        "sentence": event.sentence,
        "seal": event.sealing.seal,
    }
