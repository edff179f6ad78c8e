"""Inbox section: manual fixes that the user can review."""

from collections.abc import Sequence
from typing import Final

from catalog.templatetags.ui import moment
from deployments.manual_fixes.models import ManualFix
from portal.inbox.row import InboxRow
from portal.inbox.section import InboxSection


class ManualFixReviewsSection(InboxSection):
    """Other people's unreviewed fixes in the environments where the user approves."""

    name = "manual_fixes"
    title = "Manual fixes to review"
    position = 16
    source = """(
            SELECT fix.id AS number, en.project_id, fix.review_due_at
            FROM manual_fixes_manualfix fix JOIN catalog_environment en ON en.id = fix.environment_id
            WHERE fix.reviewed_at IS NULL AND fix.recorded_by_id <> %(caller)s AND en.retired_at IS NULL
                AND EXISTS (
                    SELECT FROM catalog_environmentuserobjectpermission held
                        JOIN auth_permission permission ON permission.id = held.permission_id
                    WHERE held.content_object_id = en.id AND held.user_id = %(caller)s
                        AND permission.codename = 'approve_change'
                        AND (held.expires_at IS NULL OR held.expires_at > statement_timestamp()))
        ) cr WHERE true"""
    order = "cr.review_due_at"
    needs_action = True
    lists_requests = False

    def load_rows(self, ids: Sequence[int]) -> list[InboxRow]:
        fixes = ManualFix.objects.filter(pk__in=ids).order_by("review_due_at")
        return [
            InboxRow(
                key=f"manual-fix-{fix.pk}",
                url=fix.get_absolute_url(),
                title=str(fix),
                when=fix.recorded_at,
                reason=f"{fix.environment.project.name} {fix.environment.name}: {fix.reason}",
                ask=_describe_deadline(fix),
            )
            for fix in fixes.select_related("artifact", "environment__project")
        ]


def _describe_deadline(fix: ManualFix) -> str:
    due = moment(fix.review_due_at)
    return (
        f"The review is overdue. It was due {due}."
        if fix.is_review_overdue
        else f"Review it by {due}."
    )


SECTION: Final = ManualFixReviewsSection()
