-- All data of the change request page except its events, in one query and thus one snapshot.
-- Selects whole rows where the page needs most columns. Password hashes are never selected.
SELECT json_build_object(
    'change_request', to_json(cr),
    'project', to_json(p),
    'release', to_json(r),
    'sealed_by', (SELECT {account} FROM catalog_user u WHERE u.id = r.sealed_by_id),
    'requested_by', (SELECT {account} FROM catalog_user u WHERE u.id = cr.requested_by_id),
    'statement', to_json(s),
    'policy_version', to_json(pv),
    'policy', to_json(po),
    'train', (
        SELECT json_build_object('id', t.id, 'name', t.name, 'stage', ts.position)
        FROM trains_trainmember tm JOIN trains_releasetrain t ON t.id = tm.train_id
        JOIN trains_trainstage ts ON ts.id = tm.stage_id WHERE tm.change_request_id = cr.number
    ),
    'path', (
        SELECT json_agg(to_json(e) ORDER BY e.position)
        FROM catalog_environment e
        WHERE e.project_id = cr.project_id AND (e.retired_at IS NULL OR e.id = cr.environment_id)
    ),
    'items', (
        SELECT json_agg(
            json_build_object('item', to_json(i), 'version', to_json(v), 'artifact', to_json(a))
            ORDER BY a.name
        )
        FROM releases_releaseitem i
        JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
        JOIN catalog_artifact a ON a.id = v.artifact_id
        WHERE i.release_id = cr.release_id
    ),
    'gates', (
        SELECT json_agg(json_build_object(
            'gate', to_json(g),
            'evidence', CASE WHEN ev.id IS NOT NULL THEN json_build_object(
                'id', ev.id, 'kind', ev.kind, 'summary', ev.summary,
                'artifact_version_id', ev.artifact_version_id
            ) END,
            'uploaders', ARRAY(
                SELECT json_build_object(
                    'name', coalesce(nullif(mu.full_name, ''), mu.username),
                    'is_issuer', (
                        SELECT bool_and(me.added_by_id <> mu.id) AND bool_or(me.confirmation_ids <> ARRAY[]::bigint[])
                        FROM releases_evidence me WHERE me.id = ANY(
                            g.evidence_id || ARRAY(SELECT (r ->> 'id')::bigint FROM jsonb_array_elements(g.reports) r)
                        )
                    )
                ) FROM catalog_user mu
                WHERE mu.id = ANY(g.manual_uploaders) ORDER BY mu.id
            ),
            'waiver', CASE WHEN w.id IS NOT NULL THEN to_json(w) END,
            'waived_by', CASE WHEN w.id IS NOT NULL THEN {account} END
        ) ORDER BY g.position)
        FROM releases_gateresult g LEFT JOIN releases_evidence ev ON ev.id = g.evidence_id
        LEFT JOIN releases_waiver w ON w.id = g.waiver_id LEFT JOIN catalog_user u ON u.id = w.waived_by_id
        WHERE g.change_request_id = cr.number
    ),
    'approvals', (
        SELECT json_agg(json_build_object(
            'approval', to_json(ap), 'person', {account},
            -- The absent users whose approver role the person held at that time.
            'principals', ARRAY(
                SELECT DISTINCT coalesce(nullif(away.full_name, ''), away.username)
                FROM catalog_deputy dp JOIN catalog_absence ab ON ab.id = dp.absence_id
                JOIN catalog_user away ON away.id = ab.person_id
                JOIN catalog_membership m ON m.id = dp.stands_for_id
                JOIN catalog_role ro ON ro.id = m.role_id
                LEFT JOIN catalog_membership own ON own.id = dp.membership_id
                WHERE dp.person_id = ap.person_id AND m.project_id = cr.project_id
                  AND ro.slug = ANY(ap.roles) AND 'approve_change' = ANY(ro.permissions)
                  AND ap.given_at >= greatest(ab.starts_at, coalesce(dp.named_at, own.created_at))
                  AND ap.given_at < least(ab.ends_at, ab.ended_at, m.expires_at, m.ended_at, own.ended_at)
                ORDER BY 1
            )
        ) ORDER BY ap.id)
        FROM releases_approval ap JOIN catalog_user u ON u.id = ap.person_id
        WHERE ap.change_request_id = cr.number
    ),
    'attempt', (
        SELECT json_build_object(
            'deployment', to_json(d),
            'steps', (
                SELECT json_agg(to_json(st) ORDER BY st.position)
                FROM deployments_deploymentstep st WHERE st.deployment_id = d.id
            ),
            'is_retired', (
                SELECT bool_and(later.retirement_id IS NOT NULL) FROM releases_environmentstate own
                JOIN releases_stateitem item ON item.state_id = own.id
                LEFT JOIN releases_environmentstate later ON later.id = item.ended_by_id
                WHERE own.change_request_id = cr.number
            ),
            'uncertain_after', (
                SELECT max(later.change_request_id) FROM releases_stateitem item
                JOIN releases_environmentstate later ON later.id = item.state_id
                WHERE item.environment_id = cr.environment_id AND item.ended_by_id IS NULL
                  AND later.deployment_id > d.id AND later.outcome IN ('failed', 'unknown')
                  AND item.artifact_id IN (
                    SELECT own_item.artifact_id FROM releases_environmentstate own
                    JOIN releases_stateitem own_item ON own_item.state_id = own.id
                    WHERE own.change_request_id = cr.number
                  )
            ),
            'replaced_by', CASE WHEN d.state = 'succeeded' THEN (
                SELECT nullif(later.change_request_id, cr.number) FROM releases_environmentstate later
                WHERE later.environment_id = cr.environment_id AND later.outcome = 'succeeded'
                  AND later.deployment_id >= d.id
                ORDER BY later.id DESC LIMIT 1
            ) END
        )
        FROM deployments_deployment d WHERE d.change_request_id = cr.number
        ORDER BY d.id DESC LIMIT 1
    ),
    -- For a manual rollback: the request that was deployed when this one was marked as rolled back.
    'taken_back_by', coalesce(
        (SELECT back.number FROM releases_changerequest back WHERE back.takes_back_id = cr.number),
        CASE WHEN cr.state = 'rolled_back' THEN (
            SELECT back.number FROM releases_changerequest back
            WHERE back.environment_id = cr.environment_id AND back.deployed_at >= cr.state_since
            ORDER BY back.deployed_at LIMIT 1
        ) END
    ),
    'takes_back', coalesce(cr.takes_back_id, cr.undoes_id, CASE WHEN cr.kind = 'rollback' THEN (
        SELECT min(bad.number) FROM releases_changerequest bad
        JOIN deployments_deployment d ON d.change_request_id = cr.number
        WHERE bad.environment_id = cr.environment_id AND bad.state = 'rolled_back'
          AND bad.state_since BETWEEN d.started_at AND cr.deployed_at
    ) END),
    'onward', CASE WHEN cr.state = 'deployed' THEN (
        SELECT json_build_object(
            'runs', (
                SELECT last.release_id FROM releases_environmentstate d
                JOIN releases_changerequest last ON last.number = d.change_request_id
                WHERE d.environment_id = e.id AND d.outcome = 'succeeded' ORDER BY d.id DESC LIMIT 1
            ),
            'asked', (
                SELECT other.number FROM releases_changerequest other
                JOIN releases_release theirs ON theirs.id = other.release_id
                WHERE other.environment_id = e.id
                  AND coalesce(theirs.base_id, theirs.id) = coalesce(r.base_id, r.id)
                  AND other.state = ANY(%(under_way)s)
                LIMIT 1
            )
        )
        FROM catalog_environment e JOIN catalog_environment here ON here.id = cr.environment_id
        WHERE e.project_id = cr.project_id AND e.position > here.position AND e.retired_at IS NULL
        ORDER BY e.position LIMIT 1
    ) END,
    'auto_promotion', CASE WHEN cr.state = 'deployed' THEN (
        SELECT to_json(pr) FROM releases_autopromotion pr WHERE pr.source_id = cr.number
    ) END,
    'overtaken_by', {overtaken_by},
    'contributor_may_approve', (
        SELECT co.may_approve FROM releases_contributor co
        WHERE co.change_request_id = cr.number AND co.person_id = %(caller)s
    ),
    'waiver_requests', (
        SELECT json_agg(json_build_object(
            'request', to_json(wr),
            'requested_by', (SELECT {account} FROM catalog_user u WHERE u.id = wr.requested_by_id),
            'decided_by', (SELECT {account} FROM catalog_user u WHERE u.id = wr.decided_by_id)
        ) ORDER BY wr.id)
        FROM releases_waiverrequest wr WHERE wr.change_request_id = cr.number
    ),
    'comments', (
        SELECT json_agg(json_build_object(
            'comment', to_json(c),
            'written_by', (SELECT {account} FROM catalog_user u WHERE u.id = c.written_by_id),
            'person', (SELECT {account} FROM catalog_user u WHERE u.id = c.person_id),
            'role', (SELECT to_json(ro) FROM catalog_role ro WHERE ro.id = c.role_id)
        ) ORDER BY c.id)
        FROM releases_comment c WHERE c.change_request_id = cr.number
    ),
    'review', (
        SELECT json_build_object(
            'review', to_json(rv),
            'owner', (SELECT {account} FROM catalog_user u WHERE u.id = rv.owner_id),
            'reviewed_by', (SELECT {account} FROM catalog_user u WHERE u.id = rv.reviewed_by_id)
        )
        FROM releases_review rv WHERE rv.change_request_id = cr.number
    ),
    -- Only started requests: quarantine already shows as a blocker on the others.
    'barred', CASE WHEN cr.state IN ('deploying', 'verifying', 'deployed') THEN (
        SELECT json_agg(
            CASE WHEN b.project_id = cr.project_id THEN b.label ELSE left(b.digest, 19) END
            || ': ' || b.reason ORDER BY b.id
        ) FROM catalog_bar b
        WHERE b.lifted_at IS NULL AND (b.everywhere OR b.project_id = cr.project_id)
          AND b.digest = ANY(r.content_digest::text || ARRAY(
              SELECT v.digest::text FROM releases_releaseitem i
              JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
              WHERE i.release_id = cr.release_id
              UNION ALL SELECT content_digest::text FROM releases_release WHERE id = r.base_id
          ))
    ) END,
    -- For a deployed request, the findings that were open when its deployment started.
    'astray', (
        SELECT json_agg(json_build_array(f.kind, f.sentence, f.facts) ORDER BY f.id)
        FROM models_registry_finding f
        WHERE f.environment_id = cr.environment_id AND f.model_id IS NULL
          AND f.facts->>'artifact' IS NOT NULL AND f.kind NOT IN ('monitoring', 'retired_model')
          AND CASE WHEN cr.deployed_at IS NULL THEN f.state <> 'settled' ELSE (
              SELECT max(d.started_at) FROM deployments_deployment d
              WHERE d.change_request_id = cr.number AND d.started_at <= cr.deployed_at
          ) BETWEEN f.found_at AND coalesce(f.settled_at, 'infinity') END
    ),
    'overrides', (
        SELECT json_agg(json_build_object('override', to_json(o), 'person', {account}) ORDER BY o.id)
        FROM releases_override o JOIN catalog_user u ON u.id = o.given_by_id
        WHERE o.change_request_id = cr.number
    ),
    'repositories', (
        SELECT json_agg(to_json(f) ORDER BY f.id) FROM forges_repository f
        WHERE f.project_id = cr.project_id AND f.ended_at IS NULL
    ),
    'previous_request', (
        SELECT json_build_object('number', earlier.number, 'state', replace(earlier.state, '_', ' '))
        FROM releases_changerequest earlier
        WHERE earlier.release_id = cr.release_id AND earlier.environment_id = cr.environment_id
          AND earlier.number < cr.number
        ORDER BY earlier.state_since DESC LIMIT 1
    ),
    'jira_site', (
        SELECT n.address FROM notifications_subscription n
        WHERE n.channel = 'jira' AND n.ended_at IS NULL AND NOT n.only_mine
          AND (n.project_id = cr.project_id OR n.project_id IS NULL)
        ORDER BY n.project_id NULLS LAST, n.id LIMIT 1
    ),
    'reports', (
        SELECT json_agg(report) FROM (
            SELECT ev.id, ev.kind, ev.artifact_version_id, a.name AS artifact,
                coalesce(nullif(ev.name, ''), ev.file_name) AS name,
                coalesce(ev.remainder ->> 'outcome', ev.outcome) AS outcome,
                coalesce(ev.remainder ->> 'summary', ev.summary) AS summary,
                count(*) OVER (PARTITION BY a.id, ev.kind) > 1 AS has_siblings, count(*) OVER () AS total,
                max(ev.added_at) OVER () AS last_added_at
            FROM releases_evidence ev
            LEFT JOIN catalog_artifactversion v ON v.id = ev.artifact_version_id
            LEFT JOIN catalog_artifact a ON a.id = v.artifact_id
            WHERE ev.replaced_by_id IS NULL AND ev.is_monitoring IS NOT TRUE
              AND (ev.release_id = ANY(cr.release_id || ARRAY(
                  SELECT source_id FROM releases_releaseitem WHERE release_id = cr.release_id
              )) OR ev.artifact_version_id = ANY({labels}))
            ORDER BY coalesce(ev.remainder ->> 'outcome', ev.outcome) = 'pass', a.name, ev.id LIMIT 100
        ) report
    ),
    'plot_imports', ARRAY(
        SELECT mv.plots_fingerprint || mv.plot_remarks::text FROM releases_releaseitem ri
        JOIN models_registry_modelversion mv ON mv.artifact_version_id = ri.artifact_version_id
        WHERE ri.release_id = cr.release_id ORDER BY mv.id
    ),
    'has_pending_aliases', cr.state = 'deployed' AND EXISTS (
        SELECT FROM models_registry_aliasorder o
        WHERE o.change_request = cr.number AND o.state NOT IN ('set', 'overtaken')
    ),
    'has_conditions', EXISTS (SELECT FROM releases_condition c WHERE c.project_id = cr.project_id),
    'permissions', {permissions},
    'last_event', (
        SELECT ae.id FROM audit_event ae WHERE ae.stream = 'change-request/' || cr.number
        ORDER BY ae.stream_seq DESC LIMIT 1
    )
)::text
FROM releases_changerequest cr
JOIN catalog_project p ON p.id = cr.project_id
JOIN releases_release r ON r.id = cr.release_id
LEFT JOIN releases_statement s ON s.id = cr.statement_id
LEFT JOIN releases_policyversion pv ON pv.id = cr.policy_version_id
LEFT JOIN releases_policy po ON po.id = pv.policy_id
WHERE cr.number = %(number)s AND {visible}
