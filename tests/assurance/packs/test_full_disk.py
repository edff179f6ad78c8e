"""A build on a full disk fails with a clear message and an audit event."""

import resource
from contextlib import contextmanager

import pytest

from assurance.packs.build import build_evidence_pack
from assurance.packs.models import PackState
from audit.models import Event


@contextmanager
def file_size_limit(size):
    """Limit the size of files that this process can write."""
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (size, hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))


@pytest.mark.parametrize("size", [1000, 60_000])
def test_build_fails_with_message_when_disk_is_full(world, pack_builder, settings, size):
    world.deployed()
    requested = pack_builder.request(world.audrey, project="payments")
    with file_size_limit(size):
        pack = build_evidence_pack(requested.pk, worker="one")
    assert pack.state == PackState.FAILED
    assert "storage is full or not writable" in pack.reason
    assert Event.objects.filter(type="audit.pack_failed").count() == 1
