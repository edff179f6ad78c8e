"""The evidence pack lists of the releases, artifact versions and evidence of the changes in scope."""

from typing import Final

from assurance.packs.lists.log import SEALED_INDEX_SQL
from assurance.packs.lists.releases import CHANGES_IN_SCOPE_CTE, DISPLAY_NAME_SQL
from assurance.packs.population import AuditPopulation, PopulationReconciliation, PopulationSource
from releases.models.evidence import build_labels_sql

# Reports follow the content, so a gate can read one that belongs to another release or label.
_CONTENT_CTES: Final = f"""{CHANGES_IN_SCOPE_CTE},
gate_reports AS MATERIALIZED (
    SELECT v.release_id, v.artifact_version_id FROM releases_evidence v WHERE v.id IN (
        SELECT g.evidence_id FROM chosen c JOIN releases_gateresult g ON g.change_request_id = c.number)
), used_releases AS MATERIALIZED (
    SELECT release_id FROM chosen UNION SELECT release_id FROM gate_reports WHERE release_id IS NOT NULL
), items AS MATERIALIZED (
    SELECT DISTINCT artifact_version_id FROM used_releases JOIN releases_releaseitem USING (release_id)
), used_versions AS MATERIALIZED (
    SELECT artifact_version_id FROM items
    UNION SELECT artifact_version_id FROM gate_reports WHERE artifact_version_id IS NOT NULL
    UNION SELECT artifact_version_id FROM releases_evidence
    WHERE artifact_version_id IN (SELECT unnest({build_labels_sql("i.artifact_version_id")}) FROM items i)
)"""

_RELEASES: Final = f"""
WITH {_CONTENT_CTES}
SELECT p.slug AS project, r.version AS release, r.content_digest, u.pseudonym AS sealed_by,
    {DISPLAY_NAME_SQL.format("u")} AS sealed_by_name, r.sealed_at,
    (SELECT count(*) FROM releases_releaseitem i WHERE i.release_id = r.id) AS items,
    e.uid AS event, {SEALED_INDEX_SQL} AS leaf_index, 'release/' || r.id AS release_id
FROM used_releases used
    JOIN releases_release r ON r.id = used.release_id
    JOIN catalog_project p ON p.id = r.project_id
    JOIN catalog_user u ON u.id = r.sealed_by_id
    LEFT JOIN audit_event e ON e.stream = 'release/' || r.id AND e.type = 'releases.sealed'
    LEFT JOIN audit_leaf l ON l.event_id = e.id
ORDER BY r.id
"""

_ITEMS: Final = f"""
WITH {_CONTENT_CTES}
SELECT 'release/' || i.release_id AS release_id,
    'artifact-version/' || i.artifact_version_id AS artifact_version_id
FROM used_releases JOIN releases_releaseitem i USING (release_id) ORDER BY i.id
"""

_VERSIONS: Final = f"""
WITH {_CONTENT_CTES}
SELECT p.slug AS project, a.name AS artifact, a.kind, v.version, v.digest, v.uri, v.repository,
    v.commit, v.build_url, jsonb_array_length(v.authors) AS authors, u.pseudonym AS registered_by,
    v.registered_at, e.uid AS event, {SEALED_INDEX_SQL} AS leaf_index,
    'artifact-version/' || v.id AS artifact_version_id
FROM used_versions used
    JOIN catalog_artifactversion v ON v.id = used.artifact_version_id
    JOIN catalog_artifact a ON a.id = v.artifact_id
    JOIN catalog_project p ON p.id = a.project_id
    JOIN catalog_user u ON u.id = v.registered_by_id
    LEFT JOIN audit_event e
        ON e.stream = 'artifact-version/' || v.id AND e.type = 'catalog.artifact_version_registered'
    LEFT JOIN audit_leaf l ON l.event_id = e.id
ORDER BY v.id
"""

_EVIDENCE: Final = f"""
WITH {_CONTENT_CTES},
about AS (
    SELECT release_id, NULL::bigint AS version_id FROM used_releases
    UNION ALL SELECT NULL, artifact_version_id FROM used_versions
)
SELECT v.id AS evidence, p.slug AS project, v.kind, v.sha256, v.size, v.outcome, v.summary,
    coalesce('release/' || v.release_id, 'artifact-version/' || v.artifact_version_id) AS about,
    v.parser_version, u.pseudonym AS added_by, v.added_at, v.valid_until,
    e.uid AS event, {SEALED_INDEX_SQL} AS leaf_index
FROM about
    JOIN releases_evidence v
        ON v.release_id = about.release_id OR v.artifact_version_id = about.version_id
    JOIN catalog_project p ON p.id = v.project_id
    JOIN catalog_user u ON u.id = v.added_by_id
    LEFT JOIN audit_event e
        ON e.stream = coalesce('release/' || v.release_id, 'artifact-version/' || v.artifact_version_id)
        AND e.type = 'releases.evidence_added' AND e.facts #>> '{{object,id}}' = v.id::text
    LEFT JOIN audit_leaf l ON l.event_id = e.id
ORDER BY v.id
"""

CONTENT_STREAMS_SQL: Final = f"""(WITH {_CONTENT_CTES}
SELECT 'release/' || release_id FROM used_releases
UNION ALL SELECT 'artifact-version/' || artifact_version_id FROM used_versions)"""
"""The streams that prove the listed releases, versions and evidence."""

_IN_PROJECT: Final = "(%(project)s::text IS NULL OR {} = %(project)s)"

_COLUMNS: Final = {
    "about": "Event stream of the release or artifact version that the evidence is for",
    "added_at": "Time the evidence was added (UTC)",
    "added_by": "Pseudonym of the uploader",
    "artifact": "Name of the artifact",
    "artifact_version_id": "Key of the artifact version, which is also its event stream",
    "authors": "Number of recorded authors; change_report.csv has their names",
    "build_url": "URL of the build",
    "commit": "Source commit",
    "items": "Number of artifact versions in the release",
    "parser_version": "Version of the report parser",
    "registered_at": "Time of registration (UTC)",
    "registered_by": "Pseudonym of the registering account",
    "repository": "Source repository",
    "sealed_at": "Time the release was created (UTC); releases are immutable",
    "sealed_by_name": "Current name of the release creator",
    "sha256": "SHA-256 of the report file",
    "size": "Size in bytes",
    "summary": "Summary of the report",
    "uri": "Location of the artifact",
    "valid_until": "Time the evidence expires (UTC)",
}

SOURCE: Final = PopulationSource(
    columns=_COLUMNS,
    populations=(
        AuditPopulation(
            name="releases",
            title="Releases of these change requests",
            source=("releases_release", "audit_event", "audit_leaf"),
            sql=_RELEASES,
        ),
        AuditPopulation(
            name="artifact_versions",
            title="Artifact versions in these releases",
            source=("catalog_artifactversion", "releases_releaseitem", "audit_event", "audit_leaf"),
            sql=_VERSIONS,
            columns={"kind": "Type of artifact, such as image, model, prompt or chart"},
        ),
        AuditPopulation(
            name="evidence",
            title="Evidence for these releases and their artifacts",
            source=("releases_evidence", "audit_event", "audit_leaf"),
            sql=_EVIDENCE,
            columns={
                "kind": "Kind of evidence",
                "outcome": "Result of the report: pass, fail, inconclusive or error",
            },
        ),
        AuditPopulation(
            name="release_items",
            title="The artifact versions of each release",
            source=("releases_releaseitem",),
            sql=_ITEMS,
        ),
    ),
    reconciliations=(
        PopulationReconciliation(
            check="Releases: audit log vs. database",
            expected=f"""SELECT count(*) FROM audit_event
                WHERE type = 'releases.sealed' AND {_IN_PROJECT.format("project")}""",
            actual=f"""SELECT count(*) FROM releases_release r
                JOIN catalog_project p ON p.id = r.project_id WHERE {_IN_PROJECT.format("p.slug")}""",
        ),
        PopulationReconciliation(
            check="Evidence: audit log vs. database",
            expected=f"""SELECT count(*) FROM audit_event
                WHERE type = 'releases.evidence_added' AND {_IN_PROJECT.format("project")}""",
            actual=f"""SELECT count(*) FROM releases_evidence v
                JOIN catalog_project p ON p.id = v.project_id WHERE {_IN_PROJECT.format("p.slug")}""",
        ),
    ),
)
