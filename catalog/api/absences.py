"""REST API for absences and delegates."""

from typing import Any

from django.db.models import Prefetch
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.end_absence import end_absence
from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.strict import MAX_ID, StrictCharField, StrictDateTimeField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.errors import InvalidInput
from catalog.models import Absence, Deputy, Membership, Project, User


@extend_schema_serializer(component_name="Deputy")
class DelegateSerializer(serializers.Serializer[Any]):
    """A delegate for one of an absent user's roles."""

    person = serializers.CharField(source="person.username")
    membership = serializers.IntegerField(
        source="stands_for_id", help_text="ID of the absent user's or their team's membership."
    )
    project = serializers.CharField(source="stands_for.project.slug")
    role = serializers.CharField(source="stands_for.role.slug")


class AbsenceSerializer(serializers.Serializer[Any]):
    """A period in which a user is away."""

    id = serializers.IntegerField()
    person = serializers.CharField(source="person.username")
    starts_at = serializers.DateTimeField()
    ends_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(
        allow_null=True, help_text="Set if the absence was ended early."
    )
    deputies = DelegateSerializer(many=True, source="deputies.all")


class NewAbsenceSerializer(StrictSerializer):
    """A new absence. `person` defaults to the authenticated user."""

    starts_at = StrictDateTimeField()
    ends_at = StrictDateTimeField()
    person = StrictCharField(max_length=150, required=False)


@extend_schema_serializer(component_name="NewDeputy")
class NewDelegateSerializer(StrictSerializer):
    """The delegate and the absent user's membership to delegate."""

    membership = serializers.IntegerField(min_value=1, max_value=MAX_ID)
    person = StrictCharField(max_length=150)


class AbsenceViewSet(BaseViewSet):
    """Absences and their delegates."""

    tag = "absences"
    serializer_class = AbsenceSerializer

    @Get("List absences")
    def list(self, request: Request) -> Response:
        """Returns current and upcoming absences of the users in your projects."""
        return self.list_response(
            _get_visible_absences(self).current_or_upcoming(), AbsenceSerializer
        )

    @Post("Create an absence", name="absences_announce", body=NewAbsenceSerializer, status=201)
    def create(self, request: Request) -> Response:
        """Creating an absence for another user requires the global permission ``manage_people``."""
        fields = self.validate_body(NewAbsenceSerializer)
        name = fields.pop("person", None)
        person = _get_active_user(name) if name else self.caller
        absence = create_absence(person, **fields, by=self.caller)
        return Response(AbsenceSerializer(absence).data, status=201)

    @Post("End an absence early")
    def end(self, request: Request, pk: int) -> Response:
        """Delegates lose their delegated roles immediately."""
        absence = get_or_not_found(_get_visible_absences(self).filter(pk=pk), f"no absence {pk}")
        # The action needs every delegate, including those in projects that the caller cannot see.
        absence.ended_at = end_absence(Absence.objects.get(pk=pk), by=self.caller).ended_at
        return Response(AbsenceSerializer(absence).data)

    @Post("Assign a delegate", name="absences_name_deputy", body=NewDelegateSerializer, status=201)
    def assign_delegate(self, request: Request, pk: int) -> Response:
        """Requires ``manage_members`` in the role's project.

        The delegation starts and ends with the absence.
        """
        absence = get_or_not_found(_get_visible_absences(self).filter(pk=pk), f"no absence {pk}")
        fields = self.validate_body(NewDelegateSerializer)
        memberships = Membership.objects.filter(
            project__in=Project.objects.visible_to(self.caller), pk=fields["membership"]
        )
        membership = memberships.select_related("project", "role").first()
        if membership is None:
            raise InvalidInput.for_field(
                "membership", "There is no such membership that you have access to."
            )
        assign_delegate(
            absence, membership, person=_get_active_user(fields["person"]), by=self.caller
        )
        return Response(AbsenceSerializer(_get_visible_absences(self).get(pk=pk)).data, status=201)


def _get_visible_absences(view: BaseApiView) -> Any:
    absences = Absence.objects.visible_to(view.caller).select_related("person")
    delegates = (
        Deputy.objects.without_removed()
        .filter(stands_for__project__in=Project.objects.visible_to(view.caller))
        .select_related("person", "stands_for__project", "stands_for__role")
    )
    return absences.prefetch_related(Prefetch("deputies", delegates))


def _get_active_user(name: str) -> User:
    user = User.objects.filter(username=name, is_active=True).first()
    if user is None:
        raise InvalidInput.for_field("person", f"No active account is named {name!r:.80}.")
    return user
