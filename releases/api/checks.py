"""Would this go? What a change request would meet, without making one."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint
from catalog.api.strict import LARGEST_ID, StrictSerializer, Text
from catalog.errors import InvalidInput
from catalog.models import TokenScope as Scope
from catalog.models import User
from releases.api.change_request_documents import (
    GateSerializer,
    MayBeginSerializer,
    ReleaseName,
    RuleSerializer,
)
from releases.api.change_requests import release_named
from releases.checking import would_go
from releases.models import ChangeKind
from releases.rule_progress import rules_as_read
from releases.settling import results_of


class CheckSerializer(StrictSerializer):
    """A release, or the artifact versions of one that is not sealed yet, and where it would go."""

    release = ReleaseName(required=False)
    artifact_versions = serializers.ListField(
        child=serializers.IntegerField(min_value=1, max_value=LARGEST_ID),
        required=False,
        min_length=1,
        max_length=200,
    )
    environment = Text(max_length=63)
    kind = serializers.ChoiceField(ChangeKind.choices, required=False)


class CheckedSerializer(serializers.Serializer[Any]):
    """What would come of it now."""

    would_pass = serializers.BooleanField(help_text="Whether people would be asked to sign.")
    blocking = serializers.ListField(child=serializers.CharField(), help_text="Why not.")
    gates = GateSerializer(many=True)
    rules = RuleSerializer(many=True, help_text="Who would have to sign.")
    may_begin = MayBeginSerializer(help_text="When it could begin, once everybody has signed.")


class CheckView(Endpoint):
    """``projects/{slug}/check/``."""

    required_scope = Scope.READ

    @call(
        "change requests",
        "Ask whether a change would go",
        name="change_requests_check",
        body=CheckSerializer,
        answer=CheckedSerializer,
        scope=Scope.READ,
    )
    def post(self, request: Request, slug: str) -> Response:
        """Creates nothing. The answer is as if you asked for the change now."""
        project = self.project(slug)
        asked = self.body(CheckSerializer)
        environment = project.environments.filter(
            name__now_or_formerly=asked["environment"]
        ).first()
        if environment is None:
            raise InvalidInput.of(
                "environment", f"{slug} has no environment {asked['environment']!r:.80}."
            )
        environment.project = project
        if ("release" in asked) == ("artifact_versions" in asked):
            raise InvalidInput.of("release", "Name a release, or the artifact_versions of one.")
        content = (
            release_named(project, asked["release"])
            if "release" in asked
            else asked["artifact_versions"]
        )
        kind = asked.get("kind", ChangeKind.PROMOTION)
        found = would_go(content, environment, kind=kind, by=self.caller)
        results = results_of(found)
        users = User.objects.filter(pk__in={pk for gate in results for pk in gate.manual_uploaders})
        uploaders = {
            user.pk: {"username": user.username, "name": user.display_name} for user in users
        }
        answer = {
            "would_pass": not found.blocking,
            "blocking": found.blocking,
            "gates": [
                {
                    "name": each.name,
                    "outcome": each.outcome,
                    "detail": each.detail,
                    "satisfied_by": each.satisfied_by,
                    "artifact_version": each.item.artifact_version_id if each.item else None,
                    "evidence": each.evidence_id,
                    "reports": each.reports,
                    "waiver": each.waiver_id,
                    "manual_uploaders": [uploaders[pk] for pk in each.manual_uploaders],
                }
                for each in results
            ],
            "rules": rules_as_read(found),
            "may_begin": {
                "now": found.start.now,
                "reasons": found.start.reasons,
                "next_opening": found.start.next_opening,
            },
        }
        return Response(CheckedSerializer(answer).data)
