"""A model team adopts a service that Helm has installed, and keeps releasing its regression model."""

import pytest

from tests.serving.company import start_company
from tests.serving.price_service import PriceService
from tests.serving.wizard import create_pipeline, set_up_project
from tests.support.programs import find_program

pytestmark = [
    pytest.mark.timeout(1200),
    pytest.mark.requires(find_program("helm"), reason="Helm is not installed"),
]
MAX_FORMS = 8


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


def retrain(service, tag, **options):
    """The reviewer's approval is the only human action."""
    version = service.train(**options)
    service.approve(f"{service.model}-{version}+", "rita")
    service.check_serving(tag, version)


def release_image(service, tag, model):
    service.commit_image(tag)
    service.start_pipeline()
    service.approve(tag, "dana")
    service.finish_pipeline()
    service.check_serving(tag, model)


def test_second_month(company):
    service = PriceService(company, "prices", "house-price")
    adopt(service)
    retrain(service, "1.0.0", bias=8_000)
    assert len(company.forms) <= MAX_FORMS, company.forms

    create_pipeline(service)
    release_image(service, "1.1.0", model=2)
    retrain(service, "1.1.0", bias=4_000)

    company.sign_in("alice")
    assert service.list_open_findings() == []
    changes = company.get("audit/change-report/")["results"]
    assert [row for row in changes if row["change_request"] is None] == []
