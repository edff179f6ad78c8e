"""The list of role assignments in evidence packs."""

from typing import Final

from assurance.packs.population import AuditPopulation, PopulationReconciliation, PopulationSource
from audit.recording.log_subject import SYSTEM_USERNAME

_MEMBERSHIPS: Final = f"""
SELECT m.id AS membership, p.slug AS project, coalesce(u.pseudonym, 'team/' || t.slug) AS member,
    coalesce(nullif(u.full_name, ''), u.username, t.name) AS member_name, r.slug AS role,
    array_to_string(r.permissions, ' ') AS permissions,
    (SELECT string_agg(en.name, ' ' ORDER BY en.position) FROM catalog_membership_environments me
        JOIN catalog_environment en ON en.id = me.environment_id
        WHERE me.membership_id = m.id) AS only_environments,
    m.created_at AS given_at, g.pseudonym AS given_by, m.expires_at, m.ended_at
FROM catalog_membership m
    JOIN catalog_project p ON p.id = m.project_id
    JOIN catalog_role r ON r.id = m.role_id
    JOIN catalog_user g ON g.id = CASE
        WHEN EXISTS (SELECT FROM catalog_deputy WHERE membership_id = m.id)
        THEN (SELECT id FROM catalog_user WHERE username = '{SYSTEM_USERNAME}') ELSE m.created_by_id
    END
    LEFT JOIN catalog_user u ON u.id = m.user_id
    LEFT JOIN catalog_team t ON t.id = m.team_id
WHERE (%(project)s::text IS NULL OR p.slug = %(project)s)
    AND m.created_at < coalesce(%(until)s::timestamptz, 'infinity')
    AND coalesce(m.ended_at, 'infinity') >= coalesce(%(since)s::timestamptz, '-infinity')
ORDER BY m.id
"""

_COLUMNS: Final = {
    "ended_at": "Time the role was removed or expired (UTC); empty while it is active",
    "expires_at": "Expiry time (UTC); empty if it does not expire",
    "given_at": "Time the role was assigned (UTC)",
    "given_by": (
        "Pseudonym of the assigning user; Gatehouse assigns a delegate's role when the absence "
        "starts"
    ),
    "member": "Pseudonym of the member, or team/ followed by the team's slug",
    "member_name": "Current name of the member",
    "membership": "ID of the membership",
    "only_environments": "Environments that the role is limited to; empty for the whole project",
    "permissions": "Current permissions of the role",
    "role": "Name of the role",
}

SOURCE: Final = PopulationSource(
    columns=_COLUMNS,
    populations=(
        AuditPopulation(
            name="memberships",
            title="Role assignments active during the period",
            source=("catalog_membership", "catalog_role"),
            sql=_MEMBERSHIPS,
        ),
    ),
    reconciliations=(
        PopulationReconciliation(
            check="Role assignments: audit log vs. database",
            # A project's creator becomes its first administrator without a separate event.
            expected="""SELECT count(*) FROM audit_event
                WHERE (type = 'catalog.membership_given' OR (type = 'catalog.project_created'
                    AND facts #>> '{data,first_role}' IS NOT NULL))
                AND (%(project)s::text IS NULL OR project = %(project)s)""",
            actual="""SELECT count(*) FROM catalog_membership m JOIN catalog_project p ON p.id = m.project_id
                WHERE %(project)s::text IS NULL OR p.slug = %(project)s""",
        ),
    ),
)
