import pytest

from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def scenario(cached_scenario):
    """Staging is deployed manually and needs no approvals."""
    cached_scenario.set_executor("manual")
    return cached_scenario


@pytest.fixture
def deploy(scenario):
    """Deploy versions, a release or an existing change request to staging."""
    from deployments.actions.submit_manual_result import submit_manual_result  # noqa: PLC0415 -- needs Django
    from tests import factories  # noqa: PLC0415 -- needs Django
    from tests.deployments.scenario import run  # noqa: PLC0415 -- needs Django

    def _deploy(*versions, request=None, result="succeeded", **fields):
        request = request or scenario.request(*versions, **fields)
        submit_manual_result(
            run(request).pk, result=result, comment="done", by=factories.person("priya")
        )
        request.refresh_from_db()
        return request

    return _deploy
