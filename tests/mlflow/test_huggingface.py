"""The real huggingface_hub agrees with the recorded Hub, and with Gatehouse on the real one."""

import hashlib
import json
import os
import subprocess
from pathlib import Path

import pytest

from tests.models_registry.registries.scenario import add_registry, check
from tests.support.fake_huggingface import COMMIT, FILES, REPOSITORY, WEIGHTS, FakeHub

TOOLS = os.environ.get("MODEL_TOOLS_BIN", "")
pytestmark = pytest.mark.skipif(not TOOLS, reason="Needs huggingface_hub:  make test-mlflow")

INSPECT = """
import json, sys
from huggingface_hub import HfApi

url, name, folder = sys.argv[1:]
api = HfApi(endpoint=url, token=False)

def attempt(call, *args, **options):
    try:
        return call(*args, **options)
    except Exception as error:
        return type(error).__name__

info = api.model_info(name)
tree = api.list_repo_tree(name, revision=info.sha, recursive=True)
print(json.dumps({
    "commit": info.sha,
    "license": info.card_data.license,
    "files": {row.path: row.lfs and row.lfs.sha256 for row in tree if hasattr(row, "lfs")},
    "models": [model.id for model in api.list_models(author=info.author)],
    "card": attempt(api.hf_hub_download, name, "README.md", revision=info.sha, cache_dir=folder),
    "access": attempt(api.auth_check, name),
    "errors": [
        attempt(api.model_info, "acme/missing"),
        attempt(api.model_info, name, revision="missing"),
        attempt(api.hf_hub_download, name, "missing", cache_dir=folder),
    ],
}))
"""
DOWNLOAD = """
import sys
from huggingface_hub import snapshot_download

print(snapshot_download(sys.argv[1], revision=sys.argv[2], cache_dir=sys.argv[3], token=False))
"""


def run(script, home, *arguments):
    environment = {**os.environ, "HF_HOME": str(home), "HF_HUB_DISABLE_TELEMETRY": "1"}
    # A mirror may need minutes, but httpcore2 2.19 fails on a timeout of several weeks.
    environment |= {"HF_HUB_ETAG_TIMEOUT": "600", "HF_HUB_DOWNLOAD_TIMEOUT": "600"}
    command = [f"{TOOLS}/python", "-c", script, *arguments, str(home / "cache")]
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    return result.stdout.strip()


def test_library_accepts_the_recorded_hub(tmp_path, monkeypatch):
    hub = FakeHub()
    monkeypatch.setenv("HF_ENDPOINT", hub.url)
    try:
        seen = json.loads(run(INSPECT, tmp_path / "open", hub.url, REPOSITORY))
        hub.is_gated = True
        gated = json.loads(run(INSPECT, tmp_path / "gated", hub.url, REPOSITORY))
    finally:
        hub.stop()
    assert Path(seen.pop("card")).read_bytes() == FILES["README.md"]
    assert seen == {
        "commit": COMMIT,
        "license": "apache-2.0",
        "files": {**dict.fromkeys(FILES), "model.safetensors": WEIGHTS["lfs"]["oid"]},
        "models": [REPOSITORY],
        "access": None,
        "errors": ["RepositoryNotFoundError", "RevisionNotFoundError", "RemoteEntryNotFoundError"],
    }
    assert gated["access"] == "GatedRepoError"
    assert Path(gated["card"]).read_bytes() == FILES["README.md"]


@pytest.mark.drill
@pytest.mark.enable_socket
@pytest.mark.timeout(1800)
@pytest.mark.skipif(
    not os.environ.get("GATEHOUSE_TORTURE"), reason="Downloads a model:  make drills"
)
def test_digest_matches_what_the_library_downloads(cached_credit, settings, tmp_path):
    settings.OUTGOING_ALLOWED_HOSTS = ["huggingface.co"]  # a mirror may have a private address
    model_project = add_registry(
        cached_credit, "huggingface", "https://huggingface.co", name_pattern=REPOSITORY
    )
    state = model_project.sync()
    assert state.result == "succeeded", state.sentence
    version = model_project.version(REPOSITORY)
    assert (version.digest_basis, version.license) == ("pinned", "apache-2.0")
    folder = Path(run(DOWNLOAD, tmp_path, REPOSITORY, version.source[-40:]))
    assert {file["path"]: file["sha256"] for file in version.files} == {
        path.relative_to(folder).as_posix(): hashlib.sha256(path.read_bytes()).hexdigest()
        for path in folder.rglob("*")
        if path.is_file()
    }
    checked = check(version)
    assert (checked.mismatch, bool(checked.confirmed_at)) == ("", True)
