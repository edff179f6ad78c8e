from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def team():
    from tests.releases.team import Team  # noqa: PLC0415 -- needs Django

    return Team(size=2)
