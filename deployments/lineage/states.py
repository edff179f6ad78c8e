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
from releases.parsers.pins import ALGORITHMS, algorithm_of

LONGEST: Final = 400
"""The maximum length of a digest or name in a search."""
MOST_STATES: Final = 100
MOST_LOCKS: Final = 100
"""The number of lock files read per round, newest first."""
MOST_ROUNDS: Final = 4
"""The maximum chain of lock files followed: raw data, features, a second pipeline's features, and so on."""
_LEAST_DIGITS: Final = 8
_HEXADECIMAL: Final = re.compile(r"[0-9a-fA-F]+(\.dir)?")
_COMMIT: Final = re.compile(r"[0-9a-f]{40}")
_HASHES: Final = frozenset({"sha256", "sha512", "md5"})


@dataclass(frozen=True, slots=True, kw_only=True)
class State:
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
        return ALGORITHMS[algorithm_of(self.digest)].words

    @property
    def is_plain(self) -> bool:
        """Whether to display the digest in full, as for a Delta table's version number."""
        return algorithm_of(self.digest) == "delta"

    @property
    def url(self) -> str:
        """The URL of the version's usage page."""
        return address_of_data(self.digest)


def address_of_data(digest: str) -> str:
    """Return the URL of the usage page for a dataset digest."""
    return f"{reverse('deployments:data')}?{urlencode({'q': digest})}"


def is_digest(text: str) -> bool:
    """Return whether the text looks like a digest. Some names do too, such as 20261101."""
    prefix, separator, value = text.partition(":")
    if separator and prefix in ALGORITHMS and value:
        return True
    return len(text) >= _LEAST_DIGITS and _HEXADECIMAL.fullmatch(text) is not None


def spellings(digest: str) -> frozenset[str]:
    """Return the equivalent forms of a digest, with and without the algorithm prefix."""
    algorithm, value = algorithm_of(digest), digest.rpartition(":")[2]
    if algorithm in _HASHES:
        return frozenset({value, f"{algorithm}:{value}"})
    if _COMMIT.fullmatch(value) and digest in {value, f"git:{value}"}:
        return frozenset({value, f"git:{value}"})
    return frozenset({digest})


def spelt(states: Iterable[State]) -> frozenset[str]:
    """Return every form of the versions' digests."""
    return frozenset(form for state in states for form in spellings(state.digest))


def states_of(digest: str, *, reader: User, remarks: list[str]) -> list[State]:
    """Return the dataset version with this digest, and the derived versions that the reader can view."""
    versions = {digest: State(name="", digest=digest)}
    newest = [versions[digest]]
    for _ in range(MOST_ROUNDS):
        locks = _locks_with(spelt(newest), reader)
        if len(locks) > MOST_LOCKS:
            remarks.append(
                f"Only the newest {MOST_LOCKS} lock files were searched for derived datasets."
            )
        newest = []
        known_digests = spelt(versions.values())
        for lock in locks[:MOST_LOCKS]:
            for state in _prepared(lock, known_digests):
                if state.digest not in versions and not spellings(state.digest) & known_digests:
                    versions[state.digest] = state
                    newest.append(state)
        if not newest or len(versions) > MOST_STATES:
            break
    if len(versions) > MOST_STATES:
        remarks.append(f"Only {MOST_STATES} derived dataset versions were followed.")
    return list(versions.values())[:MOST_STATES]


def records_with(digests: Collection[str]) -> Q:
    """Return a filter for model versions whose run references one of the digests."""
    return _any(
        Q(datasets__contains=[{key: digest}]) for digest in digests for key in ("digest", "said")
    )


def reports_with(digests: Collection[str]) -> Q:
    """Return a filter for lock files and reports that reference one of the digests."""
    references_digest = _any(
        Q(facts__contains={"datasets": [{"digest": digest}]}) for digest in digests
    )
    return Q(kind__in=DATA_KINDS) & references_digest


def states_named(name: str, *, reader: User, most: int) -> list[tuple[State, int]]:
    """Return the versions of the named dataset, newest first, each with its number of references."""
    counts: dict[State, int] = {}
    for reference in _named(name, reader, most):
        state = State(name=name, digest=reference["digest"])
        if state.digest:
            counts[state] = counts.get(state, 0) + 1
    return list(counts.items())


def _named(name: str, reader: User, limit: int) -> Iterator[Mapping[str, Any]]:
    records = ModelVersion.objects.visible_to(reader).filter(datasets__contains=[{"name": name}])
    reports = Evidence.objects.visible_to(reader).filter(
        kind__in=DATA_KINDS, facts__contains={"datasets": [{"name": name}]}
    )
    rows = [
        *records.order_by("-pk").values_list("datasets", flat=True)[:limit],
        *reports.order_by("-pk").values_list("facts__datasets", flat=True)[:limit],
    ]
    return (dataset for row in rows for dataset in row if dataset["name"] == name)


def _locks_with(digests: Collection[str], reader: User) -> list[Mapping[str, Any]]:
    visible = Evidence.objects.visible_to(reader).filter(reports_with(digests), kind="dvc")
    return list(visible.order_by("-pk").values_list("facts", flat=True)[: MOST_LOCKS + 1])


def _prepared(lock: Mapping[str, Any], digests: frozenset[str]) -> Iterator[State]:
    """Yield the datasets that a lock file's stages derive from the digests, directly or indirectly."""
    digest_of = {
        dataset["name"]: dataset["digest"] for dataset in (*lock["results"], *lock["datasets"])
    }
    outputs_by_input: dict[str, list[str]] = defaultdict(list)
    for stage in lock["stages"]:
        for path in stage["reads"]:
            outputs_by_input[path] += stage["makes"]
    stack = [name for name, digest in digest_of.items() if spellings(digest) & digests]
    reached = set(stack)
    while stack:
        path = stack.pop()
        for output in outputs_by_input[path]:
            if output not in reached:
                reached.add(output)
                stack.append(output)
                if digest := digest_of.get(output):
                    yield State(name=output, digest=digest, made_from=path)


def _any(conditions: Iterable[Q]) -> Q:
    joined = Q()
    for condition in conditions:
        joined |= condition
    return joined
