"""Format-independent representation of a software bill of materials."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple
from urllib.parse import parse_qsl

from report_formats.facts.platforms import (
    Platform,
    add_image_id,
    infer_platform,
    parse_platform,
    with_defaults,
)
from report_formats.inventory import ListedPackage

_IMAGE_PURLS: Final = ("pkg:oci/", "pkg:docker/")
_SYSTEM_PURLS: Final = ("pkg:deb/", "pkg:rpm/", "pkg:apk/", "pkg:alpine/", "pkg:alpm/")
_UNNAMED: Final = "(unnamed)"
"""Keeps a component without a name in the inventory, where it counts as unknown."""
_PLATFORM_QUALIFIERS: Final = ("os", "arch", "variant", "platform", "goos", "goarch")


class Component(NamedTuple):
    """A package or library listed in an SBOM.

    Attributes:
        licenses: SPDX expressions or free text, as the SBOM states them. All of them apply.
        source: see ``ListedPackage``.
        is_group: whether it only groups packages, as a lock file or the operating system does.
    """

    name: str
    version: str = ""
    purl: str = ""
    licenses: tuple[str, ...] = ()
    has_supplier: bool = False
    source: str = ""
    is_group: bool = False

    @property
    def label(self) -> str:
        """The component's unique identifier: its package URL, or else its name and version."""
        return self.purl or (f"{self.name}@{self.version}" if self.version else self.name)


@dataclass(slots=True)
class Bom:
    """A parsed SBOM.

    Attributes:
        format: cyclonedx, spdx or syft.
        dependencies: number of dependency relationships; 0 for a flat list.
        excluded: number of components that are not shipped, such as build tools. No other field
            counts them.
        vulnerabilities: number of vulnerabilities that the SBOM lists.
        about: digests of the image that the SBOM describes.
        root: what the SBOM describes. It is not one of the components.
        platform, image_id: what the SBOM states about its image outside of package URLs.
        names_system: whether it names an operating system outside of its components.
    """

    format: str
    spec_version: str
    components: Sequence[Component] = ()
    dependencies: int = 0
    excluded: int = 0
    vulnerabilities: int = 0
    name: str = ""
    about: tuple[str, ...] = ()
    root: Component | None = None
    platform: Platform = frozenset()
    image_id: str = ""
    names_system: bool = False

    @property
    def is_image_without_distribution(self) -> bool:
        """Whether it describes a whole image, such as one built from scratch, that has none."""
        has_image_url = self.root is not None and self.root.purl.startswith(_IMAGE_PURLS)
        has_system = self.names_system or any(
            (entry.is_group and entry.version) or entry.purl.startswith(_SYSTEM_PURLS)
            for entry in self.components
        )
        return bool(self.about or self.image_id or has_image_url) and not has_system

    def identify_platform(self) -> Platform:
        """Return the platform that the SBOM states, or else that of its system packages."""
        qualifiers = dict(parse_qsl(self.root.purl.partition("?")[2])) if self.root else {}
        stated = parse_platform(*(qualifiers.get(name, "") for name in _PLATFORM_QUALIFIERS))
        inferred = infer_platform(component.purl for component in self.components)
        platform = with_defaults(self.platform | stated, inferred)
        return add_image_id(platform, self.image_id, is_pushed=bool(self.about))

    def list_packages(self) -> list[ListedPackage]:
        """Return the components for the inventory, and the root if it is a package."""
        root = self.root
        roots = [root] if root and root.purl and not root.purl.startswith(_IMAGE_PURLS) else []
        # Of the groups, only an operating system has a version.
        systems = {f"{c.name}-{c.version}" for c in self.components if c.is_group and c.version}
        system = systems.pop() if len(systems) == 1 else ""
        return [
            ListedPackage(
                entry.name or entry.purl or _UNNAMED,
                entry.version,
                entry.purl,
                source=entry.source,
                system=system,
                is_group=entry.is_group,
            )
            for entry in (*self.components, *roots)
        ]
