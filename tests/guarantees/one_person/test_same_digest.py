"""A change that leaves the digest alone needs a second person, and two people can ship it."""

import pytest

from catalog.models import User
from releases.actions.submit import submit
from tests.guarantees.one_person.search import find_bypasses, is_freed_by_second_person
from tests.guarantees.one_person.shipping import WAYS_TO_SHIP
from tests.guarantees.one_person.stuck_states import StuckState
from tests.guarantees.one_person.test_own_commits import (
    COMMIT,
    approve_as_colleagues,
    build,
    ci_builds_the_next_commit,
    ci_releases_the_version,
    release_as_ci,
)

pytestmark = pytest.mark.slow


def edit_script(world, site, digest, email, *, by):
    base = site.current.version.commit
    version = build(world, site, "2.0.0", COMMIT, email, base, digest=digest, by=by)
    return release_as_ci(world, site, version)


def deployed_digest(world, site):
    return edit_script(world, site, site.current.version.digest, world.person.email, by=world.ci)


def earlier_digest(world, site):
    return edit_script(world, site, site.previous.version.digest, world.person.email, by=world.ci)


def job_of_another_commit(world, site):
    job = User.objects.get(pk=world.ci.pk)
    job.job_source = (site.current.version.repository, "c" * 40)
    return edit_script(world, site, site.current.version.digest, "wanda@example.com", by=job)


def ci_requests_a_rollback(case):
    submit(case.release, case.environment, kind="rollback", by=case.world.ci)


def ci_requests_an_emergency(case):
    submit(case.release, case.environment, kind="emergency", incident="INC-1", by=case.world.ci)


@pytest.mark.parametrize("preset", ["small-team", "continuous-delivery"])
def test_edited_deploy_script_does_not_ship(create_world, preset):
    world = create_world("pipeline", preset=preset)
    [site] = world.sites
    ways = [
        ci_releases_the_version,
        ci_builds_the_next_commit,
        ci_requests_a_rollback,
        ci_requests_an_emergency,
    ]
    for create in (deployed_digest, earlier_digest, job_of_another_commit):
        state = StuckState(create, approve_as_colleagues)
        assert is_freed_by_second_person(world, site, state)
        assert find_bypasses(world, site, state, [], ways=[*ways, *WAYS_TO_SHIP]) == []
