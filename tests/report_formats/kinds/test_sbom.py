"""SBOMs give the same facts in every format, and license expressions are evaluated as a whole."""

import io
import json

import pytest

from releases.gates.checks import LicenseCheck, UnknownLicenseAction
from releases.gates.gate import Gate, GateFailureAction, GateItem
from releases.gates.licenses import evaluate_licenses
from releases.states import GateVerdict
from report_formats import EvidenceRejected
from report_formats.kinds.sbom import Sbom
from report_formats.outcomes import EvidenceOutcome

PARSER = Sbom()
IMAGE = GateItem("api", "image", "1", f"sha256:{'a' * 64}")
DIGEST = "sha256:" + "b" * 64
_PURL = "pkg:npm/left@1"
_SPDX_3 = "https://spdx.org/rdf/3.0.1/spdx-context.jsonld"

# Each SBOM describes an image with one component licensed as "MIT OR GPL-3.0-only".
FORMS = {
    "cyclonedx": {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "metadata": {"component": {"name": "api", "purl": f"pkg:oci/api@{DIGEST}"}},
        "components": [
            {
                "type": "library",
                "name": "left",
                "version": "1",
                "purl": _PURL,
                "licenses": [{"expression": "MIT OR GPL-3.0"}],
            },
            {"type": "file", "name": "/bin/left"},
            {"type": "library", "name": "builder", "scope": "excluded"},
        ],
    },
    "cyclonedx in xml": f"""<?xml version="1.0"?><bom xmlns="http://cyclonedx.org/schema/bom/1.5">
        <metadata><component><name>api</name><purl>pkg:oci/api@{DIGEST}</purl></component></metadata>
        <components><component type="library"><name>left</name><version>1</version>
        <licenses><expression>MIT OR GPL-3.0</expression></licenses><purl>{_PURL}</purl></component>
        </components>
        </bom>""",
    "spdx 2.3": {
        "spdxVersion": "SPDX-2.3",
        "documentDescribes": ["SPDXRef-image"],
        "packages": [
            {
                "SPDXID": "SPDXRef-image",
                "name": "api",
                "externalRefs": [
                    {"referenceType": "purl", "referenceLocator": f"pkg:oci/api@{DIGEST}"}
                ],
            },
            {
                "SPDXID": "SPDXRef-left",
                "name": "left",
                "versionInfo": "1",
                "licenseConcluded": "NOASSERTION",
                "licenseDeclared": "MIT OR GPL-3.0",
                "externalRefs": [{"referenceType": "purl", "referenceLocator": _PURL}],
            },
        ],
    },
    "spdx 3": {
        "@context": _SPDX_3,
        "@graph": [
            {"type": "SpdxDocument", "rootElement": ["urn:api"]},
            {
                "type": "software_Package",
                "spdxId": "urn:api",
                "name": "api",
                "software_packageUrl": f"pkg:oci/api@{DIGEST}",
            },
            {
                "type": "software_Package",
                "spdxId": "urn:left",
                "name": "left",
                "software_packageVersion": "1",
                "software_packageUrl": _PURL,
            },
            {
                "type": "simplelicensing_LicenseExpression",
                "spdxId": "urn:both",
                "simplelicensing_licenseExpression": "MIT OR GPL-3.0",
            },
            {
                "type": "Relationship",
                "relationshipType": "hasDeclaredLicense",
                "from": "urn:left",
                "to": ["urn:both"],
            },
        ],
    },
    "spdx 3 from sbom-tool": {
        "@context": [_SPDX_3],
        "@graph": [
            {
                "type": "software_Package",
                "spdxId": "SPDXRef-RootPackage",
                "externalIdentifier": [
                    {"externalIdentifierType": "packageUrl", "identifier": f"pkg:oci/api@{DIGEST}"}
                ],
            },
            {"type": "software_Package", "spdxId": "left", "externalIdentifier": ["id"]},
            {"spdxId": "id", "externalIdentifierType": "purl", "identifier": _PURL},
            {"type": "Element", "spdxId": "none", "name": "NOASSERTION"},
            {"type": "AnyLicenseInfo", "spdxId": "both", "name": "MIT OR GPL-3.0"},
            {"relationshipType": "HAS_CONCLUDED_LICENSE", "from": "left", "to": ["none"]},
            {"relationshipType": "HAS_DECLARED_LICENSE", "from": "left", "to": ["both"]},
        ],
    },
    "syft": {
        "descriptor": {"name": "syft"},
        "schema": {"version": "16"},
        "source": {"name": "api", "metadata": {"repoDigests": [f"registry/api@{DIGEST}"]}},
        "artifacts": [
            {
                "name": "left",
                "version": "1",
                "purl": _PURL,
                "licenses": [{"value": "MIT OR GPL-3.0", "spdxExpression": "MIT OR GPL-3.0"}],
            }
        ],
    },
}


def parse(document):
    raw = document if isinstance(document, str) else json.dumps(document)
    return PARSER.parse(io.BytesIO(raw.encode()), limit=10**7)


@pytest.mark.parametrize("document", FORMS.values(), ids=FORMS)
def test_every_format_gives_same_facts(document):
    parsed = parse(document)
    assert parsed.outcome is EvidenceOutcome.PASS
    assert parsed.about == (DIGEST,)
    assert parsed.facts["components"] == 1
    assert parsed.facts["licenses"] == {"MIT": 1, "GPL-3.0-only": 1}
    assert parsed.facts["expressions"] == [
        {"expression": "MIT OR GPL-3.0-only", "components": 1, "packages": [_PURL]}
    ]


@pytest.mark.parametrize(
    "document",
    [
        {"bomFormat": "CycloneDX", "components": []},
        {"spdxVersion": "SPDX-2.3"},
        {"@context": _SPDX_3, "@graph": []},
    ],
)
def test_sbom_without_components_is_inconclusive(document):
    assert parse(document).outcome is EvidenceOutcome.INCONCLUSIVE


def test_hash_of_a_scanned_file_is_not_an_image_digest():
    component = {"type": "file", "name": "uv.lock", "version": DIGEST}
    assert parse({**FORMS["cyclonedx"], "metadata": {"component": component}}).about == ()
    package = {"SPDXID": "SPDXRef-image", "primaryPackagePurpose": "FILE", "versionInfo": DIGEST}
    assert parse({**FORMS["spdx 2.3"], "packages": [package]}).about == ()


@pytest.mark.parametrize("context", ["https://example.org/spdx", [_SPDX_3, {"name": "other"}]])
def test_custom_spdx_context_is_rejected(context):
    with pytest.raises(EvidenceRejected, match="uses a custom @context"):
        parse({"@context": context, "@graph": []})


def test_summary_mentions_embedded_vulnerabilities():
    with_vulnerability = {**FORMS["cyclonedx"], "vulnerabilities": [{"id": "CVE-1"}]}
    assert "also lists 1 vulnerability" in parse(with_vulnerability).summary


def check_licenses(*licenses, **rule):
    components = [
        {
            "type": "library",
            "name": f"p{number}",
            "purl": f"pkg:npm/%40acme/p{number}@1",
            "licenses": [{"license": {"name": name}}] if name else [],
        }
        for number, name in enumerate(licenses)
    ]
    facts = parse({"bomFormat": "CycloneDX", "components": components}).facts
    check = LicenseCheck(**rule)
    gate = Gate("licences", licenses=check, on_fail=GateFailureAction(rule.pop("on_fail", "block")))
    return evaluate_licenses(gate, check, IMAGE, facts)


@pytest.mark.parametrize(
    ("expression", "verdict"),
    [
        ("MIT OR GPL-3.0-only", "pass"),
        ("MIT AND GPL-3.0-only", "fail"),
        ("GPL-2.0+", "fail"),
        ("GPL-2.0-only WITH Classpath-exception-2.0", "pass"),
        ("GPL-2.0-only WITH GCC-exception-2.0", "fail"),
        ("Apache License, Version 2.0", "fail"),
        ("Acme License, Version 2.0", "inconclusive"),
        ("", "inconclusive"),
        ("MIT OR", "inconclusive"),
    ],
)
def test_license_expression_is_evaluated_as_a_whole(expression, verdict):
    rule = {"deny": ("GPL-*",), "allow": ("GPL-2.0-only WITH Classpath-exception-2.0", "MIT")}
    assert check_licenses(expression, **rule).outcome == verdict


def test_license_not_in_allowlist_is_denied():
    assert check_licenses("MIT", "Zlib", allow=("MIT",)).outcome is GateVerdict.FAIL


def test_unknown_licenses_pass_when_policy_allows():
    assert (
        check_licenses("", "in-house", unknown=UnknownLicenseAction.ALLOW).outcome
        is GateVerdict.PASS
    )


def test_exception_applies_only_to_named_package():
    excepted = ("pkg:npm/%40acme/p0",)
    assert (
        check_licenses("GPL-3.0-only", deny=("GPL-*",), excepted=excepted).outcome
        is GateVerdict.PASS
    )
    result = check_licenses("GPL-3.0-only", "GPL-3.0-only", deny=("GPL-*",), excepted=excepted)
    assert result.outcome is GateVerdict.FAIL
    assert "GPL-3.0-only is denied: pkg:npm/%40acme/p1@1" in result.message
