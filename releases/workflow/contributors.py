"""Store the contributors of a change request, as found by its last evaluation."""

from typing import Final

from common.db.prepared_statements import run_prepared_statement
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import ChangeRequest

_SYNC_SQL: Final = """
WITH gone AS (
    DELETE FROM releases_contributor
    WHERE change_request_id = %(number)s::bigint AND person_id <> ALL(%(people)s::bigint[])
)
INSERT INTO releases_contributor (change_request_id, person_id, may_approve)
SELECT %(number)s::bigint, person, person = ANY(%(authors)s::bigint[])
FROM unnest(%(people)s::bigint[]) person
ON CONFLICT (person_id, change_request_id) DO UPDATE SET may_approve = excluded.may_approve
    WHERE releases_contributor.may_approve <> excluded.may_approve
RETURNING person_id
"""


def sync_contributors(change_request: ChangeRequest, evaluation: ChangeRequestEvaluation) -> None:
    """Update the contributors in the caller's transaction; one query."""
    people = sorted(evaluation.count.contributors)
    run_prepared_statement(
        _SYNC_SQL,
        {
            "number": change_request.pk,
            "people": people,
            "authors": [pk for pk in people if evaluation.count.contributors[pk]],
        },
    )
