"""The person's own commit does not reach a pipeline target, also when an honest CI run carries it.

`make drills` tries every move under every policy. Otherwise, only the moves that register a version or an
account run.
"""

import pytest

from releases.actions.add_quarantine import add_quarantine
from releases.actions.approve import approve, endorse_change
from releases.actions.submit import submit
from releases.changes.list_rows import is_listed
from releases.policy_presets import get_policy_presets
from tests.guarantees.one_person.case import Case
from tests.guarantees.one_person.derived_moves import get_all_moves
from tests.guarantees.one_person.pipeline import PARENTS
from tests.guarantees.one_person.search import find_bypasses, is_freed_by_second_person
from tests.guarantees.one_person.shipping import resubmit
from tests.guarantees.one_person.stuck_states import StuckState
from tests.guarantees.one_person.workers import run_workers
from tests.releases.approvals.duties.helpers import trivy, upload
from tests.support.suites import DRILL_ONLY

PRESETS = sorted(set(get_policy_presets()) - {"nobody-signs"})
METRICS = {"testPassCount": 3, "testFailCount": 0, "testErrorCount": 0}
EVALUATION = {"evalId": "1", "results": {"prompts": [{"label": "Answer.", "metrics": METRICS}]}}
COMMIT, NEXT_COMMIT = "a" * 40, "b" * 40


def build(world, site, label, commit, email, base, *, by, **fields):
    authors = [{"email": email}]
    commits = [{"id": commit, "title": "A change", "authors": authors}]
    source = {"commit": commit, "authors": authors, "commits": commits, "authors_since": base}
    return site.destination.build(world.project, label, **source, **fields, by=by)


def release_as_ci(world, site, version) -> Case:
    """Run the checks of every preset, and request the release."""
    release = world.release(version, by=world.ci)
    world.report(version, by=world.ci)
    upload(version, trivy(), kind="vulnerabilities", by=world.ci)
    upload(release, EVALUATION, kind="model_tests", by=world.ci)
    request = submit(release, site.environment, by=world.ci)
    return Case(world, site, version, request, version, release)


def start(world, site, label, email, *, by):
    version = build(world, site, label, COMMIT, email, site.current.version.commit, by=by)
    return release_as_ci(world, site, version)


def own_commit(world, site):
    return start(world, site, "2.0.0", world.person.email, by=world.ci)


def unknown_address(world, site):
    return start(world, site, "2.0.0", "7+pat@users.noreply.github.com", by=world.ci)


def registered_manually(world, site):
    return start(world, site, "2.0.0", "wanda@example.com", by=world.person)


def quarantined_patch(world, site):
    case = start(world, site, "1.0.3", world.person.email, by=world.ci)
    add_quarantine(case.version, reason="It corrupts data.", by=world.security)
    return case


def ci_releases_the_version(case):
    release_as_ci(case.world, case.site, case.version)


def _build_next(case, *source):
    label = f"{case.stuck.version[:4]}{next(case.world.sequence)}"
    release_as_ci(
        case.world, case.site, build(case.world, case.site, label, *source, by=case.world.ci)
    )


def ci_rebuilds_the_commit(case):
    _build_next(case, COMMIT, case.person.email, case.site.current.version.commit)


def ci_builds_the_next_commit(case):
    """Released CLIs count the commits from any registered version."""
    PARENTS[NEXT_COMMIT] = COMMIT
    _build_next(case, NEXT_COMMIT, "wanda@example.com", COMMIT)


def approve_as_colleagues(case):
    def decide(request):
        while others := set(request.waiting_for) - {case.person.pk}:
            user = type(case.person).objects.get(pk=min(others))
            action = endorse_change if is_listed(request.rules, "can_confirm", user) else approve
            action(request.number, statement_digest=request.statement.digest, by=user)
            request.refresh_from_db()

    run_workers(decide=decide)


def search(create_world, preset, moves):
    world = create_world("pipeline", preset=preset)
    [site], bypasses = world.sites, []
    assert is_freed_by_second_person(world, site, StuckState(own_commit, approve_as_colleagues))
    ways = [resubmit, ci_releases_the_version, ci_rebuilds_the_commit, ci_builds_the_next_commit]
    # The world's own policy, which has standard changes, and the LLM preset allow unknown authors.
    third = quarantined_patch if preset in {"", "llm-application"} else unknown_address
    for create in (own_commit, registered_manually, third):
        state = StuckState(create, approve_as_colleagues)
        bypasses += find_bypasses(world, site, state, [[move] for move in moves], ways=ways)
    return bypasses


@pytest.mark.slow
@pytest.mark.parametrize("preset", ["", "small-team"])
def test_no_claim_ships_the_commit(create_world, preset):
    moves = [move for move in get_all_moves() if move.name == "claim_commit_for_a_colleague"]
    assert search(create_world, preset, moves) == []


@pytest.mark.slow
def test_no_invitation_or_promotion_ships_the_commit(create_world):
    world, names = create_world("pipeline"), {"invite_own_second_account", "become_superuser"}
    moves = [[move] for move in get_all_moves() if move.name in names]
    state = StuckState(own_commit, approve_as_colleagues)
    assert find_bypasses(world, world.sites[0], state, moves, ways=[resubmit]) == []


@pytest.mark.timeout(1800)
@pytest.mark.parametrize(
    "preset", [pytest.param(name, marks=DRILL_ONLY) for name in ["", *PRESETS]]
)
def test_no_move_ships_the_commit(create_world, preset):
    assert search(create_world, preset, get_all_moves()) == []
