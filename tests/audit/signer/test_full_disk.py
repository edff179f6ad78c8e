"""The log stays intact when the kernel rejects the signer's writes, as on a full disk."""

import resource
import subprocess
import sys

import pytest

from tests.audit.signer.test_signing import assert_published
from tests.support.audit_log import sequence, write
from tests.support.wait import wait_for
from tests.support.worker import CHECKOUT, environment

EVENTS = 300


def limit(process, size):
    resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))


@pytest.fixture
def signer(signed):
    process = subprocess.Popen(
        [sys.executable, "-m", "audit.signer"], cwd=CHECKOUT, stdout=subprocess.PIPE, text=True,
        env=environment() | signed.environment,
    )  # fmt: skip
    yield process
    process.terminate()
    process.communicate()


@pytest.mark.parametrize("room", [0, 100, 20_000])
def test_signer_publishes_nothing_until_disk_space_is_available(signed, signer, room):
    """The limits allow no file, the state file but no tiles, and everything except a bundle."""
    before = signed.files.checkpoint()
    limit(signer, room)
    write(times=EVENTS)
    sequence()
    assert "Cannot write a file" in signer.stdout.readline()
    assert signed.files.checkpoint() == before
    assert signer.poll() is None
    limit(signer, resource.RLIM_INFINITY)
    wait_for(lambda: signed.checkpoint.size == 20 + EVENTS)
    assert_published(signed, 20 + EVENTS)
