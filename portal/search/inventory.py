"""Ask the package inventory about a search query, so that both give the same answer."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from urllib.parse import urlencode

from django.urls import reverse

from catalog.errors import InvalidInput
from catalog.models import User
from deployments.inventory.coverage import REINDEXING_MESSAGE
from deployments.inventory.query import InventoryQuery, PackageQuery
from deployments.inventory.query_form import InventoryQueryForm
from deployments.inventory.scope import open_inventory
from deployments.inventory.search import SearchResult, search_inventory
from portal.search.engine import Hit, SearchResults, get_limit, search
from portal.search.registry import get_sources
from portal.search.source import Result
from releases.models.inventory import INDEX_FORMAT, IndexedReport


@dataclass(frozen=True)
class InventoryAnswer:
    """Where the query runs, and the URL of the inventory page with the details."""

    headline: str
    detail: str
    url: str
    incomplete: bool


def search_with_inventory(
    text: str, user: User, *, only: str = "", limit: int = 0
) -> tuple[SearchResults, InventoryAnswer | None]:
    """Like ``search``, with the inventory's matches first and its answer if it has one to give."""
    found = search(text, user, only=only, limit=limit)
    form = InventoryQueryForm({"package": text}, user)
    query: InventoryQuery | None = form.cleaned_data["query"] if form.is_valid() else None
    if query is None:
        return found, None
    field = "package" if query.packages else "vulnerability"
    is_name = not query.packages or query.packages == (PackageQuery(text),)
    has_exact_hits = bool(found.matching) and not found.is_approximate
    is_listed = has_exact_hits and get_sources()[field] in found.matching
    if query.packages and is_name and has_exact_hits and not is_listed and not _is_reindexing():
        return found, None
    try:
        with open_inventory(user) as scope:
            result = search_inventory(query, scope)
    except InvalidInput:  # The text is part of too many names to be about one package.
        return found, None
    value = text if query.packages else ", ".join(query.vulnerabilities)
    url = f"{reverse('deployments:inventory')}?{urlencode({field: value})}"
    if result.matches and not (is_name and is_listed):
        _add_results(found, field, list(_iter_results(result, url)), only, get_limit(only, limit))
    is_relevant = result.matches or result.other_versions or query.vulnerabilities or is_listed
    if not is_relevant and not result.is_incomplete:
        return found, None
    return found, InventoryAnswer(result.headline, _describe(result), url, result.is_incomplete)


def _is_reindexing() -> bool:
    return IndexedReport.objects.filter(format__lt=INDEX_FORMAT).exists()


def _iter_results(result: SearchResult, url: str) -> Iterator[Result]:
    reports = defaultdict(list)
    for report, matches in result.by_report.items():
        for match in matches:
            title = ", ".join(result.query.vulnerabilities) or f"{match.name} {match.version}"
            reports[title.strip()].append(report)
    for title in sorted(reports):
        detail = f"Found in {result.describe_environments(reports[title])}"
        yield Result(title=title, url=url, detail=detail)


def _add_results(
    found: SearchResults, name: str, results: list[Result], only: str, limit: int
) -> None:
    """Put the results first, in place of the others of their type and of merely similar names."""
    source = get_sources()[name]
    if found.is_approximate:
        found.hits, found.matching, found.truncated, found.is_approximate = [], [], [], False
    found.matching = sorted({*found.matching, source}, key=lambda each: each.position)
    if only in {"", name}:
        hits = [Hit(source, result, (0, 0, 0)) for result in results[:limit]]
        found.hits = hits + [hit for hit in found.hits if hit.source is not source]
        found.truncated = [each for each in found.truncated if each is not source]
        found.truncated += [source] if len(results) > limit else []


def _describe(result: SearchResult) -> str:
    sentences = [f"Read as: {'; '.join(result.query.readings)}."]
    if result.other_versions:
        sentences.append("Other versions are running.")
    if result.unknown:
        sentences.append(f"{result.unknown_summary}.")
    if result.is_incomplete:
        sentences.append(f"This answer is incomplete. {REINDEXING_MESSAGE}")
    return " ".join(sentences)
