"""Pages that deny access."""

import pytest

from catalog.models import User


@pytest.mark.django_db
def test_forbidden_page_logs_no_traceback(client, caplog):
    client.force_login(User.objects.create(username="dana"))

    response = client.get("/secrets/")

    assert response.status_code == 403
    assert "Only a superuser can manage secret bindings." in response.text
    [record] = [record for record in caplog.records if record.name == "django.request"]
    assert not record.exc_info
