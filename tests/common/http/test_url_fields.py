import pytest
from django.apps import apps
from django.core.exceptions import ValidationError
from django.db import models

from common.http.url_fields import URLField, URLFormField


@pytest.mark.parametrize(
    "url",
    [
        "http://mlflow:5000",
        "http://my_hook/a?b",
        "https://localhost",
        "https://a.example.com",
        "http://10.0.0.1",
    ],
)
def test_valid_url(url):
    assert URLFormField(assume_scheme="https").clean(url) == url
    assert URLField().clean(url, None) == url


@pytest.mark.parametrize(
    "url", ["http://", "http://a b", "http://-a", "http://2130706433", "file://a"]
)
def test_invalid_url(url):
    with pytest.raises(ValidationError):
        URLField().clean(url, None)


def test_no_model_rejects_service_names():
    fields = [field for model in apps.get_models() for field in model._meta.fields]
    assert [field for field in fields if type(field) is models.URLField] == []
