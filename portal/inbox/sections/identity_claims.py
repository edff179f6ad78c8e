"""Inbox section: claimed addresses and usernames that the user can confirm."""

from collections.abc import Sequence
from typing import Final

from django.urls import reverse

from catalog.artifacts.authors import MLFLOW
from catalog.models import IdentityKind, Project
from integrations.git_providers.models import MergeRecord, Repository
from portal.inbox.row import InboxRow
from portal.inbox.section import InboxSection

_IS_ACTIVE_GRANT: Final = (
    "user_id = %(caller)s AND (expires_at IS NULL OR expires_at > statement_timestamp())"
)
_DECIDES_IN_PROJECTS: Final = f"""ARRAY(
    SELECT content_object_id FROM catalog_projectuserobjectpermission
    WHERE {_IS_ACTIVE_GRANT}
      AND permission_id = ANY(ARRAY(SELECT id FROM auth_permission WHERE codename = 'manage_members'))
    UNION ALL
    SELECT (SELECT project_id FROM catalog_environment WHERE id = content_object_id)
    FROM catalog_environmentuserobjectpermission
    WHERE {_IS_ACTIVE_GRANT}
      AND permission_id = ANY(ARRAY(SELECT id FROM auth_permission WHERE codename = 'approve_change'))
)"""  # noqa: S608 -- composed of constants
_CLAIMANT_PROJECTS: Final = """ARRAY(
    SELECT content_object_id FROM catalog_projectuserobjectpermission WHERE user_id = claim.user_id
)"""
# A trainer's name decides on card reviews and validations, which come before any request.
_TRAINER_PROJECTS: Final = f"""
    SELECT project_id FROM catalog_artifact artifact
    WHERE claim.kind = '{IdentityKind.MLFLOW}' AND project_id = ANY({_CLAIMANT_PROJECTS})
        AND true = ANY(ARRAY(
            SELECT lower(jsonb_path_query_array(authors, '$[*].{MLFLOW}')::text)::jsonb ? claim.value
            FROM catalog_artifactversion WHERE artifact_id = artifact.id ORDER BY id DESC LIMIT 50
        ))"""  # noqa: S608 -- composed of constants
_PULL_REQUEST_PROJECTS: Final = f"""
    SELECT project_id FROM {Repository._meta.db_table} repository
    WHERE project_id = ANY({_CLAIMANT_PROJECTS}) AND true = ANY(ARRAY(
        SELECT lower(jsonb_path_query_array(data, '$.*[*].*')::text)::jsonb ? claim.value
        FROM {MergeRecord._meta.db_table} WHERE repository_id = repository.id ORDER BY id DESC LIMIT 50
    ))"""  # noqa: S608 -- composed of constants


class IdentityClaimsSection(InboxSection):
    """One task per project. Reads the latest requests, merges and models; the action checks all."""

    name = "identity_claims"
    title = "Identities to verify"
    position = 13
    source = f"""(
            SELECT DISTINCT authored.projects[1] AS number, authored.projects[1] AS project_id
            FROM catalog_identityclaim claim, LATERAL (
                SELECT array_agg(project_id ORDER BY project_id) AS projects FROM (
                    SELECT project_id FROM releases_changerequest
                    WHERE number = ANY(ARRAY(
                        SELECT change_request_id FROM releases_contributor
                        WHERE person_id = claim.user_id ORDER BY change_request_id DESC LIMIT 10
                    )) AND jsonb_path_query_array(unknown_authors, '$[*].*') ? claim.value
                    UNION {_PULL_REQUEST_PROJECTS} UNION {_TRAINER_PROJECTS}
                ) named
            ) authored
            WHERE claim.user_id <> %(caller)s AND authored.projects IS NOT NULL AND (
                (SELECT is_superuser FROM catalog_user WHERE id = %(caller)s)
                OR authored.projects <@ {_DECIDES_IN_PROJECTS})
        ) cr WHERE true"""  # noqa: S608 -- composed of constants
    needs_action = True
    lists_requests = False

    def load_rows(self, ids: Sequence[int]) -> list[InboxRow]:
        return [
            InboxRow(
                key=f"identity-claims-{project.pk}",
                url=reverse("catalog:unmatched-authors", args=[project.slug]),
                title="Verify your colleagues' addresses and usernames",
                when=None,
                reason=project.name,
                ask="Until then, they count as unknown authors and reviewers.",
            )
            for project in Project.objects.filter(pk__in=ids)
        ]


SECTION: Final = IdentityClaimsSection()
