"""A model of any size is imported and checked in flat memory."""

import os
import resource

import pytest

from models_registry.integrity import check_files
from tests.models_registry.scenario import register_trained_version
from tests.support.fake_mlflow import Handler

GIGABYTES = int(os.environ.get("GATEHOUSE_MODEL_GIGABYTES", "100"))
BLOCK = os.urandom(1_000_000)
SIZE = GIGABYTES * 1000 * len(BLOCK)

pytestmark = [
    pytest.mark.drill,
    pytest.mark.timeout(3600),
    pytest.mark.skipif(not os.environ.get("GATEHOUSE_TORTURE"), reason="A drill:  make drills"),
]


class GeneratedWeights(Handler):
    """Generates the weights while it sends them."""

    def file_of_version(self, params):
        if params["path"] != "model.skops" or self.command == "HEAD":
            super().file_of_version(params)
            return
        self.fake_mlflow.calls.append(("weights", params))
        self.send_response(200)
        self.send_header("content-length", str(SIZE))
        self.end_headers()
        for _ in range(SIZE // len(BLOCK)):
            self.wfile.write(BLOCK)


def peak_megabytes():
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024


def test_large_model_is_hashed_in_flat_memory_and_not_read_again(
    model_project, anna, fake_mlflow, settings
):
    settings.MODEL_FILES_MAX_BYTES = 2 * SIZE
    fake_mlflow.has_disk, fake_mlflow.server.RequestHandlerClass = True, GeneratedWeights
    anna.model("credit-risk")
    model_project.sync()  # loads the client
    before = peak_megabytes()
    register_trained_version(anna)
    model_project.sync()
    version = model_project.version("credit-risk")
    assert (version.digest_basis, version.files[-1]["size"]) == ("files", SIZE)
    for _ in range(2):
        assert check_files(version.artifact_version).is_same
    assert [call for call, _ in fake_mlflow.calls].count(
        "weights"
    ) == 2  # the import and the first check
    growth = peak_megabytes() - before
    print(f"{GIGABYTES} GB: peak memory grew by {growth:.0f} MB")  # noqa: T201 -- the drill's result
    assert growth < 50
