"""Release trains, by name and number."""

import re
from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Final

from deployments.trains.models import ReleaseTrain
from deployments.trains.states import TrainState
from portal.search.source import ProjectFilter, Result, Row, SearchSource
from portal.search.terms import Condition, Terms
from portal.search.words import Word

_LABEL_PATTERN: Final = re.compile(r"rt[- ]?([0-9]{1,18})")
_HAS_MEMBER_SQL: Final = """EXISTS (
    SELECT FROM trains_trainmember member
    JOIN releases_changerequest request ON request.number = member.change_request_id
    WHERE member.train_id = t.id AND {in_projects} OFFSET 0
)"""


class ReleaseTrains(SearchSource):
    type = "release_train"
    label, plural, icon = "Release train", "Release trains", "route"
    position = 70
    table = "trains_releasetrain"
    project_id = ""
    columns = "t.name, t.state, t.created_at"
    name = "lower(t.name)"

    def build_conditions(self, terms: Terms) -> Iterator[Condition]:
        yield Condition(terms.match_name(self.name))
        if number := _LABEL_PATTERN.fullmatch(terms.text):
            yield Condition(f"t.id = {terms.bind(int(number[1]))}")

    def build_access_condition(self, in_projects: ProjectFilter) -> str:
        """A train is visible to users who can view one of its members."""
        return _HAS_MEMBER_SQL.format(in_projects=in_projects("request.project_id"))

    def build_results(self, row: Row, words: Sequence[Word]) -> Iterator[Result]:
        train = ReleaseTrain(pk=row["id"])
        yield Result(
            title=f"{train.label}: {row['name']}",
            url=train.get_absolute_url(),
            names=[train.label, row["name"]],
            detail=str(TrainState(row["state"]).label),
            time=datetime.fromisoformat(row["created_at"]),
        )


SOURCE = ReleaseTrains()
