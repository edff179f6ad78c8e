"""API views to save, list and delete train templates, and to start a train from one."""

from collections.abc import Sequence
from typing import Any

from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.viewsets import Delete, Get, Post
from catalog.errors import InvalidInput, InvalidState
from catalog.models import Environment
from catalog.models import TokenScope as Scope
from deployments.trains.actions.create_train import NewRequest, StageSpec, create_train
from deployments.trains.actions.templates import delete_template, save_template
from deployments.trains.api import serializers
from deployments.trains.api.trains import BaseTrainViewSet, find_release
from deployments.trains.models import TrainTemplate
from deployments.trains.suggestions import load_release_choices


def _load_environments(templates: Sequence[TrainTemplate]) -> dict[int, Environment]:
    ids = {pk for template in templates for pk in template.environment_ids}
    return Environment.objects.select_related("project").in_bulk(ids)


def _serialize(templates: Sequence[TrainTemplate]) -> list[Any]:
    environments = _load_environments(templates)
    documents = [
        {
            "id": template.pk,
            "name": template.name,
            "created_at": template.created_at,
            "stages": [
                {**stage, "environments": [environments[pk] for pk in stage["environments"]]}
                for stage in template.stages
            ],
        }
        for template in templates
    ]
    return list(serializers.TrainTemplateSerializer(documents, many=True).data)


class TrainTemplateViewSet(BaseTrainViewSet):
    """Release train templates."""

    tag = "release trains"
    operation_prefix = "release_train_templates"
    required_scope = Scope.CHANGES
    serializer_class = serializers.TrainTemplateSerializer

    @Post(
        "Save a release train as a template",
        name="release_trains_save_template",
        body=serializers.TrainNameSerializer,
        status=201,
    )
    def create(self, request: Request, pk: int) -> Response:
        """Saves the environments, stages and bake times, without the releases."""
        train = self.get_train(pk)
        fields = self.validate_body(serializers.TrainNameSerializer)
        return Response(_serialize([save_template(train, **fields, by=self.caller)])[0], status=201)

    @Get("List release train templates")
    def list(self, request: Request) -> Response:
        """Returns the templates of which you can view every project, newest first."""
        templates = self.filter_queryset(TrainTemplate.objects.visible_to(self.caller))
        return self.get_paginated_response(_serialize(self.paginate_queryset(templates) or []))

    @Get("Get a release train template")
    def retrieve(self, request: Request, pk: int) -> Response:
        """Requires access to every project in the template."""
        return Response(_serialize([self.get_template(pk)])[0])

    @Delete("Delete a release train template", name="release_train_templates_delete", status=204)
    def destroy(self, request: Request, pk: int) -> Response:
        """Only the user who saved the template, or an administrator, can delete it."""
        delete_template(self.get_template(pk), by=self.caller)
        return Response(status=204)

    @Post(
        "Start a release train from a template",
        body=serializers.TrainFromTemplateSerializer,
        response=serializers.ReleaseTrainSerializer,
        status=201,
    )
    def start(self, request: Request, pk: int) -> Response:
        """Submits a change request for each environment. Requires `submit_change` in all of them."""
        template = self.get_template(pk)
        fields = self.validate_body(serializers.TrainFromTemplateSerializer)
        requests = _choose_releases(template, fields.pop("releases", {}))
        stages = [
            StageSpec(
                new_requests=[requests[environment_id] for environment_id in stage["environments"]],
                bake_seconds=stage["bake_seconds"],
            )
            for stage in template.stages
        ]
        return self.respond(create_train(**fields, stages=stages, by=self.caller), 201)

    def get_template(self, pk: int) -> TrainTemplate:
        templates = TrainTemplate.objects.visible_to(self.caller)
        return get_or_not_found(templates.filter(pk=pk), f"no release train template {pk}")


def _choose_releases(template: TrainTemplate, versions: dict[str, str]) -> dict[int, NewRequest]:
    environments = list(_load_environments([template]).values())
    if unknown := versions.keys() - {environment.project.slug for environment in environments}:
        message = f"The template has no project {min(unknown)!r:.80}."
        raise InvalidInput.for_field("releases", message)
    choices = load_release_choices(environments)
    requests = {}
    for environment in environments:
        release = choices[environment.pk].suggested
        if version := versions.get(environment.project.slug):
            release = find_release(environment, version, field="releases")
        if release is None:
            raise InvalidState(f"{environment.project.slug} has no release. Create one first.")
        requests[environment.pk] = NewRequest(release, environment)
    return requests
