"""Django is not loaded yet when pytest reads this file."""

from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def site(cached_scenario):
    """The model ``credit`` is deployed to staging, which is deployed manually without approvals."""
    from tests.integrations.monitoring.scenario import MonitoredSite  # noqa: PLC0415 -- needs Django

    cached_scenario.set_executor("manual")
    site = MonitoredSite(cached_scenario)
    site.deploy(cached_scenario.model("credit"))
    return site
