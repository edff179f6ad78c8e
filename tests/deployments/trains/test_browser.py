"""Create and approve trains in Chromium, counting the clicks."""

from playwright.sync_api import expect

from deployments.actions.set_target import TargetSpec, set_target
from deployments.trains.models import ReleaseTrain
from releases.actions.activate_policy import activate_policy
from releases.actions.create_release import create_release
from tests import factories
from tests.deployments.trains.scenario import ONE_APPROVER, deploy_and_sweep
from tests.portal.pages.sample_project import POLICY
from tests.support.browser import axe_violations

PROJECTS = ["ledger", "accounts", "payments", "fraud", "billing", "search", "checkout", "website"]
REGIONS = ["eu-west", "us-east", "ap-south", "eu-north", "us-west", "ap-east"]


def create_projects():
    admin = factories.admin()
    document = {**POLICY, "gates": [], "approvals": ONE_APPROVER}
    policy = factories.policy("one", document)
    for slug in [*PROJECTS, "gateway"]:
        names = REGIONS if slug == "gateway" else ["production"]
        project = factories.project(slug, environments=[(name, "production") for name in names])
        for username in ("priya", "sofia"):
            factories.member(username, project)
        for environment in project.environments.all():
            activate_policy(environment, policy, by=admin)
            set_target(environment, TargetSpec(executor="manual"), by=admin)
        version = factories.version(project, f"{slug}-api")
        create_release(project, version="2026.1", artifact_versions=[version.pk], by=admin)


class Session:
    """Signs a user in on the inbox, and counts every click, including those that focus a field."""

    def __init__(self, page, client, username):
        self.page, self.clicks = page, 0
        client.force_login(factories.person(username))
        name, cookie = next(iter(client.cookies.items()))
        page.goto("/livez")
        page.context.add_cookies([{"name": name, "value": cookie.value, "url": page.url}])
        client.cookies.clear()
        page.goto("/")

    def click(self, role, name, *, exact=True):
        self.clicks += 1
        self.page.get_by_role(role, name=name, exact=exact).first.click()

    def create_train(self, name, environments, *, per_stage=None):
        self.click("link", "Changes")
        self.click("link", "Release trains")
        self.click("link", "New release train")
        for environment in environments:
            self.click("checkbox", f"Include {environment}")
        expect(self.page.get_by_label("Stages").locator(".gh-train-card")).to_have_count(
            len(environments)
        )
        self.click("textbox", "Name")
        self.page.keyboard.type(name)
        if per_stage:
            self.click("textbox", "Environments per stage", exact=False)
            self.page.get_by_label("Environments per stage").fill(str(per_stage))
        self.click("button", "Create train")
        expect(self.page.get_by_role("heading", name=name)).to_be_visible(timeout=60_000)
        return ReleaseTrain.objects.get(name=name)

    def approve_train(self):
        self.click("link", "Review RT-", exact=False)
        self.click("button", "Approve selected")
        expect(self.page.get_by_text("You approved CR-").first).to_be_visible(timeout=60_000)


def list_stages(train):
    return [
        {
            f"{m.change_request.project.slug}/{m.change_request.environment}"
            for m in stage.members.all()
        }
        for stage in train.stages.all()
    ]


def test_eight_projects_and_six_regions_ship_with_few_clicks(page, client, transactional_db):
    create_projects()
    manager = Session(page, client, "priya")
    train = manager.create_train("Spring", [f"{slug.title()} production" for slug in PROJECTS])
    assert list_stages(train) == [{f"{slug}/production"} for slug in PROJECTS]
    approver = Session(page, client, "sofia")
    approver.approve_train()
    assert (manager.clicks, approver.clicks) == (13, 2)
    requests = [member.change_request for member in train.members.all()]
    assert [request.state for request in requests] == ["queued", *["scheduled"] * 7]
    factories.member("omar", requests[0].project, "operator")
    deploy_and_sweep(requests[0])
    expect(page.get_by_text("Stage 2 of 8 is in progress").first).to_be_visible(timeout=60_000)
    assert axe_violations(page) == []

    manager = Session(page, client, "priya")
    train = manager.create_train("Waves", [f"Gateway {name}" for name in REGIONS], per_stage=2)
    assert list_stages(train) == [
        {f"gateway/{name}" for name in REGIONS[i : i + 2]} for i in (0, 2, 4)
    ]
    approver = Session(page, client, "sofia")
    approver.approve_train()
    assert (manager.clicks, approver.clicks) == (12, 2)
    assert not train.members.filter(change_request__state="awaiting_approval").exists()
