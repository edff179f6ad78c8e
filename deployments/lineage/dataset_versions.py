"""Resolve a digest to a dataset version and the versions that pipelines derived from it.

If a dataset is bad, so are the features computed from it, even if a training run lists only the
features. The stages in each `dvc.lock` record these derivations.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import urlencode

from django.db.models import Q
from django.urls import reverse

from catalog.models import User
from models_registry.models import ModelVersion
from releases.models import DATA_KINDS, Evidence
from report_formats.facts.dataset_versions import DIGEST_ALGORITHMS, detect_digest_algorithm

MAX_QUERY_LENGTH: Final = 400
"""The maximum length of a digest or name in a search."""
MAX_DATASET_VERSIONS: Final = 100
MAX_LOCK_FILES: Final = 100
"""The number of lock files read per round, newest first."""
MAX_DERIVATION_DEPTH: Final = 4
"""The maximum chain of lock files followed: raw data, features, a second pipeline's features, and so on."""
_MIN_DIGEST_LENGTH: Final = 8
_HEXADECIMAL: Final = re.compile(r"[0-9a-fA-F]+(\.dir)?")
_COMMIT: Final = re.compile(r"[0-9a-f]{40}")
_HASHES: Final = frozenset({"sha256", "sha512", "md5"})


@dataclass(frozen=True, slots=True, kw_only=True)
class DatasetVersion:
    """A version of a dataset.

    Attributes:
        made_from: the name of the dataset it was derived from. Empty for the requested version.
    """

    name: str
    digest: str
    made_from: str = ""

    @property
    def words(self) -> str:
        """The display name of the digest algorithm."""
        return DIGEST_ALGORITHMS[detect_digest_algorithm(self.digest)].label

    @property
    def is_plain(self) -> bool:
        """Whether to display the digest in full, as for a Delta table's version number."""
        return detect_digest_algorithm(self.digest) == "delta"

    @property
    def url(self) -> str:
        """The URL of the version's usage page."""
        return get_dataset_url(self.digest)


def get_dataset_url(digest: str) -> str:
    """Return the URL of the usage page for a dataset digest."""
    return f"{reverse('deployments:data')}?{urlencode({'q': digest})}"


def is_digest(text: str) -> bool:
    """Return whether the text looks like a digest. Some names do too, such as 20261101."""
    prefix, separator, value = text.partition(":")
    if separator and prefix in DIGEST_ALGORITHMS and value:
        return True
    return len(text) >= _MIN_DIGEST_LENGTH and _HEXADECIMAL.fullmatch(text) is not None


def get_digest_forms(digest: str) -> frozenset[str]:
    """Return the equivalent forms of a digest, with and without the algorithm prefix."""
    algorithm, value = detect_digest_algorithm(digest), digest.rpartition(":")[2]
    if algorithm in _HASHES:
        return frozenset({value, f"{algorithm}:{value}"})
    if _COMMIT.fullmatch(value) and digest in {value, f"git:{value}"}:
        return frozenset({value, f"git:{value}"})
    return frozenset({digest})


def get_all_digest_forms(states: Iterable[DatasetVersion]) -> frozenset[str]:
    return frozenset(form for state in states for form in get_digest_forms(state.digest))


def find_derived_versions(digest: str, *, reader: User, remarks: list[str]) -> list[DatasetVersion]:
    """Return the dataset version with this digest, and the derived versions that the reader can view."""
    versions = {digest: DatasetVersion(name="", digest=digest)}
    newest = [versions[digest]]
    for _ in range(MAX_DERIVATION_DEPTH):
        locks = _find_lock_files(get_all_digest_forms(newest), reader)
        if len(locks) > MAX_LOCK_FILES:
            remarks.append(
                f"Only the newest {MAX_LOCK_FILES} lock files were searched for derived datasets."
            )
        newest = []
        known_digests = get_all_digest_forms(versions.values())
        for lock in locks[:MAX_LOCK_FILES]:
            for state in _find_derived(lock, known_digests):
                if (
                    state.digest not in versions
                    and not get_digest_forms(state.digest) & known_digests
                ):
                    versions[state.digest] = state
                    newest.append(state)
        if not newest or len(versions) > MAX_DATASET_VERSIONS:
            break
    if len(versions) > MAX_DATASET_VERSIONS:
        remarks.append(f"Only {MAX_DATASET_VERSIONS} derived dataset versions were followed.")
    return list(versions.values())[:MAX_DATASET_VERSIONS]


def build_model_version_digest_filter(digests: Collection[str]) -> Q:
    """Return a filter for model versions whose run references one of the digests."""
    return _any(
        Q(datasets__contains=[{key: digest}]) for digest in digests for key in ("digest", "said")
    )


def build_report_digest_filter(digests: Collection[str]) -> Q:
    """Return a filter for lock files and reports that reference one of the digests."""
    references_digest = _any(
        Q(facts__contains={"datasets": [{"digest": digest}]}) for digest in digests
    )
    return Q(kind__in=DATA_KINDS) & references_digest


def find_dataset_versions(
    name: str, *, reader: User, limit: int
) -> list[tuple[DatasetVersion, int]]:
    """Return the versions of the named dataset, newest first, each with its number of references."""
    counts: dict[DatasetVersion, int] = {}
    for reference in _iter_references(name, reader, limit):
        state = DatasetVersion(name=name, digest=reference["digest"])
        if state.digest:
            counts[state] = counts.get(state, 0) + 1
    return list(counts.items())


def _iter_references(name: str, reader: User, limit: int) -> Iterator[Mapping[str, Any]]:
    records = ModelVersion.objects.visible_to(reader).filter(datasets__contains=[{"name": name}])
    reports = Evidence.objects.visible_to(reader).filter(
        kind__in=DATA_KINDS, facts__contains={"datasets": [{"name": name}]}
    )
    rows = [
        *records.order_by("-pk").values_list("datasets", flat=True)[:limit],
        *reports.order_by("-pk").values_list("facts__datasets", flat=True)[:limit],
    ]
    return (dataset for row in rows for dataset in row if dataset["name"] == name)


def _find_lock_files(digests: Collection[str], reader: User) -> list[Mapping[str, Any]]:
    visible = Evidence.objects.visible_to(reader).filter(
        build_report_digest_filter(digests), kind="dvc"
    )
    return list(visible.order_by("-pk").values_list("facts", flat=True)[: MAX_LOCK_FILES + 1])


def _find_derived(lock: Mapping[str, Any], digests: frozenset[str]) -> Iterator[DatasetVersion]:
    """Yield the datasets that a lock file's stages derive from the digests, directly or indirectly."""
    digest_of = {
        dataset["name"]: dataset["digest"] for dataset in (*lock["results"], *lock["datasets"])
    }
    outputs_by_input: dict[str, list[str]] = defaultdict(list)
    for stage in lock["stages"]:
        for path in stage["reads"]:
            outputs_by_input[path] += stage["makes"]
    stack = [name for name, digest in digest_of.items() if get_digest_forms(digest) & digests]
    reached = set(stack)
    while stack:
        path = stack.pop()
        for output in outputs_by_input[path]:
            if output not in reached:
                reached.add(output)
                stack.append(output)
                if digest := digest_of.get(output):
                    yield DatasetVersion(name=output, digest=digest, made_from=path)


def _any(conditions: Iterable[Q]) -> Q:
    joined = Q()
    for condition in conditions:
        joined |= condition
    return joined
