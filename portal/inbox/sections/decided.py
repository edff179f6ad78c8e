"""Inbox section: closed requests that the user reviewed or contributed to."""

from collections.abc import Mapping
from typing import Any, Final

from catalog.models import User
from portal.inbox.section import Section
from releases.rows import Listed
from releases.states import FINAL


class Decided(Section):
    name = "decided"
    title = "Recently closed"
    position = 90
    source = """mine JOIN releases_changerequest cr USING (number)
        WHERE cr.state = ANY(%(final)s)"""
    order = "cr.state_since DESC, cr.number DESC"
    most = 5
    has_pages = False

    def parameters(self) -> Mapping[str, Any]:
        return {"final": [str(state) for state in FINAL]}

    def sentence(self, row: Listed, note: str, user: User) -> str:
        """Return no message; the state badge is enough."""
        return ""


SECTION: Final = Decided()
