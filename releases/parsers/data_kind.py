"""What the kinds have in common that name data sets."""

from collections.abc import Iterator

from common.canonical import Json
from releases.parsers.kind import Kind, as_list, as_mapping
from releases.parsers.pins import STRENGTHS, STRONG
from releases.parsers.port import Facts


class DataKind(Kind):
    """Its facts have the data sets in `datasets`, each with `name`, `digest` and `strength`."""

    first_facts = ("total", "weakest")
    facts_for_rules = frozenset({*STRENGTHS, "schema"})

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the names of the data sets."""
        return frozenset(str(as_mapping(each)["name"]) for each in as_list(facts["datasets"]))

    def shown(self, facts: Facts) -> Iterator[tuple[str, Json]]:
        """Yield the data sets too, each with its digest and what is wrong with that."""
        yield from super().shown(facts)
        for each in map(as_mapping, as_list(facts["datasets"])):
            poor = "" if each["strength"] == STRONG else " (weak)"
            yield str(each["name"]), f"{each['digest']}{poor}" if each["digest"] else "no digest"
