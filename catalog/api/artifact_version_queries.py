"""The query that serializes artifact versions as JSON in the database."""

from typing import Final

from catalog.api.json_list import UTC_TIMESTAMP_SQL, JsonListQuery
from catalog.models.quarantine import build_quarantines_sql

VERSION_LIST_QUERY: Final = JsonListQuery(
    key="v.id",
    source="catalog_artifactversion v",
    document=f"""json_build_object(
        'id', v.id,
        'project', p.slug,
        'artifact', a.name,
        'kind', a.kind,
        'version', v.version,
        'digest', v.digest,
        'platform_digests', v.platform_digests,
        'definition', CASE WHEN a.kind IN ('prompt', 'hosted_model') THEN (
            SELECT document::json FROM catalog_definition WHERE version_id = v.id
        ) END,
        'uri', v.uri,
        'file_name', v.file_name,
        'exclude', v.excluded_paths,
        'source', json_build_object(
            'repository', v.repository, 'commit', v.commit, 'authors', v.authors,
            'authors_since', v.authors_since, 'starting_commit', v.starting_commit,
            'paths', v.source_paths, 'build_url', v.build_url
        ),
        'registered_by', u.username,
        'registered_at', {UTC_TIMESTAMP_SQL.format("v.registered_at")},
        'barred', EXISTS ({build_quarantines_sql("v.digest", "a.project_id")})
    )""",  # noqa: S608 -- composed of constants
    joins="""
        JOIN catalog_artifact a ON a.id = v.artifact_id
        JOIN catalog_project p ON p.id = a.project_id
        JOIN catalog_user u ON u.id = v.registered_by_id
    """,
    conditions={
        "one": "v.id = %(one)s",
        "of": "v.artifact_id IN (SELECT id FROM catalog_artifact WHERE project_id = %(of)s)",
        "artifact": """v.artifact_id = (SELECT id FROM catalog_artifact
            WHERE project_id = %(of)s AND %(artifact)s IN (name, registry_name)
            ORDER BY name <> %(artifact)s LIMIT 1)""",
        "kind": "v.artifact_id IN (SELECT id FROM catalog_artifact WHERE kind = %(kind)s)",
        "version": "v.version = %(version)s",
        "digest": "v.digest = %(digest)s",
        "not_by": """(v.is_source_from_ci OR cardinality(v.confirmation_ids) = 0
            AND (SELECT kind FROM catalog_user WHERE id = v.registered_by_id) <> %(not_by)s)""",
    },
)


def get_version_json(pk: int) -> str:
    """Return the version as JSON."""
    return VERSION_LIST_QUERY.build_fetcher([], {"one": pk})("b", None, 1)[0][1]
