"""Keep who contributed to a change request, as its last evaluation found them."""

from typing import Final

from django.db import connection

from releases.evaluation import Evaluation
from releases.models import ChangeRequest

_KEEP: Final = """
WITH gone AS (
    DELETE FROM releases_contributor
    WHERE change_request_id = %(number)s AND person_id <> ALL(%(people)s::bigint[])
)
INSERT INTO releases_contributor (change_request_id, person_id)
SELECT %(number)s, unnest(%(people)s::bigint[])
ON CONFLICT DO NOTHING
"""


def keep_contributors(change_request: ChangeRequest, evaluation: Evaluation) -> None:
    """Bring them up to date, inside the caller's transaction; one statement."""
    people = {*evaluation.involvement.direct, *evaluation.authors.known}
    with connection.cursor() as cursor:
        cursor.execute(_KEEP, {"number": change_request.pk, "people": sorted(people)})
