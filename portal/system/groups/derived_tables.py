"""The results of the nightly comparison of the derived tables."""

from collections.abc import Iterator
from typing import Final

from django.template.defaultfilters import pluralize

from catalog.derived.maintenance import get_derived_tables
from catalog.models import TableComparison
from catalog.zones import format_local_time
from portal.system.component import Component, ComponentGroup, ComponentStatus


def _check_comparisons() -> Iterator[Component]:
    comparisons = TableComparison.objects.in_bulk()
    for table in get_derived_tables():
        if (last := comparisons.get(table.name)) is None:
            continue
        count, when = last.differences, format_local_time(last.compared_at)
        if count:
            yield Component(
                name=table.title,
                status=ComponentStatus.NOTICE,
                message=f"The comparison on {when} corrected {count} answer{pluralize(count)}.",
                next_step="Unless the database was edited manually, report this as a bug with the "
                "worker's log.",
            )
        else:
            message = f"The comparison on {when} found no differences."
            yield Component(name=table.title, status=ComponentStatus.GOOD, message=message)


GROUP: Final = ComponentGroup(
    title="Stored answers",
    position=81,
    check=_check_comparisons,
    empty_message="The first comparison with their sources runs tonight.",
)
