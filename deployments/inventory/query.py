"""Read a query as people paste it from advisories, chat and build files.

Text that cannot be read raises ``ValueError`` with a message for the user. It is never searched
literally, because the answer would be a false "not found".
"""

import re
import unicodedata
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final
from urllib.parse import unquote

from deployments.inventory.version_range import PREFIX, VersionRange
from releases.evidence.package_identity import parse_package_url
from report_formats.inventory import VULNERABILITY_ID

MIN_SUBSTRING_LENGTH: Final = 3

_PUNCTUATION: Final = str.maketrans(
    dict.fromkeys("\u2010\u2011\u2012\u2013\u2014\u2212", "-")
    | dict.fromkeys("\u201c\u201d\u201e", '"')
    | dict.fromkeys("\u2018\u2019`", "'")
    | dict.fromkeys("\u200b\u200c\u200d\u2060\ufeff\u00ad", "")
    | {"≤": "<=", "≥": ">="}
)
_URL: Final = re.compile(r"https?://[^\s,]+")
_LOOSE_CVE: Final = re.compile(r"(?<![A-Z0-9])CVE[-_: ]*([0-9]{4})[-_ ]+([0-9]+)")
_KNOWN_ID: Final = re.compile(rf"{VULNERABILITY_ID.pattern}(?![A-Z0-9])")
_OTHER_ID: Final = re.compile(
    r"(?!CVE|GHSA)(?:[A-Z]+-)+[0-9][0-9A-Z:-]*|ALAS[0-9]+-[0-9-]+"
    r"|BIT-[\w.-]+-[0-9]{4}-[0-9]+|CGA(?:-[0-9A-Z]{4}){3}"
)
_PARTIAL_ID: Final = re.compile(r"(?:CVE|GHSA)[-_].*[0-9].*|GHSA-.*|[0-9]{4}[0-9-]*")

_NAME: Final = re.compile(r"@?[\w*][\w.+*/:-]*")
# 389-ds-base and 7zip are names. 590-r0 and 2023c-5 are versions with a distribution's revision.
_NUMBER: Final = r"[0-9]+(?:(?![0-9]*[a-z-]{2})|(?=[a-z]?-r?[0-9]))"
_VERSION_START: Final = re.compile(rf"[<>=!~^\[(|&]|(?:v|go)?{_NUMBER}|-$")
_RANGE_WORDS: Final = frozenset(
    ("and", "or", "to", "through", "before", "prior", "below", "up", "from", "earlier", "older",
     "later", "newer")
)  # fmt: skip
_FILE_ENDING: Final = re.compile(
    r"(?:\.(?:x86_64|aarch64|noarch|src))?\.(?:[jw]ar|rpm|apk|gem|tgz|tar\.gz)$|\.(?:x86_64|aarch64|noarch)$"
    r"|(?:-[^-]+){3}\.whl$"
)
_NAMES_WITH_VERSION: Final = (
    re.compile(r"(.+?)[-_/](v?(?:[0-9]+:)?[0-9]+\.[0-9x*].*)"),
    # As rpm and apk list packages. The name may have a dotted number, and the version none.
    re.compile(r"(.+)-([0-9][^-]*-(?:r[0-9]+|[0-9][0-9.]*\.[a-z][^-]*))"),
)
_REWRITES: Final = (
    # Maven: <dependency> elements, and the output of dependency:tree.
    (r"</groupId>\s*<artifactId>", ":"),
    (r"</artifactId>\s*<version>", " "),
    (r"<scope>\w+</scope>|</?(?:dependency|groupId|artifactId|version)>", " "),
    (r":(?:jar|war|pom)(?::[a-z][\w-]*)?(:[0-9][^\s:]*)(?::[a-z]+)?", r"\1"),
    # Comments, and the markers and extras of Python requirements.
    (r"(?m)\s(?:#|//).*|;\s*(?:python_|sys_|platform_|os_)[^\n]*|(?<=\w)\[[a-z][\w,-]*\]", ""),
    # The architecture in dpkg's lists, npm's folders, and NuGet and Debian files.
    (r":(?:amd64|arm64|armhf|i386|ppc64el|s390x)(?![\w.-])|(?<!\S)\S*node_modules/", ""),
    (r"(?<=[A-Za-z])\.([0-9]+\.[0-9]\S*)\.nupkg\b", r" \1"),
    (r"_([0-9][^\s_]*)_[a-z0-9]+\.deb\b", r" \1"),
    # An ecosystem in front of the name, and the suite in apt's lists.
    (r"(?<!\S)(?:npm|pypi|nuget):(?=[@A-Za-z])", ""),
    (r"(?<!\S)([a-z0-9+.-]+)/(?:(?:old)?stable(?:-security|-updates)?|now)(?:,[a-z-]+)*(?!\S)", r"\1"),
    # Gradle, Gemfile and go.mod.
    (r"\b(?:implementation|api|compile|compileOnly|runtimeOnly|gem)\s*\(?\s*(['\"].*?['\"])\)?", r"\1"),
    (r"(?m)^\s*require\s+(?=\S+/)|(?<=\s)versions?:?\s", ""),
    # package.json, composer.json, Cargo.toml and Gemfile.lock.
    (r"(?<=\S)\s*[:=]\s*[\"']([<>=~^v0-9][^\"']*)[\"']", r" \1"),
    (r"'|(?<=\s)\(([^,()]*)\)", r"\1"),
    # A name that is joined to its version.
    (rf"(?<![^\s,;])(?!pkg:)(\"?@?[\w.+*/:-]*?[A-Za-z*+][\w.+*/-]*?\"?)(?:[@:](?=[<>=~^]|v?{_NUMBER})|(?=[<>=]|[!~]=))",
     r"\1 "),
)  # fmt: skip


@dataclass(frozen=True)
class PackageQuery:
    """A package name, part of one, or a pattern with ``*``. A package URL sets ``ecosystem``."""

    name: str
    ecosystem: str = ""
    versions: VersionRange | None = None
    is_exact: bool = False

    @property
    def is_substring(self) -> bool:
        """Whether it matches every name that contains it."""
        is_whole = self.is_exact or self.ecosystem or "*" in self.name
        return not is_whole and len(self.name) >= MIN_SUBSTRING_LENGTH

    def __str__(self) -> str:
        verb = "containing" if self.is_substring else "matching" if "*" in self.name else "named"
        versions = f"version {self.versions}" if self.versions else "any version"
        return f"{self.ecosystem} packages {verb} “{self.name}”, {versions}".strip()


@dataclass(frozen=True)
class InventoryQuery:
    """Either vulnerability IDs or packages. An artifact matches if it has any of them."""

    vulnerabilities: tuple[str, ...] = ()
    packages: tuple[PackageQuery, ...] = ()

    @property
    def readings(self) -> list[str]:
        """How the query was read, one line for each ID or package."""
        return [
            *(f"vulnerability {name}" for name in self.vulnerabilities),
            *map(str, self.packages),
        ]


def parse_vulnerabilities(text: str) -> InventoryQuery:
    """Read the vulnerability IDs in a text.

    Raises:
        ValueError: it has none, or an incomplete one.
    """
    upper = _LOOSE_CVE.sub(r"CVE-\1-\2", unquote(_normalize(text)).upper())
    identifiers = _KNOWN_ID.findall(upper)
    for url in re.findall(_URL.pattern, upper, re.IGNORECASE):
        others = [part for part in re.split(r"[/=?#&]", url) if _OTHER_ID.fullmatch(part)]
        upper = upper.replace(url, "" if _KNOWN_ID.search(url) else " ".join(others))
    words = [word.strip(".:-*_") for word in re.findall(r"[\w.:*-]+", _KNOWN_ID.sub(" ", upper))]
    identifiers += filter(_OTHER_ID.fullmatch, words)
    partial = next(filter(_PARTIAL_ID.fullmatch, words), None)
    if partial or not identifiers:
        raise ValueError(
            f"“{partial or text}” is not a vulnerability ID. Enter complete IDs, as in "
            "“CVE-2021-44228, GHSA-jfh8-c2jp-5v3q”, or search for a package."
        )
    return InventoryQuery(vulnerabilities=tuple(dict.fromkeys(identifiers)))


def parse_query(text: str, versions: VersionRange | None = None) -> InventoryQuery:
    """Read a list of packages, or else CVE IDs and the like.

    Raises:
        ValueError: part of the text cannot be read.
    """
    normalized = _normalize(text)
    upper = _LOOSE_CVE.sub(r"CVE-\1-\2", normalized.upper())
    if _KNOWN_ID.search(upper) or re.match(r"CVE[- ][0-9]|GHSA-", upper):
        rest = _KNOWN_ID.sub("", re.sub(_URL.pattern, "", upper, flags=re.IGNORECASE))
        query = parse_vulnerabilities(text)
        if versions or set(re.findall(r"\w+", rest)) - {"AND", "OR"}:
            raise ValueError("Search for either a vulnerability ID or a package, not both at once.")
        return query
    for pattern, replacement in _REWRITES:
        normalized = re.sub(pattern, replacement, normalized)
    packages = [
        package
        for name, words in _split_entries(normalized, text)
        for package in _parse_package(name, " ".join(words), versions)
    ]
    return InventoryQuery(packages=tuple(dict.fromkeys(packages)))


def _normalize(text: str) -> str:
    return unicodedata.normalize("NFKC", text).translate(_PUNCTUATION).strip()


def _split_entries(text: str, original: str) -> list[tuple[str, list[str]]]:
    """Return each name with the words of its version range."""
    entries: list[tuple[str, list[str]]] = []
    is_separated = True
    for word in re.findall(r'"[^"]*"|[,;\n]|[^\s,;]+', text.rstrip(".:?!")):
        if word in ",;\n" or (entries and word in {"and", "or"} and not entries[-1][1]):
            is_separated = True
            if entries and entries[-1][1]:
                entries[-1][1].append(",")
        elif entries and (
            word in _RANGE_WORDS or word.startswith(("]", ")")) or _VERSION_START.match(word)
        ):
            entries[-1][1].append(word)
            is_separated = False
        elif is_separated or entries[-1][1] or entries[-1][0].lower().startswith("pkg:"):
            entries.append((word, []))
            is_separated = False
        else:  # Two words can be a list, a product's name or a sentence.
            raise _build_error(original)
    if not entries:
        raise _build_error(original)
    return entries


def _parse_package(name: str, words: str, given: VersionRange | None) -> Iterator[PackageQuery]:
    words = re.sub(r"(?:[\s,]|\b(?:and|or)\b)+$", "", words)
    versions = VersionRange.parse(words) if words else None
    is_quoted, name = name.startswith('"') and name.endswith('"'), name.strip('"')
    ecosystem = ""
    if name.lower().startswith("pkg:"):
        url = parse_package_url(f"pkg:{name[len('pkg:') :]}")
        if url is None:
            raise ValueError(
                f"“{name}” is not a package URL. Use the form pkg:type/namespace/name."
            )
        ecosystem, name, version = url.package
        if version and (versions or given):
            raise ValueError(
                "The package URL already has a version. Remove either that or the range."
            )
        versions = _parse_url_version(version) if version else versions
    elif is_quoted and (match := re.fullmatch(r"(\S+)[@:](v?[0-9]+\.\S+)", name)) and not versions:
        name, versions = match[1], VersionRange.parse(match[2])
    elif not _is_name(name, is_quoted=is_quoted):
        raise _build_error(name)
    if versions and given:
        raise ValueError(f"“{name}” already has a version. Remove either that or the range.")
    yield PackageQuery(name, ecosystem, versions or given, is_quoted)
    if not (ecosystem or versions or given or is_quoted):
        yield from _parse_file_name(name)


def _parse_file_name(name: str) -> Iterator[PackageQuery]:
    """Yield other readings: log4j-core-2.14.1.jar has a version, but libdb-5.3 is a name."""
    stem = _FILE_ENDING.sub("", name)
    matches = [match for pattern in _NAMES_WITH_VERSION if (match := pattern.fullmatch(stem))]
    for match in matches:
        yield PackageQuery(match[1], versions=VersionRange.parse(match[2]))
    if stem and not matches:
        yield PackageQuery(stem)


def _parse_url_version(version: str) -> VersionRange:
    if version.endswith((".x", "*")) or version.startswith(tuple("<>=^~")):
        return VersionRange.parse(version)
    is_short = re.fullmatch(r"v?[0-9]+(?:\.[0-9]+)?", version)
    return VersionRange((((PREFIX if is_short else "=", version),),))


def _is_name(name: str, *, is_quoted: bool) -> bool:
    if is_quoted:
        return bool(name.strip())
    has_letter = re.search(r"[^\W\d_]", name)
    # In name:tag, the last part is no version that could be compared.
    is_unreadable = "://" in name or name.count(":") > 1 or name.endswith(":latest")
    return bool(_NAME.fullmatch(name) and has_letter) and not is_unreadable


def _build_error(text: str) -> ValueError:
    return ValueError(
        f"“{text}” cannot be read as a package. Enter a name and an optional version, as in "
        "“log4j-core 2.14”. Separate packages with commas, and put a name with spaces in quotes."
    )
