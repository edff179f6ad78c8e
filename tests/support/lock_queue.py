"""Make concurrent calls reach a change request's lock in a chosen order."""

from concurrent.futures import ThreadPoolExecutor

from django.db import connection, transaction

from releases.changes.locking import lock_change_request
from tests.support.wait import wait_for


def run_behind_lock(request, *calls):
    """Lock the request, start each call once the previous one waits, then release the lock.

    Each call keeps the locks that it took on the way, so a wrong order ends in a deadlock.
    """
    pids, futures = [], []

    def run(call):
        try:
            with connection.cursor() as cursor:
                cursor.execute("SET lock_timeout = 0")  # the next call may be slow to start
            pids.append(connection.connection.info.backend_pid)
            return call()
        finally:
            connection.close()

    def are_all_waiting():
        with connection.cursor() as cursor:
            cursor.execute("SELECT FROM pg_locks WHERE NOT granted AND pid = ANY(%s)", [pids])
            return cursor.rowcount == len(futures) or futures[-1].done()

    with ThreadPoolExecutor(len(calls)) as pool, transaction.atomic():
        lock_change_request(request.pk)
        for call in calls:
            futures.append(pool.submit(run, call))
            wait_for(are_all_waiting)
            assert not futures[-1].done(), futures[-1].result()
    return [future.result() for future in futures]
