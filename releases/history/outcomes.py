"""How earlier change requests for the same digests ended in an environment."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from functools import cached_property
from typing import Final, NamedTuple

from django.db.models.functions import Coalesce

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

    @property
    def is_adverse(self) -> bool:
        """Whether the request was rejected, rolled back or did not deploy successfully."""
        return self.state in ADVERSE_OUTCOME_STATES


class VersionOutcomes:
    """The past of some artifact versions, under any label and in any release. At most two lazy queries."""

    def __init__(self, environment_id: int, versions: Iterable[ArtifactVersion]) -> None:
        self._environment_id = environment_id
        self._digests = {version.digest for version in versions}

    def of(
        self, version: ArtifactVersion, *, before: datetime | None = None
    ) -> list[PastDeploymentOutcome]:
        """Return the outcomes for the version's digest, newest first."""
        outcomes = self._outcomes.get(version.digest, ())
        return [outcome for outcome in outcomes if before is None or outcome.at < before]

    def labels_of(self, version: ArtifactVersion) -> Sequence[str]:
        """Return every label under which the artifact has this digest."""
        return self._labels.get((version.artifact_id, version.digest), ())

    @cached_property
    def _outcomes(self) -> Mapping[str, Sequence[PastDeploymentOutcome]]:
        digest = "release__artifact_versions__digest"
        rows = ChangeRequest.objects.filter(
            environment=self._environment_id,
            state__in=[ChangeRequestState.DEPLOYED, *ADVERSE_OUTCOME_STATES],
            **{f"{digest}__in": self._digests},
        ).values_list(digest, "number", "state", Coalesce("deployed_at", "state_since"))
        outcomes = defaultdict(list)
        for key, number, state, at in rows.order_by("-number"):
            outcomes[key].append(PastDeploymentOutcome(number, state, at))
        return outcomes

    @cached_property
    def _labels(self) -> Mapping[tuple[int, str], Sequence[str]]:
        rows = ArtifactVersion.objects.filter(digest__in=self._digests).order_by("pk")
        labels = defaultdict(list)
        for artifact_id, digest, label in rows.values_list("artifact", "digest", "version"):
            labels[artifact_id, digest].append(label)
        return labels
