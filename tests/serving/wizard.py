"""Alice's way through the setup wizard, for a service that already runs."""

from playwright.sync_api import expect

from tests.journeys.team import accept_invitation, copy, copy_links
from tests.serving.company import CLUSTER
from tests.serving.price_service import PriceService

METRIC = "root_mean_squared_error"


def set_up_project(service: PriceService, *, floor: int) -> None:
    """Submit the forms up to the model's. The first project adds the cluster and invites the team."""
    company, reader = service.company, service.reader
    is_first = not company.trainer_token
    company.sign_in("alice")
    new_cluster = f"""
        Choose `A new Kubernetes cluster` in **Deployed by**, enter `{CLUSTER}` in **Cluster name**,
        and enter `{CLUSTER}` in **Credentials**.
    """
    reader.follow(f"""
        Open <http://localhost:8123/projects/>, and select **New project**.
        Enter `{service.slug}` in **Name**, and select **Create project**.
    """)
    reader.select("Set up a model from MLflow")
    reader.follow(f"""
        Enter `{company.mlflow}` in **URL**, and select **Connect MLflow**.
        {new_cluster if is_first else ""} Select **Save environments**.
        Enter `{company.charts}/api` in **Chart source**, and select **Deploy with Helm**.
        Select **Save policies**.
        Enter `dana@example.com` in **Data scientists**, and enter `rita@example.com` in **Model review**.
        Select **Preview team**, and select **Add team**.
    """)
    links = copy_links(reader, "dana", "rita") if is_first else {}
    reader.follow(f"""
        Choose `{METRIC}` in **Metric**, enter `{floor}` in **Floor**, enter `Prices houses.` in **Purpose**,
        and choose `dana@example.com` in **Owner**. Enter `5` in **Pause before a request**.
        {"Choose `dana@example.com` in **Who trains as**." if is_first else ""}
    """)
    expect(reader.page.get_by_role("combobox", name="Metric")).to_contain_text(" on holdout-")
    reader.select("Save model")
    service.training_line = reader.page.get_by_role("region", name="model step's code").inner_text()
    for name, link in links.items():
        company.user = name
        accept_invitation(reader, name, link)
    if is_first:
        company.create_trainer_token()


def create_pipeline(service: PriceService) -> None:
    """Save the generated script without editing it. Production is protected, so Rita confirms its token."""
    company, reader = service.company, service.reader
    company.sign_in("alice")
    reader.open(f"{company.url}/projects/{service.slug}/set-up/?edit=pipeline")
    reader.follow("Choose `Shell script` in **CI system**, and select **Create pipeline**.")
    service.pipeline_token = copy(reader, "New token for your pipeline")
    (reader.directory / f"{service.slug}-release.sh").write_text(copy(reader, "Your pipeline"))
    reader.select("View confirmation")
    confirmation = reader.page.url
    company.sign_in("rita")
    reader.open(confirmation)
    reader.select("Approve")
