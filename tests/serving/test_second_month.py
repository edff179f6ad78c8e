"""A model team adopts a service that Helm has installed, and keeps releasing its regression model."""

from datetime import UTC, datetime, timedelta

import pytest

from tests.serving.company import start_company
from tests.serving.price_service import COLUMNS, PriceService
from tests.serving.wizard import create_pipeline, set_up_project
from tests.support.programs import find_program
from tests.support.wait import wait_for

pytestmark = [
    pytest.mark.timeout(1200),
    pytest.mark.requires(find_program("helm"), reason="Helm is not installed"),
]
MAX_FORMS = 8
WIDER = (*COLUMNS, "garden")


@pytest.fixture
def company(browser, kubectl, namespace, tmp_path):
    with start_company(browser, kubectl, namespace, tmp_path) as company:
        yield company


def adopt(service):
    service.install("1.0.0", service.train(bias=12_000))
    service.check_serving("1.0.0", 1)
    set_up_project(service, floor=30_000)
    service.approve("imported-", "dana", "rita")
    service.check_serving("1.0.0", 1)


def retrain(service, tag, by="rita", **options):
    """The reviewer's approval is the only human action."""
    version = service.train(**options)
    service.approve(f"{service.model}-{version}+", by)
    service.check_serving(tag, version)
    return version


def release_image(service, tag, model):
    service.commit_image(tag)
    service.start_pipeline()
    service.approve(tag, "dana")
    service.finish_pipeline()
    service.check_serving(tag, model)


def run_sweep(service, tag):
    """Eight versions make one request, which lists them all."""
    before = len(service.list_requests("staging"))
    versions = service.sweep(30_000, 12_000, 25_000, 0, 14_000, 16_000, 10_000, 40_000)
    best = versions[3]
    service.open_request(f"{service.model}-{best}+", "rita")
    service.reader.expect_text("8 versions, best first")
    service.approve(f"{service.model}-{best}+", "rita")
    assert len(service.list_requests("staging")) == before + 1
    service.check_serving(tag, best)
    return best


def add_feature(service, tag, model):
    """The model waits for its image. Its holdout has one more column, which costs no extra step."""
    version = service.train(columns=WIDER)
    service.company.sign_in("dana")
    service.reader.open(service.company.url)
    service.reader.expect_text("Its signature is incompatible")
    service.check_serving(tag, model)
    service.commit_image("2.0.0", columns=WIDER)
    service.start_pipeline()
    service.open_request("2.0.0+", "dana")
    assert service.predict("staging") == ("2.0.0", model)
    service.add_model("2.0.0", version)
    approve_pair(service, "2.0.0-model", "2.0.0", version)


def release_fix(service, tag):
    model = service.train(columns=WIDER, bias=1_000)
    service.commit_image(tag, columns=WIDER)
    service.ship("staging", tag, model)
    approve_pair(service, tag, tag, model)


def approve_pair(service, release, tag, model):
    service.open_request(release, "rita")
    assert "may be worse than the deployed version" in service.reader.page.inner_text("main")
    service.approve(release, "rita", "dana")
    service.check_serving(tag, model)


def roll_back(service, tag, model):
    """The model and its image go back together."""
    service.company.sign_in("alice")
    service.open_environment()
    service.reader.follow(
        "Select **Roll back**. Enter `Prices are off.` in **Reason**, and select **Roll back**."
    )
    wait_for(lambda: service.list_requests()[0]["kind"] == "rollback")
    wait_for(lambda: service.list_requests()[0]["state"] == "deployed", seconds=90, every=0.5)
    assert service.predict("production") == (tag, model)
    assert service.predict("staging")[0] == "2.0.0"
    service.open_environment()
    service.reader.follow("Select **Unpin**. Enter `Fixed.` in **Reason**, and select **Unpin**.")


def start_holiday(service):
    """Rita consents to Alice as her delegate. The two count as one person until she returns."""
    company, reader, now = service.company, service.reader, datetime.now(UTC)
    company.sign_in("rita")
    reader.follow(f"""
        Open <http://localhost:8123/account/absences/>. Enter `{now:%Y-%m-%dT%H:%M}` in **Start**,
        enter `{now + timedelta(days=7):%Y-%m-%dT%H:%M}` in **End**, and select **Save absence**.
    """)
    company.sign_in("alice")
    reader.follow(f"""
        Open <http://localhost:8123/projects/{service.slug}/absences/>.
        Enter `alice` in **Delegate**, and select **Assign delegate**.
        **Continue without a second reviewer**: select **Continue anyway**.
    """)
    company.sign_in("rita")
    [proposal] = company.get("config-changes/?state=pending")["results"]
    reader.open(f"{company.url}/config-changes/{proposal['id']}/")
    reader.select("Approve")


def test_second_month(company):
    service = PriceService(company, "prices", "house-price")
    adopt(service)
    retrain(service, "1.0.0", bias=8_000)
    assert len(company.forms) <= MAX_FORMS, company.forms

    create_pipeline(service)
    release_image(service, "1.1.0", model=2)
    best = run_sweep(service, "1.1.0")
    add_feature(service, "1.1.0", best)
    roll_back(service, "1.1.0", best)
    release_fix(service, "2.0.1")

    start_holiday(service)
    latest = retrain(service, "2.0.1", by="alice", columns=WIDER, holdout=2)
    company.sign_in("rita")
    company.reader.follow("Open <http://localhost:8123/account/absences/>. Select **End absence**.")

    second = PriceService(company, "quotes", service.model)
    second.install("5.0.0", latest, columns=WIDER)
    set_up_project(second, floor=30_000)
    second.approve("imported-", "dana", "rita")
    service.training_line += f"\n{second.training_line}"
    newest = retrain(service, "2.0.1", columns=WIDER, holdout=2)
    assert second.predict("production") == ("5.0.0", latest)
    second.approve(f"{service.model}-{newest}+", "rita")
    second.check_serving("5.0.0", newest)

    company.sign_in("alice")
    assert service.list_open_findings() + second.list_open_findings() == []
    changes = company.get("audit/change-report/")["results"]
    assert [row for row in changes if row["change_request"] is None] == []
