"""Load all vulnerabilities of running artifacts, and how far the advisory feeds cover them."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import datetime

from deployments.advisories.coverage import Coverage, Gap, load_coverage
from deployments.advisories.models import FeedSettings
from deployments.inventory.acceptances import FindingIndex, load_acceptances
from deployments.inventory.assessment import Assessor
from deployments.inventory.coverage import SBOM
from deployments.inventory.feed_matches import load_matches
from deployments.inventory.findings import load_findings, load_statements, load_waivers
from deployments.inventory.running import RunningArtifact


class RunningVulnerabilities:
    """Loaded in a constant number of queries.

    Attributes:
        items: the artifacts by environment.
    """

    def __init__(self, running: Sequence[RunningArtifact]) -> None:
        self.uses_feeds = FeedSettings.load().enabled
        matched = running if self.uses_feeds else ()
        # Coverage is read before the matches, so that it never claims more than they show.
        sboms = {report.id for item in matched for report in item.reports if report.kind == SBOM}
        self._coverage = load_coverage(sboms) if sboms else {}
        self.assessor = Assessor(
            load_findings(running),
            load_matches(matched),
            load_statements(running),
            load_waivers(running),
            FindingIndex(load_acceptances({item.location.project_id for item in matched})),
        )
        self.assessments = {item: list(self.assessor.assess(item)) for item in running}
        self.items: dict[int, list[RunningArtifact]] = defaultdict(list)
        for item in running:
            self.items[item.location.id].append(item)

    def get_gaps(self, item: RunningArtifact) -> set[Gap]:
        """Return what the feeds do not cover in the artifact's SBOMs."""
        return {gap for coverage in self._get_coverage(item) for gap in coverage.gaps}

    def get_feeds(self, item: RunningArtifact) -> set[str]:
        """Return the feeds of the packages in the artifact's SBOMs."""
        return {feed for coverage in self._get_coverage(item) for feed in coverage.feeds}

    def iter_expiries(self, environment_id: int) -> Iterator[datetime | None]:
        """Yield the times at which the environment's result can change without a write."""
        waivers = self.assessor.waivers.get(environment_id, ())
        yield from (waiver.expires_at for waiver in waivers if waiver.ended_at is None)
        for item in self.items[environment_id]:
            yield from (report.valid_until for report in item.reports)
            yield from (coverage.valid_until for coverage in self._get_coverage(item))
            yield from (
                row.acceptance.accepted_until for row in self.assessments[item] if row.acceptance
            )

    def _get_coverage(self, item: RunningArtifact) -> list[Coverage]:
        return [self._coverage[report.id] for report in item.reports if report.id in self._coverage]
