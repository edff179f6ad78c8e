"""A worker whose lease was taken over cannot affect its successor."""

from datetime import timedelta

import pytest
from django.utils import timezone

from common.leases import Lease, LeaseLost, build_unleased_filter, generate_holder_name
from deployments.models import Watcher
from integrations.git_providers.models import Repository
from integrations.outbound.client import TransientError
from tests import factories

pytestmark = pytest.mark.django_db

MINUTE = timedelta(minutes=1)


@pytest.fixture(params=["holder", None], ids=["holder column", "expiry only"])
def acquire(request):
    """Return a function that acquires the lease on one row, with either kind of fencing token."""
    Watcher.objects.create(lease_until=timezone.now())

    def acquire(duration=MINUTE):
        lease = Lease(Watcher.objects.get(), duration, holder_field=request.param)
        assert lease.is_free
        lease.acquire(generate_holder_name("worker"))
        return lease

    return acquire


def is_available():
    return Watcher.objects.filter(build_unleased_filter(timezone.now())).exists()


def test_the_holder_renews_locks_and_releases(acquire):
    lease = acquire()
    first_expiry = lease.row.lease_until
    assert not lease.is_free
    assert not is_available()
    lease.renew()
    assert lease.lock().lease_until > first_expiry
    assert lease.release(timezone.now())
    assert is_available()
    assert Watcher.objects.get().holder == ""


def test_an_expired_lease_can_be_renewed_until_it_is_taken_over(acquire):
    lease = acquire(-MINUTE)
    assert is_available()
    lease.renew()
    assert lease.held().exists()


def test_a_late_worker_cannot_touch_its_successors_lease(acquire):
    late = acquire(-MINUTE)
    successor = acquire()
    for operation in (late.renew, late.lock, lambda: late.update(holder="late")):
        with pytest.raises(LeaseLost):
            operation()
    assert not late.release(timezone.now())
    current = successor.lock()
    assert (current.holder, current.lease_until) == (
        successor.row.holder,
        successor.row.lease_until,
    )


@pytest.mark.parametrize("error", [None, TransientError("Timed out.")])
def test_a_late_worker_does_not_release_its_successors_lane(error):
    repository = Repository.objects.create(
        project=factories.project(), address="https://git.example/a", created_by=factories.admin()
    )
    late = Repository.acquire_lease(repository.pk)
    Repository.objects.update(lease_until=timezone.now())
    successor = Repository.acquire_lease(repository.pk)

    late.release_lease(error)

    assert Repository.acquire_lease(repository.pk) is None
    repository.refresh_from_db()
    assert repository.lease_until == successor.lease_until
    assert (repository.failures, repository.not_before) == (0, None)
    successor.release_lease()
    assert Repository.acquire_lease(repository.pk) is not None
