"""Base class and shared SQL for inbox sections."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from catalog.models import User
from catalog.models.visibility import IS_VISIBLE_SQL
from catalog.permissions import Permission
from catalog.roles import get_granting_codenames
from portal.inbox.row import InboxRow
from releases.changes.list_rows import RequestSummary, get_change_request_url

OWN_REQUESTS_CTE: Final = """mine AS (
    SELECT number, max(decision) AS decision FROM (
        (SELECT change_request_id AS number, NULL AS decision FROM releases_contributor
         WHERE person_id = %(caller)s ORDER BY change_request_id DESC LIMIT 200)
        UNION ALL
        (SELECT change_request_id, CASE WHEN voided_at IS NULL THEN decision END FROM releases_approval
         WHERE person_id = %(caller)s ORDER BY given_at DESC LIMIT 100)
    ) AS part GROUP BY number
)"""
"""A CTE of the latest change requests that the user contributed to or reviewed.

``decision`` is that of the user's valid review, or null. The numbers are selected first, because an OR
of two subqueries would scan every change request. Approvals are ordered by time, because ordering by
ID would scan all users' approvals.
"""


IS_UNARCHIVED_SQL: Final = (
    "NOT EXISTS (SELECT FROM catalog_project WHERE id = cr.project_id AND archived_at IS NOT NULL)"
)


def build_can_deploy_sql(environment: str, permission: Permission = Permission.DEPLOY) -> str:
    """Return an SQL condition: the user has the permission on the environment in the given column."""
    codenames = ", ".join(f"'{name}'" for name in get_granting_codenames(permission.codename))
    return f"""(%(sees_everything)s OR EXISTS (
        SELECT FROM catalog_environmentuserobjectpermission held
        WHERE held.content_object_id = {environment} AND held.user_id = %(caller)s
          AND held.permission_id = ANY(ARRAY(
              SELECT id FROM auth_permission WHERE codename IN ({codenames})
          ))
          AND (held.expires_at IS NULL OR held.expires_at > statement_timestamp())
    ))"""  # noqa: S608 -- composed of constants


def build_administers_sql(project: str, permission: Permission) -> str:
    """Return an SQL condition: the user has the permission in the project in the given column."""
    return f"""(((SELECT is_superuser FROM catalog_user WHERE id = %(caller)s) OR {project} = ANY(ARRAY(
        SELECT content_object_id FROM catalog_projectuserobjectpermission held
        WHERE held.user_id = %(caller)s
          AND (held.expires_at IS NULL OR held.expires_at > statement_timestamp())
          AND held.permission_id = ANY(ARRAY(
              SELECT id FROM auth_permission WHERE codename = '{permission.codename}'
          ))
    ))))"""  # noqa: S608 -- composed of constants


class InboxSection:
    """A group of inbox items that concern the user for the same reason.

    The SQL of all sections is combined into one query. It can use ``%(caller)s``, the values from
    ``get_parameters()`` and the ``mine`` and ``visible`` CTEs.

    Attributes:
        name: A unique identifier.
        title: The heading.
        position: The display order. A request in two sections appears only in the first.
        source: The SQL after ``FROM``. Must provide the alias ``cr`` and a ``WHERE`` clause.
        order: The SQL ordering, most urgent first.
        note_sql: An SQL expression whose text is passed to ``describe()``.
        page_size: The number of rows per page.
        has_pages: Whether further rows appear on later pages.
        needs_action: Whether the rows are tasks that count toward the inbox badge.
        action_label: The verb that screen readers announce with each row's link.
        shows_state: Whether a row's status is the request's state. Otherwise it is the worst gate result.
        train_route: The page that a train's row opens.
        lists_requests: Whether the rows are change requests. Other sections implement
            ``load_rows()``.
    """

    name: str
    title: str
    position: int
    source: str
    order: str = "cr.number DESC"
    note_sql: str = "''"
    page_size: int = 10
    has_pages: bool = True
    needs_action: bool = False
    action_label: str = ""
    shows_state: bool = True
    train_route: str = "deployments:train"
    lists_requests: bool = True

    def load_rows(self, ids: Sequence[int]) -> list[InboxRow]:
        """Load the rows in one query. Only for sections that do not list change requests."""
        raise NotImplementedError

    def load_rows_with_notes(self, notes: Mapping[int, str]) -> list[InboxRow]:
        """Override this instead of ``load_rows()`` to use each row's value of ``note_sql``."""
        return self.load_rows(list(notes))

    def get_parameters(self) -> Mapping[str, Any]:
        """Return additional SQL parameters."""
        return {}

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        """Return the row's message: the required action or the request's status."""
        return note

    def get_url(self, row: RequestSummary, note: str) -> str:
        return get_change_request_url(row.number)

    @property
    def from_clause(self) -> str:
        """The ``FROM`` clause, restricted to projects that the user can see."""
        return f"FROM {self.source} AND {IS_VISIBLE_SQL.format(column='cr.project_id')}"
