"""Inbox section: versions of the user's models that were not requested automatically."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from django.utils import timezone

from catalog.permissions import Permission
from portal.inbox.row import InboxRow
from portal.inbox.section import InboxSection
from releases.models import ModelCandidate
from releases.models.model_subscription import CANDIDATE_LIFETIME


def _build_has_permission_sql(user: str, permission: Permission) -> str:
    return f"""EXISTS (
        SELECT FROM catalog_projectuserobjectpermission held
        JOIN auth_permission p ON p.id = held.permission_id AND p.codename = '{permission.codename}'
        JOIN catalog_user holder ON holder.id = held.user_id AND holder.is_active
        WHERE held.content_object_id = cr.project_id AND held.user_id = {user}
          AND (held.expires_at IS NULL OR held.expires_at > statement_timestamp())
    )"""


class SkippedModelsSection(InboxSection):
    """Without an owner in the project, the task goes to those who manage it."""

    name = "skipped_models"
    title = "Model versions that were not requested"
    position = 22
    source = f"""(
            SELECT c.id AS number, a.project_id, record.owner_id FROM releases_modelcandidate c
            JOIN models_registry_modelversion v ON v.id = c.version_id AND v.gone_at IS NULL
            JOIN models_registry_registeredmodel m ON m.id = v.model_id
            JOIN catalog_artifact a ON a.id = m.artifact_id
            LEFT JOIN model_inventory_inventorymodel record ON record.artifact_id = a.id
            WHERE c.task_since > %(oldest_model_task)s
        ) cr WHERE CASE WHEN {_build_has_permission_sql("cr.owner_id", Permission.VIEW_PROJECT)}
            THEN cr.owner_id = %(caller)s
            ELSE %(sees_everything)s OR {_build_has_permission_sql("%(caller)s", Permission.MANAGE_PROJECT)}
        END"""  # noqa: S608 -- composed of constants
    needs_action = True
    lists_requests = False

    def get_parameters(self) -> Mapping[str, Any]:
        return {"oldest_model_task": timezone.now() - CANDIDATE_LIFETIME}

    def load_rows(self, ids: Sequence[int]) -> list[InboxRow]:
        candidates = ModelCandidate.objects.filter(pk__in=ids).order_by("-pk")
        return [
            InboxRow(
                key=f"candidate-{candidate.pk}",
                url=candidate.get_absolute_url(),
                title=f"{candidate.version.model.registry.project.name} {candidate.version}",
                when=candidate.task_since,
                reason=candidate.skip_reason,
                ask=candidate.next_step,
            )
            for candidate in candidates.select_related("version__model__registry__project")
        ]


SECTION: Final = SkippedModelsSection()
