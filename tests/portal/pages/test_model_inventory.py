"""The inventory pages, and CSV files as spreadsheets save them."""

from random import Random

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.db import connection
from django.test.utils import CaptureQueriesContext

from catalog.actions.declare_artifact import declare_artifact
from catalog.errors import InvalidInput
from models_registry.inventory.actions.save_record import save_inventory_record
from models_registry.inventory.models import InventoryModel
from portal.model_inventory.csv_file import parse_inventory
from tests import factories
from tests.factories import person
from tests.models_registry.inventory.helpers import save
from tests.support.awkward_text import draw_text

URL = "/model-inventory/"
SHEET = 'Project;Name;Risk tier;Purpose;Owner\r\npayments;Bonität €;High;"a; b,\nc";Tom\r\n;;;;\r\n'


@pytest.fixture
def project(cached_scenario, client):
    client.force_login(person("ines"))
    return cached_scenario.project


def upload(client, content):
    content = content.encode() if isinstance(content, str) else content
    return client.post(f"{URL}import/", {"file": SimpleUploadedFile("a.csv", content)}, follow=True)


def export(client, query=""):
    return b"".join(client.get(f"{URL}export.csv{query}").streaming_content)


@pytest.mark.parametrize(
    "content",
    [
        SHEET.encode("cp1252"),
        SHEET.encode("utf-8-sig"),
        SHEET.replace("\r\n", "\r").encode(),
        SHEET.replace(";", "\t").replace("a\t", "a;").encode("utf-16"),
        f"sep=;\r\n{SHEET}".encode(),
        f"Inventory 2026;;;;\r\n\r\n{SHEET}".encode(),
    ],
    ids=["windows-1252", "bom", "cr", "utf-16", "sep", "title"],
)
def test_spreadsheet_files_are_read_alike(content):
    [row] = parse_inventory(content)
    assert (row.project, row.name) == ("payments", "Bonität €")
    assert row.values == {"risk_tier": "high", "purpose": "a; b,\nc", "owner": "Tom"}


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"PK\x03\x04\x00", "save it as CSV"),
        (b"a,b\n1,2", "no header row"),
        (b"project,name", "no rows"),
        (b"project,name,name\na,b,c", "appears twice"),
        (b"project,name\na,b,c", "Row 2 has a value in a column without a name"),
        (b'project,name\na,"b\nc,d', "Row 2 is not valid CSV"),
    ],
)
def test_unreadable_file_names_the_cause(content, message):
    with pytest.raises(InvalidInput, match=message):
        parse_inventory(content)


def test_export_is_formula_safe_and_imports_unchanged(project, client):
    save(project, "=cmd", risk_tier="low", purpose="-1\n'+2", vendor="'@x", owner=person("tom"))
    save(project, "score", risk_tier="high", dependencies=["=cmd"])
    content = export(client)
    assert content.decode("utf-8-sig").splitlines()[1].startswith("payments,'=cmd,tom,,\"'-1")
    assert "0 added, 0 updated, 2 unchanged" in upload(client, content).text
    assert b"score" not in export(client, "?risk_tier=low")


def test_import_adds_and_updates(project, client):
    save(project, "old", risk_tier="low", purpose="Kept")
    rows = "project,name,risk_tier,dependencies\npayments,old,high,new\npayments,new,low,"
    assert "1 added, 1 updated, 0 unchanged" in upload(client, rows).text
    old = InventoryModel.objects.get(name="old")
    assert (old.risk_tier, old.purpose, old.dependencies.get().name) == ("high", "Kept", "new")


@pytest.mark.parametrize("name", ["BONITÄT  score", "Bonita\u0308t\xa0Score", "\uff22onität score"])
def test_spellings_of_a_name_are_one_record(project, client, name):
    save(project, "Bonität score", risk_tier="critical")
    header = "project,name,risk_tier,dependencies\n"
    assert "needs a second person" in upload(client, f"{header}payments,{name},low,").text
    rows = f"{header}payments,{name},critical,\npayments,New\xa0 one,low,{name}"
    assert "1 added, 0 updated, 1 unchanged" in upload(client, rows).text
    assert InventoryModel.objects.get(name="New one").dependencies.get().name == "Bonität score"
    assert "also in row 2" in upload(client, f"{header}payments,a b,low,\npayments,A  B,low,").text
    fields = {"name": name, "risk_tier": "low", "lifecycle": "active"}
    assert "already in the inventory" in client.post(f"{URL}new/?project=payments", fields).text


def test_model_registered_in_another_spelling_keeps_the_tier(project):
    save(project, "Credit-Model", risk_tier="critical")
    for name in ("credit-model", "CREDIT-MODEL"):
        declare_artifact(project, name=name, kind="model", by=factories.admin())
    rows = InventoryModel.objects.order_by("pk").values_list("name", "artifact__name", "risk_tier")
    assert list(rows) == [(name, name, "critical") for name in ("credit-model", "CREDIT-MODEL")]
    with pytest.raises(InvalidInput, match="matches both"):
        save(project, "Credit-Model", purpose="Ambiguous")


def test_other_columns_are_ignored_with_a_notice(project, client):
    page = upload(client, "project,Remarks,name,risk_tier,remarks\npayments,x,a,low,y").text
    assert "These columns were ignored: remarks." in page
    assert "1 added" in page
    assert "U+200B" in upload(client, "project,name,risk_tier\npayments,a\u200bb,low").text


def test_any_export_imports_unchanged(project, client):
    random = Random(45)
    viewed = factories.project("lending")
    factories.member("ines", viewed, "viewer")
    save_inventory_record(viewed, "read-only", {"risk_tier": "low"}, by=factories.admin())
    names = []
    for number in range(60):
        name = "".join(c for c in draw_text(random) if c.isprintable() and c != "|")
        row = save(
            project, f"{name}{number}#", risk_tier="low", purpose=draw_text(random),
            vendor=draw_text(random), dependencies=random.sample(names, min(number, 2)),
        )  # fmt: skip
        names.append(row.name)
    assert "0 added, 0 updated, 61 unchanged" in upload(client, export(client)).text


def test_import_is_all_or_nothing_and_weakens_nothing(project, client):
    factories.project("hidden")
    factories.member("ines", factories.project("lending"), "viewer")
    save(project, "high", risk_tier="high")
    save(project, "gone", risk_tier="high", lifecycle="retired")
    rows = {
        "payments,high,low,,": "needs a second person",
        "payments,gone,,active,": "needs a second person",
        "payments,fine,low,,": "also in row 2",
        "payments,untiered,,,": "Choose a risk tier",
        "payments,unowned,low,,nobody": "is not the username",
        "hidden,a,low,,": "There is no project",
        "lending,a,low,,": "You do not have permission",
    }
    header = "project,name,risk_tier,lifecycle,owner\npayments,fine,low,,\n"
    _, *errors = upload(client, header + "\n".join(rows)).context["form"].errors["file"]
    for number, (error, expected) in enumerate(zip(errors, rows.values(), strict=True), start=3):
        assert error.startswith(f"Row {number}: ")
        assert expected in error
    assert list(InventoryModel.objects.values_list("risk_tier", flat=True)) == ["high", "high"]


def test_add_edit_and_propose_a_lower_tier(project, client):
    fields = {"name": "Bureau", "risk_tier": "high", "lifecycle": "active", "vendor": "Acme"}
    page = client.post(f"{URL}new/?project=payments", fields, follow=True)
    assert "No owner" in page.text
    assert "(1 without an owner)" in client.get("/dashboard/").text
    edit = f"{InventoryModel.objects.get().get_absolute_url()}edit/"
    assert "Tom Becker" in client.post(edit, fields | {"owner": person("tom").pk}, follow=True).text
    assert "config-changes" in client.post(edit, fields | {"risk_tier": "low"})["Location"]

    client.force_login(person("vera"))
    assert client.post(edit, fields).status_code == 403
    assert client.post(f"{URL}new/?project=payments", fields).status_code == 403


@pytest.mark.parametrize(
    ("query", "names"),
    [
        ("sort=-risk", ["b", "a"]),
        ("q=A", ["a"]),
        ("lifecycle=deprecated&project=payments", ["b"]),
        ("show=mine", ["a"]),
        ("show=no-owner", ["b"]),
        ("show=vendor", ["b"]),
        ("show=findings", []),
    ],
)
def test_filters(project, client, query, names):
    save(project, "a", risk_tier="low", owner=person("ines"))
    save(project, "b", risk_tier="high", lifecycle="deprecated", vendor="Acme")
    assert [
        row.name for row in client.get(f"{URL}?{query}", follow=True).context["shown"].rows
    ] == names


def test_query_counts_are_constant(project, client):
    def count_queries():
        with CaptureQueriesContext(connection) as queries:
            client.get("/models/"), client.get(f"/api/v1{URL}"), export(client)
        return len(queries)

    values = {"risk_tier": "low", "owner": person("tom"), "validator": person("rashid")}
    save(project, "first", **values)
    count_queries()
    few = count_queries()
    for number in range(5):
        save(project, f"model-{number}", dependencies=["first"], **values)
    assert count_queries() == few
