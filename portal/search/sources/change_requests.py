"""Change requests, by number, ticket, incident and reason."""

import re
from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Final

from django.urls import reverse

from audit.reading.descriptions import ERASED_PLACEHOLDER
from portal.search.source import Result, Row, SearchSource, build_excerpt
from portal.search.terms import Condition, Terms
from portal.search.words import Word

NUMBER_PATTERN: Final = re.compile(r"(?:cr[- ]?)?([0-9]{1,18})", re.IGNORECASE)
_EXTERNAL_TICKETS_SQL: Final = "SELECT change_request_id FROM tickets_ticket ticket WHERE"


class ChangeRequests(SearchSource):
    type = "change_request"
    label, plural, icon = "Change request", "Change requests", "send"
    position = 80
    table = "releases_changerequest"
    key = "t.number"
    joins = """LEFT JOIN releases_release release ON release.id = t.release_id
        LEFT JOIN catalog_environment environment ON environment.id = t.environment_id"""
    columns = """t.reason, t.state, t.report_only, t.not_applied, t.requested_at, release.version,
        environment.name AS environment,
        ARRAY[t.incident, t.ticket]
            || ARRAY(SELECT number FROM tickets_ticket WHERE change_request_id = t.number) AS tickets"""
    order = "t.number DESC"

    def build_conditions(self, terms: Terms) -> Iterator[Condition]:
        if number := NUMBER_PATTERN.fullmatch(terms.text):
            yield Condition(f"t.number = {terms.bind(int(number[1]))}")
        yield terms.match_full_text("(t.ticket || ' ' || t.incident)")
        external = terms.match_full_text("ticket.number")
        yield Condition(
            f"EXISTS ({_EXTERNAL_TICKETS_SQL} change_request_id = t.number AND {external.check})",
            candidates=f"t.number IN ({_EXTERNAL_TICKETS_SQL} {external.candidates})",
        )
        text = terms.match_erasable_text(
            "lower(' ' || t.ticket || ' ' || t.incident || ' ' || t.reason)"
        )
        is_not_erased = f"t.reason <> {terms.bind(ERASED_PLACEHOLDER)}"
        yield Condition(f"{text.check} AND {is_not_erased}", text.candidates)

    def build_results(self, row: Row, words: Sequence[Word]) -> Iterator[Result]:
        label = f"CR-{row['id']}"
        # A ticket's URL ends with its key.
        tickets = [text.rstrip("/").rpartition("/")[2] for text in row["tickets"] if text]
        mode = " (report-only)" if row["report_only"] else ""
        mode += " (items not applied)" if row["not_applied"] else ""
        yield Result(
            title=f"{label}: {row['project']} {row['version']} to {row['environment']}{mode}",
            url=reverse("portal:change-request", args=[row["id"]]),
            names=[label, str(row["id"]), *tickets],
            detail=" · ".join([*dict.fromkeys(tickets), build_excerpt(row["reason"], words)]),
            project=row["project"],
            state=row["state"],
            time=datetime.fromisoformat(row["requested_at"]),
        )


SOURCE = ChangeRequests()
