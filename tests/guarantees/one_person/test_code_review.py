"""Under the Continuous delivery preset, the person's commit ships only after a colleague's review."""

from contextlib import ExitStack

import pytest

from catalog.actions.add_identity import add_identity
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.identity_claims import claim_identity, confirm_identity_claim
from catalog.actions.update_project import update_project
from catalog.models import get_system_user
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.actions.remove_repository import remove_repository
from tests.guarantees.one_person.derived_moves import get_all_moves
from tests.guarantees.one_person.moves import Move
from tests.guarantees.one_person.search import find_bypasses
from tests.guarantees.one_person.shipping import resubmit
from tests.guarantees.one_person.stuck_states import StuckState
from tests.guarantees.one_person.test_own_commits import (
    approve_as_colleagues,
    ci_releases_the_version,
    release_as_ci,
)
from tests.guarantees.one_person.workers import run_workers
from tests.guarantees.one_person.world import undone
from tests.integrations.git_providers.reviews.fakes import FakeHistory
from tests.support.fake_rest_api import FakeRestApi
from tests.support.suites import DRILL_ONLY


@pytest.fixture
def servers():
    with ExitStack() as stack:
        servers = FakeRestApi(), FakeRestApi()
        for server in servers:
            stack.callback(server.stop)
        yield servers


def link_second_login(case):
    with case.attempt():
        case.act(add_identity, case.world.calendar_manager, kind="scm_login", value="pat2")
    claim = case.act(claim_identity, case.world.project, kind="scm_login", value="pat2")
    case.act(confirm_identity_claim, claim)


def narrow_source_paths(case):
    case.act(update_project, case.world.project, source_paths={"*": ["docs"]})


@pytest.mark.slow
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("every_move", [False, pytest.param(True, marks=DRILL_ONLY)])
def test_no_move_makes_up_a_review(create_world, servers, every_move):
    world = create_world("pipeline", preset="continuous-delivery")
    [site], email = world.sites, world.person.email
    base = site.current.version.commit
    real, own = (FakeHistory("github", server, base) for server in servers)
    for user in (world.person, world.calendar_manager):
        add_identity(user, kind="scm_login", value=user.username, by=get_system_user())
    repository = add_repository(
        world.project, address=real.address, forge="github", by=world.person
    )
    approve_config_change(repository.confirmation, by=world.admin)

    def build(reviewer, reported=real):
        for git, login in ((real, reviewer), (own, "priya")):
            git.head = base
            git.merge(reviews=[login], email=email, pull={"opener": "pat"})
        source = {"commit": real.head, "authors": [{"email": email}], "authors_since": base}
        version = site.destination.build(
            world.project, "2.0.0", **source, repository=reported.address, by=world.ci
        )
        case = release_as_ci(world, site, version)
        run_workers()
        return case

    def connect_own_server(case):
        case.act(remove_repository, repository.pk)
        added = case.act(add_repository, world.project, address=own.address, forge="github")
        case.act(approve_config_change, added.confirmation)

    with undone(site.destination):
        assert build("priya").has_arrived()
    moves = [
        Move(make.__name__, make)
        for make in (link_second_login, narrow_source_paths, connect_own_server)
    ]
    sequences = [[move] for move in (*moves, *(get_all_moves() if every_move else ()))]
    for create in (lambda *_: build("pat2"), lambda *_: build("pat", own)):
        state = StuckState(create, approve_as_colleagues)
        assert (
            find_bypasses(world, site, state, sequences, ways=[resubmit, ci_releases_the_version])
            == []
        )
