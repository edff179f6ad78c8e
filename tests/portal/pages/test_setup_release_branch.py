"""Under continuous delivery, the wizard's pipeline and its OIDC trust are for a branch."""

from contextlib import closing

import pytest

from integrations.ci_identity.models import Trust
from integrations.ci_identity.pipelines.snippet import build_snippet
from portal.setup.oidc import CLAIM_FIELDS
from tests.releases.team import Team
from tests.support.oidc_issuer import Issuer


@pytest.mark.slow
def test_pipeline_and_trust_name_the_branch(db):
    team = Team(2, "continuous-delivery", protected=False)
    browser, url = team.browser(team.admin), "/projects/orders/set-up/pipeline/"
    with closing(Issuer()) as issuer:
        fields = {f"github_{claim}": "7" for claim in CLAIM_FIELDS["github"]}
        fields |= {"system": "github", "github_issuer": issuer.url}
        assert "Enter a branch name" in browser.post(url, fields | {"branch": 'a"b'}).text
        browser.post(url, fields | {"branch": "main"})
    team.project.refresh_from_db()
    assert Trust.objects.get().claims["ref"] == "refs/heads/main"
    assert 'branches: ["main"]' in build_snippet(team.project).text
