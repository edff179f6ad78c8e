"""A signature is accepted if it is valid, from a trusted signer, and covers this artifact version."""

import copy
import hashlib
import io
import json
import subprocess

import pytest
from securesystemslib.dsse import Envelope
from securesystemslib.signer import SSlibKey

from audit.models import Event
from catalog.errors import AlreadyExists, InvalidInput, NotPermitted
from releases.actions.add_evidence import add_evidence
from releases.actions.add_trusted_signer import add_trusted_signer
from releases.actions.remove_trusted_signer import remove_trusted_signer
from releases.evidence.current_reports import CurrentReports
from releases.evidence.multi_file import ReportFile
from releases.gates import evaluate_on_reports
from releases.gates.gate import Gate, GateContext, GateItem
from releases.states import GateVerdict
from report_formats.errors import EvidenceRefused
from report_formats.signatures.attestations import read_attestations
from report_formats.signatures.errors import SignatureVerificationError
from report_formats.signatures.trust import SignerTrust, verify_signers
from tests.releases.scenario import junit
from tests.releases.signers import (
    ISSUER,
    REPOSITORY,
    WORKFLOW,
    KeySigner,
    Pipeline,
    statement,
    text,
)

pytestmark = pytest.mark.integration

DIGEST = "sha256:" + "a" * 64
SBOM = {
    "bomFormat": "CycloneDX",
    "components": [{"type": "library", "name": "left", "version": "1"}],
}


def stream(document):
    return io.BytesIO(document if isinstance(document, bytes) else json.dumps(document).encode())


def signers(document, *trusts):
    (signed,) = read_attestations(stream(document))
    return verify_signers(signed, trusts)


@pytest.fixture(scope="module")
def pipeline(tmp_path_factory):
    return Pipeline(tmp_path_factory.mktemp("pipeline"))


@pytest.fixture(scope="module")
def key():
    return KeySigner()


def github(pipeline, **overrides):
    defaults = {"issuer": ISSUER, "identity": f"{WORKFLOW.partition('@')[0]}@refs/tags/*"}
    return SignerTrust("release pipeline", **{"root": pipeline.root, **defaults, **overrides})


def test_envelope_verifies_only_with_signing_key(key):
    envelope = key.sign(statement(DIGEST))
    assert [signer.trust for signer in signers(envelope, SignerTrust("ci", key.public_key))] == [
        "ci"
    ]
    with pytest.raises(SignatureVerificationError, match="does not match the key other"):
        signers(envelope, SignerTrust("other", KeySigner().public_key))


def test_securesystemslib_verifies_the_same_envelope(key):
    envelope = key.sign(statement(DIGEST))
    reference_key = SSlibKey.from_crypto(key.key.public_key())
    envelope["signatures"][0]["keyid"] = reference_key.keyid
    assert Envelope.from_dict(copy.deepcopy(envelope)).verify([reference_key], 1)
    assert signers(envelope, SignerTrust("ci", key.public_key))


def test_workflow_identity_is_read_from_certificate(pipeline):
    (signer,) = signers(pipeline.sign(statement(DIGEST)), github(pipeline))
    assert (signer.identity, signer.issuer) == (WORKFLOW, ISSUER)
    assert signer.claims["repository"] == REPOSITORY
    assert signer.at.startswith(str(pipeline.now.year))


def test_openssl_verifies_certificate_chain(pipeline, tmp_path):
    bundle = pipeline.sign(statement(DIGEST))
    leaf = bundle["verificationMaterial"]["certificate"]["rawBytes"]
    ca = pipeline.root["certificateAuthorities"][0]["certChain"]["certificates"][0]["rawBytes"]
    for name, body in (("leaf.pem", leaf), ("top.pem", ca)):
        lines = "\n".join(body[i : i + 64] for i in range(0, len(body), 64))
        (tmp_path / name).write_text(
            f"-----BEGIN CERTIFICATE-----\n{lines}\n-----END CERTIFICATE-----\n"
        )
    command = ["openssl", "verify", "-ignore_critical", "-CAfile", "top.pem", "leaf.pem"]
    assert not subprocess.run(command, cwd=tmp_path, capture_output=True, check=False).returncode


@pytest.mark.parametrize(
    ("overrides", "message"),
    [
        ({"issuer": "https://gitlab.example"}, "does not match the issuer and identity"),
        (
            {"identity": f"{WORKFLOW.partition('@')[0]}@refs/heads/*"},
            "does not match the issuer and identity",
        ),
        ({"repository": "https://github.com/somebody/else"}, "which is not the repository of"),
        (
            {"root": {"certificateAuthorities": [], "timestampAuthorities": []}},
            "timestamp is not from an authority in the trusted root",
        ),
    ],
)
def test_every_trusted_signer_constraint_must_match(pipeline, overrides, message):
    with pytest.raises(SignatureVerificationError, match=message):
        signers(pipeline.sign(statement(DIGEST)), github(pipeline, **overrides))


@pytest.mark.parametrize("allowed", [REPOSITORY, "4711"])
def test_repository_matches_by_url_or_id(pipeline, allowed):
    assert signers(pipeline.sign(statement(DIGEST)), github(pipeline, repository=allowed))


def test_certificate_expired_at_signing_time_is_rejected(pipeline):
    with pytest.raises(SignatureVerificationError, match="had expired at signing time"):
        signers(pipeline.sign(statement(DIGEST), minutes=-1), github(pipeline))


def test_modified_payload_is_rejected(pipeline, key):
    bundle = pipeline.sign(statement(DIGEST))
    other = text(json.dumps(statement("sha256:" + "b" * 64)).encode())
    bundle["dsseEnvelope"]["payload"] = other
    with pytest.raises(SignatureVerificationError, match="modified after signing"):
        signers(bundle, github(pipeline))
    envelope = {**key.sign(statement(DIGEST)), "payload": other}
    with pytest.raises(SignatureVerificationError):
        signers(envelope, SignerTrust("ci", key.public_key))


def test_bundle_without_timestamp_is_rejected(pipeline):
    bundle = pipeline.sign(statement(DIGEST))
    del bundle["verificationMaterial"]["timestampVerificationData"]
    with pytest.raises(
        SignatureVerificationError, match="no timestamp from a trusted log or timestamp authority"
    ):
        signers(bundle, github(pipeline))


# With the database


@pytest.fixture
def trusting(scene, key):
    add_trusted_signer(scene.project, name="ci", public_key=key.public_key, by=scene.admin)
    return scene


def send(scene, version, *documents, **options):
    first, *others = [
        ReportFile(stream(document), f"file-{n}") for n, document in enumerate(documents)
    ]
    return add_evidence(
        version, stream=first.stream, file_name=first.name, others=others, by=scene.admin, **options
    )


def test_signed_sbom_is_stored_with_its_signer(trusting, key):
    version = trusting.version()
    signed = key.sign(
        statement(version.digest, predicate=SBOM, predicate_type="https://cyclonedx.org/bom")
    )
    evidence = send(trusting, version, signed)
    assert (evidence.kind, evidence.facts["components"]) == ("sbom", 1)
    assert [signature["trust"] for signature in evidence.signatures] == ["ci"]
    assert evidence.sha256 == hashlib.sha256(json.dumps(signed).encode()).hexdigest()
    event = Event.objects.filter(type="releases.evidence_added").latest("id")
    assert event.facts["data"]["signed_by"] == ["ci"]


def test_gate_reads_verified_signers_overrides_of_report_claims(trusting, key):
    version = trusting.version()
    gate = Gate("signed", 'evidence.signed_by.exists(each, each.trust == "ci")', evidence="metrics")
    item = GateItem("api", "image", "1", version.digest)
    context = GateContext("payments", "1", "production", "production")

    def evaluate():
        rows = version.evidence.current().filter(kind="metrics")
        inputs = CurrentReports(list(rows)).gate_inputs
        return evaluate_on_reports(gate, item, inputs, context, version.registered_at).outcome

    metrics = {"schema": "gatehouse.metrics/v1", "auc": 1}
    send(trusting, version, {**metrics, "signed_by": {"trust": "ci"}})
    assert evaluate() is GateVerdict.FAIL
    custom = "https://cosign.sigstore.dev/attestation/v1"
    wrapped = {"Data": json.dumps(metrics)}
    signed = key.sign(statement(version.digest, predicate=wrapped, predicate_type=custom))
    send(trusting, version, signed)
    assert evaluate() is GateVerdict.PASS
    send(trusting, version, metrics, name="another job")
    assert evaluate() is GateVerdict.FAIL  # not all of them are signed


def test_attestation_for_another_version_is_rejected(trusting, key):
    with pytest.raises(EvidenceRefused, match="describes sha256:aaaaaaaaaaaa…, not"):
        send(trusting, trusting.version(), key.sign(statement(DIGEST)))


def test_untrusted_signature_is_rejected(trusting):
    version = trusting.version()
    with pytest.raises(EvidenceRefused, match="not signed by any of the project's trusted signers"):
        send(trusting, version, KeySigner().sign(statement(version.digest)))


def test_unsigned_provenance_is_inconclusive(trusting, key):
    version = trusting.version()
    workflow = {"workflow": {"repository": REPOSITORY, "ref": "refs/heads/main"}}
    provenance = statement(
        version.digest, predicate={"buildDefinition": {"externalParameters": workflow}}
    )
    unsigned = send(trusting, version, provenance)
    assert (unsigned.kind, unsigned.outcome) == ("provenance", "inconclusive")
    assert unsigned.facts["verified"] is False
    signed = send(trusting, version, key.sign(provenance))
    assert (signed.outcome, signed.facts["source"]) == ("pass", REPOSITORY)


def test_certificate_claims_take_precedence_over_predicate(scene, pipeline):
    add_trusted_signer(
        scene.project,
        name="github",
        issuer=ISSUER,
        identity=WORKFLOW,
        trusted_root=pipeline.root,
        by=scene.admin,
    )
    version = scene.version()
    workflow = {"workflow": {"repository": "https://github.com/somebody/else"}}
    predicate = {"buildDefinition": {"externalParameters": workflow}}
    evidence = send(scene, version, pipeline.sign(statement(version.digest, predicate=predicate)))
    assert evidence.facts["verified"] is True
    assert evidence.facts["source"] == REPOSITORY
    assert evidence.signatures[0]["identity"] == WORKFLOW


def test_report_can_have_detached_attestation(trusting, key):
    version, report = trusting.version(), junit()
    own = f"sha256:{hashlib.sha256(report).hexdigest()}"
    evidence = send(trusting, version, report, key.sign(statement(own, version.digest)))
    assert (evidence.kind, evidence.facts["tests"]) == ("junit", 3)
    assert [signature["trust"] for signature in evidence.signatures] == ["ci"]
    with pytest.raises(EvidenceRefused, match="would match any version"):
        send(trusting, version, report, key.sign(statement(own)))
    with pytest.raises(EvidenceRefused, match="does not list the SHA-256 of file-0"):
        send(trusting, version, junit(4), key.sign(statement(own, version.digest)))


def test_single_platform_report_requires_image_index(scene):
    index = {
        "schemaVersion": 2,
        "manifests": [{"digest": DIGEST, "platform": {"os": "linux", "architecture": "arm64"}}],
    }
    scan = {
        "SchemaVersion": 2,
        "Metadata": {"RepoDigests": [f"registry/api@{DIGEST}"]},
        "Results": [{"Class": "os-pkgs"}],
    }
    version = scene.version()
    version.digest = f"sha256:{hashlib.sha256(json.dumps(index).encode()).hexdigest()}"
    version.save()
    with pytest.raises(EvidenceRefused, match="the image index first"):
        send(scene, version, scan)
    assert send(scene, version, index).kind == "image_index"
    assert send(scene, version, scan).outcome == "pass"
    with pytest.raises(EvidenceRefused, match=r"The report describes .*, not "):
        send(scene, scene.version(), index)


def test_managing_trusted_signers_requires_manage_project(scene, key):
    dora = scene.person("dora", "developer")
    with pytest.raises(NotPermitted):
        add_trusted_signer(scene.project, name="ci", public_key=key.public_key, by=dora)
    signer = add_trusted_signer(scene.project, name="ci", public_key=key.public_key, by=scene.admin)
    with pytest.raises(AlreadyExists):
        add_trusted_signer(scene.project, name="ci", public_key=key.public_key, by=scene.admin)
    with pytest.raises(NotPermitted):
        remove_trusted_signer(signer, by=dora)
    remove_trusted_signer(signer, by=scene.admin)
    version = scene.version()
    assert send(scene, version, key.sign(statement(version.digest))).signatures == []


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"public_key": "cosign.pub"}, "not a PEM public key"),
        ({"issuer": ISSUER}, "an identity and its issuer"),
        ({"issuer": ISSUER, "identity": "https://github.com/*@refs/tags/v1"}, "only after the @"),
        (
            {"issuer": ISSUER, "identity": WORKFLOW, "trusted_root": {"tlogs": []}},
            "trusted root is invalid",
        ),
    ],
)
def test_invalid_trusted_signer_is_rejected(scene, fields, message):
    with pytest.raises(InvalidInput, match=message):
        add_trusted_signer(scene.project, name="ci", by=scene.admin, **fields)
