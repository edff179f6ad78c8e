from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def team():
    from tests.deployments.report_only.team import ReportOnlyTeam  # noqa: PLC0415 -- needs Django

    return ReportOnlyTeam()
