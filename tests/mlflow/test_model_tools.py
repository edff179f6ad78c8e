"""Real modelscan reports and model_signing signatures, compared with an imported version's files."""

import io
import os
import pickle
import subprocess
import zipfile

import pytest
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from releases.actions.add_evidence import add_evidence
from releases.actions.add_trusted_signer import add_trusted_signer
from report_formats.errors import EvidenceRefused
from tests import factories
from tests.models_registry.conftest import anna, fake_mlflow, model_project  # noqa: F401 -- the fake server is enough
from tests.releases.signers import KeySigner
from tests.report_formats.model_evidence import evaluate_presets, import_model

TOOLS = os.environ.get("MODEL_TOOLS_BIN", "")
pytestmark = pytest.mark.skipif(not TOOLS, reason="Needs the model tools:  make test-mlflow")
PLAIN = pickle.dumps({"weights": [1, 2]})


def build_archive():
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as archive:
        archive.writestr("archive/data.pkl", PLAIN)
    return content.getvalue()


@pytest.fixture
def run_tool(tmp_path, request):
    """Return a function that runs a tool on a model, and returns its version and the tool's output."""

    def run(files, tool, *arguments):
        for path, content in files.items():
            (tmp_path / "model" / path).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / "model" / path).write_bytes(content)
        # modelscan exits with 1 if it finds issues, and with 3 if it scans nothing.
        subprocess.run([f"{TOOLS}/{tool}", *arguments], cwd=tmp_path, check=False)
        version = import_model(*map(request.getfixturevalue, ("model_project", "anna")), files)
        return version, (tmp_path / "output").read_bytes()

    return run


def upload(version, content):
    return add_evidence(version, stream=io.BytesIO(content), by=factories.admin())


@pytest.mark.usefixtures("cached_credit")
@pytest.mark.parametrize(
    ("files", "outcome", "summary"),
    [
        ({"data/model.pkl": PLAIN, "model.pth": build_archive()}, "pass", "Files scanned: 2."),
        ({"model.pkl": pickle.dumps(os.getcwd)}, "fail", "Issues: 1."),
        ({"model.pkl": PLAIN, "cut.pkl": PLAIN[:-6]}, "inconclusive", "Errors: 1."),
        ({"model.safetensors": b"weights"}, "inconclusive", "No files were scanned."),
        ({"model.pkl": PLAIN, "scaler.sav": PLAIN}, "inconclusive", "Not scanned: scaler.sav."),
    ],
    ids=["plain", "unsafe", "truncated", "nothing", "skipped"],
)
def test_modelscan(run_tool, files, outcome, summary):
    evidence = upload(*run_tool(files, "modelscan", "-p", "model", "-r", "json", "-o", "output"))
    assert (evidence.kind, evidence.outcome) == ("modelscan", outcome)
    assert summary in evidence.summary
    assert evaluate_presets(evidence) == [outcome, outcome]


def test_model_signing(run_tool, cached_credit, tmp_path):
    signer = KeySigner()
    pem = signer.key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    (tmp_path / "key.pem").write_bytes(pem)
    version, signature = run_tool(
        {"data/model.pkl": PLAIN, "config.json": b"{}", ".gitattributes": b"*.pkl binary"},
        *("model_signing", "sign", "key", "model"),
        *("--private_key", "key.pem", "--signature", "output"),
    )
    assert upload(version, signature).summary == "Not signed by a trusted signer."
    admin = factories.admin()
    add_trusted_signer(cached_credit, name="other", public_key=KeySigner().public_key, by=admin)
    with pytest.raises(EvidenceRefused, match="does not match the key other"):
        upload(version, signature)
    add_trusted_signer(
        cached_credit, name="training pipeline", public_key=signer.public_key, by=admin
    )
    evidence = upload(version, signature)
    assert evidence.facts == {"verified": True, "files": 2, "files_match": True}
    assert evaluate_presets(evidence) == ["pass", "pass"]
    assert list(version.evidence.current().filter(kind="model_signature")) == [evidence]
