"""A failed report blocks, or is a risk."""

import io

import pytest

from catalog.models import ArtifactKind
from releases.actions.add_evidence import add_evidence
from releases.evidence.multi_file import ReportFile
from releases.evidence.replacement import UploadMetadata
from releases.policy_presets import get_policy_presets
from tests import factories
from tests.portal.pages.sample_project import FAILED, PASSED

pytestmark = pytest.mark.core

FIXED = b'<testsuite name="unit" tests="1"><testcase classname="t" name="rounding"/></testsuite>'
APPROVAL_FREE = {
    "gates": [],
    "standard": {"max_artifacts": 2},
    "rollback": {"approvals": []},
    "emergency": {"approvals": []},
}


@pytest.mark.parametrize("preset", sorted(get_policy_presets().keys() - {"nobody-signs"}))
@pytest.mark.integration
def test_failed_tests_block_or_are_a_risk_for_every_kind(project, preset):
    project.activate(**get_policy_presets()[preset]["document"])
    for kind in ArtifactKind.values:
        request = project.request(project.build(kind.replace("_", "-"), kind=kind, report=FAILED))
        data, page = project.get(request), project.read_overview(request)
        if kind in {"image", "package", "file"} and preset != "llm-application":
            assert "t.rounding" in " ".join(data["blocking"]), kind
        else:
            worst = data["risks"][0]
            assert (worst["code"], worst["severity"]) == ("failed_report", "serious"), kind
        assert "1 of 1 test failed: t.rounding" in page, kind
        assert "Pass All tests passed" not in page, kind


def test_clean_release_has_no_risk(project):
    project.activate(standard={"largest_jump": "patch"})
    project.world.deployed(project.request(project.build()))
    request = project.request(project.build())
    assert project.get_risks(request) == {}
    page = project.read_overview(request)
    assert "Risks" not in page
    assert "This change needs approval." in page


@pytest.mark.reasons("unchecked_item")
def test_only_changed_items_are_listed_as_unchecked(project):
    project.activate(gates=get_policy_presets()["small-team"]["document"]["gates"])
    chart = project.build("chart", kind="chart", report=None)
    first = project.request(project.build(), chart)
    assert project.get_risks(first) == {
        "unchecked_item": f"No gate checked a report about {chart}."
    }
    project.world.deployed(first)
    assert project.get_risks(project.request(project.build(), chart)) == {}


def test_failure_follows_the_digest_to_another_kind_but_not_to_another_project(project):
    project.activate(gates=[])
    other = factories.version(factories.project("lending"), "secret-name")
    project.upload(other, FAILED, by=factories.admin())
    assert "failed_report" not in project.get_risks(
        project.request(project.build(digest=other.digest, report=None))
    )
    image = project.build(report=FAILED)
    copy = project.build("copy", kind="file", digest=image.digest, report=None)
    message = project.get_risks(project.request(copy))["failed_report"]
    assert f"{image} (the same content as {copy}), which no gate reads" in message
    assert message in project.read("/")


def test_only_a_rerun_in_ci_ends_the_failure(project):
    project.activate(gates=[])
    version = project.build(report=FAILED)
    request = project.request(version)
    for report in (FIXED, PASSED):
        project.upload(version, report, by=project.world.priya)
        assert "replaced by a manual upload" in project.get_risks(request)["failed_report"]
    project.upload(version, FIXED + b"\n")
    assert "failed_report" not in project.get_risks(request)


@pytest.mark.parametrize("is_protected", [True, False])
@pytest.mark.parametrize("fields", [{}, {"kind": "emergency", "incident": "INC-1"}])
def test_unread_failure_ends_approval_free_paths(project, fields, is_protected):
    project.world.deployed(project.request(project.build()))
    project.activate(**APPROVAL_FREE)
    if is_protected:
        project.protect()
    assert project.request(project.build(), **fields).state == "queued"
    assert project.request(project.build(report=FAILED), **fields).state == "awaiting_approval"
    expected = "queued" if fields and not is_protected else "awaiting_approval"
    later = project.request(project.build(), **fields)
    project.upload(later.release, FAILED)
    assert project.get(later)["state"] == expected


@pytest.mark.reasons("unresolved_failure")
def test_rollback_keeps_its_path_if_approvers_accepted_the_failure(project):
    project.activate(gates=[], rollback={"approvals": []})
    project.protect()
    accepted = project.world.deployed(project.request(project.build(report=FAILED)))
    project.world.deployed(project.request(project.build()))
    rollback = project.request(release=accepted.release, kind="rollback")
    assert rollback.state == "queued"
    project.upload(accepted.release, FAILED)
    assert project.get(rollback)["state"] == "awaiting_approval"


def test_adding_a_lenient_gate_does_not_make_failed_tests_a_standard_change(project):
    project.world.deployed(project.request(project.build()))
    lenient = {"name": "ran", "evidence": "junit", "expression": "evidence.tests > 0"}
    project.activate(**APPROVAL_FREE | {"gates": [lenient]})
    project.protect()
    assert project.request(project.build()).state == "queued"
    assert project.request(project.build(report=FAILED)).state == "awaiting_approval"


@pytest.mark.parametrize(
    ("first", "second", "result"),
    [
        ("alpine/junit.xml", "debian/junit.xml", "blocked"),
        ("junit-win.xml", "junit-mac.xml", "blocked"),
        ("py39/junit.xml", "py312/junit.xml", "blocked"),
        ("junit-arm64.xml", "junit.xml", "blocked"),
        ("junit.xml", "junit.xml", "clean"),
        ("junit.xml", "junit-retry.xml", "clean"),
        ("2027-01-05_10_00_00.xml", "2027-01-05_10_09_30.xml", "clean"),
    ],
)
def test_report_of_another_job_does_not_hide_a_failure(project, first, second, result):
    version = project.build(report=None)
    for path, report in ((first, FAILED), (second, FIXED)):
        add_evidence(version, stream=io.BytesIO(report), upload=UploadMetadata(path), by=project.ci)
    data = project.get(project.request(version))
    assert (bool(data["blocking"]), bool(data["risks"])) == (result == "blocked", False)
    for blocker in data["blocking"]:
        assert "Only a rerun from the same path replaces" in blocker
        assert "gatehouse report FILE --replaces" in blocker


def upload_modules(project, version, *modules, failing="", replaces=()):
    first, *others = (
        io.BytesIO(
            f'<testsuite name="{name}"><testcase classname="{name}" name="starts"/>'
            f'<testcase classname="{name}" name="adds">{"<failure/>" * (name == failing)}</testcase>'
            "</testsuite>".encode()
        )
        for name in modules
    )
    paths = [f"{name}/junit.xml" for name in modules]
    return add_evidence(
        version,
        stream=first,
        file_name="junit.xml",
        others=[ReportFile(stream, "junit.xml") for stream in others],
        upload=UploadMetadata(paths[0], paths, replaces=replaces),
        by=project.ci,
    )


@pytest.mark.parametrize(("module", "is_risk"), [("core", True), ("web", False)])
def test_withdrawing_the_failure_of_another_module_is_a_risk(project, module, is_risk):
    version = project.build(report=None)
    build = upload_modules(project, version, "core", "web", failing="web")
    request = project.request(version)
    for replaces in ([build.pk], [], []):
        upload_modules(project, version, module, replaces=replaces)
        assert ("failed_report" in project.get_risks(request)) == is_risk
    upload_modules(project, version, "core", "web")
    assert project.get_risks(request) == {}


def test_rerunning_modules_one_by_one_is_no_risk(project):
    version = project.build(report=None)
    upload_modules(project, version, "core", "web", failing="web")
    for module in ("core", "web", "web"):
        upload_modules(project, version, module)
    assert project.get_risks(project.request(version)) == {}


def test_unknown_author_that_the_policy_allows_is_shown_with_the_gates(project):
    request = project.request(
        project.build(authors=[{"name": "GitHub", "email": "bot@example.com"}])
    )
    assert project.get_risks(request) == {}
    assert "Warning Known authors" in project.read_overview(request)
