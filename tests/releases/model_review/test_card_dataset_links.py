"""The links that a new card gets from MLflow's dataset sources."""

import pytest

from models_registry.models import ModelVersion
from releases.model_review.cards.prefill import get_registry_content


@pytest.mark.parametrize(
    ("source", "link"),
    [
        ("s3://lake/loans", "s3://lake/loans"),
        ('{"uri": "s3://lake/all loans"}', "s3://lake/all%20loans"),
        ('{"tags": {"mlflow.user": "dana"}}', ""),
        ('{"uri": "s3', ""),
    ],
)
def test_link_is_the_location_in_the_source(source, link):
    dataset = {"name": "loans", "context": "training", "digest": "1a", "source": source}
    [row] = get_registry_content(ModelVersion(datasets=[dataset]))["datasets"]
    assert row.get("link", "") == link
