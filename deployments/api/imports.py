"""The API view that imports an environment's live state."""

from django.http import HttpResponse
from rest_framework.request import Request

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.models import TokenScope as Scope
from deployments.actions.import_live_state import import_live_state, request_inventory
from deployments.targets.importing.readings import wait_for_inventory
from releases.api.change_request_queries import fetch_change_request_json
from releases.api.change_request_serializers import ChangeRequestSerializer


class LiveStateImportSerializer(StrictSerializer):
    """The reason for importing the live state."""

    reason = StrictCharField(max_length=4000)


class ImportView(BaseApiView):
    """``projects/{slug}/environments/{name}/import/``."""

    required_scope = Scope.CHANGES

    @api_operation(
        "environments",
        "Import the live state",
        name="environments_import",
        body=LiveStateImportSerializer,
        response=ChangeRequestSerializer,
        status=201,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, slug: str, name: str) -> HttpResponse:
        """Submits a change request that approves and binds what runs in the watched namespace.

        Nothing in the cluster changes. Waits up to 15 seconds for a worker to read the namespace, then
        returns 409 with the code `live_state_pending`. Requires `register_artifact`,
        `seal_release` and `submit_change`.
        """
        environment = self.get_environment(slug, name)
        fields = self.validate_body(LiveStateImportSerializer)
        wait_for_inventory(request_inventory(environment, by=self.caller))
        change_request = import_live_state(environment, **fields, by=self.caller)
        return self.raw_json_response(
            fetch_change_request_json(change_request.number, caller=self.caller), 201
        )
