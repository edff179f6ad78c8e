-- Build the API representation of a change request as JSON, in one query.
-- This reads a table of the deployments app by name, because the layering rules apply only to imports.
SELECT json_build_object(
    'number', cr.number,
    'label', 'CR-' || cr.number,
    'project', p.slug,
    'environment', e.name,
    'release', json_build_object('id', r.id, 'version', r.version, 'content_digest', r.content_digest),
    {asked},
    'state', cr.state,
    'report_only', cr.report_only,
    'immediate', cr.is_immediate,
    'would_block', cr.would_block,
    'not_applied', ARRAY(SELECT name FROM catalog_artifact WHERE id = ANY(cr.not_applied) ORDER BY name),
    'code_review', CASE WHEN cr.code_review IS NOT NULL THEN json_build_object(
        'status', cr.code_review -> 'status',
        'reviewers', ARRAY(
            SELECT username FROM catalog_user
            WHERE id = ANY(ARRAY(SELECT jsonb_array_elements_text(cr.code_review -> 'reviewers')::bigint))
            ORDER BY username
        ),
        'pull_requests', cr.code_review -> 'pull_requests',
        'problems', cr.code_review -> 'problems',
        'exempt_commits', coalesce(cr.code_review -> 'exempt_commits', '[]')
    ) END,
    'state_since', {state_since},
    'requested_by', u.username,
    'requested_at', {requested_at},
    'expires_at', {expires_at},
    'deployed_at', {deployed_at},
    'policy', CASE WHEN pv.id IS NOT NULL
        THEN json_build_object('name', po.name, 'version', pv.number, 'digest', pv.digest) END,
    'statement_digest', s.digest,
    'gates', COALESCE((
        SELECT json_agg(json_build_object(
            'name', g.name,
            'outcome', g.outcome,
            'applicable', g.applicable,
            'detail', g.detail,
            'satisfied_by', g.satisfied_by,
            'artifact_version', i.artifact_version_id,
            'evidence', g.evidence_id,
            'reports', g.reports,
            'waiver', g.waiver_id,
            'manual_uploaders', ARRAY(
                SELECT json_build_object(
                    'username', mu.username, 'name', coalesce(nullif(mu.full_name, ''), mu.username)
                )
                FROM catalog_user mu WHERE mu.id = ANY(g.manual_uploaders) ORDER BY mu.id
            )
        ) ORDER BY g.position)
        FROM releases_gateresult g LEFT JOIN releases_releaseitem i ON i.id = g.item_id
        WHERE g.change_request_id = cr.number
    ), '[]'),
    'rules', cr.rules,
    'approvals', COALESCE((
        SELECT json_agg(json_build_object(
            'id', a.id,
            'person', json_build_object('username', au.username, 'name', a.person_name),
            'roles', to_json(a.roles),
            'decision', a.decision,
            'comment', a.comment,
            'reauthentication', a.reauthentication,
            'statement_digest', st.digest,
            'given_at', {given_at},
            'voided_at', {voided_at},
            'void_reason', a.void_reason
        ) ORDER BY a.id)
        FROM releases_approval a
        -- OFFSET 0 prevents a merge join, which reads every account with a lower ID.
        CROSS JOIN LATERAL (SELECT * FROM catalog_user WHERE id = a.person_id OFFSET 0) au
        JOIN releases_statement st ON st.id = a.statement_id
        WHERE a.change_request_id = cr.number AND a.decision <> 'confirmed'
    ), '[]'),
    'waivers', COALESCE((
        SELECT json_agg(json_build_object(
            'id', w.id,
            'gate', w.gate,
            'artifact_version', w.artifact_version_id,
            'reason', w.reason,
            'compensating_control', w.compensating_control,
            'waived_by', wu.username,
            'waived_at', {waived_at},
            'expires_at', {waiver_expires_at},
            'ended_at', {ended_at}
        ) ORDER BY w.id)
        FROM releases_waiver w JOIN catalog_user wu ON wu.id = w.waived_by_id
        WHERE (w.change_request_id = cr.number AND NOT w.needs_confirmation) OR w.id = ANY(ARRAY(
            SELECT g.waiver_id FROM releases_gateresult g WHERE g.change_request_id = cr.number
        ))
    ), '[]'),
    'comments', COALESCE((
        SELECT json_agg(json_build_object(
            'id', c.id,
            'kind', c.kind,
            'text', c.text,
            'written_by', cu.username,
            'written_at', {written_at},
            'person', cp.username,
            'role', ro.slug,
            'answers', c.answers_id,
            'settled_at', {settled_at}
        ) ORDER BY c.id)
        FROM releases_comment c JOIN catalog_user cu ON cu.id = c.written_by_id
        LEFT JOIN catalog_user cp ON cp.id = c.person_id LEFT JOIN catalog_role ro ON ro.id = c.role_id
        WHERE c.change_request_id = cr.number
    ), '[]'),
    'review', (
        SELECT json_build_object(
            'owner', ow.username,
            'due_at', {due_at},
            'is_overdue', rv.reviewed_at IS NULL AND rv.due_at <= statement_timestamp(),
            'outcome', nullif(rv.outcome, ''),
            'notes', rv.notes,
            'reviewed_by', rb.username,
            'reviewed_at', {reviewed_at}
        )
        FROM releases_review rv LEFT JOIN catalog_user ow ON ow.id = rv.owner_id
        LEFT JOIN catalog_user rb ON rb.id = rv.reviewed_by_id
        WHERE rv.change_request_id = cr.number
    ),
    'blocking', cr.blocking,
    'notices', cr.notices,
    'risks', ARRAY(
        SELECT json_build_object(
            'code', risk -> 'code', 'severity', risk -> 'severity', 'message', risk -> 'message',
            'findings', coalesce(reason -> 'findings', '[]'),
            'reviewers', ARRAY(
                SELECT json_build_object(
                    'username', (SELECT username FROM catalog_user WHERE id = (reviewer ->> 0)::bigint),
                    'coverage', reviewer -> 1
                ) FROM jsonb_array_elements(reason -> 'reviewers') reviewer
            )
        )
        -- An open request has each risk twice, in the same order: as released text, and as a reason.
        FROM ROWS FROM (
            jsonb_array_elements(coalesce(rec.risks, cr.risks)),
            jsonb_path_query(coalesce(rec.risks, cr.reasons), '$[*] ? (@.effect == "risk")')
        ) AS listed (risk, reason)
        WHERE risk IS NOT NULL
    ),
    'running', coalesce(cr.running, '[]'),
    'goes_back', coalesce(cr.running, '[]') @> '[{{"is_newer": true}}]',
    'dry_run', CASE WHEN cr.dry_run <> '{{}}' THEN json_build_object(
        'result', cr.dry_run -> 'result',
        'sentence', cr.dry_run -> 'sentence',
        'at', nullif(cr.dry_run ->> 'at', '')
    ) END,
    'blocked_by', turn.blocker,
    -- An approved request that no restriction blocks is in the queued state.
    'may_begin', json_build_object(
        'now', cr.state = 'queued' AND turn.blocker IS NULL,
        'reasons', CASE
            WHEN turn.blocker IS NOT NULL THEN '["Another change request is ahead in the queue."]'
            WHEN cr.state IN ('approved', 'scheduled', 'queued') THEN cr.held_by
            WHEN cr.state IN ('deploying', 'verifying') THEN '["The deployment has already started."]'
            WHEN cr.state IN ('submitted', 'checking', 'blocked', 'awaiting_approval')
                THEN '["The request is not approved yet."]' || cr.held_by
            ELSE '["The request is closed."]'
        END,
        'next_opening', {held_until}
    ),
    'overrides', COALESCE((
        SELECT json_agg(json_build_object(
            'by', json_build_object(
                'username', ou.username, 'name', coalesce(nullif(ou.full_name, ''), ou.username)
            ),
            'at', {overridden_at},
            'reason', o.reason
        ) ORDER BY o.id)
        FROM releases_override o JOIN catalog_user ou ON ou.id = o.given_by_id
        WHERE o.change_request_id = cr.number
    ), '[]'),
    'deployment', (
        SELECT json_build_object(
            'id', d.id,
            'state', d.state,
            'reason', d.reason,
            'started_at', {started_at},
            'finished_at', {finished_at}
        )
        FROM deployments_deployment d WHERE d.change_request_id = cr.number
        ORDER BY d.id DESC LIMIT 1
    )
)::text, {status}
FROM releases_changerequest cr
JOIN catalog_project p ON p.id = cr.project_id
JOIN catalog_environment e ON e.id = cr.environment_id
JOIN releases_release r ON r.id = cr.release_id
CROSS JOIN LATERAL (SELECT * FROM catalog_user WHERE id = cr.requested_by_id OFFSET 0) u
LEFT JOIN releases_changerecord rec ON rec.change_request_id = cr.number
LEFT JOIN releases_statement s ON s.id = cr.statement_id
LEFT JOIN releases_policyversion pv ON pv.id = cr.policy_version_id
LEFT JOIN releases_policy po ON po.id = pv.policy_id
CROSS JOIN LATERAL (SELECT CASE WHEN cr.state = 'queued' THEN {blocker} END AS blocker OFFSET 0) turn
WHERE cr.number = %(number)s AND {visible}
