"""A policy's licenses are resolved as an SBOM's are."""

import pytest
from packaging.licenses._spdx import LICENSES

from releases.policy_names.checks import check_names
from report_formats.facts.licenses import LicenseVerdict, build_license_expression, evaluate_license

SPDX_IDS = [row["id"] for row in LICENSES.values()]
"""The whole SPDX list with its deprecated IDs, from another source than the product's."""


def evaluate(declared, *, allow=(), deny=()):
    expression = build_license_expression((declared,))
    return evaluate_license(expression, allow=tuple(allow), deny=tuple(deny))


def check(**licenses):
    document = {"gates": [{"name": "licenses", "licenses": licenses}], "approvals": []}
    return check_names(document, builds=None)


@pytest.mark.parametrize("spell", [str, str.lower])
def test_every_spdx_id_denies_and_allows_its_own_component(spell):
    assert len(SPDX_IDS) > 690 and {"AGPL-3.0", "GPL-2.0+", "Nunit"} <= set(SPDX_IDS)
    for name in SPDX_IDS:
        other = "ISC" if name.startswith("MIT") else "MIT"
        assert evaluate(name, deny=[spell(name)]) is LicenseVerdict.DENIED, name
        assert evaluate(name, allow=[spell(name)]) is LicenseVerdict.ALLOWED, name
        assert evaluate(other, deny=[spell(name)]) is LicenseVerdict.ALLOWED, name
        assert evaluate(other, allow=[spell(name)]) is LicenseVerdict.DENIED, name


def test_forms_accept_every_spdx_id():
    assert check(deny=SPDX_IDS).warnings == []


@pytest.mark.parametrize("declared", ["AGPL-3.0", "AGPL-3.0-only", "AGPL-3.0-or-later", "AGPLv3"])
@pytest.mark.parametrize(
    "denied",
    [
        "AGPL-3.0", "AGPL", "AGPLv3", "agpl-3.0", "agpl-*", "GPL-3.0 AGPL-3.0", "GPL-3.0; AGPL-3.0",
        "SSPL-1.0, AGPL-*", "GNU Affero General Public License v3", "GPL-3.0 OR AGPL-3.0", "'AGPL-3.0'",
    ],
)  # fmt: skip
def test_other_spellings_deny_the_license(denied, declared):
    assert evaluate(declared, deny=[denied]) is LicenseVerdict.DENIED
    assert evaluate("LGPL-3.0", deny=[denied]) is LicenseVerdict.ALLOWED
    assert check(deny=[denied]).warnings == []


@pytest.mark.parametrize(
    ("declared", "allow", "deny", "verdict"),
    [
        ("GPL-3.0-only", [], ["GPL"], "DENIED"),
        ("GPL-3.0-or-later", [], ["GPL-3.0-only"], "ALLOWED"),
        ("GPL-2.0-only", ["GPL-2.0"], ["GPL-*"], "ALLOWED"),
        ("GPL-3.0-only", ["GPL"], ["GPL-3.0"], "DENIED"),
        ("GPL-3.0-only", ["GPL-3.0"], ["GPL-3.0-only"], "DENIED"),
        ("GPL-2.0-only WITH Classpath-exception-2.0", [], ["GPL-2.0"], "DENIED"),
        ("GPL-2.0-only", ["GPL-2.0 WITH Classpath-exception-2.0"], [], "DENIED"),
        ("GPL-2.0-with-classpath-exception", [], ["GPL-*"], "DENIED"),
        ("GPL-2.0-with-classpath-exception", [], ["GPL-2.0"], "DENIED"),
        (
            "GPL-2.0-only WITH Classpath-exception-2.0",
            [],
            ["GPL-2.0-with-classpath-exception"],
            "DENIED",
        ),
        (
            "GPL-2.0-with-classpath-exception",
            ["GPL-2.0 WITH Classpath-exception-2.0"],
            ["GPL-*"],
            "ALLOWED",
        ),
        ("GPL-2.0-only WITH Classpath-exception-2.0", [], ["Classpath-exception-2.0"], "DENIED"),
        ("GPL", [], ["GPL-2.0", "GPL-3.0"], "UNKNOWN"),
        ("MIT AND GPL", [], ["GPL-*"], "DENIED"),
        ("GPL-3.0-only", [], ["GPLv2+"], "DENIED"),
        ("GPL-1.0-only", [], ["GPL-2.0+"], "ALLOWED"),
        ("AGPL-3.0", [], ["AGPL-3.0+"], "DENIED"),
        ("GPL-3.0-only", ["GPL-3.0-only"], ["GPL-3.0-only"], "DENIED"),
        ("Proprietary", ["LicenseRef-Proprietary"], [], "ALLOWED"),
        ("Acme EULA", ["Acme EULA"], [], "ALLOWED"),
    ],
)
def test_precedence(declared, allow, deny, verdict):
    assert evaluate(declared, allow=allow, deny=deny).name == verdict


@pytest.mark.parametrize(
    ("name", "advice"),
    [
        ("APGL", "Did you mean "),
        ("GPL-2.0-only WITH Clsspath", "not an SPDX exception"),
        ("MPL", "Did you mean MPL-*?"),
        ("Acme EULA", "LicenseRef-Acme-EULA"),
        ("AGLP-*", "Did you mean AGPL?"),
        ("BSL", "BUSL-1.1 (Business Source) or BSL-1.0 (Boost)"),
        ("GPL-4.0", "Did you mean GPL-*?"),
        ("GPL-3.0-olny", "Did you mean GPL-3.0-only?"),
        ("UNLICENSED", "is not an SPDX license. For a custom"),
        ("NOASSERTION", "the setting for unknown licenses"),
        ("LicenseRef-NOASSERTION", "the setting for unknown licenses"),
        ("none", "the setting for unknown licenses"),
    ],
)
def test_unknown_license_is_a_mistake_with_a_suggestion(name, advice):
    [row] = check(deny=[name]).rows
    assert row.is_mistake and advice in row.problem


@pytest.mark.parametrize(
    ("package", "advice"),
    [
        ("pkg:npm/pdf@1.0", "Enter pkg:npm/pdf."),
        ("pkg:npm/@acme/ui", "%40acme/ui"),
        ("pkg:npm/*", "wildcard"),
    ],
)
def test_exemption_that_cannot_match_is_a_mistake(package, advice):
    [warning] = check(**{"except": [package, "@acme/ui", "pkg:npm/%40acme/ui"]}).warnings
    assert advice in warning
