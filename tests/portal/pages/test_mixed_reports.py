"""Uploading a folder of reports: each file's kind is detected, and invalid files are skipped."""

import json

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.urls import reverse

from releases.models import Evidence
from tests.portal.pages.sample_project import PASSED
from tests.releases.signers import KeySigner, statement

pytestmark = pytest.mark.core


def files(**contents):
    return [
        SimpleUploadedFile(
            name, raw if isinstance(raw, bytes) else json.dumps(raw).encode(), "application/json"
        )
        for name, raw in contents.items()
    ]


def test_upload_results_show_the_detected_kind_of_each_file(world, as_):
    version = world.version()
    key = KeySigner()
    signer = {"name": "release pipeline", "public_key": key.public_key}
    added = as_("oskar").post(reverse("releases:trust-signer", args=[world.project.slug]), signer)
    assert added.status_code == 302
    uploads = files(
        unit=PASSED,
        e2e=PASSED,
        lcov=b"SF:a.c\nDA:1,1\nend_of_record\n",
        signed=key.sign(statement(version.digest)),
        notes=b"hello",
        empty=b"",
    )
    page = as_("tom").post(reverse("releases:add-reports", args=[version.pk]), {"reports": uploads})
    results = {name: upload for upload in page.context["taken"] for name in upload["names"]}
    assert {name: upload["kind"] for name, upload in results.items()} == {
        "unit": "Test results",
        "e2e": "Test results",
        "lcov": "Test coverage",
        "signed": "Provenance",
        "notes": "",
        "empty": "",
    }
    assert results["unit"]["evidence"] == results["e2e"]["evidence"]
    assert "Cannot detect the kind" in results["notes"]["why_not"]
    assert "an empty file" in results["empty"]["why_not"]
    text = page.content.decode()
    assert "Signed by <strong>release pipeline</strong>" in text
    assert Evidence.objects.filter(artifact_version=version).count() == 3


def test_rerun_replaces_only_the_report_with_the_same_name(world, as_):
    version = world.version()
    url = reverse("releases:add-reports", args=[version.pk])

    def scan(name, score):
        rule = {"id": "a", "properties": {"security-severity": score}}
        driver = {"name": name, "rules": [rule]}
        return {
            "version": "2.1.0",
            "runs": [{"tool": {"driver": driver}, "results": [{"ruleId": "a"}]}],
        }

    tom = as_("tom")
    tom.post(url, {"reports": files(one=scan("Semgrep", "9.8"), two=scan("CodeQL", "5.0"))})
    tom.post(url, {"reports": files(one=scan("Semgrep", "2.0"))})
    current = Evidence.objects.filter(artifact_version=version, replaced_by=None)
    assert {report.name: report.outcome for report in current} == {
        "Semgrep": "pass",
        "CodeQL": "pass",
    }


def test_file_with_two_kinds_of_evidence_is_imported_as_both(world, as_):
    version = world.version()
    vulnerability = {"id": "CVE-1", "ratings": [{"severity": "critical"}]}
    bom = {
        "bomFormat": "CycloneDX",
        "components": [{"name": "zlib"}],
        "vulnerabilities": [vulnerability],
    }
    url = reverse("releases:add-reports", args=[version.pk])
    as_("tom").post(url, {"reports": files(bom=bom)})
    kinds = Evidence.objects.filter(artifact_version=version).values_list("kind", flat=True)
    assert set(kinds) == {"sbom", "vulnerabilities"}


@pytest.mark.parametrize(("who", "status"), [("vera", 403), ("oskar", 403)])
def test_folder_upload_requires_permission_to_add_evidence(world, as_, who, status):
    url = reverse("releases:add-reports", args=[world.version().pk])
    assert as_(who).post(url, {"reports": files(unit=PASSED)}).status_code == status
    assert not Evidence.objects.exists()


def test_adding_a_signer_requires_permission_and_a_valid_key(world, as_):
    signer = {"name": "mine", "public_key": KeySigner().public_key}
    url = reverse("releases:trust-signer", args=[world.project.slug])
    assert as_("tom").post(url, signer).status_code == 403
    invalid = as_("oskar").post(url, {**signer, "public_key": "none"})
    assert invalid.status_code == 422
    assert "not a PEM public key" in invalid.content.decode()
