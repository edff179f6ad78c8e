from contextlib import ExitStack

import pytest

from tests.support.fake_training_tools import GitHub
from tests.support.programs import find_program
from tests.support.suites import require


@pytest.fixture
def create_world(db, request, settings, tmp_path):
    """Return a function that builds the world with the named destinations, or with all."""
    # These need Django.
    from tests.deployments.scenario import SandboxApi  # noqa: PLC0415 -- needs Django
    from tests.deployments.webhook_receiver import Receiver  # noqa: PLC0415 -- needs Django
    from tests.guarantees.one_person import destinations  # noqa: PLC0415 -- needs Django
    from tests.guarantees.one_person.pipeline import Pipeline  # noqa: PLC0415 -- needs Django
    from tests.guarantees.one_person.world import OnePersonWorld  # noqa: PLC0415 -- needs Django
    from tests.support.fake_forge import FakeForge  # noqa: PLC0415 -- needs Django
    from tests.support.fake_mlflow import FakeMlflow  # noqa: PLC0415 -- needs Django
    from tests.support.mlflow_writer import MlflowWriter  # noqa: PLC0415 -- needs Django
    from tests.support.oidc_issuer import Issuer  # noqa: PLC0415 -- needs Django

    require(find_program("git"), reason="git is not installed")
    settings.CARRY_OUT_LEASE_SECONDS = 60
    api = SandboxApi(request.getfixturevalue("sandbox_cluster").url)
    receiver, mlflow, issuer = Receiver(), FakeMlflow(), Issuer()
    provider = GitHub().for_deployments()
    writer = MlflowWriter(mlflow.url)
    with ExitStack() as stack:
        for stop in (receiver.stop, mlflow.stop, issuer.close, writer.close, provider.stop):
            stack.callback(stop)
        available = [
            destinations.KubernetesDeployment(api),
            destinations.InferenceService(api),
            destinations.Webhook(receiver),
            destinations.GitOps(stack.enter_context(FakeForge(tmp_path))),
            destinations.Alias(mlflow, writer),
            Pipeline(provider),
            destinations.ModelVariable(api),
        ]
        yield lambda *names, preset="": OnePersonWorld(
            [each for each in available if each.name in names or not names], issuer, preset
        )
