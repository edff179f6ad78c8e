"""A form that was opened before a colleague's change does not overwrite it."""

import pytest
from django import forms

from common.forms.outdated import OPENED_VALUES
from tests.routes.access_rules import get_routes
from tests.routes.test_route_permissions import build_path, create_client
from tests.routes.test_route_permissions import names as names
from tests.support.form_values import get_form_values

PROJECT, STAGING = "/projects/payments/", "/projects/payments/environments/staging/"
EDITS = [
    (f"{PROJECT}settings/", "description", "name"),
    (f"{STAGING}settings/", "auto_promote", "position"),
    ("/people/-/roles/custom/edit/", "description", "title"),
    (STAGING + "monitoring-rules/{monitoring-rules/pk}/", "max_silence_hours", "report"),
    ("/people/tom/edit/", "job_title", "full_name"),
    ("/clusters/sample/", "shared_namespaces", "server"),
    ("/model-inventory/{model-inventory/pk}/edit/", "purpose", "vendor"),
    ("/calendar/{calendar/pk}/edit/", "reason", "name"),
]
UNCHECKED = {
    # These create something, filter a page, or change only the user's own settings.
    "CalendarPeriodForm", "EnvironmentsForm", "NewRecordForm", "NewRequestForm", "NewRoleForm",
    "PreferencesForm", "StopForm", "TemplateForm", "TimeZoneForm", "_TimeForm",
    "_EnvironmentTimeForm",
    # These carry their own digest or revision.
    "ModelCardForm", "PolicyDocumentForm", "SignReviewForm",
}  # fmt: skip


@pytest.mark.parametrize(("url", "theirs", "mine"), EDITS)
def test_earlier_form_does_not_undo_a_change(names, url, theirs, mine):
    client, url = create_client("admin"), url.format_map(names)
    form = client.get(url).context["form"]
    my_values = get_form_values(form, **{mine: form[mine].value() or "mine"})
    their_values = get_form_values(form, **{theirs: "77"})
    assert client.post(url, their_values).status_code == 302
    stored = client.get(url).context["form"][theirs].value()

    response = client.post(url, my_values)
    assert response.status_code == 422 and "after you opened this form" in response.text
    assert my_values[OPENED_VALUES] in response.text
    assert client.get(url).context["form"][theirs].value() == stored

    assert client.post(url, their_values).status_code == 302, "a double click is no conflict"
    assert client.post(url, get_form_values(client.get(url).context["form"])).status_code == 302


@pytest.mark.slow
def test_every_form_with_stored_values_is_checked(names):
    client, unchecked = create_client("admin"), set()
    for route in get_routes("project", "global", "signed-in"):
        page = None if route.startswith("api/") else client.get(build_path(route, names))
        if page is not None and page.streaming:
            page.getvalue()  # closes its file
        if page is None or page.status_code != 200 or not page.context:
            continue
        contexts = page.context if isinstance(page.context, list) else [page.context]
        for form in (value for context in contexts for value in context.flatten().values()):
            if (
                isinstance(form, forms.Form)
                and OPENED_VALUES not in form.fields
                and any(form.initial.values())
            ):
                unchecked.add(type(form).__name__)
    assert unchecked == UNCHECKED
