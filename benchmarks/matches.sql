-- Turn the advisory feeds on, with matches for the reports of inventory.sql. No download is due.
UPDATE releases_reportcomponent SET is_canonical = true;

INSERT INTO advisories_feedsettings (id, enabled, osv_url, kev_url, accepts_removals, lease_holder)
VALUES (1, true, 'http://127.0.0.1/', 'http://127.0.0.1/kev.json', false, '');
INSERT INTO advisories_feed (name, is_used, due_at, synced_at, error, failures, records, skipped, missing,
                             releases, is_partial)
SELECT name, true, now() + interval '1 day', now(), '', 0, 1, 0, 0, '{}', false
FROM unnest(ARRAY['Maven', 'KEV']) name;
INSERT INTO advisories_matchedreport (evidence_id, index_format, scopes, gaps)
SELECT evidence_id, format + 1, '[["Maven", ""]]', '[]' FROM releases_indexedreport;

INSERT INTO advisories_advisory (id, feed, checksum, name, identifiers, summary, severity, releases, is_withdrawn)
SELECT id, 'Maven', 0, 'OSV-2021-' || id, ARRAY[name, 'OSV-2021-' || id], '',
       (ARRAY['critical', 'high', 'medium', 'low'])[id % 4 + 1], '{}', false
FROM releases_vulnerability;
INSERT INTO advisories_match (tracked_id, package_id, version, distribution, name, identifiers, status, reason,
                              severity, fixed_in, needs_subscription, advisory, summary, is_exploited,
                              is_malware, may_alert)
SELECT row_number() OVER (), a.id, version, '', identifiers[1], identifiers, 'affected', '',
       severity, '2.20.0', false, name, '', a.id = 0, false, true
FROM (
    SELECT package_id, version FROM releases_reportfinding
    UNION SELECT package_id, version FROM releases_reportcomponent WHERE package_id BETWEEN 9 AND 11
) listed JOIN advisories_advisory a ON a.id = package_id;
