"""When two artifact versions are the same content. Labels and artifact names play no part.

Adverse facts, such as failed reports, rejections, quarantines, authors and risk tiers, follow the content
within a project: see ``find_same_content``. Favorable facts, such as "unchanged" and "ran here", also need
the same location, unless the digest is enforced there: see ``releases.contents.locations``.
"""

import json
import operator
import posixpath
import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import reduce
from typing import Final, NamedTuple
from urllib.parse import unquote

from django.db.models import BooleanField, Func, Q, QuerySet

from catalog.models import ArtifactKind, ArtifactVersion, Definition
from common.db.compiled_query import Placeholder, compiled_query
from common.http.addresses import normalize_url

type SameContent = Mapping[int, Sequence[ArtifactVersion]]
"""Version ID → the other versions with its content, oldest first."""

READ_BY_DIGEST: Final = {ArtifactKind.CHART, ArtifactKind.PROMPT, ArtifactKind.HOSTED_MODEL}
"""The kinds whose content Gatehouse itself compares with the digest, wherever it comes from."""

LOGGED_MODEL_PATH: Final = re.compile(r"/models/(m-[0-9a-f]{32})/artifacts/?\Z")
"""Where MLflow 3 stores a logged model. Every version and copy of the model has that URI."""

_PREFETCHED: Final = "_same_content"
_SCHEME: Final = re.compile(r"\A([a-z][a-z0-9+.-]*):(?://|(?=/))", re.IGNORECASE)
_TAG_AND_DIGEST: Final = re.compile(r"(:[^/@]*)?(@.*)?\Z")
_SCHEME_ALIASES: Final = {"http": "https", "s3a": "s3", "s3n": "s3"}


class Location(NamedTuple):
    """What a URI names, however it is spelled."""

    scheme: str
    path: str
    """Starts with the host or bucket."""
    query: frozenset[str]


def find_same_content(versions: Collection[ArtifactVersion]) -> SameContent:
    """Return the other versions of each version's project that have its content, with their artifacts.

    They share a digest, which for a multi-platform image includes those of its platforms, or are the
    same provider's hosted model with any settings, or the same MLflow logged model. Runs one query, two more
    for hosted models and one more for logged models.
    """
    if all(hasattr(version, _PREFETCHED) for version in versions):
        return {version.pk: getattr(version, _PREFETCHED) for version in versions}
    projects = {version.artifact.project_id for version in versions}
    models = _load_hosted_models(versions, projects) | _load_logged_models(versions, projects)
    digests = sorted({digest for version in versions for digest in version.digests})
    rows = _load_versions(digests, list(models), list(projects))

    def get_keys(version: ArtifactVersion) -> set[tuple[int, object]]:
        keys = {*version.digests, models.get(version.pk, version.digest)}
        return {(version.artifact.project_id, key) for key in keys}

    by_key: dict[tuple[int, object], list[ArtifactVersion]] = {}
    for row in rows:
        for key in get_keys(row):
            by_key.setdefault(key, []).append(row)
    return {
        version.pk: sorted(
            {row for key in get_keys(version) for row in by_key.get(key, ())} - {version},
            key=lambda row: row.pk,
        )
        for version in versions
    }


@compiled_query("artifact")
def _load_versions(
    digests: list[str], ids: list[int], projects: list[int]
) -> QuerySet[ArtifactVersion]:
    return ArtifactVersion.objects.filter(
        has_any_digest(digests) | Q(pk__in=ids), artifact__project__in=projects
    ).order_by()


def prefetch_same_content(versions: Collection[ArtifactVersion]) -> None:
    """Store the result of ``find_same_content`` on these instances, which must be short-lived."""
    for version in versions:
        vars(version).pop(_PREFETCHED, None)
    found = find_same_content(versions)
    for version in versions:
        setattr(version, _PREFETCHED, found[version.pk])


def has_any_digest(digests: Collection[str]) -> Q:
    """Return a filter for the versions that have one of the digests, also as that of a platform."""
    return Q(digest__in=digests) | has_any_platform_digest(digests)


def has_any_platform_digest(digests: Collection[str]) -> Q:
    """Return a filter for the multi-platform images that list one of the digests."""
    if not isinstance(digests, Placeholder):
        return Q(platform_digests__has_any_keys=list(digests))
    # `has_any_keys` does not accept the parameter of a compiled query.
    return Q(
        Func(
            "platform_digests", digests, arg_joiner=" ?| ", function="", output_field=BooleanField()
        )
    )


def shares_digest(version: ArtifactVersion, other: ArtifactVersion) -> bool:
    """Return whether the versions have the same bytes. Reports and authors describe those."""
    return not version.digests.isdisjoint(other.digests)


def strip_image_reference(uri: str) -> str:
    """Return an image's repository, without the scheme, tag and digest."""
    return _TAG_AND_DIGEST.sub("", uri.rpartition("://")[2])


def parse_location(uri: str) -> Location:
    """Reduce the spellings of a URI to one. Only for adverse facts: a store may tell them apart.

    The case of the path and the query count, because they commonly select other content.
    """
    scheme, authority, path, query = _split_uri(uri)
    user = "" if scheme == "https" else authority.rpartition("@")[0].lower()  # Azure's container
    host = normalize_url(f"//{authority}")
    return Location(
        scheme,
        f"{user}@{host}{path}" if user else f"{host}{path}".strip("/"),
        frozenset(unquote(part) for part in query.split("&") if part),
    )


def may_share_location(versions: Iterable[ArtifactVersion]) -> Q:
    """Return a filter for every version at one of their locations, and some others.

    Compare the rows with ``parse_location``. Without percent-encoding, each spelling has all the words of
    the path.
    """
    paths = {_split_uri(version.uri)[2] for version in versions if version.uri}
    spellings = [
        Q(*(Q(uri__icontains=word) for word in re.findall(r"[A-Za-z0-9]+", path)), ~Q(uri=""))
        for path in sorted(paths)
    ]
    return reduce(operator.or_, spellings, Q(uri__contains="%")) if spellings else Q(pk__in=())


def _split_uri(uri: str) -> tuple[str, str, str, str]:
    """Return the scheme, authority, resolved path and query. An image reference has no scheme."""
    rest, _, query = uri.strip().partition("#")[0].partition("?")
    match = _SCHEME.match(rest)
    scheme = match[1].lower() if match else ""
    authority, _, path = unquote(rest[match.end() if match else 0 :]).partition("/")
    path = posixpath.normpath(f"/{path.lstrip('/')}").rstrip("/")
    return _SCHEME_ALIASES.get(scheme, scheme), authority, path, query


def find_fact_sources(versions: Collection[ArtifactVersion]) -> SameContent:
    """Return the other versions whose quarantines, rejections and objections apply to each version.

    A decision against a hosted model's settings follows to later settings, but not to earlier ones,
    which a rollback returns to.
    """
    return _select(
        versions,
        lambda version, other: (
            shares_digest(version, other)
            or other.pk < version.pk
            or version.artifact.kind != ArtifactKind.HOSTED_MODEL
        ),
    )


def find_earlier_registrations(versions: Collection[ArtifactVersion]) -> SameContent:
    """Return the versions that had each version's bytes before it, and whose authors it keeps."""
    return _select(
        versions, lambda version, other: shares_digest(version, other) and other.pk < version.pk
    )


def _select(
    versions: Collection[ArtifactVersion],
    is_related: Callable[[ArtifactVersion, ArtifactVersion], bool],
) -> SameContent:
    found = find_same_content(versions)
    return {
        row.pk: [other for other in found[row.pk] if is_related(row, other)] for row in versions
    }


def _load_hosted_models(
    versions: Iterable[ArtifactVersion], projects: Collection[int]
) -> dict[int, tuple[str, ...]]:
    """Return the provider and model ID of every version of the hosted models among these."""
    hosted = [item.pk for item in versions if item.artifact.kind == ArtifactKind.HOSTED_MODEL]
    definitions = Definition.objects.filter(pk__in=hosted) if hosted else ()
    wanted = {_get_model_key(row) for row in definitions}
    if not wanted:
        return {}
    mentions = (
        Q(document__icontains=json.dumps(model_id, ensure_ascii=False)[1:-1])
        for _, model_id in wanted
    )
    rows = Definition.objects.filter(
        reduce(operator.or_, mentions),
        version__artifact__project__in=projects,
        version__artifact__kind=ArtifactKind.HOSTED_MODEL,
    )
    return {row.pk: key for row in rows if (key := _get_model_key(row)) in wanted}


def _load_logged_models(
    versions: Iterable[ArtifactVersion], projects: Collection[int]
) -> dict[int, tuple[str, ...]]:
    """Return the URI of every version of these logged models. An unhashed copy has its own digest."""
    uris = {version.uri for version in versions if LOGGED_MODEL_PATH.search(version.uri)}
    if not uris:
        return {}
    rows = ArtifactVersion.objects.filter(uri__in=uris, artifact__project__in=projects).order_by()
    return {pk: (uri,) for pk, uri in rows.values_list("pk", "uri")}


def _get_model_key(definition: Definition) -> tuple[str, ...]:
    content = definition.content
    return tuple(content[name].strip().lower() for name in ("provider", "model_id"))
