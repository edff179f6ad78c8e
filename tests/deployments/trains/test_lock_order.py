"""A train's actions do not deadlock with other writes to its members."""

from functools import partial

from django.db import transaction
from django.db.models import Q

from deployments.trains.actions.members import skip_member
from releases.changes.reevaluation import mark_for_evaluation
from tests.deployments.trains.scenario import state_of
from tests.support.lock_queue import run_behind_lock


def test_member_is_skipped_while_all_members_are_marked(transactional_db, fleet):
    _, second, third = fleet.requests
    train = fleet.create()
    run_behind_lock(
        second,
        partial(transaction.atomic(mark_for_evaluation), Q()),
        partial(skip_member, train, change_request=third.number, by=fleet.omar),
    )
    assert state_of(third) == "withdrawn"
