"""What the inbox asks of a section."""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from typing import Any, Final

from catalog.models import User
from catalog.visibility import project_is_visible_sql
from releases.rows import Listed

REQUEST_ROW: Final = "components/request_row.html"
MINE: Final = """mine AS (
    SELECT number, bool_or(signed) AS signed FROM (
        (SELECT change_request_id AS number, false AS signed FROM releases_contributor
         WHERE person_id = %(caller)s ORDER BY change_request_id DESC LIMIT 200)
        UNION ALL
        (SELECT change_request_id, voided_at IS NULL FROM releases_approval
         WHERE person_id = %(caller)s ORDER BY given_at DESC LIMIT 100)
    ) AS part GROUP BY number
)"""
"""The newest change requests that the reader contributed to or signed; ``signed`` while that counts.

They are looked up first: with "in this set or in that one" the database would read every change request.
Signatures go by their time: by their id it would read everybody's in search of the reader's.
"""


def may_deploy_in(environment: str) -> str:
    """Return the SQL condition that the reader may deploy to the environment of that column."""
    return f"""(%(sees_everything)s OR EXISTS (
        SELECT FROM catalog_environmentuserobjectpermission held
        WHERE held.content_object_id = {environment} AND held.user_id = %(caller)s
          AND held.permission_id = ANY(ARRAY(
              SELECT id FROM auth_permission WHERE codename = 'deploy_to_environment'
          ))
          AND (held.expires_at IS NULL OR held.expires_at > now())
    ))"""  # noqa: S608 -- composed of constants


class Section(ABC):
    """Change requests that concern the reader for one reason.

    Its SQL is put together with that of all other sections into one statement. It may use ``%(caller)s``,
    what ``parameters`` returns, and ``mine``.

    Attributes:
        name: a plain word, unique among the sections.
        title: the heading.
        position: where it stands; what stands in two sections is shown in the first.
        source: SQL after ``FROM``: the change requests ``cr`` and a condition, both.
        order: SQL of the order, the most pressing first.
        about: SQL of one text about each, for its sentence.
        most: how many stand on one page.
        has_pages: whether the others are on further pages.
        waits: whether the reader has to do something: these are counted beside the inbox.
        action_label: what the button says.
        row_template: what draws a row; one of its own where the section is about something else than change
            requests, which it then reads by itself in ``rows``.
    """

    name: str
    title: str
    position: int
    source: str
    order: str = "cr.number DESC"
    about: str = "''"
    most: int = 10
    has_pages: bool = True
    waits: bool = False
    action_label: str = ""
    row_template: str = REQUEST_ROW

    def rows(self, chosen: Sequence[int]) -> list[Any]:
        """Return what the section shows, where it is not about change requests; one query."""
        raise NotImplementedError

    def parameters(self) -> Mapping[str, Any]:
        """Return what its SQL needs besides the reader."""
        return {}

    @abstractmethod
    def sentence(self, row: Listed, about: str, reader: User) -> str:
        """Return what is wanted from the reader, or what became of it."""

    @property
    def visible(self) -> str:
        """SQL: its change requests in projects that the reader may see."""
        return f"FROM {self.source} AND {project_is_visible_sql('cr.project_id')}"
