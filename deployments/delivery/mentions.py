"""Find the versions of a project's models and prompts that settings name."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from django.db.models import Q

from catalog.models import Artifact, ArtifactVersion
from deployments.delivery.references import SCHEMES, is_fixed_reference
from deployments.delivery.settings import Location, Settings
from deployments.models import Target

_URI: Final = re.compile(r"""(?<![\w+.-])[a-z][a-z0-9+.-]{0,30}:/[^\s"',;\\\0]{1,1000}""")
_NUMBER: Final = re.compile(r"[0-9]{1,9}")
_URI_FIELDS: Final = ("uri", "model_version__download_uri", "model_version__source")
_MAX_VALUE_LENGTH: Final = 1000

BoundLocations = Mapping[str, Collection[Location]]
"""By artifact name, the settings that are known to select its version."""


@dataclass(frozen=True)
class Mention:
    """A reference to a model or prompt in a setting.

    Attributes:
        text: the reference alone, which is safe to show.
        version: the label of the version. Empty for an alias, a stage or ``latest``.
        is_claimed: whether only the version's registrar says that the reference is to it.
    """

    artifact: str
    location: Location
    text: str
    version: str = ""
    is_claimed: bool = field(default=False, compare=False)

    @property
    def alias(self) -> str:
        """The registry alias that it names instead of a version, if any."""
        return self.text.rpartition("@")[2] if "@" in self.text and not self.version else ""

    def __str__(self) -> str:
        return f"{self.location} names {'version ' if self.text == self.version else ''}{self.text}"


def get_bound_locations(target: Target, others: BoundLocations) -> dict[str, list[Location]]:
    """Return the target's bound variables, together with other locations."""
    locations = {name: set(own) for name, own in others.items()}
    for binding in target.get_model_bindings():
        locations.setdefault(binding.artifact_name, set()).add(Location.of(binding))
    return {name: sorted(own) for name, own in locations.items()}


def find_mentions(
    settings: Settings,
    artifacts: Sequence[Artifact],
    expected: Mapping[str, ArtifactVersion] = {},
    bound: Mapping[str, Collection[Location]] = {},
) -> defaultdict[str, list[Mention]]:
    """Return the mentions by artifact name. Runs at most one query.

    Args:
        expected: versions by artifact name. Several versions can share a URI, which then names these.
        bound: where a plain version number or a path is a reference too.
    """
    texts = {location: text for location, text in settings.items() if ":/" in text}
    found = [
        *_find_stored_uris(settings, texts, artifacts, bound),
        *_find_registry_uris(texts, artifacts),
        *_find_numbers(settings, expected, bound),
    ]
    labels = {name: version.version for name, version in expected.items()}
    matching = {mention for mention in found if mention.version == labels.get(mention.artifact)}
    # Registering a URI again under another name must not hide the version that it belongs to.
    explained = {
        (row.location, row.text, row.artifact if row.is_claimed else "") for row in matching
    }
    mentions = defaultdict(list)
    for mention in dict.fromkeys(found):
        if mention in matching or explained.isdisjoint(
            (mention.location, mention.text, scope) for scope in ("", mention.artifact)
        ):
            mentions[mention.artifact].append(mention)
    return mentions


def _find_registry_uris(texts: Settings, artifacts: Sequence[Artifact]) -> Iterator[Mention]:
    """Match by name, because it can contain spaces and the version may not be imported yet."""
    texts = {at: text for at, text in texts.items() if "models:/" in text or "prompts:/" in text}
    for artifact in artifacts if texts else ():
        names = "|".join(map(re.escape, artifact.registry_names or [artifact.name]))
        pattern = re.compile(
            rf"{SCHEMES[artifact.kind]}:/(?://)?(?:{names})([/@])([\w-]{{1,255}}(?:\.[\w-]+){{0,9}})"
        )
        for location, text in texts.items():
            for match in pattern.finditer(text):
                is_number = match[1] == "/" and _NUMBER.fullmatch(match[2])
                label = str(int(match[2])) if is_number else ""
                yield Mention(artifact.name, location, match[0], label)


def _find_stored_uris(
    settings: Settings, texts: Settings, artifacts: Sequence[Artifact], bound: BoundLocations
) -> Iterator[Mention]:
    whole = {*texts, *(location for own in bound.values() for location in own)}
    uses = defaultdict(list)
    for location in sorted(whole):
        text = settings.get(location, "")
        for uri in {text, *_URI.findall(text)}:
            if uri.strip("/") and uri.isprintable() and len(uri) <= _MAX_VALUE_LENGTH:
                uses[uri.rstrip("/")].append((location, uri))
    if not (uses and artifacts):
        return
    spellings = [*uses, *(f"{uri}/" for uri in uses)]
    has_uri = Q(*((f"{name}__in", spellings) for name in _URI_FIELDS), _connector=Q.OR)
    versions = ArtifactVersion.objects.filter(has_uri, artifact__in=artifacts).order_by("-pk")
    for name, label, *uris in versions.values_list("artifact__name", "version", *_URI_FIELDS):
        for uri in filter(is_fixed_reference, filter(None, uris)):
            for location, text in uses.get(uri.rstrip("/"), ()):
                yield Mention(name, location, text, label, is_claimed=uris[-1] is None)


def _find_numbers(
    settings: Settings, expected: Mapping[str, ArtifactVersion], bound: BoundLocations
) -> Iterator[Mention]:
    for name, locations in bound.items():
        for location in locations:
            text = settings.get(location, "")
            if _NUMBER.fullmatch(text) or (name in expected and text == expected[name].version):
                yield Mention(name, location, text, text)
