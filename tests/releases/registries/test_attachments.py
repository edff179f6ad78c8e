"""Files that oras and cosign attach to an image become evidence."""

import json
import subprocess

import pytest
from django.test import Client

from catalog.actions.register_by_tag import register_by_tag
from catalog.errors import InvalidInput, InvalidState
from releases.actions.add_trusted_signer import add_trusted_signer
from releases.actions.import_attachments import import_attachments
from releases.actions.set_oci_registry import set_oci_registry
from releases.models import Evidence
from tests import factories
from tests.guarantees.inputs.responsibility import is_excluded, shows_responsibility
from tests.releases.team import Team
from tests.support.oci_registry import INDEX, requires_registry, unique_path
from tests.support.programs import find_program

ORAS, COSIGN = find_program("oras"), find_program("cosign")
pytestmark = [
    requires_registry,
    pytest.mark.requires(ORAS and COSIGN, reason="oras and cosign are not installed"),
]
SBOM = {
    "bomFormat": "CycloneDX",
    "specVersion": "1.5",
    "components": [{"type": "library", "name": "six", "version": "1.16.0"}],
}
FILES = {
    "sbom.json": SBOM,
    "slsa.json": {
        "buildDefinition": {"buildType": "https://ci.example/v1"},
        "runDetails": {"builder": {"id": "https://ci.example"}},
    },
    "vex.json": {"@context": "https://openvex.dev/ns/v0.2.0", "author": "x", "statements": []},
    # Without services and roots, cosign contacts nothing but the registry.
    "signing.json": {"mediaType": "application/vnd.dev.sigstore.signingconfig.v0.2+json"},
    "root.json": {"mediaType": "application/vnd.dev.sigstore.trustedroot+json;version=0.1"},
}
BUNDLE = ("--key", "cosign.key", "--signing-config", "signing.json", "--trusted-root", "root.json")
LEGACY = (
    "--key", "cosign.key", "--new-bundle-format=false", "--use-signing-config=false",
    "--tlog-upload=false", "--trusted-root", "root.json",
)  # fmt: skip


@pytest.fixture(scope="module")
def tool(tmp_path_factory):
    home = tmp_path_factory.mktemp("signing")
    for name, document in FILES.items():
        (home / name).write_text(json.dumps(document))
    (home / "notes.txt").write_text("Release notes")

    def call(*command):
        environment = {"HOME": str(home), "COSIGN_PASSWORD": ""}
        result = subprocess.run(
            command, cwd=home, env=environment, capture_output=True, text=True, check=False
        )
        assert not result.returncode, result.stderr

    call(COSIGN, "generate-key-pair")
    call.public_key = (home / "cosign.pub").read_text()
    return call


@pytest.fixture
def version(scenario, registry):
    image = registry.push_image(unique_path(), "1.4")
    return scenario.version(uri=image.uri, digest=image.digest)


def reference(version):
    return f"{version.uri}@{version.digest}"


def imported(version):
    import_attachments(version, by=factories.admin())
    reports = Evidence.objects.about_content([version.pk]).current()
    return sorted((row.kind, row.facts.get("verified"), bool(row.signatures)) for row in reports)


def trust(scenario, public_key, name="ci"):
    add_trusted_signer(scenario.project, name=name, public_key=public_key, by=factories.admin())


@pytest.mark.parametrize("options", [BUNDLE, LEGACY], ids=["bundle", "legacy"])
def test_signatures_count_once_their_signer_is_trusted(scenario, version, tool, options):
    tool(COSIGN, "sign", "--yes", *options, reference(version))
    attest = ("attest", "--yes", "--type", "cyclonedx", "--predicate", "sbom.json")
    tool(COSIGN, *attest, *options, reference(version))
    unverified = [("provenance", False, False), ("sbom", None, False)]

    add_trusted_signer(
        scenario.project,
        name="other",
        issuer="https://ci.example",
        identity="x",
        by=factories.admin(),
    )
    assert imported(version) == imported(version) == unverified
    assert Evidence.objects.count() == 2
    trust(scenario, tool.public_key)
    assert imported(version) == [("provenance", True, True), ("sbom", None, True)]


def test_only_sboms_signatures_and_provenance_are_imported(scenario, version, tool):
    files = ("sbom.json", "vex.json", "notes.txt")
    tool(ORAS, "attach", "--plain-http", "--artifact-type", "a/b", reference(version), *files)
    browser = Client()
    browser.force_login(factories.admin(), backend="django.contrib.auth.backends.ModelBackend")

    page = browser.post(f"/artifact-versions/{version.pk}/attachments/", follow=True).text

    assert "Reports of kind vex are not imported" in page
    assert "It is not an SBOM, signature or provenance" in page
    assert "unverified: no trusted signer signed it" in page
    assert [row.kind for row in Evidence.objects.all()] == ["sbom"]


def test_a_platform_signature_does_not_verify_the_index(scenario, registry, tool):
    path = unique_path()
    image = registry.push_image(path, platforms=["linux/amd64", "linux/arm64"])
    signed = image.platforms["linux/amd64"]
    tool(COSIGN, "sign", "--yes", *LEGACY, f"{image.uri}@{signed}")
    source, copy = (f"{image.uri}:{d.replace(':', '-')}.sig" for d in (signed, image.digest))
    tool(ORAS, "tag", "--plain-http", source, copy.rpartition(":")[2])
    trust(scenario, tool.public_key)

    version = scenario.version(uri=image.uri, digest=image.digest)

    assert imported(version) == [("provenance", False, False)]
    other = registry.push_image(path)
    tool(ORAS, "tag", "--plain-http", source, f"{other.digest.replace(':', '-')}.sig")
    assert imported(scenario.version(uri=other.uri, digest=other.digest)) == []


def test_buildkit_provenance_gives_way_to_signed_provenance(scenario, registry, tool):
    path = unique_path()
    config = registry.push_blob(path, b"{}", "application/vnd.oci.image.config.v1+json")
    image = registry.push_manifest(path, "", {"config": config, "layers": []})
    statement = {
        "_type": "https://in-toto.io/Statement/v0.1",
        "predicateType": "https://slsa.dev/provenance/v0.2",
        "subject": [{"digest": {"sha256": image["digest"].removeprefix("sha256:")}}],
    }
    layer = registry.push_blob(path, json.dumps(statement).encode(), "application/vnd.in-toto+json")
    entries = [
        image | {"platform": {"os": "linux", "architecture": "amd64"}},
        registry.push_manifest(path, "", {"config": config, "layers": [layer]})
        | {
            "platform": {"os": "unknown", "architecture": "unknown"},
            "annotations": {"vnd.docker.reference.type": "attestation-manifest"},
        },
    ]
    index = registry.push_manifest(path, "1", {"mediaType": INDEX, "manifests": entries})
    version = scenario.version(uri=f"{registry.host}/{path}", digest=index["digest"])

    assert imported(version) == [("provenance", False, False)]
    assert version.platform_digests == {image["digest"]: "linux/amd64"}
    attest = ("attest", "--yes", "--type", "slsaprovenance1", "--predicate", "slsa.json")
    tool(COSIGN, *attest, *BUNDLE, reference(version))
    trust(scenario, tool.public_key)
    assert imported(version) == [("provenance", True, True)]


def test_import_errors_name_the_cause(scenario, registry, version):
    with pytest.raises(InvalidState, match="not an image in one of the project's registries"):
        imported(scenario.version(uri=""))
    path = version.uri.partition("/")[2]
    blob = registry.push_blob(path, b"{}", "application/json")
    layers = [blob | {"annotations": {"copy": str(number)}} for number in range(51)]
    tag = f"{version.digest.replace(':', '-')}.att"
    registry.push_manifest(path, tag, {"config": blob, "layers": layers})
    with pytest.raises(InvalidInput, match="more than 50 attachments"):
        imported(version)


class ScriptedImage:
    """An image with one SBOM, in a registry whose referrers API a test defines."""

    def __init__(self, scenario, server, manifest=None):
        self.scenario, self.server = scenario, server
        sbom = self.serve("blobs", SBOM)
        self.referrer = self.serve("manifests", {"schemaVersion": 2, "layers": [sbom]})
        self.index = {"schemaVersion": 2, "manifests": [self.referrer]}
        self.digest = self.serve("manifests", manifest or {"schemaVersion": 2})["digest"]
        self.referrers = f"GET /v2/app/referrers/{self.digest}"
        self.fallback_tag = f"GET /v2/app/manifests/{self.digest.replace(':', '-')}"

    def serve(self, kind, document):
        digest = factories.digest(json.dumps(document))
        self.server.answers[f"GET /v2/app/{kind}/{digest}"] = (200, document)
        return {"digest": digest}

    def import_attachments(self):
        scenario = self.scenario
        registry, _ = set_oci_registry(scenario.project, url=self.server.url, by=scenario.oskar)
        return imported(scenario.version(uri=f"{registry.host}/app", digest=self.digest))


def test_the_referrers_api_is_used_if_the_registry_has_it(scenario, failing):
    image = ScriptedImage(scenario, failing)
    failing.answers[image.referrers] = (200, image.index)

    assert image.import_attachments() == [("sbom", None, False)]


def test_every_page_of_referrers_is_read(scenario, failing):
    image = ScriptedImage(scenario, failing)
    link = f'</first>; rel="prev", </v2/app/referrers/{image.digest}?page=2>; rel="next"'
    failing.answers[image.referrers] = (200, {"schemaVersion": 2}, {"link": link})
    failing.answers[f"{image.referrers}?page=2"] = (200, image.index)

    assert image.import_attachments() == [("sbom", None, False)]


@pytest.mark.parametrize("status", [400, 404, 406])
def test_the_fallback_tag_is_used_without_the_referrers_api(scenario, failing, status):
    image = ScriptedImage(scenario, failing)
    failing.answers[image.referrers] = (status, {})
    failing.answers[image.fallback_tag] = (200, image.index)

    assert image.import_attachments() == [("sbom", None, False)]


def test_an_image_under_the_fallback_tag_is_not_its_own_attachment(scenario, failing):
    index = ScriptedImage(scenario, failing).index
    image = ScriptedImage(scenario, failing, index)
    failing.answers[image.fallback_tag] = (200, index)

    assert image.import_attachments() == []


@shows_responsibility("register_by_tag", "import_attachments")
def test_whoever_reads_an_image_or_its_reports_from_the_registry_cannot_approve(registry, tool):
    team = Team(protected=False, gates=[{"name": "sbom", "evidence": "sbom", "expression": "true"}])
    registry.configure(team.project)
    uri = f"{registry.push_image(unique_path(), '1').uri}:1"
    version, _ = register_by_tag(
        team.project, artifact="api", kind="image", version="1", uri=uri, by=team.ann
    )
    tool(ORAS, "attach", "--plain-http", "--artifact-type", "a/b", uri, "sbom.json")
    import_attachments(version, by=team.ben)
    request = team.request(version)
    assert [user for user in team.members if not is_excluded(user, request)] == [team.cai]
