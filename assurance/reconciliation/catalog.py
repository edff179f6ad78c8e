"""Reconcile catalog tables with their audit events."""

from collections.abc import Sequence
from typing import Any, Final

from django.db.models import CharField, QuerySet, Value
from django.db.models.functions import Cast, Concat

from assurance.reconciliation.compare import LISTED_IN, Agreement, Population, Reconciliation
from assurance.reconciliation.rights import RIGHTS
from audit.audit_events import PrivacyEvent
from catalog.audit_events import CatalogEvent
from catalog.models import (
    ApiToken,
    ArtifactVersion,
    ConfigChange,
    Environment,
    Membership,
    Project,
    Role,
    ServiceAccount,
    Team,
    User,
    UserKind,
)
from catalog.permissions import PortalPermission

_NOT_ERASED: Final = f"""
NOT EXISTS (SELECT FROM audit_event x WHERE x.type = '{PrivacyEvent.ERASED}'
    AND x.facts #>> '{{data,subject_id}}' = e.facts #>> '{{object,id}}')
"""
_OF_THE_PORTAL: Final = ", ".join(
    "'{}'".format(permission.value.partition(".")[2]) for permission in PortalPermission
)


def in_stream(rows: QuerySet[Any, Any], prefix: str, key: str = "pk") -> QuerySet[Any, Any]:
    """Return each row's audit stream name, built from a prefix and a column."""
    stream = Concat(Value(f"{prefix}/"), Cast(key, CharField()), output_field=CharField())
    return rows.values_list(stream)


POPULATIONS: Final[Sequence[Reconciliation]] = [
    Population(
        "Projects",
        lambda: in_stream(Project.objects.all(), "project"),
        [CatalogEvent.PROJECT_CREATED],
    ),
    Population(
        "Environments",
        lambda: in_stream(Environment.objects.all(), "environment"),
        [CatalogEvent.ENVIRONMENT_CREATED],
    ),
    Agreement(
        "Protected environments",
        in_table="SELECT id::text, 'protected' FROM catalog_environment WHERE protected",
        in_log=f"""SELECT id, 'protected' FROM (
                SELECT DISTINCT ON (e.facts #>> '{{object,id}}') e.facts #>> '{{object,id}}' AS id, e.type
                FROM entries e WHERE e.type IN (
                    '{CatalogEvent.ENVIRONMENT_PROTECTED}', '{CatalogEvent.ENVIRONMENT_UNPROTECTED}')
                ORDER BY 1, e.id DESC
            ) AS newest WHERE type = '{CatalogEvent.ENVIRONMENT_PROTECTED}'""",
    ),
    Population(
        "Configuration changes",
        lambda: in_stream(ConfigChange.objects.all(), "config-change"),
        [CatalogEvent.CONFIG_CHANGE_PROPOSED],
    ),
    Population(
        "Applied configuration changes",
        lambda: in_stream(ConfigChange.objects.filter(state="applied"), "config-change"),
        [CatalogEvent.CONFIG_CHANGE_APPROVED],
    ),
    Population(
        "User accounts",
        lambda: in_stream(User.objects.filter(kind=UserKind.PERSON), "account", "pseudonym"),
        [CatalogEvent.PERSON_CREATED],
    ),
    Population(
        "Service accounts",
        lambda: in_stream(ServiceAccount.objects.all(), "project", "project_id"),
        [CatalogEvent.SERVICE_ACCOUNT_CREATED],
    ),
    # These privileges are instance-wide, so compare the holders. A count would miss a swap.
    Agreement(
        "Superusers",
        # Also catch extra system accounts, which have superuser rights, and service accounts
        # converted to users, which could approve.
        in_table="""SELECT pseudonym, CASE WHEN is_superuser THEN 'superuser' ELSE kind END FROM catalog_user
            WHERE is_superuser OR (kind = 'system' AND username <> 'gatehouse') OR (kind <> 'service'
                AND EXISTS (SELECT FROM catalog_serviceaccount s WHERE s.user_id = catalog_user.id))""",
        in_log=f"""SELECT DISTINCT e.facts #>> '{{object,id}}', 'superuser' FROM entries e
            WHERE e.type = '{CatalogEvent.PERSON_CREATED}' AND e.facts #> '{{data,superuser}}' = 'true'
                AND {_NOT_ERASED}""",
    ),
    Agreement(
        "Global permissions",
        in_table=f"""SELECT u.pseudonym, string_agg(p.codename, ' ' ORDER BY p.codename COLLATE "C")
            FROM catalog_user u JOIN (
                SELECT user_id, permission_id FROM catalog_user_user_permissions
                UNION SELECT m.user_id, g.permission_id FROM catalog_user_groups m
                    JOIN auth_group_permissions g USING (group_id)
            ) AS g ON g.user_id = u.id JOIN auth_permission p ON p.id = g.permission_id
            WHERE p.codename IN ({_OF_THE_PORTAL}) GROUP BY 1""",
        in_log=f"""SELECT * FROM (
                SELECT DISTINCT ON (e.facts #>> '{{object,id}}') e.facts #>> '{{object,id}}',
                    (SELECT string_agg(name, ' ' ORDER BY name COLLATE "C")
                        FROM {LISTED_IN.format("e.facts #> '{data,after}'")} AS name) AS held
                FROM entries e
                WHERE e.type = '{CatalogEvent.PORTAL_PERMISSIONS_CHANGED}' AND {_NOT_ERASED}
                ORDER BY 1, e.id DESC
            ) AS newest WHERE held IS NOT NULL""",
    ),
    *RIGHTS,
    Population("Teams", lambda: in_stream(Team.objects.all(), "team"), [CatalogEvent.TEAM_CREATED]),
    Population(
        "Custom roles",
        lambda: in_stream(Role.objects.filter(built_in=False), "role"),
        [CatalogEvent.ROLE_CREATED],
    ),
    Population(
        "Memberships",
        lambda: in_stream(Membership.objects.all(), "project", "project_id"),
        # A project's creator becomes its first administrator without a separate event.
        [CatalogEvent.MEMBERSHIP_GIVEN, CatalogEvent.PROJECT_CREATED],
        where=(
            f"type <> '{CatalogEvent.PROJECT_CREATED}' OR facts #>> '{{data,first_role}}' IS NOT NULL"
        ),
    ),
    Population(
        "Ended memberships",
        lambda: in_stream(Membership.objects.exclude(ended_at=None), "project", "project_id"),
        [CatalogEvent.MEMBERSHIP_ENDED, CatalogEvent.MEMBERSHIP_EXPIRED],
    ),
    Population(
        "Tokens",
        lambda: in_stream(ApiToken.objects.all(), "account", "user__pseudonym"),
        [CatalogEvent.TOKEN_ISSUED],
    ),
    Population(
        "Revoked tokens",
        lambda: in_stream(ApiToken.objects.exclude(revoked_at=None), "account", "user__pseudonym"),
        [CatalogEvent.TOKEN_REVOKED],
    ),
    Population(
        "Artifact versions",
        lambda: in_stream(ArtifactVersion.objects.all(), "artifact-version"),
        [CatalogEvent.ARTIFACT_VERSION_REGISTERED],
    ),
]
