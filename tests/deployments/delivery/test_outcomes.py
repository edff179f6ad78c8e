from catalog.models import ArtifactKind
from deployments.executors.registry import get_executors
from tests.deployments.delivery.outcomes import KINDS, OUTCOMES


def test_every_executor_and_artifact_kind_is_classified():
    assert set(KINDS) == set(ArtifactKind.values)
    assert {name: len(row) for name, row in OUTCOMES.items()} == dict.fromkeys(
        get_executors(), len(KINDS)
    )
