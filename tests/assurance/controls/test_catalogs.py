"""Loading and validating control catalog files."""

import pytest
import yaml

from assurance.controls.catalog import find_control, get_frameworks, load_framework
from assurance.controls.checks import get_all_checks
from assurance.controls.errors import InvalidControlCatalog

VALID_CATALOG = {
    "schema": "gatehouse.controls/v1",
    "framework": "house",
    "title": "House rules",
    "edition": "2026",
    "controls": [
        {"id": "H1", "title": "Reasons", "asks": "Say why.", "shown_by": ["reasons-given"]},
        {"id": "H2", "title": "Doors", "asks": "Lock them.", "left_to": "The caretaker shows it."},
    ],
}


def write_catalog(tmp_path, document):
    path = tmp_path / "house.yaml"
    path.write_text(document if isinstance(document, str) else yaml.safe_dump(document))
    return path


def test_built_in_catalogs_load():
    keys = [framework.key for framework in get_frameworks()]
    assert keys == [
        "soc2",
        "iso27001",
        "pci-dss",
        "sr-26-2",
        "eu-ai-act",
        "21-cfr-11",
        "dora",
        "sox-itgc",
    ]
    assert find_control("soc2/CC8.1").checks
    assert find_control("iso27001/A.8.32")
    assert find_control("eu-ai-act/Art.19")


def test_every_control_has_checks_or_names_external_evidence():
    for framework in get_frameworks():
        for control in framework.controls:
            assert control.checks or control.left_to, control.name


def test_every_check_is_used_by_a_control():
    used = {
        check.name
        for framework in get_frameworks()
        for control in framework.controls
        for check in control.checks
    }
    assert used == set(get_all_checks())


def test_custom_catalog_loads(tmp_path):
    framework = load_framework(write_catalog(tmp_path, VALID_CATALOG))
    assert [control.name for control in framework.controls] == ["house/H1", "house/H2"]
    assert framework.controls[1].checks == ()


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"schema": "gatehouse.controls/v2"}, r"house.yaml, \$.schema"),
        ({"controls": []}, "controls"),
        ({"owner": "me"}, "owner"),
        ({"framework": "../etc"}, "framework"),
        ({"controls": [{"id": "H1", "title": "T", "asks": "A."}]}, "controls"),
        (
            {"controls": [{**VALID_CATALOG["controls"][0], "shown_by": ["nothing-of-ours"]}]},
            "unknown check",
        ),
        ({"controls": [VALID_CATALOG["controls"][0]] * 2}, "H1 more than once"),
        ({"controls": [{**VALID_CATALOG["controls"][0], "id": "a/b"}]}, "does not match"),
        (
            {"controls": [{**VALID_CATALOG["controls"][0], "population": ["log-sealed"]}]},
            "must be in shown_by",
        ),
    ],
    ids=["schema", "empty", "unknown", "key", "bare", "check", "twice", "slash", "population"],
)
def test_invalid_catalog_error_names_the_problem(tmp_path, change, message):
    with pytest.raises(InvalidControlCatalog, match=message):
        load_framework(write_catalog(tmp_path, {**VALID_CATALOG, **change}))


@pytest.mark.parametrize("text", ["a: [", "just words", "", "!!python/object:os.system {}"])
def test_file_that_is_not_a_catalog_is_rejected(tmp_path, text):
    with pytest.raises(InvalidControlCatalog):
        load_framework(write_catalog(tmp_path, text))


def test_controls_that_count_outside_changes_need_watched_environments():
    for framework in get_frameworks():
        for control in framework.controls:
            names = {check.name for check in control.checks}
            assert "environments-watched" in names or "outside-changes" not in names, control.name
