"""Build the SBOMs and vulnerability scans of the demo services."""

import json
from collections.abc import Sequence
from typing import Final, NamedTuple


class Package(NamedTuple):
    """A package version, with a published vulnerability that affects it if there is one."""

    type: str
    namespace: str
    name: str
    version: str
    vulnerability: str = ""
    severity: str = ""
    title: str = ""
    fixed_in: str = ""

    @property
    def purl(self) -> str:
        path = "/".join(filter(None, (self.type, self.namespace, self.name)))
        return f"pkg:{path}@{self.version}"


LOG4J: Final = Package("maven", "org.apache.logging.log4j", "log4j-core", "2.23.1")
OLD_LOG4J: Final = LOG4J._replace(
    version="2.14.1",
    vulnerability="CVE-2021-44228",
    severity="CRITICAL",
    title="log4j-core: remote code execution through JNDI lookups",
    fixed_in="2.15.0",
)
GLIBC: Final = Package("deb", "debian", "libc6", "2.36-9+deb12u7")
OLD_GLIBC: Final = GLIBC._replace(
    version="2.36-9",
    vulnerability="CVE-2023-4911",
    severity="HIGH",
    title="glibc: buffer overflow in ld.so",
    fixed_in="2.36-9+deb12u3",
)
DJANGO: Final = Package("pypi", "", "django", "5.2.7")
EXPRESS: Final = Package("npm", "", "express", "4.21.2")


def build_sbom(packages: Sequence[Package]) -> bytes:
    """Return a CycloneDX SBOM."""
    components = [
        {"type": "library", "name": package.name, "version": package.version, "purl": package.purl}
        for package in packages
    ]
    document = {"bomFormat": "CycloneDX", "specVersion": "1.6", "components": components}
    return json.dumps(document).encode()


def build_scan(image: str, packages: Sequence[Package]) -> bytes:
    """Return a Trivy report."""
    findings = [
        {
            "VulnerabilityID": package.vulnerability,
            "PkgName": package.name,
            "PkgIdentifier": {"PURL": package.purl},
            "InstalledVersion": package.version,
            "FixedVersion": package.fixed_in,
            "Severity": package.severity,
            "Title": package.title,
        }
        for package in packages
        if package.vulnerability
    ]
    result = {"Target": image, "Class": "os-pkgs", "Type": "debian", "Vulnerabilities": findings}
    report = {"SchemaVersion": 2, "ArtifactName": image, "ArtifactType": "container_image"}
    return json.dumps(report | {"Results": [result]}).encode()
