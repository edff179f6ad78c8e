"""A folder of mixed reports: each file is taken for what it is, and none keeps another out."""

import json

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.urls import reverse

from releases.models import Evidence
from tests.portal.pages.sample_project import PASSED
from tests.releases.signers import KeySigner, statement


def files(**named):
    return [
        SimpleUploadedFile(
            name, raw if isinstance(raw, bytes) else json.dumps(raw).encode(), "application/json"
        )
        for name, raw in named.items()
    ]


def test_each_file_is_shown_with_what_it_was_taken_for(world, as_):
    version = world.version()
    key = KeySigner()
    signer = {"name": "release pipeline", "public_key": key.public_key}
    added = as_("oskar").post(reverse("releases:trust-signer", args=[world.project.slug]), signer)
    assert added.status_code == 302
    sent = files(
        unit=PASSED,
        e2e=PASSED,
        lcov=b"SF:a.c\nDA:1,1\nend_of_record\n",
        signed=key.sign(statement(version.digest)),
        notes=b"hello",
        empty=b"",
    )
    page = as_("tom").post(reverse("releases:add-reports", args=[version.pk]), {"reports": sent})
    taken = {name: each for each in page.context["taken"] for name in each["names"]}
    assert {name: each["kind"] for name, each in taken.items()} == {
        "unit": "Test results",
        "e2e": "Test results",
        "lcov": "Test coverage",
        "signed": "Provenance",
        "notes": "",
        "empty": "",
    }
    assert taken["unit"]["evidence"] == taken["e2e"]["evidence"]
    assert "not recognised" in taken["notes"]["why_not"]
    assert "an empty file" in taken["empty"]["why_not"]
    shown = page.content.decode()
    assert "Signed by <strong>release pipeline</strong>" in shown
    assert Evidence.objects.filter(artifact_version=version).count() == 3


def test_a_check_that_was_mended_takes_its_own_place_and_leaves_the_others(world, as_):
    version = world.version()
    address = reverse("releases:add-reports", args=[version.pk])

    def scan(name, score):
        rule = {"id": "a", "properties": {"security-severity": score}}
        driver = {"name": name, "rules": [rule]}
        return {
            "version": "2.1.0",
            "runs": [{"tool": {"driver": driver}, "results": [{"ruleId": "a"}]}],
        }

    tom = as_("tom")
    tom.post(address, {"reports": files(one=scan("Semgrep", "9.8"), two=scan("CodeQL", "5.0"))})
    tom.post(address, {"reports": files(one=scan("Semgrep", "2.0"))})
    counting = Evidence.objects.filter(artifact_version=version, replaced_by=None)
    assert {each.name: each.outcome for each in counting} == {"Semgrep": "pass", "CodeQL": "pass"}


def test_a_file_with_two_kinds_of_evidence_is_taken_for_both(world, as_):
    version = world.version()
    flaw = {"id": "CVE-1", "ratings": [{"severity": "critical"}]}
    bom = {"bomFormat": "CycloneDX", "components": [{"name": "zlib"}], "vulnerabilities": [flaw]}
    address = reverse("releases:add-reports", args=[version.pk])
    as_("tom").post(address, {"reports": files(bom=bom)})
    kinds = Evidence.objects.filter(artifact_version=version).values_list("kind", flat=True)
    assert set(kinds) == {"sbom", "vulnerabilities"}


@pytest.mark.parametrize(("who", "status"), [("vera", 403), ("oskar", 403)])
def test_whoever_may_not_add_evidence_adds_no_folder_either(world, as_, who, status):
    address = reverse("releases:add-reports", args=[world.version().pk])
    assert as_(who).post(address, {"reports": files(unit=PASSED)}).status_code == status
    assert not Evidence.objects.exists()


def test_only_who_manages_the_project_trusts_signers(world, as_):
    signer = {"name": "mine", "public_key": KeySigner().public_key}
    address = reverse("releases:trust-signer", args=[world.project.slug])
    assert as_("tom").post(address, signer).status_code == 403
    refused = as_("oskar").post(address, {**signer, "public_key": "none"})
    assert refused.status_code == 422
    assert "no public key in PEM form" in refused.content.decode()
