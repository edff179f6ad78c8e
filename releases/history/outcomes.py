"""How earlier change requests for the same digests ended in an environment."""

from collections.abc import Collection, Iterable, Sequence
from datetime import datetime
from itertools import chain

from catalog.artifacts.identity import find_fact_sources, shares_digest
from catalog.models import ArtifactVersion
from releases.contents.earlier_requests import EarlierRequest, EarlierRequests
from releases.states import ChangeRequestState


class VersionOutcomes:
    """The past of some artifact versions, under any name and in any release."""

    def __init__(self, requests: EarlierRequests, versions: Collection[ArtifactVersion]) -> None:
        """Load everything that the methods need."""
        self._requests, self._sources = requests, find_fact_sources(versions)
        requests.of(chain(versions, *self._sources.values()))

    def of(
        self, version: ArtifactVersion, *, before: datetime | None = None
    ) -> list[EarlierRequest]:
        """Return the outcomes for the version's digest, newest first."""
        aliases = [other for other in self._sources[version.pk] if shares_digest(version, other)]
        return self._collect([version, *aliases], before)

    def of_other_settings(
        self, version: ArtifactVersion, *, before: datetime | None = None
    ) -> list[EarlierRequest]:
        """Return the adverse outcomes of a hosted model's earlier settings, newest first.

        They end when later settings are deployed, because that needed an approval.
        """
        unresolved: list[ArtifactVersion] = []
        for other in (*self._sources[version.pk], version):
            outcomes = self._collect([other], before)
            if any(outcome.deployed_at for outcome in outcomes):
                unresolved.clear()
            if not shares_digest(version, other):
                unresolved.append(other)
        return [
            outcome
            for outcome in self._collect(unresolved, before)
            if outcome.is_adverse and not outcome.was_running()
        ]

    def labels_of(self, version: ArtifactVersion) -> Sequence[str]:
        """Return the other labels under which the artifact has this digest."""
        return [
            other.version
            for other in self._sources[version.pk]
            if other.artifact_id == version.artifact_id and shares_digest(version, other)
        ]

    def _collect(
        self, versions: Iterable[ArtifactVersion], before: datetime | None
    ) -> list[EarlierRequest]:
        return [
            row
            for row in self._requests.of(versions)
            if row.is_adverse or row.state == ChangeRequestState.DEPLOYED
            if before is None or row.at < before
        ]
