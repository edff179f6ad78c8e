"""The commit that the CLI registers is compared with the job's identity token."""

import pytest

from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.ci_identity.actions.exchange_token import exchange_identity_token
from tests import factories
from tests.integrations.cli.history import repository
from tests.integrations.cli.test_oidc_login import REPOSITORY_IDS, issuer

__all__ = ["issuer", "repository"]

pytestmark = pytest.mark.slow


def test_version_records_a_contradicting_identity_token(repository, issuer):
    trust = {"issuer": issuer.url, "kind": "github", "claims": REPOSITORY_IDS}
    create_oidc_trust(repository.ci.service_account, **trust, by=factories.person("oskar"))
    repository.git("remote", "add", "origin", "git@git.example.com:Acme/api.git")
    old, new = repository.commit("ann"), repository.commit("ben")
    repository.git("tag", "-a", "v1", "-m", "Release")
    tag = repository.git("rev-parse", "v1")

    def build(sha, ref="refs/heads/main", name="acme/api", **options):
        token = issuer.token(**REPOSITORY_IDS, repository=name, sha=sha, ref=ref)
        repository.token = exchange_identity_token(token)[1]
        return repository.build(
            GITHUB_ACTIONS="true", GITHUB_SERVER_URL="https://git.example.com",
            GITHUB_REPOSITORY=name, GITHUB_SHA=sha, GITHUB_REF=ref, **options,
        )  # fmt: skip

    assert not build(old).token_commit, "the job has made a commit"
    assert build(new, at=old).token_commit == new
    assert build(tag, "refs/tags/v1", at=old).token_commit == new
    assert build("f" * 40, "refs/tags/v1").token_commit == "f" * 40
    assert not build(tag, "refs/tags/v1").token_commit
    assert not build("f" * 40, "refs/pull/1/merge").token_commit
    assert not build("f" * 40, name="acme/pipelines").token_commit
    assert not build(new, at=old, digest=build(old, at=old).digest).token_commit
