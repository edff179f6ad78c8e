"""The changes to a release's prompts and hosted models, with the release's evaluation results."""

from typing import Any

from django.db.models import Q

from catalog.artifacts.definitions import DEFINED_KINDS
from deployments.models import DeploymentState
from portal.change_requests.detail import ChangeRequestDetail
from releases.contents.definitions import display_definition_changes
from releases.contents.deployed_versions import present_in
from releases.evidence.display import build_evidence_context
from releases.evidence.prompt_evaluations import PARSER_VERSION
from releases.models import Evidence
from releases.models.evidence import is_about_content


def build_prompt_changes(detail: ChangeRequestDetail) -> dict[str, Any] | None:
    """Return the section's context. Runs three queries, or none if there is nothing to show.

    A deployed request is compared with what was deployed before it.
    """
    versions = [item.artifact_version for item in detail.items]
    versions = [version for version in versions if version.artifact.kind in DEFINED_KINDS]
    if not versions:
        return None
    request, deployment = detail.change_request, detail.deployment
    before = deployment.pk if deployment and deployment.state == DeploymentState.SUCCEEDED else None
    deployed = present_in(
        [request.environment_id], [version.artifact_id for version in versions], before=before
    )
    previous = {entry.version.artifact_id: entry.version for entry in deployed if entry.is_certain}
    pairs = [(version, previous.get(version.artifact_id)) for version in versions]
    imported = Q(is_about_content(row.pk for row in versions), parser_version=PARSER_VERSION)
    reports = Evidence.objects.filter(Q(release=request.release_id) | imported)
    return {
        "changes": display_definition_changes(pairs),
        **build_evidence_context(reports),
    }
