"""License gates read licenses as SBOM generators write them, and report how many are unknown."""

import pytest

from releases.gates.checks import LicenseCheck, UnknownLicenseAction
from releases.gates.gate import Gate
from releases.gates.licenses import evaluate_licenses
from report_formats.facts.licenses import find_spdx_ids
from tests.report_formats.kinds.test_sbom import IMAGE, check_licenses, parse

OSI = "License :: OSI Approved :: "
LENIENT = {"deny": ("AGPL-*",), "unknown": UnknownLicenseAction.ALLOW}


def evaluate(document, **rule):
    check = LicenseCheck(**rule)
    return evaluate_licenses(Gate("licenses", licenses=check), check, IMAGE, parse(document).facts)


def cyclonedx(*components):
    return {"bomFormat": "CycloneDX", "components": components}


def spdx(*packages, **fields):
    return {"spdxVersion": "SPDX-2.3", "packages": packages, **fields}


@pytest.mark.parametrize(
    ("build", "entry", "count"),
    [
        (cyclonedx, {"type": "operating-system"}, 0),
        (
            cyclonedx,
            {"properties": [{"name": "aquasecurity:trivy:Class", "value": "lang-pkgs"}]},
            0,
        ),
        (cyclonedx, {"type": "application"}, 1),
        (cyclonedx, {"type": "operating-system", "licenses": [{"expression": "MIT"}]}, 1),
        (spdx, {"primaryPackagePurpose": "OPERATING-SYSTEM"}, 0),
        (spdx, {"annotations": [{"comment": "Class: lang-pkgs"}]}, 0),
        (spdx, {"SPDXID": "SPDXRef-Application-0123456789abcdef"}, 0),
        (spdx, {"primaryPackagePurpose": "APPLICATION"}, 1),
    ],
)
def test_grouping_nodes_are_searchable_but_not_counted(build, entry, count):
    parsed = parse(build({"name": "node", **entry}))
    assert parsed.facts["components"] == count
    assert [package.name for package in parsed.inventory.packages] == ["node"]


@pytest.mark.parametrize(
    "name",
    [
        f"{OSI}GNU Affero General Public License v3",
        f"{OSI}GNU Affero General Public License v3 or later (AGPLv3+)",
        "AGPLv3",
        "GNU Affero GPL 3.0",
        "AGPL",
        "GNU AFFERO GENERAL PUBLIC LICENSE\n Version 3, 19 November 2007\n Copyright",
    ],
)
def test_denied_license_is_recognized_by_name(name):
    assert check_licenses(name, **LENIENT).outcome == "fail"
    reference = "LicenseRef-0123456789abcdef"
    document = spdx(
        {"name": "a", "licenseDeclared": f"MIT AND {reference}"},
        hasExtractedLicensingInfos=[{"licenseId": reference, "name": name}],
    )
    assert evaluate(document, **LENIENT).outcome == "fail"


@pytest.mark.parametrize(
    "name", ["Apache 2.0 with Commons Clause", "MIT-like", "Intel Software License", "License"]
)
def test_similar_name_stays_unknown(name):
    assert find_spdx_ids(name) == ()


@pytest.mark.parametrize(
    ("names", "allowed", "outcome"),
    [
        (["Apache-2.0", f"{OSI}Apache Software License"], "Apache-2.0", "pass"),
        (["BSD-3-Clause", f"{OSI}BSD License"], "BSD-3-Clause", "pass"),
        ([f"{OSI}BSD License"], "BSD-3-Clause", "inconclusive"),
        ([f"{OSI}BSD License"], "BSD-*", "pass"),
        (["MIT", "License :: DFSG approved", "declared license file: AUTHORS"], "MIT", "pass"),
        (["MIT", f"{OSI}GNU General Public License (GPL)"], "MIT", "fail"),
        (["MIT", "License :: Other/Proprietary License"], "MIT", "inconclusive"),
        (["declared license file: LICENSE"], "MIT", "inconclusive"),
        (["New BSD"], "LicenseRef-New-BSD", "pass"),
    ],
)
def test_classifiers_and_attachments(names, allowed, outcome):
    component = {"name": "a", "licenses": [{"license": {"name": name}} for name in names]}
    assert evaluate(cyclonedx(component), allow=(allowed,)).outcome == outcome


def test_license_is_read_from_attached_metadata():
    attached = {"name": "declared license of 'a'", "text": {"content": "AGPL v3"}}
    result = evaluate(cyclonedx({"name": "a", "licenses": [{"license": attached}]}), **LENIENT)
    assert result.description == f"{IMAGE}: AGPL-3.0-only is denied: a."


def test_long_expression_is_read_to_its_end():
    names = [*(f"LicenseRef-custom-{number}" for number in range(100)), "AGPL-3.0-only"]
    assert check_licenses(" AND ".join(names), **LENIENT).outcome == "fail"


@pytest.mark.parametrize(
    ("names", "ending"),
    [
        (["MIT", "ISC"], "all 2 components have allowed licenses."),
        (["MIT", ""], "has an allowed license. 1 of 2 components has an unknown license."),
        (["", "in-house"], "no license was checked. 2 of 2 components have an unknown license."),
        (["AGPL-3.0", ""], "p0@1. 1 of 2 components has an unknown license."),
        (["MIT", "MIT", "AGPL-3.0"], "1 of 3 components has a denied license and an exemption."),
    ],
)
def test_result_counts_unchecked_components(names, ending):
    result = check_licenses(*names, excepted=("pkg:npm/%40acme/p2",), **LENIENT)
    assert result.description.endswith(ending)
    assert result.applicable == ("no license was checked" not in ending)
