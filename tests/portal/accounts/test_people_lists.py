"""Reading pasted lists of people."""

import pytest
from django.core.exceptions import ValidationError

from catalog.forms.people_list import PeopleField
from catalog.models import Identity
from tests import factories

pytestmark = pytest.mark.django_db


def read(text):
    return list(PeopleField().clean(text).labels)


@pytest.mark.parametrize(
    "text",
    [
        "a@x.org, B@X.org;A@x.org,",
        "a@x.org\r\n\r\nb@x.org.",
        "a@x.org b@x.org",
        "Al\ta@x.org\nBo\tb@x.org",
        'Al <a@x.org>, "Bo, Jr." <b@x.org>',
        "Doe, Al <a@x.org>; Roe, Bo <b@x.org>",
        "mailto:a@x.org, Bo O'Neil (b@x.org)",
        "'a@x.org' <a@x.org>; \"b@x.org\"",
        "Email\na@x.org\nb@x.org",
        "Name,address\nTom Becker,a@x.org\ntom;b@x.org",
        "Tom Becker\na@x.org\nBo\nb@x.org",
        "Becker, Tom\ta@x.org\nRoe, Bo\tb@x.org",
        "Name;Manager;E-Mail\nDoe, Al;c@x.org;a@x.org\nBo;c@x.org;b@x.org\nDi;c@x.org;",
        "Doe, Al (IT, Berlin) <a@x.org>; Bo (Dev@Payments) <b@x.org>",
        '"tom@example.com via List" <a@x.org>, tom@example.com <b@x.org>',
        "To: Al <a@x.org<mailto:a@x.org>>\nCc: b@x.org\nSubject: Access",
        "@tom please add <mailto:a@x.org|a@x.org> and `b@x.org`!",
        "-a@x.org\n\u2022b@x.org\n# c@x.org",
        "| [a@x.org](mailto:a@x.org) |\n| **b@x.org** |",
        "\ufeff\u202aa@x.org\u202c\u3001b\u200b\uff20x.org\u3002",
    ],
)
def test_addresses(text):
    factories.person("tom")
    assert read(text) == ["a@x.org", "b@x.org"]


@pytest.mark.parametrize(
    "text",
    [
        "tom, olga",
        "Name\nTom Becker\nOLGA",
        "Team:\n@Tom Becker <@U024BE7LH|olga>",
        "TOM@example.com\n@olga",
        "tb@x.org; olga@example.com",
    ],
)
def test_existing_accounts(text):
    people = [factories.person("tom"), factories.person("olga")]
    Identity.objects.create(user=people[0], kind="email", value="tb@x.org")
    assert read(text) == people


def test_username_beside_an_address_is_reported():
    factories.person("tom")
    people = PeopleField().clean("tom, a@x.org; b@x.org (Bo)")
    assert people.labels == {"a@x.org": "tom", "b@x.org": "Bo"}
    assert [row.text for row in people.ignored] == ["tom"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a@x.org, b%s@", "b%s@ is not a valid"),
        ("a@x.org, b.x.org", "b.x.org is not a valid"),
        ("jörg@x.org", "not a valid"),
        (", ;", "at least one"),
        ("@nobody", "No user is named nobody"),
        pytest.param(" ".join(f"{n}@x.org" for n in range(101)), "at most 100", id="limit"),
    ],
)
def test_invalid_lists(text, message):
    with pytest.raises(ValidationError, match=message):
        read(text)
