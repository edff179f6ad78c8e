"""A conditional rule under the Continuous delivery preset."""

from releases.models import ChangeRecord
from tests.integrations.git_providers.conftest import BASE
from tests.integrations.git_providers.reviews.fakes import FakeHistory
from tests.integrations.git_providers.reviews.scenario import DeliveryTeam
from tests.releases.approvals.conditions.scenario import ENGINEERING, get_rules
from tests.releases.team import author


def test_author_of_another_reviewed_part_approves_a_matching_rule_alone(db, fake_api):
    owner = {"name": "owner", "users": ["ann"], "required": 1, "when": {"artifacts": ["schema"]}}
    team = DeliveryTeam(3, approvals=[ENGINEERING, owner])
    team.ship(team.request(team.register(BASE), team.register(BASE, "schema")))
    git = FakeHistory("github", fake_api)
    team.connect(git.address, git.kind)
    team.project.source_paths = {"api": ["src"], "schema": ["db"]}
    team.project.save()
    by_ann = team.register(git.merge(), paths=["src"])
    commit = git.merge(directory="db", pull={"opener": "cai"}, email="cai@example.com")
    commits = [{"id": commit, "title": "Change", "authors": [author("cai")]}]
    by_cai = team.register(commit, "schema", commits=commits, paths=["db"])
    request = team.sync(team.request(by_ann, by_cai))
    assert (get_rules(request), request.waiting_for) == (["owner"], [team.ann.pk])
    assert team.approve(request, team.ann) == "queued"
    result = ChangeRecord.objects.get(pk=team.ship(request).pk).result
    assert (result["independent"], result["is_self_approved"]) == ("yes", False)
