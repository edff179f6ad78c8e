"""Values never let a rollback, a standard change or an automatic promotion skip review."""

import pytest

from catalog.errors import AlreadyExists, InvalidInput
from deployments.live_state.rollback import roll_back
from integrations.cli.src.arguments import read_values_file
from releases.actions.submit import submit
from releases.contents.values import effective_values, parse_values
from releases.models import ChangeRequest, Pin
from tests import factories
from tests.deployments.rendering.shop import ONE_APPROVAL, TEMPLATE
from tests.support.api_clients import create_api_client


def rolled_back(shop, **options):
    request = roll_back(
        shop.scenario.staging, reason="bad", by=factories.person("priya"), **options
    )
    return shop.finish(shop.scenario.complete_dry_run(request.number))


def test_values_only_change_is_rolled_back_once(shop):
    shop.deploy()
    bad = shop.deploy(values={"replicas": 5})

    rolled_back(shop)

    bad.refresh_from_db()
    assert (shop.replicas, bad.state) == (1, "rolled_back")
    assert Pin.objects.active().exists()
    with pytest.raises(InvalidInput, match="already deployed"):
        shop.submit(kind="rollback")
    with pytest.raises(InvalidInput, match="uses the values that the release ran with"):
        shop.submit(kind="rollback", values={"replicas": 5})


def test_rollback_restores_values_of_earlier_release(shop):
    first = shop.deploy(values={"replicas": 2})
    shop.deploy(shop.scenario.create_release(shop.scenario.version()), values={"replicas": 7})
    rollback = rolled_back(shop)
    assert (rollback.release, rollback.helm_values, shop.replicas) == (
        first.release,
        first.helm_values,
        2,
    )


def test_rollback_api_says_that_the_values_return(shop):
    first = shop.deploy(values={"replicas": 2})
    shop.deploy(values={"replicas": 7})
    url = "/api/v1/projects/payments/environments/staging/rollback/"
    response = create_api_client(factories.admin()).post(url, {"reason": "Slow."}, format="json")
    assert response.json()["warnings"] == [f"The Helm values return to those of {first.label}."]


def test_standard_change_cannot_change_values(shop, client):
    factories.person("wanda")  # the author of every version
    shop.deploy(values={"replicas": 2})
    shop.scenario.policy("standard", approvals=ONE_APPROVAL, standard={"risk_tiers": ["high"]})
    same = shop.submit(
        shop.scenario.create_release(shop.scenario.version()), values="replicas: 2  # as before"
    )
    other = shop.submit(
        shop.scenario.create_release(shop.scenario.version()), values={"replicas": 3}
    )
    assert (same.state, other.state) == ("queued", "awaiting_approval")
    assert "This change needs approval. It changes the Helm values." in other.notices
    client.force_login(factories.admin())
    form = {"release": same.release_id, "environment": same.environment_id, "values": "a: 1"}
    found = client.post("/projects/payments/check/", form).context["found"]
    assert found.requirement.standard.against == ("It changes the Helm values.",)


def test_values_stay_in_their_environment(shop):
    shop.deploy(values={"replicas": 2})
    promoted = submit(shop.release, shop.scenario.production, reason="x", by=factories.admin())
    assert effective_values(promoted) == {}


def test_open_request_with_other_values_is_not_reused(shop):
    options = {"reason": "x", "by": factories.person("priya")}
    first = submit(shop.release, shop.scenario.staging, values={"a": 1}, **options)
    for values, extra in (({"a": 1}, {"change_request": first.number}), ({"a": 2}, {})):
        with pytest.raises(AlreadyExists) as raised:
            submit(shop.release, shop.scenario.staging, values=values, **options)
        assert raised.value.extra == extra


def test_deployed_values_are_not_requested_again(shop):
    deployed = shop.deploy(values={"replicas": 2})
    with pytest.raises(AlreadyExists, match="already deployed") as raised:
        shop.submit(values="replicas: 2  # a rerun")
    assert raised.value.extra == {"change_request": deployed.number}
    shop.deploy(values={"replicas": 3})
    assert shop.submit(values={"replicas": 2}).number > deployed.number


def test_form_reuses_values_without_showing_them(shop, client):
    client.force_login(factories.admin())
    url = "/projects/payments/change-requests/new/"
    staging, production = shop.scenario.staging.pk, shop.scenario.production.pk
    form = {"release": shop.release.pk, "environment": staging, "kind": "promotion", "reason": "x"}
    assert (
        "not valid YAML: line 2" in client.post(url, form | {"values": "a: [\n"}).content.decode()
    )
    client.post(url, form | {"values": "password: hunter-two"})
    first = ChangeRequest.objects.get()

    page = client.get(f"{url}?again={first.number}").content.decode()
    assert f"reuse the values of {first.label}" in page
    assert "hunter-two" not in page
    again = form | {
        "release": shop.scenario.create_release(shop.scenario.version()).pk,
        "values_from": first.number,
    }
    assert client.post(url, again | {"environment": production}).status_code == 422
    client.post(url, again)
    assert ChangeRequest.objects.first().values == {"password": "hunter-two"}
    assert ChangeRequest.objects.count() == 2


def test_form_does_not_reuse_values_that_the_target_cannot_use(shop, client):
    shop.scenario.set_executor("manual", shop.scenario.production)
    blocked = shop.submit(environment=shop.scenario.production, values={"replicas": 2})
    client.force_login(factories.admin())
    page = client.get(f"/projects/payments/change-requests/new/?again={blocked.number}")
    assert page.context["form"]["values_from"].value() is None


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("# nothing", "is empty"),
        ("- a", "one YAML mapping"),
        ("a: 1\n---\nb: 2", "one YAML mapping"),
        ("a: !!python/object x", "unsupported tag"),
        ("a: " + "[" * 500, "nested more than"),
        ("a: " + "[" * 5000, "maximum nesting depth"),
        ("a: " + "x" * 300_000, "exceed the limit"),
        (
            "a0: &a0 [x]\n"
            + "".join(f"a{n + 1}: &a{n + 1} [{f'*a{n},' * 9}]\n" for n in range(12)),
            "too large",
        ),
        ("a: &a {b: 1}\nc: {b: 2, <<: *a}", "must come before"),
        ("a:\r\tb: 1", "line 2: it is indented with a tab"),
        ("```yaml\na: 1\n```", "line 1: it is a Markdown code fence"),
        ("a:\xa01\nb: 2", "line 1: it has a no-break space"),
    ],
    ids=[
        "empty",
        "list",
        "two documents",
        "tag",
        "deep",
        "too deep for LibYAML",
        "large",
        "aliases",
        "late merge",
        "tab",
        "fence",
        "no-break space",
    ],
)
def test_invalid_values_are_rejected(text, message):
    with pytest.raises(InvalidInput, match=message):
        parse_values(text)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
@pytest.mark.parametrize("newline", ["\r\n", "\r"], ids=["crlf", "cr"])
def test_values_file_is_read_as_it_was_saved(tmp_path, encoding, newline):
    path = tmp_path / "values.yaml"
    path.write_text("# Staging\na: |\n  é\n  b\nc: 1\n", encoding=encoding, newline=newline)
    assert parse_values(read_values_file(str(path))[1]) == {"a": "é\nb\n", "c": 1}


def test_standard_change_waits_for_its_diff_and_is_judged_on_it(shop):
    factories.person("wanda")  # the author of every version
    shop.deploy()
    shop.scenario.policy("standard", approvals=ONE_APPROVAL, standard={"risk_tiers": ["high"]})
    shop.set_chart(TEMPLATE.replace("name: cache", "name: public"))
    release = shop.scenario.create_release(shop.scenario.version())
    request = submit(release, shop.scenario.staging, reason="x", by=factories.person("priya"))
    assert request.state == "checking"
    request = shop.scenario.complete_dry_run(request.number)
    assert request.state == "awaiting_approval"
    assert "It changes more than its images: Service/cache:apiVersion" in " ".join(request.notices)


def test_side_effect_is_a_risk_without_an_approval_free_path(shop):
    shop.deploy()
    shop.set_chart(TEMPLATE.replace("name: cache", "name: public"))
    release = shop.scenario.create_release(shop.scenario.version())
    request = submit(release, shop.scenario.staging, by=factories.person("priya"))
    worst = shop.scenario.complete_dry_run(request.number).risks[0]
    assert (worst["code"], worst["severity"]) == ("side_effect", "serious")
    assert "Service/cache" in worst["message"]
