"""A pack for which there is no room: a sentence, an event, and nothing left behind."""

import resource
from contextlib import contextmanager

import pytest

from assurance.packs.build import build_evidence_pack
from assurance.packs.models import PackState
from audit.models import Event


@contextmanager
def room(size):
    """Let no file of this process grow beyond that."""
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (size, hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))


@pytest.mark.parametrize("size", [1000, 60_000])
def test_a_pack_for_which_there_is_no_room_fails_with_a_sentence(world, ledger, settings, size):
    world.deployed()
    asked = ledger.asked(world.audrey, project="payments")
    with room(size):
        pack = build_evidence_pack(asked.pk, worker="one")
    assert pack.state == PackState.FAILED
    assert "no room for the pack" in pack.reason
    assert Event.objects.filter(type="audit.pack_failed").count() == 1
