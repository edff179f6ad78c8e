"""A report never replaces that of another platform, and a rerun replaces that of its own."""

import json
from hashlib import sha256
from io import BytesIO

import pytest

from catalog.models import ArtifactVersion
from releases.actions.add_evidence import add_evidence
from releases.evidence.multi_file import ReportFile
from releases.evidence.reruns import is_rerun_by
from releases.models import Evidence, ReportRun
from report_formats.facts.platforms import covers_platform, parse_platform


def digest(text):
    return f"sha256:{sha256(text.encode()).hexdigest()}"


INDEX = json.dumps(
    {"schemaVersion": 2, "manifests": [{"digest": digest(arch)} for arch in ("amd64", "arm64")]}
)
PUSHED = f"shop@{digest(INDEX)}"


def cyclonedx(package=None, **root):
    return {
        "bomFormat": "CycloneDX",
        "metadata": {"component": {"name": "shop", **root}},
        "components": [{"name": "musl", **(package or {})}],
    }


def spdx(**root):
    packages = [{"SPDXID": "root", "name": "shop", **root}, {"name": "musl"}]
    return {"spdxVersion": "SPDX-2.3", "documentDescribes": ["root"], "packages": packages}


def sarif(rules=(), **properties):
    tool = {"driver": {"name": "Scanner", "rules": rules}}
    return {"version": "2.1.0", "runs": [{"tool": tool, "results": [], "properties": properties}]}


def trivy(result_class="os-pkgs", **metadata):
    return {"SchemaVersion": 2, "Metadata": metadata, "Results": [{"Class": result_class}]}


def statement(predicate_type, predicate, *subjects):
    return {
        "_type": "https://in-toto.io/Statement/v1",
        "predicateType": predicate_type,
        "predicate": predicate,
        "subject": [{"digest": {"sha256": digest(subject)[7:]}} for subject in subjects],
    }


def junit(name="", value=""):
    properties = f'<properties><property name="{name}" value="{value}"/></properties>'
    return f'<testsuite>{properties}<testcase name="starts"/></testsuite>'


def build_reports(arch):
    image_id, purl = digest(f"config {arch}"), f"pkg:apk/alpine/musl@1?arch={arch}"
    system = {"amd64": "win32", "arm64": "darwin"}[arch]
    image = {"imageID": image_id, "repoDigests": [PUSHED]}
    binary = {"name": "syft:metadata:architecture", "value": arch}
    root = {"type": "software_Package", "spdxId": "root"}
    return {
        "cyclonedx-digest": cyclonedx(version=digest(arch)),
        "cyclonedx-purl": cyclonedx(purl=f"pkg:oci/{PUSHED}?arch={arch}"),
        "cyclonedx-id": cyclonedx(
            properties=[{"name": "aquasecurity:trivy:ImageID", "value": image_id}]
        ),
        "cyclonedx-packages": cyclonedx({"purl": purl}),
        "cyclonedx-go": cyclonedx({"purl": "pkg:golang/shop", "properties": [binary]}),
        "spdx-digest": spdx(versionInfo=digest(arch)),
        "spdx-id": spdx(annotations=[{"comment": f"ImageID: {image_id}"}]),
        "spdx-3": {
            "@context": "https://spdx.org/rdf/3.0.1/spdx-context.jsonld",
            "@graph": [
                {"type": "SpdxDocument", "rootElement": ["root"]},
                {**root, "software_packageUrl": f"pkg:oci/shop@{digest(arch)}"},
            ],
        },
        "syft": {"artifacts": [], "descriptor": {}, "source": {"metadata": image}},
        "sarif-trivy": sarif(imageName="shop:1", imageID=image_id),
        "sarif-grype": sarif([{"id": "CVE-1", "properties": {"purls": [purl]}}]),
        "trivy": trivy(ImageID=image_id, RepoDigests=[PUSHED], ImageConfig={"architecture": "arm"}),
        "trivy-config": trivy("config", ImageID=image_id),
        "grype": {"matches": [], "source": {"target": image}},
        "snyk": {"ok": True, "vulnerabilities": [], "platform": f"linux/{arch}"},
        "osv": {
            "results": [{"packages": []}],
            "image_metadata": {"layer_metadata": [{"diff_id": image_id}]},
        },
        "gitlab": {
            "version": "15",
            "scan": {"type": "container_scanning"},
            "vulnerabilities": [{"location": {"image": f"shop:1-{arch}"}}],
        },
        "provenance": statement("https://slsa.dev/provenance/v1", {}, arch),
        "attested-sbom": statement("https://spdx.dev/Document", spdx(), arch),
        "surefire": junit("os.arch", arch),
        "gotestsum": junit("go.version", f"go1.22 linux/{arch}"),
        "nunit": f'<test-run><test-suite><environment os-architecture="{arch}"/>'
        '<test-case name="a"/></test-suite></test-run>',
        "xunit": f'<assembly environment="64-bit ({arch})"><class><test name="a"/></class></assembly>',
        "ctrf": {
            "results": {
                "summary": {},
                "tests": [{"name": "a"}],
                "environment": {"osPlatform": system},
            }
        },
    }


ARM, AMD = build_reports("arm64"), build_reports("amd64")


def as_stream(report):
    return BytesIO((report if isinstance(report, str) else json.dumps(report)).encode())


@pytest.fixture
def upload(scene):
    version = ArtifactVersion.objects.create(
        artifact=scene.version().artifact, version="2", digest=digest(INDEX), registered_by=scene.ci
    )

    def add(report, *others, path="report", name=""):
        files = [ReportFile(as_stream(other)) for other in others]
        return add_evidence(
            version,
            stream=as_stream(report),
            others=files,
            name=name,
            file_name=path,
            by=scene.ci,
        )

    add(INDEX)
    return add


def get_current():
    return list(Evidence.objects.current().exclude(kind="image_index"))


@pytest.mark.parametrize("form", ARM)
def test_only_the_same_platform_replaces_a_report(upload, form):
    arm, amd = upload(ARM[form]), upload(AMD[form])
    assert get_current() == [arm, amd]
    assert not is_rerun_by(arm, [amd])
    amd = upload(AMD[form], path="again")
    assert get_current() == [arm, amd]
    ReportRun.objects.update(platform=None)  # as 0.4.0 stored them
    amd = upload(AMD[form])
    assert get_current() == [arm, amd]


def test_same_name_does_not_replace_another_platform(upload):
    reports = [upload(forms["sarif-trivy"], name="scan") for forms in (ARM, AMD, AMD)]
    assert get_current() == reports[::2]


@pytest.mark.parametrize(
    "report", [sarif(), junit(), "SF:a.c\nDA:1,1\nend_of_record\n"], ids=["sarif", "junit", "lcov"]
)
def test_path_identifies_the_platform_if_the_content_does_not(upload, report):
    reports = [upload(report, path=path) for path in ("arm64/out", "amd64/out", "out-x86_64.2")]
    assert get_current() == reports[::2]


def test_class_name_in_a_path_is_not_a_platform(upload):
    reports = [upload(junit(), path=f"TEST-{name}.PathTest.xml") for name in ("linux", "windows")]
    assert get_current() == reports[1:]


def test_report_of_two_platforms_is_replaced_only_by_both(upload):
    arm, amd = ARM["spdx-digest"], AMD["spdx-digest"]
    both = upload(arm, amd)
    upload(amd, path="one")
    assert both in get_current()
    upload(amd, arm)
    assert both not in get_current()


def test_scan_of_a_rebuilt_local_image_is_a_rerun(upload):
    reports = [
        upload(trivy(ImageID=digest(run), ImageConfig={"architecture": "arm64"})) for run in "12"
    ]
    assert get_current() == reports[1:]


def test_other_subjects_of_an_attestation_are_not_platforms(upload):
    reports = [upload(statement("https://slsa.dev/provenance/v1", {}, INDEX, log)) for log in "12"]
    assert get_current() == reports[1:]


@pytest.mark.parametrize(
    ("first", "second", "is_same"),
    [
        ("linux/arm/v6", "linux/arm/v7", False),
        ("linux/amd64", "windows/amd64", False),
        ("linux/386", "linux/x86_64", False),
        ("linux/arm64/v8", "aarch64", True),
        ("Mac OS X", "darwin", True),
        ("alarm-386.xml", "amd64.xml", True),
    ],
)
def test_platform_spellings(first, second, is_same):
    assert covers_platform(parse_platform(first), parse_platform(second)) is is_same
