-- Add indexed SBOMs of 200 npm components. There are four packages per SBOM, each in ten versions.
SET session_replication_role = replica;

CREATE TEMP TABLE sboms AS
SELECT release_id AS version, 6000000 + number AS id, row_number() OVER (ORDER BY number) - 1 AS position
FROM releases_changerequest WHERE number > 1000 ORDER BY number LIMIT current_setting('bench.reports')::int;

INSERT INTO releases_evidence
SELECT made.* FROM sboms JOIN releases_evidence old ON old.id = sboms.version
CROSS JOIN LATERAL jsonb_populate_record(old, jsonb_build_object(
    'id', sboms.id, 'kind', 'sbom', 'name', 'npm', 'facts', '{}'::jsonb)) made;
INSERT INTO releases_indexedreport (evidence_id, is_complete, format)
SELECT id, true, current_setting('bench.format')::int FROM sboms;

INSERT INTO releases_package (id, ecosystem, name, key)
SELECT 100000 + n, 'npm', 'package-' || n, 'package-' || n
FROM generate_series(0, 4 * current_setting('bench.reports')::int - 1) n;
INSERT INTO releases_reportcomponent (evidence_id, package_id, version, is_canonical)
SELECT id, 100000 + (position * 200 + place) % packages, '1.' || position * 200 / packages % 10 || '.0', true
FROM sboms, generate_series(0, 199) place, (SELECT 4 * current_setting('bench.reports')::int) AS total (packages);

DROP TABLE sboms;
RESET session_replication_role;
