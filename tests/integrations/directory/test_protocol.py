"""The SCIM endpoint follows the RFCs and understands Okta and Entra ID."""

import subprocess
import sys
from uuid import uuid4

import pytest
from django.db import connection
from django.test import Client
from django.test.client import ClientHandler
from django.test.utils import CaptureQueriesContext

from integrations.directory.tokens import get_scim_url
from tests.integrations.directory.helpers import CORE, account, refer_to

pytestmark = pytest.mark.core

ENTERPRISE = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User"


def build_application():
    """Django as a WSGI application that keeps the test's database connection open.

    After each check, the tester deletes every resource that it has ever created. Once Django has
    responded with 404, that response is reused.
    """
    handler, not_found = ClientHandler(), {}

    def serve(environ, start_response):
        path, is_delete = environ["PATH_INFO"], environ["REQUEST_METHOD"] == "DELETE"
        response = not_found[path] if is_delete and path in not_found else handler(environ)
        if is_delete and response.status_code == 404:
            not_found[path] = response
        start_response(f"{response.status_code} {response.reason_phrase}", list(response.items()))
        return [response.content]

    return serve


def get_members(scim, group):
    return {member["value"] for member in scim.send("GET", f"Groups/{group}").get("members", [])}


@pytest.mark.slow
def test_scim2_tester_finds_no_errors(scim):
    from scim2_client.engines.wsgi import WSGISCIMClient  # noqa: PLC0415 -- slow to load
    from scim2_tester import Status, check_server  # noqa: PLC0415 -- slow to load

    headers = {"Authorization": f"Bearer {scim.token}"}
    results = check_server(WSGISCIMClient(build_application(), get_scim_url(), headers))
    failed = [r for r in results if r.status not in {Status.SUCCESS, Status.SKIPPED}]
    assert [(result.title, result.reason) for result in failed] == []
    assert sum(result.status == Status.SUCCESS for result in results) > 50


def test_okta_dialect(scim):
    assert scim.send("GET", "Users", startIndex=1, count=2)["totalResults"] == 0
    name = {"givenName": "Mia", "familyName": "Ito"}
    mia = scim.add_user("mia", name=name, locale="en-US", groups=[], password="1mz050nq")
    assert (account(mia).full_name, account(mia).has_usable_password()) == ("Mia Ito", False)
    assert scim.add_user("mia", expect=409)["scimType"] == "uniqueness"
    (found,) = scim.find("Users", 'userName eq "MIA@corp.example"')
    scim.send("PUT", f"Users/{mia}", found | {"userName": "m.ito@corp.example", "title": "SRE"})
    assert (account(mia).username, account(mia).job_title) == ("mia@corp.example", "SRE")

    noa, group = scim.add_user("noa"), scim.add_group("Risk")
    path = f"Groups/{group}"
    members = [{"value": mia, "display": "mia"}, {"value": noa, "display": "noa"}]
    scim.patch(path, {"op": "add", "path": "members", "value": members})
    scim.patch(path, {"op": "replace", "value": {"id": group, "displayName": "Risk team"}})
    scim.patch(path, {"op": "remove", "path": f'members[value eq "{mia}"]'})
    assert get_members(scim, group) == {noa}
    scim.patch(path, {"op": "replace", "path": "members", "value": members[:1]})
    assert get_members(scim, group) == {mia}
    renamed = {"schemas": [f"{CORE}Group"], "displayName": "Risk"}
    assert len(scim.send("PUT", path, renamed)["members"]) == 1
    scim.send("PUT", path, renamed | {"members": []})
    assert get_members(scim, group) == set()
    scim.set_active(mia, active=False)
    assert not account(mia).is_active


def test_entra_dialect(scim):
    assert scim.find("Users", f'userName eq "{uuid4()}"') == []
    extension = {"schemas": [f"{CORE}User", ENTERPRISE], ENTERPRISE: {"department": "Risk"}}
    guest = "mia_x.example#EXT#@corp.example"
    mia = scim.add_user(
        "mia", userName=guest, emails=[], roles=[], meta={"resourceType": "User"}, **extension
    )
    scim.patch(
        f"Users/{mia}",
        {"op": "Add", "path": 'emails[type eq "work"].value', "value": "mia@corp.local"},
        {"op": "Replace", "path": "name.familyName", "value": "Ito"},
        {"op": "Add", "path": f"{ENTERPRISE}:manager", "value": str(uuid4())},
        {"op": "Add", "path": 'phoneNumbers[type eq "mobile"].value', "value": "555"},
        {"op": "replace", "value": {"name.givenName": "Mia", f"{ENTERPRISE}:department": "IT"}},
    )
    assert (account(mia).email, account(mia).full_name) == ("mia@corp.local", "Mia Ito")
    for expression in (
        'externalId eq "id-mia"',
        'emails[type eq "work"].value eq "mia@corp.local"',
        'emails[type eq "work" and value eq "mia@corp.local"]',
    ):
        assert [user["id"] for user in scim.find("Users", expression)] == [mia]

    noa, group = scim.add_user("noa"), scim.add_group("Risk", externalId=str(uuid4()))
    scim.change_members(group, "Add", mia, noa)
    scim.change_members(group, "Remove", mia)
    scim.change_members(group, "Remove", mia)
    scim.change_members(group, "Remove")
    assert get_members(scim, group) == {noa}
    (found,) = scim.find("Groups", 'displayName eq "Risk"', excludedAttributes="members")
    assert "members" not in found
    assert scim.find("Groups", f'id eq "{group}" and members[value eq "{noa}"]')
    assert not scim.find("Groups", f'id eq "{group}" and members eq "{mia}"')
    scim.patch(f"Users/{mia}", {"op": "Replace", "path": "active", "value": "False"})
    assert not account(mia).is_active
    scim.send("DELETE", f"Users/{mia}")
    assert scim.send("GET", f"Users/{mia}", expect=404)["status"] == "404"


def test_bad_requests_get_scim_errors(scim):
    mia = scim.add_user("mia")
    for attributes in (
        {"userName": ""},
        {"userName": "x" * 300},
        {"displayName": "a\x00b"},
        {"displayName": "\ud800"},
        {"emails": [{"value": "not an address"}]},
        {"active": "perhaps"},
    ):
        assert scim.add_user("bad", expect=400, **attributes)["detail"]
    for body in (b"{", b"[]", b"\xff", b"[" * 5000):
        scim.send("POST", "Users", body, expect=400)
        scim.send("PATCH", f"Groups/{uuid4()}", body, expect=400)
    scim.send("POST", "Users", b" " * 3_000_000, expect=413)
    scim.add_group("a\x00b", expect=400)
    scim.send("GET", "Users/%00", expect=404)
    scim.send("GET", "Users", filter='userName co "a"', expect=400)
    assert scim.find("Users", 'userName eq "\\u0000"') == []
    assert scim.send("GET", "Users", startIndex=10**30)["totalResults"] == 1
    scim.patch(
        f"Users/{mia}",
        {"op": "replace", "path": "title", "value": "SRE"},
        {"op": "replace", "path": "emails", "value": [{"value": "nonsense"}]},
        expect=400,
    )
    assert "title" not in scim.send("GET", f"Users/{mia}")


def test_filter_as_a_key_of_an_operation_without_a_path(scim):
    mia, key = scim.add_user("mia"), 'emails[type eq "work"].value'
    scim.patch(f"Users/{mia}", {"op": "replace", "value": {key: "ito@corp.example"}})
    assert account(mia).email == "ito@corp.example"
    scim.patch(f"Users/{mia}", {"Op": "Add", "Value": {key: "m@corp.example", "title": "SRE"}})
    assert (account(mia).email, account(mia).job_title) == ("m@corp.example", "SRE")


@pytest.mark.parametrize(
    ("values", "detail"),
    [
        (
            {"emails": [{"value": f"{number}@corp.example"} for number in range(21)]},
            "emails has 21 values, but at most 20 are allowed. Send fewer.",
        ),
        ({"active": "perhaps"}, "active must be true or false."),
        ({"displayName": 5}, "displayName must be text."),
    ],
)
def test_invalid_value_is_named_in_plain_words(scim, values, detail):
    assert scim.add_user("bad", expect=400, **values)["detail"] == detail
    operation = {"op": "replace", "value": values}
    assert scim.patch(f"Users/{scim.add_user('mia')}", operation, expect=400)["detail"] == detail


def test_only_a_scim_token_authenticates(scim, admin):
    client = Client()
    client.force_login(admin)
    for headers in ({}, {"Authorization": "Bearer gh_scim_wrong"}):
        response = client.get("/scim/v2/Users", headers=headers)
        assert (response.status_code, response.json()["status"]) == (401, "401")
    bearer = {"Authorization": f"Bearer {scim.token}"}
    assert Client().get("/api/v1/teams/", headers=bearer).status_code == 401


def test_paging_uses_constant_queries(scim):
    def count_queries():
        with CaptureQueriesContext(connection) as queries:
            scim.send("GET", "Users")
            scim.send("GET", "Groups")
        return len(queries)

    ids = [scim.add_user("u0")]
    scim.add_group("first", *ids)
    few = count_queries()
    ids += [scim.add_user(f"u{number}") for number in range(1, 5)]
    scim.add_group("second", members=refer_to(*ids))
    assert count_queries() == few
    page = scim.send("GET", "Users", startIndex=2, count=3)
    assert (page["totalResults"], [user["id"] for user in page["Resources"]]) == (5, ids[1:4])


@pytest.mark.slow
def test_scim_libraries_load_only_on_the_first_scim_request():
    code = "import sys, django; django.setup(); import portal.urls; print('scim2_models' in sys.modules)"
    assert subprocess.check_output([sys.executable, "-c", code], text=True).strip() == "False"
