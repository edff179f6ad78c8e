"""The rendered manifest diff of a change request."""

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.openapi import api_operation
from catalog.errors import InvalidState, NotFound
from releases.api.change_requests import ChangeRequestEndpoint
from releases.contents.diffs import load_diff
from releases.context.dry_run import needs_diff
from releases.models import ChangeRequest


class ChangedObjectSerializer(serializers.Serializer[object]):
    """An object that the change adds, removes or changes."""

    kind = serializers.CharField()
    name = serializers.CharField()
    namespace = serializers.CharField(help_text="Empty if the manifest names none.")
    change = serializers.CharField(help_text="`added`, `removed` or `changed`.")
    risks = serializers.ListField(
        child=serializers.CharField(), help_text="Any of `deletion`, `rbac`, `hook` and `storage`."
    )
    label_changes = serializers.ListField(
        child=serializers.CharField(), help_text="Empty unless only the object's labels change."
    )
    diff = serializers.CharField(help_text="A unified diff of the YAML, with secrets masked.")


class NewImageSerializer(serializers.Serializer[object]):
    """An image that an object did not use before."""

    object = serializers.CharField()
    image = serializers.CharField()


class RenderedDiffSerializer(serializers.Serializer[object]):
    """What a change request changes in the rendered manifests."""

    digest = serializers.CharField(help_text="As in the approval statement.")
    rendered_at = serializers.DateTimeField()
    inputs = serializers.DictField(child=serializers.CharField(), help_text="What was rendered.")
    is_example = serializers.BooleanField(help_text="Whether this is demo data.")
    added = serializers.IntegerField()
    removed = serializers.IntegerField()
    changed = serializers.IntegerField()
    objects = ChangedObjectSerializer(many=True, help_text="Secrets, RBAC and images come first.")
    hooks = serializers.ListField(child=serializers.CharField(), help_text="Changed or not.")
    images = NewImageSerializer(many=True)
    changed_values = serializers.ListField(child=serializers.CharField(), help_text="Keys only.")
    ignored_values = serializers.ListField(child=serializers.CharField(), help_text="Keys only.")


class DiffView(ChangeRequestEndpoint):
    """``change-requests/{number}/diff/``."""

    @api_operation(
        "change requests",
        "Get the manifest diff of a change request",
        name="change_requests_diff",
        response=RenderedDiffSerializer,
    )
    def get(self, request: Request, number: int) -> Response:
        """Returns 409 until the manifests are rendered, and 404 if the deployment target renders none."""
        self.ensure_visible(number)
        change_request = ChangeRequest.objects.select_related("statement").get(pk=number)
        if diff := load_diff(change_request):
            return Response(RenderedDiffSerializer(diff).data)
        statement = change_request.statement
        if statement is None or not needs_diff(change_request, statement.document["target"]):
            raise NotFound(
                f"{change_request.label} has no manifest diff. Only Helm and GitOps targets render one."
            )
        reason = change_request.dry_run.get("sentence", "")
        raise InvalidState(
            f"The manifests of {change_request.label} are not rendered. {reason}".strip()
        )
