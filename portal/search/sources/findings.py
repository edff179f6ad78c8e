"""Findings, by description, workload and kind. Comments on them are not searched."""

from collections.abc import Iterator, Sequence
from datetime import datetime

from deployments.findings.display import FindingRow
from models_registry.models import Finding, FindingState
from portal.search.source import Result, Row, SearchSource, build_excerpt
from portal.search.terms import Condition, Terms
from portal.search.words import Word


class Findings(SearchSource):
    type = "finding"
    label, plural, icon = "Finding", "Findings", "eye"
    position = 100
    table = "models_registry_finding"
    columns = "t.kind, t.place, t.sentence, t.state, t.model_id, t.found_at"

    def build_conditions(self, terms: Terms) -> Iterator[Condition]:
        yield terms.match_full_text("(t.kind || ' ' || t.place || ' ' || t.sentence)")

    def build_results(self, row: Row, words: Sequence[Word]) -> Iterator[Result]:
        finding = FindingRow(Finding(pk=row["id"], kind=row["kind"], model_id=row["model_id"]))
        yield Result(
            title=": ".join(filter(None, [finding.title, row["place"]])),
            url=finding.url,
            detail=f"{FindingState(row['state']).label} · {build_excerpt(row['sentence'], words)}",
            project=row["project"] or "",
            time=datetime.fromisoformat(row["found_at"]),
        )


SOURCE = Findings()
