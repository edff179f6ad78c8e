"""A source package inherits only the parts of the version that its format omits."""

import pytest

from releases.evidence.package_identity import identify_package
from report_formats.inventory import ListedPackage


@pytest.mark.parametrize(
    ("purl", "version"),
    [
        ("pkg:deb/debian/bsdutils@1:2.36-8?upstream=util-linux%402.36-8", "2.36-8"),
        ("pkg:deb/debian/bsdutils@2.36-8?epoch=1&upstream=util-linux%402.36-8", "2.36-8"),
        ("pkg:deb/debian/zlib1g@1:1.2-1?upstream=zlib", "1:1.2-1"),
        ("pkg:rpm/redhat/openssl-libs@3.0-1?epoch=1&upstream=openssl-3.0-1.src.rpm", "1:3.0-1"),
    ],
)
def test_epoch_of_source_package(purl, version):
    [source] = identify_package(ListedPackage("", purl=purl)).aliases
    assert source.version == version
