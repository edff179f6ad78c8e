import pytest

from catalog.errors import InvalidInput
from deployments.errors import InvalidTarget
from deployments.targets.approval_statement import describe_signed_target, get_statement_target


@pytest.fixture
def set_target(scenario, api):
    def set_helm_target(environment=None, **fields):
        fields = {"namespace": "payments", "helm_release": "shop", **fields}
        return scenario.set_executor(
            "helm", environment, cluster=scenario.cluster(api.url), **fields
        )

    return set_helm_target


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"helm_release": ""}, "Enter the name"),
        ({"helm_release": "--dry-run"}, "lowercase letters"),
        ({"chart_source": "oci://example.com/shop:1.0"}, "without a version"),
        ({"chart_source": "https://me:secret@example.com/shop"}, "credentials"),
        ({"image_values": ["image.tag"]}, "JSON object"),
        ({"image_values": {"api": {"repository": "image.name"}}}, "reference, tag or digest"),
        ({"image_values": {"api": {"tag": "image..tag"}}}, "values keys"),
    ],
)
def test_invalid_field(set_target, fields, message):
    with pytest.raises((InvalidInput, InvalidTarget), match=message):
        set_target(**fields)


def test_statement_covers_the_release_and_the_image_keys(scenario, set_target):
    set_target(image_values={"api": {"tag": "version"}})
    statement = get_statement_target(scenario.staging)
    assert statement["image_values"] == {"api": {"tag": "version"}}
    assert describe_signed_target(statement).startswith("Helm release shop in namespace payments")


def test_one_environment_per_release(scenario, set_target):
    set_target()
    with pytest.raises(InvalidTarget, match="staging already deploys"):
        set_target(scenario.production)


def test_shared_namespace_is_refused_also_if_it_is_shared_later(scenario, set_target):
    cluster = set_target().cluster
    cluster.shared_namespaces = ["payments"]
    cluster.save()
    request = scenario.submit(scenario.version("shop", kind="chart", uri="oci://example.com/shop"))
    assert request.state == "blocked"
    assert "shared between projects" in request.dry_run["sentence"]
    with pytest.raises(InvalidTarget, match="shared between projects"):
        set_target(selector="team=payments")


def test_release_without_a_chart_is_blocked(scenario, set_target):
    set_target()
    request = scenario.submit()
    assert request.state == "blocked"
    assert "exactly one chart" in str(request.blocking)
