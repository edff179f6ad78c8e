"""Row locks for change requests, which keep an action's checks true until it commits.

See "Lock order" in docs/internals/architecture.md.
"""

from django.db.models import Case, Q, QuerySet, When

from catalog.errors import NotFound
from common.db.compiled_query import compiled_query
from releases.models import ChangeRequest
from releases.states import OPEN_STATES, STARTED_STATES


def lock_change_request(number: int) -> ChangeRequest:
    """Lock the change request's row and return it with the related objects that actions need.

    Raises:
        NotFound: the change request does not exist.
    """
    change_request = next(iter(_lock(number)), None)
    if change_request is None:
        raise NotFound(f"Change request CR-{number} does not exist.")
    if change_request.statement and not change_request.statement.digest:
        # The transaction that held the lock replaced the statement. After waiting, PostgreSQL reads
        # the locked row again, but not the joined rows, so the join found nothing.
        (change_request,) = _lock(number)
    # Joining the project twice more would double the time that planning this query takes.
    change_request.environment.project = change_request.release.project = change_request.project
    return change_request


def lock_change_requests(condition: Q) -> None:
    """Lock several requests in the lock order. Call it before locking or recording on any of them."""
    rank = Case(
        When(state__in=STARTED_STATES, then=0), When(state__in=OPEN_STATES, then=2), default=1
    )
    requests = ChangeRequest.objects.select_for_update(of=("self",), no_key=True).filter(condition)
    list(requests.order_by(rank, "number").values_list("number"))


def lock_with_open_requests(number: int) -> ChangeRequest:
    """Like ``lock_change_request``, for an action that also marks the environment's open requests."""
    environment = ChangeRequest.objects.filter(pk=number).values("environment")[:1]
    lock_change_requests(Q(pk=number) | Q(environment=environment, state__in=OPEN_STATES))
    return lock_change_request(number)


@compiled_query("project", "environment", "release", "statement", "requested_by")
def _lock(number: int) -> QuerySet[ChangeRequest]:
    return ChangeRequest.objects.select_for_update(of=("self",), no_key=True).filter(pk=number)
