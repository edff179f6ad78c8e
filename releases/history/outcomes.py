"""How earlier change requests for the same digests ended in an environment."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from functools import cached_property
from itertools import chain
from typing import Any, Final, NamedTuple

from catalog.artifacts.identity import SameContent, find_fact_sources, shares_digest
from catalog.models import ArtifactVersion
from releases.models import ChangeRequest
from releases.states import ChangeRequestState

ADVERSE_OUTCOME_STATES: Final = (
    ChangeRequestState.REJECTED,
    ChangeRequestState.ROLLED_BACK,
    ChangeRequestState.FAILED,
    ChangeRequestState.ERRORED,
)


class PastDeploymentOutcome(NamedTuple):
    """The end of one change request that contained the digest."""

    number: int
    state: str
    at: datetime
    was_deployed: bool = False
    was_running: bool = False
    """Whether the digest was deployed already, so that the request did not change it."""

    @property
    def is_adverse(self) -> bool:
        """Whether the request was rejected, rolled back or did not deploy successfully."""
        return self.state in ADVERSE_OUTCOME_STATES


class VersionOutcomes:
    """The past of some artifact versions, under any name and in any release. Its queries are lazy."""

    def __init__(self, environment_id: int, versions: Iterable[ArtifactVersion]) -> None:
        self._environment_id = environment_id
        self._versions = list(versions)

    def of(
        self, version: ArtifactVersion, *, before: datetime | None = None
    ) -> list[PastDeploymentOutcome]:
        """Return the outcomes for the version's digest, newest first."""
        aliases = [other for other in self._sources[version.pk] if shares_digest(version, other)]
        return self._collect([version, *aliases], before)

    def of_other_settings(
        self, version: ArtifactVersion, *, before: datetime | None = None
    ) -> list[PastDeploymentOutcome]:
        """Return the adverse outcomes of a hosted model's earlier settings, newest first.

        They end when later settings are deployed, because that needed an approval.
        """
        unresolved: list[ArtifactVersion] = []
        for other in (*self._sources[version.pk], version):
            outcomes = self._collect([other], before)
            if any(outcome.was_deployed for outcome in outcomes):
                unresolved.clear()
            if not shares_digest(version, other):
                unresolved.append(other)
        return [
            outcome
            for outcome in self._collect(unresolved, before)
            if outcome.is_adverse and not outcome.was_running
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
    ) -> list[PastDeploymentOutcome]:
        outcomes = {
            outcome
            for version in versions
            for outcome in self._outcomes.get(version.pk, ())
            if before is None or outcome.at < before
        }
        return sorted(outcomes, reverse=True)

    @cached_property
    def _sources(self) -> SameContent:
        return find_fact_sources(self._versions)

    @cached_property
    def _outcomes(self) -> Mapping[int, Sequence[PastDeploymentOutcome]]:
        """The outcomes by version ID."""
        versions = {
            version.pk: version for version in chain(self._versions, *self._sources.values())
        }
        column = "release__items__artifact_version"
        rows = ChangeRequest.objects.filter(
            environment=self._environment_id,
            state__in=[ChangeRequestState.DEPLOYED, *ADVERSE_OUTCOME_STATES],
            **{f"{column}__in": versions},
        ).values_list(column, "number", "state", "deployed_at", "state_since", "running", "notices")
        outcomes = defaultdict(list)
        for pk, number, state, deployed_at, since, running, notices in rows:
            is_partly_rolled_back = state == ChangeRequestState.DEPLOYED and notices
            outcomes[pk].append(
                PastDeploymentOutcome(
                    number,
                    ChangeRequestState.ROLLED_BACK if is_partly_rolled_back else state,
                    deployed_at or since,
                    was_deployed=deployed_at is not None,
                    was_running=is_running(versions[pk], running),
                )
            )
        return outcomes


def is_running(version: ArtifactVersion, running: Iterable[Mapping[str, Any]] | None) -> bool:
    """Return whether a request's ``running`` shows that the version's digest was deployed already."""
    return any(
        (row["artifact"], row["digest"]) == (version.artifact.name, version.digest)
        and row.get("is_certain", True)
        for row in running or ()
    )
