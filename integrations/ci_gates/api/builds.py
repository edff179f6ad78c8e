"""The API view with which a pipeline job learns whether it is late or a rerun."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation, query_parameter
from deployments.lifecycle.job_inputs import is_new_command
from releases.history.outdated_builds import explain_outdated
from releases.models import Release
from releases.quarantine.lookup import find_active_quarantines


class BuildStatusSerializer(serializers.Serializer[Any]):
    """What an environment's history says about a release."""

    outdated = serializers.CharField(
        help_text="Why `no_downgrade` would skip it. Empty if it would not."
    )
    is_quarantined = serializers.BooleanField(
        help_text="Whether a quarantine bars it here. Always false in report-only mode."
    )
    is_new_command = serializers.BooleanField(
        help_text="Whether jobs have deployed it here, but none with this command."
    )


class BuildStatusView(BaseApiView):
    """``projects/{slug}/environments/{name}/gate/build/``."""

    @api_operation(
        "gates",
        "Check whether a build is outdated or already deployed",
        name="gates_build",
        response=BuildStatusSerializer,
        parameters=[
            query_parameter("release", str, "The release's version."),
            query_parameter("command", str, "The job's `inputs.command`."),
        ],
    )
    def get(self, request: Request, slug: str, name: str) -> Response:
        """This is informational, and clears no deployment. An unknown release is not outdated."""
        environment = self.get_environment(slug, name)
        version, command = (request.query_params.get(key, "") for key in ("release", "command"))
        release = Release.objects.filter(project=environment.project_id, version=version).first()
        status = {
            "outdated": explain_outdated(release, environment) if release else "",
            "is_quarantined": bool(
                release and not environment.report_only and find_active_quarantines(release)
            ),
            "is_new_command": bool(
                release and command and is_new_command(environment, release.pk, command)
            ),
        }
        return Response(BuildStatusSerializer(status).data)
