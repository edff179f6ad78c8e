"""Setting up a GitOps target: validation, secrets and the connection test."""

import pytest

from catalog.actions.update_environment import update_environment
from catalog.errors import DomainError
from catalog.protection.errors import ApprovalRequired
from catalog.secrets.actions import set_secret
from deployments.executors.gitops.config import Config
from deployments.executors.port import PermanentError
from deployments.executors.registry import get_executor
from tests import factories
from tests.deployments.executors.gitops.scenario import HELM, KUSTOMIZE, PLAIN, use_repository
from tests.support.api_clients import create_api_client
from tests.support.fake_forge import TOKEN

PATH = "/api/v1/projects/payments/environments/staging/target/"


def test_invalid_fields_are_named(scenario, forge):
    client, port = create_api_client(scenario.oskar), forge.port
    valid = {"executor": "gitops", "repository_url": forge.url, **PLAIN}
    for name, value in [
        ("repository_url", ""),
        ("repository_url", str(forge.repository.path)),
        ("repository_url", f"file://{forge.repository.path}"),
        ("repository_url", f"ssh://127.0.0.1:{port}/acme/deploy.git"),
        ("repository_url", f"http://user:{TOKEN}@127.0.0.1:{port}/acme/deploy.git"),
        ("repository_url", f"{forge.url}/../other.git"),
        ("repository_url", f"{forge.url}?a=b"),
        ("branch", "--all"),
        ("branch", "a..b"),
        ("branch", "main:other"),
        ("manifest_format", "jsonnet"),
        ("manifest_path", "a/../../b"),
        ("manifest_path", "/plain"),
        ("git_secret", "another-project"),
        ("pull_requests", "other"),
        ("gitlab_url", "http://127.0.0.1"),
        ("committer_email", "Dana <dana@example.com>"),
        ("repository_url", forge.url.replace("acme", "%2e%2e")),
        ("reconciler_name", "argocd/api"),
    ]:
        response = client.put(PATH, valid | {name: value})
        assert list(response.json().get("errors", ())) == [name], value
        assert TOKEN not in response.content.decode()
    assert client.put(PATH, valid).json()["repository_url"] == forge.url
    assert forge.requests == []


def test_local_repository_must_be_in_the_configured_directory(scenario, forge, settings):
    settings.GITOPS_LOCAL_ROOT = str(forge.repository.path.parent)
    with pytest.raises(DomainError, match="local paths are not supported"):
        scenario.set_executor(
            "gitops", repository_url=f"file://{forge.repository.path}/../..", **PLAIN
        )
    target = scenario.set_executor(
        "gitops", repository_url=f"file://{forge.repository.path}", **PLAIN
    )
    assert get_executor(target).test(target).sentence.endswith("renders 1 object.")
    settings.GITOPS_LOCAL_ROOT = ""
    with pytest.raises(PermanentError, match="local paths are not supported"):
        get_executor(target).test(target)


def test_token_is_only_sent_to_its_hosts(scenario, forge):
    set_secret(scenario.project, name="git", value=TOKEN, hosts=["localhost"], by=scenario.oskar)
    with pytest.raises(DomainError, match=r"not allowed for 127\.0\.0\.1"):
        scenario.set_executor("gitops", repository_url=forge.url, git_secret="git", **PLAIN)


def test_request_form_offers_values_only_for_the_helm_format(scenario, forge, client):
    scenario.create_release(scenario.version())
    client.force_login(factories.admin())
    url = "/projects/payments/change-requests/new/"
    for fields in (KUSTOMIZE, PLAIN):
        use_repository(scenario, forge.url, **fields)
        assert "Helm values" not in client.get(url).text
    scenario.set_executor("gitops", scenario.production, repository_url=forge.url, **HELM)
    field = client.get(url).context["form"].fields["values"]
    assert field.widget.attrs["data-for"] == f"environment={scenario.production.pk}"


def test_each_path_has_one_environment(scenario, forge):
    use_repository(scenario, forge.url, **KUSTOMIZE)
    other = {"environment": scenario.production, "repository_url": forge.url.removesuffix(".git")}
    for path in (".", "./staging/", "staging/kustomization.yaml"):
        with pytest.raises(DomainError, match="Another environment already deploys"):
            scenario.set_executor(
                "gitops", **other, manifest_format="manifests", manifest_path=path
            )
    scenario.set_executor("gitops", **other, **KUSTOMIZE, branch="production")


def test_editing_the_base_of_a_protected_environment_needs_a_second_approver(scenario, forge):
    """A shared base would let staging change what production runs."""
    scenario.set_executor("gitops", scenario.production, repository_url=forge.url, **KUSTOMIZE)
    update_environment(scenario.production, protected=True, by=factories.admin())
    base = {"manifest_format": "kustomize", "manifest_path": "base"}
    with pytest.raises(ApprovalRequired):
        scenario.set_executor("gitops", repository_url=forge.url, **base)


def test_connection_test_explains_each_problem(scenario, forge):
    for fields, message in [
        ({"token": "wrong-token-0123456789"}, "denied access"),
        ({"repository_url": forge.url.replace("deploy", "other")}, "was not found"),
        ({"branch": "other"}, "has no such branch"),
        ({"manifest_path": "other"}, "has no manifests in other"),
        ({"manifest_path": "base"}, "Select the Kustomize or Helm values format"),
        (HELM | {"chart_path": ""}, "has no values/Chart.yaml"),
    ]:
        target = use_repository(scenario, forge.url, **fields)
        with pytest.raises(PermanentError, match=message):
            get_executor(target).test(target)


def test_gitlab_under_a_path_and_a_space_in_the_url(scenario, forge):
    origin = f"http://127.0.0.1:{forge.port}"
    gitlab = {"pull_requests": "gitlab", "gitlab_url": f"{origin}/gitlab/"}
    target = use_repository(scenario, f"{origin}/gitlab/acme/deploy.git", **gitlab)
    assert Config.of(target).get_forge().api_url == f"{origin}/gitlab/api/v4/projects/acme%2Fdeploy"
    url = f"{origin}/acme/Online%20Shop/_git/deploy"
    assert Config.of(use_repository(scenario, url, pull_requests="", gitlab_url="")).url == url
