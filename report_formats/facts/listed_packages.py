"""The package versions of a scan that does not show whether it looked for vulnerabilities.

Such a scan ends an earlier vulnerability only by no longer listing its package version.
"""

from collections.abc import Iterable
from hashlib import blake2b
from typing import Final

from report_formats.inventory import ListedPackage
from report_formats.kind import as_list, as_mapping
from report_formats.port import Facts

SCANNERS_UNKNOWN: Final = "scanners_unknown"
"""The fact that marks such a scan."""
_HASH_BYTES: Final = 8


def encode_packages(packages: Iterable[ListedPackage]) -> bytes:
    """Return the value of ``Parsed.ran``. Several values can be concatenated."""
    return b"".join(sorted({_hash(package.name, package.version) for package in packages}))


def may_list_vulnerable_package(encoded: bytes, earlier: Facts) -> bool:
    """Return whether the packages may include a version in which the earlier scan had a result."""
    findings = list(map(as_mapping, as_list(earlier.get("findings"))))
    if not findings:
        return False
    if not encoded or earlier.get("findings_left_out"):
        return True
    listed = {encoded[start : start + _HASH_BYTES] for start in range(0, len(encoded), _HASH_BYTES)}
    return any(
        _hash(str(finding.get("package", "")), str(finding.get("version", ""))) in listed
        for finding in findings
    )


def _hash(name: str, version: str) -> bytes:
    """Scanners disagree on case, on a Maven group and on a version's "v"."""
    text = f"{name.rpartition(':')[2]} {version.removeprefix('v')}".lower()
    return blake2b(text.encode(errors="replace"), digest_size=_HASH_BYTES).digest()
