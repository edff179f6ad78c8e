"""Find stored names that look like tokens. A migration runs this too, so it gets the models to use."""

import re
from collections.abc import Iterator
from typing import Final

from django.apps.registry import Apps

from audit.streaming.spec import SECRET_FILE_FIELDS
from common.secret_names import is_secret_field, looks_like_token

_ACTIONS_WITH_FILES: Final = r"(connect_ci_system|set_target|update_cluster|update_subscription)$"
_NAME_IN_JSON: Final = re.compile(r'"secret": "([\w.-]{1,100})"')


def save_exposed_names(apps: Apps, *, in_proposals: bool = False) -> None:
    """Find the tokens that were saved as secret names, so that they are masked and get revoked.

    Adds an ``ExposedSecret`` for each name and project that has none.

    Args:
        in_proposals: only for the migration. Later, a user could propose any text to have it masked.
    """
    model = apps.get_model("secrets", "ExposedSecret")
    known = set(model.objects.values_list("name", "project"))
    names = [*_list_names(apps), *(_list_proposed_names(apps) if in_proposals else ())]
    rows = (
        model(name=name, project_id=project, host=host or "")
        for name, project, host in names
        if (name, project) not in known and looks_like_token(name)
    )
    model.objects.bulk_create(rows, ignore_conflicts=True)


def _list_names(apps: Apps) -> Iterator[tuple[str, int | None, str | None]]:
    """Yield each name with its project and host. Every saved reference to a file has a binding."""
    for model, host in (("SecretBinding", "host"), ("StoredSecret", "hosts__0")):
        yield from apps.get_model("secrets", model).objects.values_list("name", "project", host)
    for names in apps.get_model("audit", "Destination").objects.values_list(*SECRET_FILE_FIELDS):
        yield from ((name, None, "") for name in names)


def _list_proposed_names(apps: Apps) -> Iterator[tuple[str, int | None, str | None]]:
    """A proposal that was never applied left no binding."""
    proposals = apps.get_model("catalog", "ConfigChange").objects.exclude(state="applied")
    proposals = proposals.filter(action__regex=_ACTIONS_WITH_FILES)
    for project, diff in proposals.values_list("project", "diff"):
        for row in diff:
            key, text = row["field"].rpartition(" / ")[2], row["after"] or ""
            for name in [text[:100]] if is_secret_field(key) else _NAME_IN_JSON.findall(text):
                yield name, row.get("project", project), ""
