"""Waivers of the reader that end soon: the gate closes again then."""

from typing import Final

from catalog.models import User
from portal.inbox.section import Section
from releases.rows import Listed


class WaiversEnding(Section):
    """Those of the next week."""

    name = "waivers_ending"
    title = "Your waivers that end soon"
    position = 36
    source = """releases_waiver w JOIN releases_changerequest cr ON cr.number = w.change_request_id
        WHERE w.waived_by_id = %(caller)s AND w.ended_at IS NULL AND w.expires_at > now()
          AND w.expires_at < now() + interval '7 days'"""
    order = "w.expires_at"
    about = (
        "w.gate || ', ' || to_char(w.expires_at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI') || ' UTC'"
    )
    has_pages = False

    def sentence(self, row: Listed, about: str, reader: User) -> str:
        """Say which gate, and when."""
        gate, _, until = about.rpartition(", ")
        return f"The gate {gate} closes again on {until}. Until then it is to be mended, or waived anew."


SECTION: Final = WaiversEnding()
