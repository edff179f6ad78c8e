"""Who is away when, and who has their role meanwhile."""

from typing import Any

from django.db.models import Prefetch
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.announce_absence import announce_absence
from catalog.actions.end_absence import end_absence
from catalog.actions.name_deputy import name_deputy
from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.strict import LARGEST_ID, Moment, StrictSerializer, Text
from catalog.errors import InvalidInput
from catalog.models import Absence, Deputy, Membership, Project, User
from catalog.models import TokenScope as Scope


class DeputySerializer(serializers.Serializer[Any]):
    """Who has one role meanwhile."""

    person = serializers.CharField(source="person.username")
    membership = serializers.IntegerField(source="stands_for_id", help_text="Of who is away.")
    project = serializers.CharField(source="stands_for.project.slug")
    role = serializers.CharField(source="stands_for.role.slug")


class AbsenceSerializer(serializers.Serializer[Any]):
    """A person is away from a moment to a moment."""

    id = serializers.IntegerField()
    person = serializers.CharField(source="person.username")
    starts_at = serializers.DateTimeField()
    ends_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(allow_null=True, help_text="Set when it ended before.")
    deputies = DeputySerializer(many=True, source="deputies.all")


class NewAbsenceSerializer(StrictSerializer):
    """From when until when; of oneself unless a ``person`` is named."""

    starts_at = Moment()
    ends_at = Moment()
    person = Text(max_length=150, required=False)


class NewDeputySerializer(StrictSerializer):
    """Who has which of the absent person's roles."""

    membership = serializers.IntegerField(min_value=1, max_value=LARGEST_ID)
    person = Text(max_length=150)


class AbsencesView(Endpoint):
    """``absences/``."""

    queryset = Absence.objects.none()

    @call("absences", "List absences", name="absences_list", answer=AbsenceSerializer(many=True))
    def get(self, request: Request) -> Response:
        """Those that go on or are to come, of people in the projects that you see."""
        return self.listed(_visible(self).ahead(), AbsenceSerializer)

    @call(
        "absences",
        "Announce an absence",
        name="absences_announce",
        body=NewAbsenceSerializer,
        answer=AbsenceSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
        """Your own; for somebody else it needs the portal permission ``manage_people``."""
        fields = self.body(NewAbsenceSerializer)
        name = fields.pop("person", None)
        person = _person(name) if name else self.caller
        made = announce_absence(person, **fields, by=self.caller)
        return Response(AbsenceSerializer(made).data, status=201)


class EndAbsenceView(Endpoint):
    """``absences/{id}/end/``."""

    @call(
        "absences",
        "End an absence before its time",
        name="absences_end",
        answer=AbsenceSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Deputies have their role no longer, at once."""
        found = one(_visible(self).filter(pk=pk), f"no absence {pk}")
        # The action needs every delegate, including those in projects that the caller cannot see.
        found.ended_at = end_absence(Absence.objects.get(pk=pk), by=self.caller).ended_at
        return Response(AbsenceSerializer(found).data)


class DeputiesView(Endpoint):
    """``absences/{id}/deputies/``."""

    @call(
        "absences",
        "Name a deputy",
        name="absences_name_deputy",
        body=NewDeputySerializer,
        answer=AbsenceSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Needs ``manage_members`` in the project of the role. It begins and ends by itself."""
        found = one(_visible(self).filter(pk=pk), f"no absence {pk}")
        fields = self.body(NewDeputySerializer)
        mine = Membership.objects.filter(
            project__in=Project.objects.visible_to(self.caller), pk=fields["membership"]
        )
        membership = mine.select_related("project", "role").first()
        if membership is None:
            raise InvalidInput.of("membership", "There is no such membership that you may see.")
        name_deputy(found, membership, person=_person(fields["person"]), by=self.caller)
        return Response(AbsenceSerializer(_visible(self).get(pk=pk)).data, status=201)


def _visible(view: Endpoint) -> Any:
    absences = Absence.objects.visible_to(view.caller).select_related("person")
    deputies = Deputy.objects.filter(
        stands_for__project__in=Project.objects.visible_to(view.caller)
    ).select_related("person", "stands_for__project", "stands_for__role")
    return absences.prefetch_related(Prefetch("deputies", deputies))


def _person(name: str) -> User:
    found = User.objects.filter(username=name, is_active=True).first()
    if found is None:
        raise InvalidInput.of("person", f"There is no account {name!r:.80}.")
    return found
