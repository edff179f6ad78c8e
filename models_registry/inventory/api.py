"""API for the model inventory."""

from typing import Any

from django.urls import path
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import (
    RelatedNamesField,
    StrictCharField,
    StrictChoiceField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Get, Patch, Post
from catalog.models import RiskTier, User
from models_registry.inventory.actions.save_record import save_inventory_record
from models_registry.inventory.editing import MAX_DEPENDENCIES, PERSON_FIELDS, find_person
from models_registry.inventory.models import InventoryModel, InventoryModelQuerySet, Lifecycle


class InventoryModelSerializer(serializers.Serializer[Any]):
    """A model's inventory record."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    name = serializers.CharField()
    artifact = serializers.CharField(
        source="artifact.name", allow_null=True, help_text="Null for a model without versions."
    )
    owner = serializers.CharField(source="owner.username", allow_null=True)
    validator = serializers.CharField(source="validator.username", allow_null=True)
    purpose = serializers.CharField()
    vendor = serializers.CharField()
    risk_tier = serializers.ChoiceField(RiskTier.choices)
    lifecycle = serializers.ChoiceField(Lifecycle.choices)
    dependencies = RelatedNamesField(attribute="name")
    retired_at = serializers.DateTimeField(allow_null=True)
    created_at = serializers.DateTimeField()


class InventoryModelChangeSerializer(StrictSerializer):
    """The fields to set. People are usernames, and dependencies are names in the same project."""

    owner = StrictCharField(required=False, allow_null=True, allow_blank=True, max_length=150)
    validator = StrictCharField(required=False, allow_null=True, allow_blank=True, max_length=150)
    purpose = StrictCharField(required=False, allow_blank=True, max_length=2000)
    vendor = StrictCharField(required=False, allow_blank=True, max_length=200)
    risk_tier = StrictChoiceField(RiskTier.choices, required=False)
    lifecycle = StrictChoiceField(Lifecycle.choices, required=False)
    dependencies = serializers.ListField(
        child=StrictCharField(max_length=200), required=False, max_length=MAX_DEPENDENCIES
    )


class NewInventoryModelSerializer(InventoryModelChangeSerializer):
    """A model to add. ``risk_tier`` is required unless the project has a model artifact of that name."""

    project = StrictCharField(max_length=63)
    name = StrictCharField(max_length=200)


class InventoryModelFilter(filters.FilterSet):
    """Filters for inventory records."""

    project = filters.CharFilter("project__slug")
    name = filters.CharFilter(method=lambda records, _field, name: records.named(name))
    owner = filters.CharFilter("owner__username")
    validator = filters.CharFilter("validator__username")
    risk_tier = filters.MultipleChoiceFilter(choices=RiskTier.choices, distinct=False)
    lifecycle = filters.MultipleChoiceFilter(choices=Lifecycle.choices, distinct=False)


def _get_records(caller: User) -> InventoryModelQuerySet:
    rows = InventoryModel.objects.visible_to(caller)
    return rows.select_related("project", "artifact", *PERSON_FIELDS).prefetch_related(
        "dependencies"
    )


def _resolve_people(fields: dict[str, Any]) -> dict[str, Any]:
    return fields | {key: find_person(key, fields[key]) for key in PERSON_FIELDS if key in fields}


class InventoryModelViewSet(BaseViewSet):
    """The records of the model inventory."""

    tag = "model inventory"
    serializer_class = InventoryModelSerializer
    filterset_class = InventoryModelFilter

    @Get("List inventory records")
    def list(self, request: Request) -> Response:
        """Returns the records of all projects that you can view, newest first."""
        return self.list_response(_get_records(self.caller), InventoryModelSerializer)

    @Post("Add a model to the inventory", body=NewInventoryModelSerializer, status=201)
    def create(self, request: Request) -> Response:
        """Requires ``edit_model_card`` or ``manage_project``.

        Also completes a record that Gatehouse created for a new model, if nobody has edited it.
        """
        fields = self.validate_body(NewInventoryModelSerializer)
        project, name = self.get_project(fields.pop("project")), fields.pop("name")
        row = save_inventory_record(
            project, name, _resolve_people(fields), must_be_new=True, by=self.caller
        )
        return Response(InventoryModelSerializer(row).data, status=201)

    @Get("Get an inventory record")
    def read(self, request: Request, pk: int) -> Response:
        """Returns the record."""
        return Response(InventoryModelSerializer(self._get_record(pk)).data)

    @Patch("Update an inventory record", body=InventoryModelChangeSerializer)
    def update(self, request: Request, pk: int) -> Response:
        """Requires ``edit_model_card`` or ``manage_project``.

        Lowering the risk tier, ending a retirement or replacing yourself as the owner needs a
        second person.
        """
        row = self._get_record(pk)
        fields = _resolve_people(self.validate_body(InventoryModelChangeSerializer))
        saved = save_inventory_record(row.project, row.name, fields, by=self.caller)
        return Response(InventoryModelSerializer(saved).data)

    def _get_record(self, pk: int) -> InventoryModel:
        return get_or_not_found(_get_records(self.caller).with_id(pk), f"no inventory record {pk}")


urlpatterns = [
    path("model-inventory/", InventoryModelViewSet.as_route("list", "create")),
    path("model-inventory/<int:pk>/", InventoryModelViewSet.as_route("read", "update")),
]
