"""API URLs of the releases app, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path, register_converter

from releases.api.baselines import BaselineViewSet
from releases.api.builds import CurrentBuildView
from releases.api.calendar import CalendarViewSet
from releases.api.cards import CardImportView, ModelCardsView, ModelCardViewSet
from releases.api.change_requests import ChangeRequestListViewSet, ChangeRequestViewSet, VerdictView
from releases.api.change_windows import ChangeWindowViewSet
from releases.api.comments import CommentsView
from releases.api.comparisons import VersionComparisonView
from releases.api.conditions import ConditionViewSet
from releases.api.converters import ChangeRequestConverter
from releases.api.diffs import DiffView
from releases.api.dry_runs import DryRunView
from releases.api.evidence import EvidenceViewSet, ReleaseEvidenceView, VersionEvidenceView
from releases.api.evidence_kinds import EvidenceKindViewSet
from releases.api.freeze_import import FreezeImportView
from releases.api.freezes import FreezeViewSet
from releases.api.locks import LockViewSet
from releases.api.policies import EnvironmentPolicyViewSet, PolicyVersionViewSet, PolicyViewSet
from releases.api.quarantines import QuarantineViewSet
from releases.api.registries import AttachmentsView, OciRegistryViewSet
from releases.api.releases import ReleaseViewSet
from releases.api.signers import SignerViewSet
from releases.api.validations import (
    ValidationDocumentView,
    ValidationsView,
    ValidatorFindingViewSet,
)
from releases.api.values_source import ValuesBaseView
from releases.api.vouchers import VoucherViewSet
from releases.api.waiver_requests import WaiverRequestViewSet
from releases.api.waivers import WaiverViewSet

register_converter(ChangeRequestConverter, "api_number")

CHANGE_REQUEST_PATH = "change-requests/<api_number:number>/"
POLICY_PATH = "policies/<slug:name>/"
MODEL_CARD_PATH = "artifact-versions/<int:pk>/card"

urlpatterns: list[URLPattern | URLResolver] = [
    # The most frequently requested routes come first.
    path("change-requests/", ChangeRequestListViewSet.as_route("list")),
    path(CHANGE_REQUEST_PATH, ChangeRequestViewSet.as_route("read")),
    path(f"{CHANGE_REQUEST_PATH}diff/", DiffView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}verdict/", VerdictView.as_view()),
    path("bars/", QuarantineViewSet.as_route("list")),
    path("bars/<int:pk>/", QuarantineViewSet.as_route("read")),
    path("bars/<int:pk>/lift/", QuarantineViewSet.as_route("remove")),
    path("calendar/", CalendarViewSet.as_route("read")),
    path("calendar.ics", CalendarViewSet.as_route("file")),
    path("freezes/", FreezeViewSet.as_route("list", "create")),
    path("freezes/import/", FreezeImportView.as_view()),
    path("freezes/<int:pk>/", FreezeViewSet.as_route("read", "change")),
    path("freezes/<int:pk>/lift/", FreezeViewSet.as_route("remove")),
    path("change-windows/", ChangeWindowViewSet.as_route("list", "create")),
    path("change-windows/<int:pk>/", ChangeWindowViewSet.as_route("read", "change")),
    path("change-windows/<int:pk>/lift/", ChangeWindowViewSet.as_route("remove")),
    path("projects/<slug:slug>/environments/<slug:name>/lock/", LockViewSet.as_route("lock")),
    path("projects/<slug:slug>/environments/<slug:name>/unlock/", LockViewSet.as_route("unlock")),
    path("projects/<slug:slug>/environments/<slug:name>/values-base/", ValuesBaseView.as_view()),
    path("artifact-versions/<int:pk>/bar/", QuarantineViewSet.as_route("add_for_version")),
    path("releases/<int:pk>/bar/", QuarantineViewSet.as_route("add_for_release")),
    path("artifact-versions/<int:pk>/evidence/", VersionEvidenceView.as_view()),
    path("model-versions/<int:pk>/vouchers/", VoucherViewSet.as_route("vouchers", "vouch")),
    path("model-cards/", ModelCardsView.as_view()),
    path(f"{MODEL_CARD_PATH}/", ModelCardViewSet.as_route("read", "save", "update")),
    path(f"{MODEL_CARD_PATH}/import/", CardImportView.as_view()),
    path(f"{MODEL_CARD_PATH}/reviews/", ModelCardViewSet.as_route("review")),
    path(f"{MODEL_CARD_PATH}/revisions/", ModelCardViewSet.as_route("revisions")),
    path(f"{MODEL_CARD_PATH}.cdx.json", ModelCardViewSet.as_route("cyclonedx")),
    path(f"{MODEL_CARD_PATH}.md", ModelCardViewSet.as_route("readme")),
    path("artifact-versions/<int:pk>/comparison/", VersionComparisonView.as_view()),
    path("artifact-versions/<int:pk>/attachments/", AttachmentsView.as_view()),
    path("projects/<slug:slug>/oci-registries/", OciRegistryViewSet.as_route("list", "set")),
    path("projects/<slug:slug>/oci-registries/<int:pk>/", OciRegistryViewSet.as_route("remove")),
    path("projects/<slug:slug>/trusted-signers/", SignerViewSet.as_route("list", "add")),
    path("projects/<slug:slug>/trusted-signers/<int:pk>/", SignerViewSet.as_route("remove")),
    path("releases/<int:pk>/evidence/", ReleaseEvidenceView.as_view()),
    path("evidence-kinds/", EvidenceKindViewSet.as_route("list", "save")),
    path("evidence/<int:pk>/", EvidenceViewSet.as_route("read")),
    path("evidence/<int:pk>/raw/", EvidenceViewSet.as_route("download")),
    path("projects/<slug:slug>/releases/", ReleaseViewSet.as_route("list", "create")),
    path("artifact-versions/<int:pk>/release/", ReleaseViewSet.as_route("create_from_version")),
    path("projects/<slug:slug>/current-build/", CurrentBuildView.as_view()),
    path("releases/<int:pk>/", ReleaseViewSet.as_route("read")),
    path(
        "projects/<slug:slug>/change-requests/",
        ChangeRequestListViewSet.as_route("list_for_project", "create"),
    ),
    path(f"{CHANGE_REQUEST_PATH}approve/", ChangeRequestViewSet.as_route("approve")),
    path(f"{CHANGE_REQUEST_PATH}confirm/", ChangeRequestViewSet.as_route("confirm")),
    path(f"{CHANGE_REQUEST_PATH}reject/", ChangeRequestViewSet.as_route("reject")),
    path(f"{CHANGE_REQUEST_PATH}override/", ChangeRequestViewSet.as_route("override")),
    path(f"{CHANGE_REQUEST_PATH}withdraw/", ChangeRequestViewSet.as_route("withdraw")),
    path(f"{CHANGE_REQUEST_PATH}comments/", CommentsView.as_view()),
    path("projects/<slug:slug>/check/", DryRunView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}review/", ChangeRequestViewSet.as_route("review")),
    path(f"{CHANGE_REQUEST_PATH}waivers/", WaiverViewSet.as_route("create")),
    path(f"{CHANGE_REQUEST_PATH}reschedule/", ChangeRequestViewSet.as_route("reschedule")),
    path(f"{CHANGE_REQUEST_PATH}waiver-requests/", WaiverRequestViewSet.as_route("list", "create")),
    path("waiver-requests/<int:pk>/decline/", WaiverRequestViewSet.as_route("decline")),
    path("model-inventory/<int:pk>/validations/", ValidationsView.as_view()),
    path("model-inventory/<int:pk>/findings/", ValidatorFindingViewSet.as_route("create")),
    path("findings/<int:pk>/resolve/", ValidatorFindingViewSet.as_route("resolve")),
    path("validation-documents/<int:pk>/", ValidationDocumentView.as_view()),
    path("conditions/", ConditionViewSet.as_route("list")),
    path("conditions/<int:pk>/close/", ConditionViewSet.as_route("close")),
    path("waivers/", WaiverViewSet.as_route("list")),
    path("waivers/<int:pk>/", WaiverViewSet.as_route("read")),
    path("waivers/<int:pk>/confirm/", WaiverViewSet.as_route("confirm")),
    path("waivers/<int:pk>/end/", WaiverViewSet.as_route("revoke")),
    path("baseline-policies/", BaselineViewSet.as_route("list", "activate")),
    path("baseline-policies/<slug:name>/", BaselineViewSet.as_route("read", "remove")),
    path("baseline-policies/<slug:name>/replay/", BaselineViewSet.as_route("replay")),
    path("policies/", PolicyViewSet.as_route("list", "create")),
    path(POLICY_PATH, PolicyViewSet.as_route("read")),
    path(f"{POLICY_PATH}versions/", PolicyVersionViewSet.as_route("list", "save")),
    path(f"{POLICY_PATH}versions/<int:number>/", PolicyVersionViewSet.as_route("read")),
    path(f"{POLICY_PATH}versions/<int:number>/publish/", PolicyVersionViewSet.as_route("publish")),
    path(
        "projects/<slug:slug>/environments/<slug:name>/policy/",
        EnvironmentPolicyViewSet.as_route("read", "activate"),
    ),
]
