"""A queryset that is composed once reads what the ORM reads."""

from django.db.models import Value
from django.db.models.functions import JSONObject

from catalog.prepared_query import Parameter, PreparedQuery, among
from releases.models import ChangeRequest


def requests():
    along = ChangeRequest.objects.select_related("release", "review__owner").order_by("number")
    return along.annotate(more=JSONObject(constant=Value("100 %(reason)s"), state="state"))


@PreparedQuery
def with_reason():
    return requests().filter(among("state", "states"), reason=Parameter("reason"))


def read(request):
    rows = [{**vars(each), "_state": None} for each in (request, request.release)]
    return rows, hasattr(request, "review")


def test_each_call_reads_by_its_own_values_what_the_orm_reads(world, django_assert_num_queries):
    for reason in ("It's 100 %s'; --", "Another"):
        asked = world.request(reason=reason)
        expected = [read(requests().get(pk=asked.pk))]
        assert list(map(read, with_reason(states=[str(asked.state)], reason=reason))) == expected
    with django_assert_num_queries(1):
        assert list(map(read, with_reason(states=[str(asked.state)], reason=reason))) == expected
    assert with_reason(states=[], reason=reason) == []
