"""The names and versions under which the inventory finds a package."""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple
from urllib.parse import unquote

from releases.models.inventory import Package
from report_formats.inventory import ListedPackage

MAX_VALUE_LENGTH: Final = 400
DISTRIBUTION_TYPES: Final = frozenset({"deb", "rpm", "apk", "alpm"})
"""Package URL types whose namespace is the vendor and not part of the name."""
SOURCE_TYPES: Final = frozenset({"deb", "apk"})
"""Package URL types whose advisories name source packages."""
TYPE_ALIASES: Final = {"alpine": "apk", "go": "golang", "rubygems": "gem"}
"""Types that older tools write."""

# https://github.com/package-url/purl-spec/blob/main/PURL-SPECIFICATION.rst. ``PackageURL`` takes
# several times as long, and this runs for every component of an upload.
_PURL: Final = re.compile(
    r"pkg:/*([A-Za-z][\w.-]*)/+(@?[^@?#]+(?:(?<=/)@[^@?#]+)?)(?:@([^?#]*))?(?:\?([^#]*))?(?:#(.*))?"
)
_QUALIFIER: Final = re.compile(r"(?:^|&)(distro|epoch|upstream|os_name|os_version)=([^&]*)")
_SOURCE_RPM: Final = re.compile(r"(.+)-([^-]+-[^-]+)\.(?:no)?src\.rpm")


class PackageVersion(NamedTuple):
    """A package version under its ecosystem's usual name."""

    ecosystem: str
    name: str
    version: str


class PackageIdentity(NamedTuple):
    """An installed package.

    Attributes:
        aliases: its source package, and the report's name and version if the package URL differs.
        canonical: those of its names and versions that advisories use.
    """

    installed: PackageVersion
    distribution: str = ""
    aliases: tuple[PackageVersion, ...] = ()
    canonical: tuple[PackageVersion, ...] = ()


class PackageUrl(NamedTuple):
    """The parts of a package URL that the inventory uses."""

    package: PackageVersion
    distribution: str
    source: str
    subpath: str = ""


def parse_package_url(text: str, system: str = "") -> PackageUrl | None:
    """Return the parts of a package URL, or None if it is not one.

    Args:
        system: the distribution of a system package whose URL names no release.
    """
    match = _PURL.fullmatch(text.strip()[: MAX_VALUE_LENGTH * 5])
    if match is None:
        return None
    kind, path, version, query, subpath = match.groups("")
    kind, version = kind.lower(), unquote(version)
    namespace, _, name = unquote(path).strip("/").rpartition("/")
    if not name:
        return None
    ecosystem, distribution = TYPE_ALIASES.get(kind, kind), ""
    qualifiers = dict(_QUALIFIER.findall(query)) if query else {}
    if ecosystem in DISTRIBUTION_TYPES:
        distribution = (
            unquote(qualifiers.get("distro") or qualifiers.get("os_version", "")) or system
        )
        if not distribution[:1].isalpha():  # Trivy writes only the release for Alpine.
            distribution = f"{qualifiers.get('os_name', namespace)}-{distribution}".strip("-")
    elif namespace:
        name = f"{namespace}{':' if ecosystem == 'maven' else '/'}{name}"
    subpath = unquote(subpath).strip("/") if ecosystem == "golang" else ""
    if subpath:  # Syft writes the end of a module's path here.
        name = f"{name}/{subpath}"
    if version and ":" not in version and (epoch := qualifiers.get("epoch")):
        version = f"{epoch}:{version}"
    package = PackageVersion(clean_text(ecosystem), clean_text(name), clean_text(version))
    return PackageUrl(
        package, clean_text(distribution), unquote(qualifiers.get("upstream", "")), subpath
    )


def identify_package(package: ListedPackage) -> PackageIdentity:
    """Return the package's identity, from its package URL if it has a valid one."""
    name, version = clean_text(package.name), clean_text(package.version)
    url = parse_package_url(package.purl, package.system)
    if url is None:
        url = PackageUrl(PackageVersion(package.ecosystem, name, version), "", "")
    installed, aliases = url.package, []
    if installed.ecosystem == "npm" and name.lower() == installed.name:
        installed = installed._replace(name=name)  # npm is case-sensitive, but its URLs are not.
    if version and version != installed.version:
        if _is_short_for(installed.version, version):
            installed = installed._replace(version=version)
        elif not _is_short_for(version, installed.version):
            aliases.append(installed._replace(version=version))
    if not _is_name_of(name, installed.name):
        aliases.append(installed._replace(name=name))
    has_source = package.source or url.source
    sources = tuple(_iter_sources(installed, package.source, url.source)) if has_source else ()
    modules = _find_module(installed, name, url.subpath) if url.subpath else ()
    canonical = (sources if installed.ecosystem in SOURCE_TYPES else modules) or (installed,)
    return PackageIdentity(
        installed,
        url.distribution,
        (*aliases, *sources, *modules),
        () if package.is_group else canonical,
    )


def _find_module(installed: PackageVersion, name: str, subpath: str) -> tuple[PackageVersion, ...]:
    """Return the Go module if the subpath is a package inside it, and not the end of its own path."""
    if name.lower() == installed.name.lower() or re.fullmatch(r"(?:.*/)?v[0-9]+", subpath):
        return ()
    return (installed._replace(name=installed.name.removesuffix(f"/{subpath}")),)


def clean_text(text: str) -> str:
    """Return text that PostgreSQL can store and index."""
    text = text[:MAX_VALUE_LENGTH].replace("\x00", "").strip()
    return text if text.isascii() else text.encode(errors="replace").decode()


def _is_short_for(short: str, full: str) -> bool:
    """Return whether a version is another one without its epoch, its "v" or its revision."""
    full = full if ":" in short else full.rpartition(":")[2]
    forms = {full, full.removeprefix("v"), full.removeprefix("go")}
    return (
        not short or short in forms or bool(re.fullmatch(r"-r?[0-9].*", full.removeprefix(short)))
    )


def _is_name_of(name: str, full_name: str) -> bool:
    if name == full_name or not name or name.startswith("pkg:"):
        return True
    return f"/{Package.build_key(full_name)}".endswith(f"/{Package.build_key(name)}")


def _iter_sources(installed: PackageVersion, *texts: str) -> Iterator[PackageVersion]:
    """Yield each source package that differs from the installed one, whose version is the default."""
    versions: dict[str, str] = {}
    for text in filter(None, map(clean_text, texts)):
        rpm = _SOURCE_RPM.fullmatch(text)
        name, version = rpm.groups() if rpm else text.partition("@")[::2]
        versions[name] = versions.get(name) or version
    for name, version in versions.items():
        is_same = version == installed.version or _is_short_for(version, installed.version)
        if installed.ecosystem == "deb" and version:
            # A Debian source version has its own epoch. The name of a source RPM omits it.
            is_same &= (":" in version) == (":" in installed.version)
        if name and (name != installed.name or not is_same):
            yield PackageVersion(
                installed.ecosystem, name, installed.version if is_same else version
            )
