"""Find the change requests whose stored rows must not be read.

A trigger cannot list the requests that a shared input affects, because it would miss one that another
transaction is creating. It marks the input's release, version, project, user or author name instead.
Readers resolve those marks, until the sweep replaces them with marks of the requests.
"""

import zlib
from collections.abc import Sequence
from typing import Final

from django.db import connection

from common.db.raw_sql import fetch_with_custom_plan

TABLE_NAME: Final = "change"
_MAX_FILTERED_PROJECTS: Final = 100
"""For more, it is faster to compare the indexes of all requests and all stored rows."""
_SHARED_INPUTS: Final = (
    "change_release",
    "change_version",
    "change_project",
    "change_user",
    "change_name",
)

# The key of an email address or login is its hash. IS TRUE makes PostgreSQL hash the marks once. As a
# join, it would read them again for each record, and a directory sync leaves thousands.
_HAS_MARKED_NAME_SQL: Final = """EXISTS (SELECT FROM marks WHERE table_name = 'change_name') AND EXISTS (
    SELECT FROM jsonb_path_query(identities, '$[*].*') name
    WHERE (hashtext(lower(name ->> 0)) IN (SELECT key FROM marks WHERE table_name = 'change_name'))
        IS TRUE)"""
_AFFECTED_SQL: Final = f"""
SELECT number FROM releases_changerequest WHERE release_id = ANY(ARRAY(
    SELECT key FROM marks WHERE table_name = 'change_release'
    UNION SELECT release_id FROM releases_releaseitem
    WHERE source_id = ANY(ARRAY(SELECT key FROM marks WHERE table_name = 'change_release'))
    UNION SELECT i.release_id FROM catalog_artifactversion v
        JOIN catalog_artifactversion label USING (artifact_id, digest)
        JOIN releases_releaseitem i ON i.artifact_version_id = label.id
    WHERE v.id = ANY(ARRAY(SELECT key FROM marks WHERE table_name = 'change_version'))))
UNION SELECT number FROM releases_changerequest
WHERE EXISTS (SELECT FROM marks WHERE table_name = 'change_project')
    AND project_id = ANY(ARRAY(SELECT DISTINCT key FROM marks WHERE table_name = 'change_project'))
UNION SELECT change_request_id FROM releases_approval
WHERE EXISTS (SELECT FROM marks WHERE table_name = 'change_user')
    AND (person_id IN (SELECT key FROM marks WHERE table_name = 'change_user')) IS TRUE
UNION SELECT change_request_id FROM releases_changerecord
WHERE version_ids && ARRAY(SELECT DISTINCT key FROM marks WHERE table_name = 'change_version')
UNION SELECT change_request_id FROM releases_changerecord WHERE {_HAS_MARKED_NAME_SQL}
UNION SELECT record_id FROM releases_recordcorrection WHERE {_HAS_MARKED_NAME_SQL}
"""  # noqa: S608 -- interpolates only constants
_SHARED_MARKS_SQL: Final = f"FROM catalog_stalemark WHERE table_name IN {_SHARED_INPUTS}"
_IS_CURRENT_SQL: Final = """(%(controls)s::int IS NULL OR controls_version = %(controls)s)
    AND (%(delivery)s::int IS NULL OR delivery_version = %(delivery)s)"""
# Requests are never deleted, so none is missing if the counts agree. Counting is faster than joining.
_STALE_SQL: Final = f"""
WITH marks AS (SELECT * {_SHARED_MARKS_SQL})
{_AFFECTED_SQL}
UNION SELECT key FROM catalog_stalemark WHERE table_name = '{TABLE_NAME}'
UNION SELECT number FROM releases_changerequest cr
WHERE (%(projects)s::bigint[] IS NULL OR project_id = ANY(%(projects)s::bigint[]))
    AND (%(projects)s::bigint[] IS NOT NULL OR (SELECT count(*) FROM releases_changerequest)
        <> (SELECT count(*) FROM assurance_changefacts WHERE {_IS_CURRENT_SQL}))
    AND NOT EXISTS (SELECT FROM assurance_changefacts WHERE number = cr.number AND {_IS_CURRENT_SQL})
"""  # noqa: S608 -- interpolates only constants
_SPREAD_SQL: Final = f"""
WITH marks AS (DELETE {_SHARED_MARKS_SQL} RETURNING *)
INSERT INTO catalog_stalemark (table_name, key) SELECT '{TABLE_NAME}', number FROM ({_AFFECTED_SQL}) affected
"""  # noqa: S608 -- interpolates only constants


def get_version(sql: str) -> int:
    """Return the version of the rows that this SQL derives, so that editing a rule outdates them."""
    return zlib.crc32(sql.encode()) >> 1


def find_stale_changes(
    projects: Sequence[int] | None = None,
    *,
    controls: int | None = None,
    delivery: int | None = None,
) -> list[int]:
    """Return the numbers of the requests that are marked, missing or stored in another version.

    With ``projects``, it may leave out the requests of other projects.
    """
    if projects and len(projects) > _MAX_FILTERED_PROJECTS:
        projects = None
    parameters = {"projects": projects, "controls": controls, "delivery": delivery}
    return [number for (number,) in fetch_with_custom_plan(_STALE_SQL, parameters)]


def spread_shared_marks() -> None:
    """Replace the marks of shared inputs with marks of the requests that they affect."""
    with connection.cursor() as cursor:
        cursor.execute(_SPREAD_SQL)
