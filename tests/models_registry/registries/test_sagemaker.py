"""Importing from SageMaker Model Registry, against moto, and Stubber for what moto lacks."""

import hashlib
from datetime import UTC, datetime

import pytest
from botocore.stub import Stubber  # noqa: TID251 -- for what moto lacks

from catalog.actions.add_identity import add_identity
from catalog.models import get_system_user
from models_registry.clients.base import VersionLocation
from models_registry.clients.connection import connect
from models_registry.erasure import erase
from models_registry.models import AliasOrder, DigestBasis, Finding
from releases.actions.add_quarantine import add_quarantine
from tests import factories
from tests.models_registry.registries.scenario import add_registry, check, finish_deployment
from tests.releases.team import Team
from tests.support.aws import REGION, SECRET, aws_error
from tests.support.erasure_events import record_pruned

IMAGE = "123456789012.dkr.ecr.eu-central-1.amazonaws.com/xgboost:1"
ARN = f"arn:aws:sagemaker:{REGION}:123456789012:model-package"


class Account:
    """An AWS account with the model package group ``churn``."""

    def __init__(self, aws):
        self.s3, self.sagemaker = aws.client("s3"), aws.client("sagemaker")
        self.s3.create_bucket(
            Bucket="models", CreateBucketConfiguration={"LocationConstraint": REGION}
        )
        self.sagemaker.create_model_package_group(ModelPackageGroupName="churn")

    def put(self, key, content, **options):
        self.s3.put_object(Bucket="models", Key=key, Body=content, **options)

    def register(self, **container):
        self.sagemaker.create_model_package(
            ModelPackageGroupName="churn",
            ModelApprovalStatus="PendingManualApproval",
            CustomerMetadataProperties={"team": "risk"},
            InferenceSpecification={"Containers": [{"Image": IMAGE, **container}]},
        )

    def describe(self):
        return self.sagemaker.describe_model_package(ModelPackageName=f"{ARN}/churn/1")


@pytest.fixture
def account(aws):
    account = Account(aws)
    account.put("churn/model.tar.gz", b"weights")
    account.register(ModelDataUrl="s3://models/churn/model.tar.gz")
    return account


@pytest.fixture
def model_project(cached_credit, aws):
    return add_registry(cached_credit, "sagemaker", f"{aws.url}/{REGION}", SECRET)


def count_calls(aws, operation):
    return sum(r.headers.get("X-Amz-Target") == f"SageMaker.{operation}" for r in aws.seen)


def test_package_is_imported_and_overwritten_data_is_detected(model_project, account, aws):
    assert model_project.sync().sentence == "Sync complete: 1 new versions."
    version = model_project.version("churn")
    sha256 = hashlib.sha256(b"weights").hexdigest()
    assert [(file["path"], file["sha256"]) for file in version.files] == [("model.tar.gz", sha256)]
    assert version.artifact_version.uri == "s3://models/churn/model.tar.gz"
    assert (version.stage, version.tags) == ("PendingManualApproval", {"team": "risk"})
    aws.seen.clear()
    assert model_project.sync().sentence == "Sync complete: nothing new."
    assert count_calls(aws, "DescribeModelPackage") == 0
    assert check(version).mismatch == ""
    account.put("churn/model.tar.gz", b"swapped")
    assert check(version).mismatch


def test_prefix_excludes_its_neighbors_and_a_checksum_pins_an_object(model_project, account):
    account.put("llm/config.json", b"{}")
    account.put("llm_v2/config.json", b"other")
    source = {"S3Uri": "s3://models/llm", "S3DataType": "S3Prefix", "CompressionType": "None"}
    account.register(ModelDataSource={"S3DataSource": source})
    account.put("pinned.tar.gz", b"weights", ChecksumAlgorithm="SHA256")
    account.register(ModelDataUrl="s3://models/pinned.tar.gz")
    account.register()
    model_project.sync()
    assert [file["path"] for file in model_project.version("churn", 2).files] == ["config.json"]
    pinned = model_project.version("churn", 3)
    assert pinned.digest_basis == DigestBasis.PINNED
    assert pinned.files[0]["sha256"] == hashlib.sha256(b"weights").hexdigest()
    assert model_project.version("churn", 4).digest_basis == DigestBasis.RECORD


def test_only_production_writes_the_approval(model_project, account, aws, settings):
    model_project.sync()
    finish_deployment(model_project, model_project.version("churn"), "staging")
    assert account.describe()["ModelApprovalStatus"] == "PendingManualApproval"
    finish_deployment(model_project, model_project.version("churn"))
    package = account.describe()
    assert package["ModelApprovalStatus"] == model_project.version("churn").stage == "Approved"
    assert package["ApprovalDescription"].endswith(f"{settings.PUBLIC_URL}/change-requests/CR-7/")
    assert model_project.model("churn").aliases == {"staging": 1, "champion": 1}
    assert model_project.findings == []
    connect(model_project.registry).record_approval("churn", 1, package["ApprovalDescription"])
    assert count_calls(aws, "UpdateModelPackage") == 1


def test_approval_outside_gatehouse_opens_a_finding(model_project, account):
    model_project.sync()
    account.sagemaker.update_model_package(
        ModelPackageArn=f"{ARN}/churn/1", ModelApprovalStatus="Approved"
    )
    model_project.sync()
    assert model_project.findings == ["stage_changed"]


def test_quarantined_version_has_a_finding_until_it_is_rejected(model_project, account):
    model_project.sync()
    finish_deployment(model_project, model_project.version("churn"))
    add_quarantine(
        model_project.version("churn").artifact_version, reason="Biased.", by=get_system_user()
    )
    model_project.sync()
    model_project.sync()
    assert model_project.findings == ["still_approved"]
    account.sagemaker.update_model_package(
        ModelPackageArn=f"{ARN}/churn/1", ModelApprovalStatus="Rejected"
    )
    model_project.sync()
    assert not Finding.objects.open().exists()


def test_author_without_an_email_address_can_be_linked_and_erased(model_project, account):
    model_project.sync()
    version, user = model_project.version("churn"), factories.person("anna")
    [author] = version.artifact_version.authors
    assert author == {"mlflow": f"sagemaker:{version.registered_by}"}
    add_identity(user, kind="mlflow", value=author["mlflow"], by=get_system_user())
    record_pruned()  # Disclosures cannot be deleted without this event.
    erase(user)
    assert model_project.version("churn").registered_by == user.pseudonym


@pytest.mark.parametrize(
    ("caller", "roles"),
    [
        ("iam::123456789012:user/staff/anna@example.com", []),
        ("sts::123456789012:assumed-role/SSO_Science/anna@example.com", []),
        ("sts::123456789012:assumed-role/Shared/anna@example.com", ["role/Shared"]),
        ("sts::999999999999:assumed-role/SSO_Science/anna@example.com", ["role/SSO_Science"]),
        ("sts::123456789012:federated-user/anna@example.com", ["federated-user"]),
    ],
)
def test_session_name_leaves_an_unknown_author_unless_its_role_is_trusted(
    model_project, account, aws, settings, caller, roles
):
    from moto.sagemaker.models import sagemaker_backends  # noqa: PLC0415 -- slow to load

    settings.SAGEMAKER_TRUSTED_ROLES = ["123456789012/SSO_*"]
    for package in sagemaker_backends["123456789012"][REGION].model_packages.values():
        package.created_by = {"IamIdentity": {"Arn": f"arn:aws:{caller}"}}
    model_project.sync()
    assert model_project.version("churn").artifact_version.authors == [
        {"email": "anna@example.com"},
        *({"mlflow": f"sagemaker:{role}"} for role in roles),
    ]


@pytest.mark.parametrize(
    ("caller", "needs_voucher"),
    [
        ("iam::123456789012:user/ben@example.com", False),
        ("iam::123456789012:user/pipeline", True),
        ("sts::123456789012:assumed-role/Shared/ben@example.com", True),
    ],
)
def test_only_an_authenticated_person_replaces_a_voucher(db, account, aws, caller, needs_voucher):
    from moto.sagemaker.models import sagemaker_backends  # noqa: PLC0415 -- slow to load

    team = Team(2, protected=False, roles=[("oskar", "project-admin")], gates=[])
    for user, name in ((team.ci, "pipeline"), (team.ben, "role/Shared")):
        add_identity(user, kind="mlflow", value=f"sagemaker:{name}", by=team.admin)
    for package in sagemaker_backends["123456789012"][REGION].model_packages.values():
        package.created_by = {"IamIdentity": {"Arn": f"arn:aws:{caller}"}}
    registry = add_registry(team.project, "sagemaker", f"{aws.url}/{REGION}", SECRET)
    registry.sync()
    team.protect()
    [rule] = team.request(registry.version("churn").artifact_version).rules
    assert bool(rule.get("needs_two_people")) == needs_voucher


def test_denied_approval_is_reported(model_project, account, aws):
    model_project.sync()
    aws.rules.append(
        lambda request: (
            aws_error(400, "AccessDeniedException")
            if request.headers.get("X-Amz-Target") == "SageMaker.UpdateModelPackage"
            else None
        )
    )
    finish_deployment(model_project, model_project.version("churn"))
    order = AliasOrder.objects.get()
    assert order.state == "refused"
    assert "UpdateModelPackage failed with AccessDeniedException" in order.sentence
    assert model_project.findings == []


def test_outage_neither_confirms_nor_deletes(model_project, account, aws):
    succeeded_at = model_project.sync().succeeded_at
    for response in (
        aws_error(400, "ThrottlingException"),
        aws_error(500, "InternalFailure"),
        aws_error(200, "not SageMaker"),
    ):
        aws.rules[:] = [lambda _, response=response: response]
        state = model_project.sync()
        assert (state.result, state.succeeded_at) == ("errored", succeeded_at)
        version = check(model_project.version("churn"))
        assert (version.confirmed_at, version.gone_at, model_project.findings) == (None, None, [])


def test_malformed_secret_is_explained_without_quoting_it(cached_credit, aws):
    state = add_registry(cached_credit, "sagemaker", f"{aws.url}/{REGION}", "hunter2").sync()
    assert "ACCESS_KEY_ID:SECRET_ACCESS_KEY" in state.sentence
    assert "hunter2" not in state.sentence


def test_creator_card_replaced_image_and_deletion(model_project):
    client, now = connect(model_project.registry), datetime(2026, 3, 1, tzinfo=UTC)
    group = {
        "ModelPackageGroupName": "churn",
        "ModelPackageGroupArn": f"{ARN}-group/churn",
        "ModelPackageGroupStatus": "Completed",
        "CreationTime": now,
        "CreatedBy": {},
    }
    role = "arn:aws:sts::123456789012:assumed-role/Scientist/anna@example.com"
    package = {
        "ModelPackageName": "churn",
        "ModelPackageVersion": 1,
        "ModelPackageArn": f"{ARN}/churn/1",
        "ModelPackageStatus": "Completed",
        "ModelPackageStatusDetails": {"ValidationStatuses": []},
        "CreationTime": now,
        "CreatedBy": {"IamIdentity": {"Arn": role}},
        "ModelCard": {"ModelCardContent": '{"model_overview": {}}'},
    }
    with Stubber(client.sagemaker) as stub:
        for image in (IMAGE, f"{IMAGE}-other"):
            stub.add_response("describe_model_package_group", group)
            stub.add_response(
                "describe_model_package",
                {**package, "InferenceSpecification": {"Containers": [{"Image": image}]}},
                {"ModelPackageName": f"{ARN}/churn/1"},
            )
        stub.add_response("describe_model_package_group", group)
        stub.add_client_error(
            "describe_model_package", "ValidationException", "ModelPackage does not exist."
        )
        first, replaced, deleted = (client.version("churn", 1) for _ in range(3))
    assert (first.registered_by, first.card) == ("role/Scientist", '{"model_overview": {}}')
    assert first.source != replaced.source
    assert deleted is None


def test_multipart_checksum_does_not_pin_the_content(model_project):
    client = connect(model_project.registry)
    with Stubber(client.s3) as stub:
        stub.add_response("head_object", {"ContentLength": 9, "ChecksumSHA256": f"{'A' * 43}=-3"})
        [file] = client.files(VersionLocation("churn", 1, "s3://models/model.tar.gz"))
    assert file.sha256 == ""
