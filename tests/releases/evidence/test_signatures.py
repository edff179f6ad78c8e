"""Signatures: believed if they hold, are of somebody trusted, and are over something about this version."""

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

ABOUT = "sha256:" + "a" * 64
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


def github(pipeline, **instead):
    wanted = {"issuer": ISSUER, "identity": f"{WORKFLOW.partition('@')[0]}@refs/tags/*"}
    return SignerTrust("release pipeline", **{"root": pipeline.root, **wanted, **instead})


def test_a_key_is_believed_for_what_it_signed_and_another_is_not(key):
    envelope = key.sign(statement(ABOUT))
    assert [each.trust for each in signers(envelope, SignerTrust("ci", key.public_key))] == ["ci"]
    with pytest.raises(SignatureVerificationError, match="not of the key other"):
        signers(envelope, SignerTrust("other", KeySigner().public_key))


def test_another_implementation_believes_the_same_envelopes(key):
    envelope = key.sign(statement(ABOUT))
    theirs = SSlibKey.from_crypto(key.key.public_key())
    envelope["signatures"][0]["keyid"] = theirs.keyid
    assert Envelope.from_dict(copy.deepcopy(envelope)).verify([theirs], 1)
    assert signers(envelope, SignerTrust("ci", key.public_key))


def test_a_workflow_is_believed_by_its_certificate(pipeline):
    (signer,) = signers(pipeline.sign(statement(ABOUT)), github(pipeline))
    assert (signer.identity, signer.issuer) == (WORKFLOW, ISSUER)
    assert signer.claims["repository"] == REPOSITORY
    assert signer.at.startswith(str(pipeline.now.year))


def test_openssl_finds_that_the_certificate_leads_to_the_authority(pipeline, tmp_path):
    bundle = pipeline.sign(statement(ABOUT))
    leaf = bundle["verificationMaterial"]["certificate"]["rawBytes"]
    top = pipeline.root["certificateAuthorities"][0]["certChain"]["certificates"][0]["rawBytes"]
    for name, body in (("leaf.pem", leaf), ("top.pem", top)):
        lines = "\n".join(body[i : i + 64] for i in range(0, len(body), 64))
        (tmp_path / name).write_text(
            f"-----BEGIN CERTIFICATE-----\n{lines}\n-----END CERTIFICATE-----\n"
        )
    command = ["openssl", "verify", "-ignore_critical", "-CAfile", "top.pem", "leaf.pem"]
    assert not subprocess.run(command, cwd=tmp_path, capture_output=True, check=False).returncode


@pytest.mark.parametrize(
    ("instead", "why"),
    [
        ({"issuer": "https://gitlab.example"}, "who is not"),
        ({"identity": f"{WORKFLOW.partition('@')[0]}@refs/heads/*"}, "who is not"),
        ({"repository": "https://github.com/somebody/else"}, "which is not that of"),
        ({"root": {"certificateAuthorities": [], "timestampAuthorities": []}}, "Nobody who"),
    ],
)
def test_everything_that_was_said_of_a_signer_has_to_fit(pipeline, instead, why):
    with pytest.raises(SignatureVerificationError, match=why):
        signers(pipeline.sign(statement(ABOUT)), github(pipeline, **instead))


@pytest.mark.parametrize("allowed", [REPOSITORY, "4711"])
def test_a_repository_is_known_by_address_or_id(pipeline, allowed):
    assert signers(pipeline.sign(statement(ABOUT)), github(pipeline, repository=allowed))


def test_a_certificate_that_had_run_out_when_it_signed_is_worth_nothing(pipeline):
    with pytest.raises(SignatureVerificationError, match="had run out"):
        signers(pipeline.sign(statement(ABOUT), minutes=-1), github(pipeline))


def test_what_was_changed_after_it_was_signed_is_refused(pipeline, key):
    bundle = pipeline.sign(statement(ABOUT))
    other = text(json.dumps(statement("sha256:" + "b" * 64)).encode())
    bundle["dsseEnvelope"]["payload"] = other
    with pytest.raises(SignatureVerificationError, match="something was changed"):
        signers(bundle, github(pipeline))
    envelope = {**key.sign(statement(ABOUT)), "payload": other}
    with pytest.raises(SignatureVerificationError):
        signers(envelope, SignerTrust("ci", key.public_key))


def test_a_bundle_without_a_time_is_refused(pipeline):
    bundle = pipeline.sign(statement(ABOUT))
    del bundle["verificationMaterial"]["timestampVerificationData"]
    with pytest.raises(SignatureVerificationError, match="Nobody who is believed says when"):
        signers(bundle, github(pipeline))


# With the database


@pytest.fixture
def trusting(scene, key):
    add_trusted_signer(scene.project, name="ci", public_key=key.public_key, by=scene.admin)
    return scene


def send(scene, version, *documents, **more):
    first, *others = [ReportFile(stream(each), f"file-{n}") for n, each in enumerate(documents)]
    return add_evidence(
        version, stream=first.stream, file_name=first.name, others=others, by=scene.admin, **more
    )


def test_a_signed_sbom_is_an_sbom_that_somebody_signed(trusting, key):
    version = trusting.version()
    signed = key.sign(
        statement(version.digest, predicate=SBOM, predicate_type="https://cyclonedx.org/bom")
    )
    evidence = send(trusting, version, signed)
    assert (evidence.kind, evidence.facts["components"]) == ("sbom", 1)
    assert [each["trust"] for each in evidence.signatures] == ["ci"]
    assert evidence.sha256 == hashlib.sha256(json.dumps(signed).encode()).hexdigest()
    event = Event.objects.filter(type="releases.evidence_added").latest("id")
    assert event.facts["data"]["signed_by"] == ["ci"]


def test_a_gate_reads_who_signed_and_not_what_a_report_says_of_itself(trusting, key):
    version = trusting.version()
    gate = Gate("signed", 'evidence.signed_by.exists(each, each.trust == "ci")', evidence="metrics")
    item = GateItem("api", "image", "1", version.digest)
    where = GateContext("payments", "1", "production", "production")

    def ask():
        rows = version.evidence.counting().filter(kind="metrics")
        seen = CurrentReports(list(rows)).gate_inputs
        return evaluate_on_reports(gate, item, seen, where, version.registered_at).outcome

    metrics = {"schema": "gatehouse.metrics/v1", "auc": 1}
    send(trusting, version, {**metrics, "signed_by": {"trust": "ci"}})
    assert ask() is GateVerdict.FAIL
    custom = "https://cosign.sigstore.dev/attestation/v1"
    wrapped = {"Data": json.dumps(metrics)}
    signed = key.sign(statement(version.digest, predicate=wrapped, predicate_type=custom))
    send(trusting, version, signed)
    assert ask() is GateVerdict.PASS
    send(trusting, version, metrics, name="another job")
    assert ask() is GateVerdict.FAIL  # not all of them are signed


def test_an_attestation_about_another_version_is_refused(trusting, key):
    with pytest.raises(EvidenceRefused, match="is about sha256:aaaaaaaaaaaa…, and not about"):
        send(trusting, trusting.version(), key.sign(statement(ABOUT)))


def test_nobody_who_is_trusted_signed_it(trusting):
    version = trusting.version()
    with pytest.raises(EvidenceRefused, match="Nobody whom the project trusts"):
        send(trusting, version, KeySigner().sign(statement(version.digest)))


def test_provenance_that_nobody_signed_is_no_pass(trusting, key):
    version = trusting.version()
    workflow = {"workflow": {"repository": REPOSITORY, "ref": "refs/heads/main"}}
    said = statement(
        version.digest, predicate={"buildDefinition": {"externalParameters": workflow}}
    )
    unsigned = send(trusting, version, said)
    assert (unsigned.kind, unsigned.outcome) == ("provenance", "inconclusive")
    assert unsigned.facts["verified"] is False
    signed = send(trusting, version, key.sign(said))
    assert (signed.outcome, signed.facts["source"]) == ("pass", REPOSITORY)


def test_the_certificate_counts_before_what_the_pipeline_says(scene, pipeline):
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


def test_a_report_may_come_with_an_attestation_beside_it(trusting, key):
    version, report = trusting.version(), junit()
    own = f"sha256:{hashlib.sha256(report).hexdigest()}"
    evidence = send(trusting, version, report, key.sign(statement(own, version.digest)))
    assert (evidence.kind, evidence.facts["tests"]) == ("junit", 3)
    assert [each["trust"] for each in evidence.signatures] == ["ci"]
    with pytest.raises(EvidenceRefused, match="would fit every version"):
        send(trusting, version, report, key.sign(statement(own)))
    with pytest.raises(EvidenceRefused, match="does not name the SHA-256 of file-0"):
        send(trusting, version, junit(4), key.sign(statement(own, version.digest)))


def test_a_report_on_one_platform_needs_the_index_of_the_image(scene):
    index = {
        "schemaVersion": 2,
        "manifests": [{"digest": ABOUT, "platform": {"os": "linux", "architecture": "arm64"}}],
    }
    scan = {
        "SchemaVersion": 2,
        "Metadata": {"RepoDigests": [f"registry/api@{ABOUT}"]},
        "Results": [{"Class": "os-pkgs"}],
    }
    version = scene.version()
    version.digest = f"sha256:{hashlib.sha256(json.dumps(index).encode()).hexdigest()}"
    version.save()
    with pytest.raises(EvidenceRefused, match="send the image's index first"):
        send(scene, version, scan)
    assert send(scene, version, index).kind == "image_index"
    assert send(scene, version, scan).outcome == "pass"
    with pytest.raises(EvidenceRefused, match="and not about"):
        send(scene, scene.version(), index)


def test_only_who_manages_the_project_says_whom_it_trusts(scene, key):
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
    ("wrong", "why"),
    [
        ({"public_key": "cosign.pub"}, "no public key in PEM form"),
        ({"issuer": ISSUER}, "an identity and the issuer"),
        ({"issuer": ISSUER, "identity": "https://github.com/*@refs/tags/v1"}, "behind the @ only"),
        (
            {"issuer": ISSUER, "identity": WORKFLOW, "trusted_root": {"tlogs": []}},
            "no trusted root",
        ),
    ],
)
def test_a_signer_who_could_never_or_always_fit_is_refused(scene, wrong, why):
    with pytest.raises(InvalidInput, match=why):
        add_trusted_signer(scene.project, name="ci", by=scene.admin, **wrong)
