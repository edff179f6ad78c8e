"""The web worker's thread pool."""

import threading

import pytest

from portal.server.thread_pool import LifoThreadPool
from tests.support.wait import wait_for


@pytest.fixture
def pool():
    pool = LifoThreadPool(3)
    yield pool
    pool.shutdown()


def test_all_threads_work_at_once_and_further_jobs_wait(pool):
    barrier = threading.Barrier(3, timeout=30)

    def meet():
        barrier.wait()
        return threading.get_ident()

    jobs = [pool.submit(meet) for _ in range(30)]
    assert len({job.result() for job in jobs}) == 3


def test_idle_pool_reuses_one_thread(pool):
    threads = set()
    for _ in range(5):
        threads.add(pool.submit(threading.get_ident).result())
        wait_for(lambda: len(pool._idle) == 3, every=0.001)
    assert len(threads) == 1


def test_failed_job_reports_its_error_and_frees_its_thread(pool):
    jobs = [pool.submit(int, "x") for _ in range(4)]
    assert all(isinstance(job.exception(timeout=30), ValueError) for job in jobs)
