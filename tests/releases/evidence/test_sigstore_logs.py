"""Bundles with transparency logs, verified by Gatehouse and by `sigstore` as a second opinion.

The faults correspond to `bundle-verify` cases of `sigstore/sigstore-conformance`.
"""

import base64
import io
import json
from dataclasses import dataclass
from datetime import UTC, datetime

import pytest
from sigstore.errors import Error as SigstoreError
from sigstore.models import Bundle, TrustedRoot
from sigstore.verify import Verifier, policy

from report_formats.signatures.attestations import read_attestations
from report_formats.signatures.errors import SignatureVerificationError
from report_formats.signatures.trust import SignerTrust, verify_signers
from tests.releases.signers import ISSUER, WORKFLOW, Pipeline, statement, text
from tests.releases.sigstore_log import ALWAYS, Log

pytestmark = pytest.mark.integration

STATEMENT = statement("sha256:" + "a" * 64)


@dataclass
class Case:
    pipeline: Pipeline
    rekor: Log
    bundle: dict
    root: dict

    @property
    def entry(self):
        return self.bundle["verificationMaterial"]["tlogEntries"][0]

    def get_validity(self, logs):
        return self.root[logs][0]["publicKey"]["validFor"]

    def verify(self):
        (signed,) = read_attestations(io.BytesIO(json.dumps(self.bundle).encode()))
        trust = SignerTrust("ci", issuer=ISSUER, identity=WORKFLOW, root=self.root)
        return verify_signers(signed, [trust])

    def verify_with_sigstore(self):
        path = self.pipeline.tsa.home / "trusted_root.json"
        path.write_text(json.dumps(self.root))
        verifier = Verifier(trusted_root=TrustedRoot.from_file(str(path)))
        bundle = Bundle.from_json(json.dumps(self.bundle))
        return verifier.verify_dsse(bundle, policy.OIDCIssuerV2(ISSUER))


@pytest.fixture(scope="module")
def pipeline(tmp_path_factory):
    return Pipeline(tmp_path_factory.mktemp("pipeline"))


@pytest.fixture
def case(pipeline):
    rekor, certificate_log = Log(pipeline.now), Log(pipeline.now)
    details = {
        "subject": {"organization": "Example", "commonName": "Example"},
        "uri": "https://example.com",
        "validFor": ALWAYS,
    }
    root = {
        "mediaType": "application/vnd.dev.sigstore.trustedroot+json;version=0.1",
        "tlogs": [rekor.describe()],
        "ctlogs": [certificate_log.describe()],
        **{name: [authority | details] for name, (authority,) in pipeline.root.items()},
    }
    bundle = rekor.record(pipeline.sign(STATEMENT, certificate_log=certificate_log))
    return Case(pipeline, rekor, bundle, root)


def test_valid_bundle_is_accepted_by_both_verifiers(case):
    assert case.verify()
    assert case.verify_with_sigstore()


def change_key_hint(case):
    checkpoint = case.entry["inclusionProof"]["checkpoint"]
    note, encoded = checkpoint["envelope"].rstrip().rsplit(" ", 1)
    first, *others = base64.b64decode(encoded)
    checkpoint["envelope"] = f"{note} {text(bytes([first ^ 1, *others]))}\n"


def remove_proof(case):
    del case.entry["inclusionProof"]


def remove_checkpoint(case):
    del case.entry["inclusionProof"]["checkpoint"]


def change_proof(case):
    case.entry["inclusionProof"]["hashes"] = [text(bytes(32))]


def remove_validity_start(case):
    case.get_validity("tlogs").clear()


def trust_other_certificate_log(case):
    case.root["ctlogs"] = [Log(case.pipeline.now).describe()]


def change_certificate_log_key(case):
    case.root["ctlogs"][0]["publicKey"] = Log(case.pipeline.now).describe()["publicKey"]


def sign_without_sct(case):
    case.bundle = case.rekor.record(case.pipeline.sign(STATEMENT))


def use_unknown_version(case):
    case.bundle["mediaType"] = "application/vnd.dev.sigstore.bundle+json;version=99.9"


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (change_key_hint, "checkpoint is not signed by the log"),
        (remove_proof, "no inclusion proof with a checkpoint"),
        (remove_checkpoint, "no inclusion proof with a checkpoint"),
        (change_proof, "inclusion proof is invalid"),
        (remove_validity_start, "validFor period has no start"),
        (trust_other_certificate_log, "no valid signed certificate timestamp"),
        (change_certificate_log_key, "no valid signed certificate timestamp"),
        (sign_without_sct, "no valid signed certificate timestamp"),
        (use_unknown_version, "version is not supported"),
    ],
)
def test_invalid_bundle_is_rejected_by_both_verifiers(case, damage, message):
    damage(case)
    with pytest.raises(SignatureVerificationError, match=message):
        case.verify()
    with pytest.raises((SigstoreError, ValueError)):  # pydantic raises a ValueError
        case.verify_with_sigstore()


def test_version_0_1_needs_only_an_inclusion_promise(case):
    case.bundle["mediaType"] = "application/vnd.dev.sigstore.bundle+json;version=0.1"
    remove_proof(case)
    assert case.verify()
    del case.entry["inclusionPromise"]
    with pytest.raises(SignatureVerificationError, match="no inclusion proof or inclusion promise"):
        case.verify()


def test_log_key_is_valid_until_the_end_of_its_period(case):
    case.get_validity("tlogs")["end"] = datetime.fromtimestamp(case.rekor.seconds, UTC).isoformat()
    assert case.verify()


@pytest.mark.parametrize(
    ("logs", "has_promise", "message"),
    [
        ("tlogs", True, "outside the validity period"),
        ("tlogs", False, "outside the validity period"),
        ("ctlogs", True, "no valid signed certificate timestamp"),
    ],
)
def test_retired_log_key_is_rejected(case, logs, has_promise, message):
    if not has_promise:
        del case.entry["inclusionPromise"]
    assert case.verify()
    case.get_validity(logs)["end"] = "2021-01-01T00:00:00Z"
    with pytest.raises(SignatureVerificationError, match=message):
        case.verify()
