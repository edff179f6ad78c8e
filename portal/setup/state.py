"""A project's current configuration. The wizard stores no progress; it derives it from this."""

from collections import defaultdict
from dataclasses import dataclass
from functools import cached_property

from django.db.models import Exists, OuterRef

from catalog.access.project_permissions import ProjectPermissions
from catalog.models import (
    ApiToken,
    Artifact,
    ArtifactKind,
    ArtifactVersion,
    Environment,
    Invitation,
    Membership,
    Project,
    Tier,
    TokenScope,
    User,
)
from catalog.permissions import Permission
from catalog.protection.reviewers import find_without_second_reviewer
from deployments.executors.watching import is_watched
from deployments.models import DeploymentState, Target
from deployments.targets.helm_releases import get_helm_releases
from integrations.ci_identity.models import Trust
from integrations.ci_identity.pipelines.plan import list_other_images
from models_registry.models import RegisteredModel, Registry
from releases.models import ChangeRequest, PolicyActivation, PolicyVersion
from releases.models.model_subscription import get_releasable_versions
from releases.policy.baselines.effective import get_effective_policies
from releases.policy.document import ApprovalRule, Policy
from releases.policy.document.rule_groups import group_rules_by_condition
from releases.states import ACTIVE_STATES, ChangeRequestState


@dataclass
class SetupState:
    """The project's configuration and the user who is setting it up."""

    project: Project
    caller: User
    permissions: ProjectPermissions
    chose_model_path: bool = False
    chose_no_registry: bool = False
    chosen_model: str = ""
    """The ID of the model to set up, if the user selected one."""

    @cached_property
    def is_model_path(self) -> bool:
        if self.chose_model_path or self.chose_no_registry or self.pipeline_model:
            return True
        return bool(self.registries) or self.expects_registry

    @property
    def expects_registry(self) -> bool:
        """Whether the user chose a model preset, which the project owns, and CI has sent nothing."""
        return bool(self.own_policies) and not self.has_builds

    @property
    def skips_registry(self) -> bool:
        """Whether the pipeline registers the model instead."""
        if self.registries or self.chose_model_path:
            return False
        return self.chose_no_registry or bool(self.pipeline_model)

    @property
    def pipeline_model(self) -> str:
        """The name of the model that the pipeline registers, if any."""
        return str(self.project.pipeline_settings.get("model", ""))

    @cached_property
    def registries(self) -> list[Registry]:
        return list(
            Registry.objects.filter(project=self.project, is_active=True).select_related("sync")
        )

    @cached_property
    def models(self) -> list[RegisteredModel]:
        """The registered models that have an imported version."""
        rows = RegisteredModel.objects.filter(
            Exists(get_releasable_versions().filter(model=OuterRef("pk"))),
            registry__in=self.registries,
            artifact__kind=ArtifactKind.MODEL,
            artifact__inventory_model__isnull=False,
            gone_at=None,
        )
        return list(rows.select_related("artifact__inventory_model__owner", "subscription"))

    @property
    def configured_models(self) -> list[RegisteredModel]:
        return [model for model in self.models if hasattr(model, "subscription")]

    @cached_property
    def own_policies(self) -> dict[Environment, PolicyVersion]:
        """The active policies that belong to the project."""
        return {
            row: active.policy_version
            for row in self.environments
            if (active := self.policies.get(row.pk)) and active.policy_version.policy.project_id
        }

    def find_assignee(self, kind: str, name: str) -> Invitation | None:
        return next((row for row in self.invitations if [kind, name] in row.assignments), None)

    @cached_property
    def environments(self) -> list[Environment]:
        """The active environments in promotion order, with their deployment targets."""
        environments = self.project.environments.in_use().order_by("position")
        return list(environments.select_related("target__cluster", "target__last_test"))

    @cached_property
    def targets(self) -> list[Target]:
        """The deployment targets of the environments that have one."""
        targets = (getattr(environment, "target", None) for environment in self.environments)
        return [target for target in targets if target is not None]

    @cached_property
    def policies(self) -> dict[int, PolicyActivation]:
        """The active policies by environment ID."""
        activations = PolicyActivation.objects.filter(
            ended_at=None, environment__in=self.environments
        )
        return {
            activation.environment_id: activation
            for activation in activations.select_related("policy_version__policy")
        }

    @cached_property
    def combined_policies(self) -> dict[int, Policy]:
        """Each environment's policy combined with the baselines, by environment id."""
        combined = get_effective_policies(self.environments)
        return {pk: effective.policy for pk, effective in combined.items() if effective.policy}

    @cached_property
    def rules(self) -> list[tuple[ApprovalRule, ...]]:
        """Each group of approval rules that one change must satisfy."""
        return [
            group
            for policy in self.combined_policies.values()
            for group in group_rules_by_condition(policy.approvals)
        ]

    @cached_property
    def production(self) -> list[Environment]:
        return [row for row in self.environments if row.tier == Tier.PRODUCTION]

    @property
    def final_environments(self) -> list[Environment]:
        """Where setup ends: in production, or else in the last environment."""
        return self.production or self.environments[-1:]

    @cached_property
    def first_final_deployment(self) -> ChangeRequest | None:
        """The request that completed the setup."""
        deployed = self.project.change_requests.filter(
            environment__in=self.final_environments,
            deployments__state=DeploymentState.SUCCEEDED,
            imported__isnull=True,
        )
        return deployed.select_related("release", "environment").order_by("number").first()

    @cached_property
    def has_deployments(self) -> bool:
        return bool(self.deployed_environment_ids)

    @cached_property
    def deployed_environment_ids(self) -> set[int]:
        deployed = self.project.change_requests.filter(deployments__state=DeploymentState.SUCCEEDED)
        return set(deployed.order_by().values_list("environment", flat=True).distinct())

    @cached_property
    def imports(self) -> dict[int, ChangeRequest]:
        """The newest import of each environment that is open or has succeeded, by environment ID."""
        watched = [target.environment_id for target in self.targets if is_watched(target)]
        requests = self.project.change_requests.filter(
            environment__in=watched,
            state__in=[*ACTIVE_STATES, ChangeRequestState.DEPLOYED],
            imported__isnull=False,
        )
        rows = requests.select_related("environment").order_by("environment__position", "number")
        return {request.environment_id: request for request in rows}

    @cached_property
    def new_targets(self) -> list[Target]:
        """The watched targets that have neither a deployment nor an import."""
        return [
            target
            for target in filter(is_watched, self.targets)
            if target.environment_id not in {*self.deployed_environment_ids, *self.imports}
        ]

    @cached_property
    def unimported_targets(self) -> list[Target]:
        """Those in which the last connection test found workloads."""
        tests = ((target, getattr(target, "last_test", None)) for target in self.new_targets)
        return [target for target, test in tests if test and test.workloads]

    @cached_property
    def helm_targets(self) -> list[Target]:
        """Those that deploy with Helm, or whose workloads Helm has installed."""
        return [row for row in self.new_targets if row.executor == "helm" or get_helm_releases(row)]

    @cached_property
    def invitations(self) -> list[Invitation]:
        """The invitations that can still be accepted."""
        accounts = User.objects.filter(email__iexact=OuterRef("email"))
        return list(
            self.project.invitations.unexpired().exclude(Exists(accounts)).select_related("role")
        )

    @property
    def is_reviewer_invited(self) -> bool:
        codename = Permission.ACTIVATE_POLICY.codename
        return any(row.role and codename in row.role.permissions for row in self.invitations)

    @cached_property
    def has_reviewer(self) -> bool:
        """Whether a second reviewer exists or is invited. They may not have signed in yet."""
        return self.is_reviewer_invited or not find_without_second_reviewer(self.production)

    @cached_property
    def has_ci_credential(self) -> bool:
        tokens = ApiToken.objects.filter(
            user__service_account__project=self.project, revoked_at=None
        ).exclude(scopes=[TokenScope.SNAPSHOTS])
        return (
            tokens.exists()
            or Trust.objects.filter(account__project=self.project, ended_at=None).exists()
        )

    @cached_property
    def reads_code_reviews(self) -> bool:
        documents = (row.policy_version.document for row in self.policies.values())
        return any(Policy.from_document(document).reads_code_reviews for document in documents)

    @cached_property
    def has_builds(self) -> bool:
        """Whether any artifact version is registered, other than by a model registry or an import."""
        imports = ChangeRequest.objects.filter(
            release__items__artifact_version=OuterRef("pk"), imported__isnull=False
        )
        versions = ArtifactVersion.objects.filter(
            artifact__project=self.project, model_version=None
        )
        return versions.exclude(Exists(imports), commit="").exists()

    @cached_property
    def images(self) -> list[Artifact]:
        return list(self.project.artifacts.filter(kind=ArtifactKind.IMAGE).order_by("name"))

    @property
    def built_images(self) -> list[Artifact]:
        """The images that the project's pipeline builds."""
        others = list_other_images(self.project)
        return [image for image in self.images if image.name not in others]

    @cached_property
    def users_by_role(self) -> dict[str, set[int]]:
        """The IDs of each role's users, directly or through a team. Invited people have negative IDs."""
        users_by_role: dict[str, set[int]] = defaultdict(set)
        rows = (
            Membership.objects.active().filter(project=self.project).select_related("role", "user")
        )
        for membership in rows.prefetch_related("team__members"):
            members = membership.team.members.all() if membership.team else [membership.user]
            users_by_role[membership.role.slug] |= {
                user.pk for user in members if user and user.is_person and user.is_active
            }
        ids = {invitation.email: -invitation.pk for invitation in self.invitations}
        for invitation in self.invitations:
            if invitation.role:
                users_by_role[invitation.role.slug].add(ids[invitation.email])
        return users_by_role
