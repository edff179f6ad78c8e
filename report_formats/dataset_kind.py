"""Base class for evidence kinds that list datasets."""

from collections.abc import Iterator

from common.canonical import Json
from report_formats.facts.dataset_versions import DIGEST_STRENGTHS, STRONG
from report_formats.kind import Kind, as_list, as_mapping
from report_formats.port import Facts


class DatasetKind(Kind):
    """A kind whose `datasets` fact lists datasets, each with `name`, `digest` and `strength`."""

    first_facts = ("total", "weakest")
    facts_for_rules = frozenset({*DIGEST_STRENGTHS, "schema"})

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the dataset names."""
        return frozenset(str(as_mapping(dataset)["name"]) for dataset in as_list(facts["datasets"]))

    def shown(self, facts: Facts) -> Iterator[tuple[str, Json]]:
        """Also yield each dataset with its digest, and mark weak digests."""
        yield from super().shown(facts)
        for dataset in map(as_mapping, as_list(facts["datasets"])):
            suffix = "" if dataset["strength"] == STRONG else " (weak)"
            yield (
                str(dataset["name"]),
                f"{dataset['digest']}{suffix}" if dataset["digest"] else "no digest",
            )
