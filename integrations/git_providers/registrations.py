"""What this app provides to lower layers. See ``common.hooks``."""

from collections.abc import Callable
from itertools import chain

from catalog.artifacts.unmatched_authors import PROVIDER_AUTHORS, ProviderAuthorFinder
from releases.contents.code_reviews import REVIEWED_RANGES, ReviewedRangeLoader
from releases.contents.commits import COMMIT_PROVIDER, CommitProvider
from releases.contents.source_ranges import MERGED_RANGES, MergedRangeLoader


@REVIEWED_RANGES.register
def _load_reviewed_ranges() -> ReviewedRangeLoader:
    from integrations.git_providers.reviews.stored import load_reviewed_ranges

    return load_reviewed_ranges


@MERGED_RANGES.register
def _load_merged_ranges() -> MergedRangeLoader:
    from integrations.git_providers.reviews.merged_ranges import load_merged_ranges

    return load_merged_ranges


@PROVIDER_AUTHORS.register
def _load_provider_authors() -> ProviderAuthorFinder:
    from integrations.git_providers.recorded_commits import find_recorded_authors
    from integrations.git_providers.reviews.stored import find_provider_authors
    from releases.contents.request_authors import find_request_authors

    finders = (find_provider_authors, find_recorded_authors, find_request_authors)
    return lambda *filters: chain.from_iterable(find(*filters) for find in finders)


@COMMIT_PROVIDER.register
def _load_commit_provider() -> Callable[[int], CommitProvider]:
    from integrations.git_providers.details import get_commit_provider

    return get_commit_provider
