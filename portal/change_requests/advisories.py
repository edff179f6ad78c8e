"""The urgent advisories about the packages of an open request.

They are read when the page is shown, because a feed must not affect an evaluation or an approval.
"""

from typing import Final

from common.text_lists import join_first
from deployments.inventory.running import Location, RunningArtifact, attach_reports
from deployments.inventory.urgent import find_urgent
from deployments.inventory.vulnerabilities import RunningVulnerabilities
from portal.change_requests.detail import ChangeRequestDetail
from releases.states import OPEN_STATES

MAX_LISTED: Final = 5


def list_urgent_advisories(detail: ChangeRequestDetail) -> list[str]:
    """Return one line for each match that would open a finding in production."""
    request, environment = detail.change_request, detail.change_request.environment
    if not detail.data.uses_feeds or request.state not in OPEN_STATES:
        return []
    location = Location(
        environment.pk, request.project_id, request.project.slug, environment.name, environment.tier
    )
    items = [
        RunningArtifact(
            location, version.artifact.name, version.pk, version.version, version.digest,
            number=request.number, release_id=request.release_id,
        )
        for version in (item.artifact_version for item in detail.items)
    ]  # fmt: skip
    attach_reports(items)
    urgent = find_urgent(RunningVulnerabilities(items), environment.pk)
    urgent.sort(key=lambda row: not (row.match.is_malware or row.match.is_exploited))
    lines = [
        row.describe(join_first([item.artifact for item in row.artifacts]))
        for row in urgent[:MAX_LISTED]
    ]
    more = len(urgent) - len(lines)
    return [*lines, f"And {more} more."] if more else lines
