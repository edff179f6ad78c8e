"""API for comments on change requests."""

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.openapi import api_operation
from catalog.api.strict import MAX_ID, StrictCharField, StrictSerializer
from catalog.errors import InvalidInput
from catalog.models import Role, User
from catalog.models import TokenScope as Scope
from releases.actions.comment import add_comment
from releases.api.change_request_serializers import CommentSerializer
from releases.api.change_requests import ChangeRequestEndpoint
from releases.models import CommentKind


class NewCommentSerializer(StrictSerializer):
    """A comment to add. Only a question can address a ``person`` (username) or a ``role`` (slug)."""

    text = StrictCharField(max_length=4000)
    kind = serializers.ChoiceField(CommentKind.choices, required=False)
    person = StrictCharField(max_length=150, required=False)
    role = StrictCharField(max_length=63, required=False)
    answers = serializers.IntegerField(
        required=False,
        min_value=1,
        max_value=MAX_ID,
        help_text="The ID of the comment to reply to.",
    )


class CommentsView(ChangeRequestEndpoint):
    """``change-requests/{number}/comments/``."""

    required_scope = Scope.CHANGES

    @api_operation(
        "change requests",
        "Comment on a change request",
        name="change_requests_comment",
        body=NewCommentSerializer,
        response=CommentSerializer,
        status=201,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, number: int) -> Response:
        """Anyone who can view the project can comment.

        Only the environment's approvers can request changes.
        """
        self.ensure_visible(number)
        fields = self.validate_body(NewCommentSerializer)
        if "person" in fields:
            fields["person"] = User.objects.filter(
                username=fields["person"], is_active=True
            ).first()
            if fields["person"] is None:
                raise InvalidInput.for_field("person", "No active user has this username.")
        if "role" in fields:
            fields["role"] = Role.objects.filter(slug=fields["role"]).first()
            if fields["role"] is None:
                raise InvalidInput.for_field("role", "No role has this slug.")
        created = add_comment(number, **fields, by=self.caller)
        data = {
            "id": created.pk,
            "kind": created.kind,
            "text": created.text,
            "written_by": self.caller.username,
            "written_at": created.written_at,
            "person": created.person.username if created.person else None,
            "role": created.role.slug if created.role else None,
            "answers": created.answers_id,
            "settled_at": None,
        }
        return Response(CommentSerializer(data).data, status=201)
