"""Find the model versions that the deployed code cannot call, before they are requested."""

from collections.abc import Sequence

from catalog.models import Environment
from models_registry.models import ModelVersion
from releases.model_review.comparison.champion import load_champions
from releases.model_review.signatures import compare_signatures


def explain_incompatible(
    versions: Sequence[ModelVersion], environments: Sequence[Environment]
) -> dict[int, str]:
    """Return a message by ID for each version that breaks the callers in one of the environments."""
    champions = load_champions(
        [row.pk for row in environments], {row.model.artifact_id for row in versions}
    )
    records = ModelVersion.objects.filter(
        artifact_version__in=[row.version for row in champions.values()]
    )
    signatures = dict(records.values_list("artifact_version", "signature"))
    messages = {}
    for version in versions:
        for environment in environments:  # the last one is named
            champion = champions.get((environment.pk, version.model.artifact_id))
            if champion is None:
                continue
            change = compare_signatures(signatures.get(champion.version.pk, {}), version.signature)
            if change.is_incompatible:
                messages[version.pk] = (
                    f"Its signature is incompatible with that of {champion.version} in "
                    f"{environment.name}: {change.description}."
                )
    return messages
