"""Who cannot review or validate a model version.

This uses today's identities, so linking a trainer's name ends their own review. A deployment that has started
keeps the result in its record; see ``releases.records.model_reviews``.
"""

from collections import defaultdict
from collections.abc import Collection

from catalog.access.delegations import load_delegations_by_project
from catalog.access.involvement import Involvement
from catalog.access.issuers import find_issuers
from catalog.artifacts.identity import find_earlier_registrations
from catalog.models import ArtifactVersion
from models_registry.models import RetrainingRequest
from releases.contents.author_credits import get_credits
from releases.contents.authorship import match_credits


def load_model_involvements(versions: Collection[ArtifactVersion]) -> dict[int, Involvement]:
    """Return who trained, registered or vouched for each version's content, by version ID.

    The versions may belong to any projects. The number of queries is constant.
    """
    if not versions:
        return {}
    earlier = find_earlier_registrations(versions)
    people = _find_contributors({*versions, *(row for rows in earlier.values() for row in rows)})
    delegations = load_delegations_by_project({row.artifact.project_id for row in versions})
    involvements = {}
    for version in versions:
        ids = {pk for label in (version, *earlier[version.pk]) for pk in people[label.pk]}
        involvements[version.pk] = Involvement(
            dict.fromkeys(ids, "trained or registered the model"),
            delegations[version.artifact.project_id],
        )
    return involvements


def _find_contributors(versions: Collection[ArtifactVersion]) -> dict[int, set[int]]:
    people = {row.pk: {row.registered_by_id} for row in versions}
    for person, credit in match_credits(get_credits(versions)):
        people[credit.version_ids[0]].add(person)
    confirmations = defaultdict(set, {row.pk: set(row.confirmation_ids) for row in versions})
    trainings = RetrainingRequest.objects.filter(version__artifact_version__in=list(people))
    for pk, person, ids in trainings.values_list(
        "version__artifact_version", "requested_by", "confirmation_ids"
    ):
        people[pk].add(person)
        confirmations[pk].update(ids)
    issuers = find_issuers(pk for ids in confirmations.values() for pk in ids)
    for pk, used in confirmations.items():
        people[pk].update(issuers[confirmation] for confirmation in used & issuers.keys())
    return people
