"""API URLs of the releases app, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path, register_converter

from releases.api.baselines import BaselineReplayView, BaselinesView, BaselineView
from releases.api.builds import CurrentBuildView
from releases.api.calendar import CalendarFileView, CalendarView
from releases.api.cards import (
    CardCycloneDXView,
    CardImportView,
    CardReadmeView,
    CardReviewsView,
    CardRevisionsView,
    ModelCardsView,
    ModelCardView,
)
from releases.api.change_requests import (
    ApproveView,
    ChangeRequestsView,
    ChangeRequestView,
    ConfirmView,
    OverrideView,
    ProjectChangeRequestsView,
    RejectView,
    RescheduleView,
    ReviewView,
    VerdictView,
    WithdrawView,
)
from releases.api.change_windows import ChangeWindowsView, ChangeWindowView, RemoveChangeWindowView
from releases.api.comments import CommentsView
from releases.api.comparisons import VersionComparisonView
from releases.api.conditions import CloseConditionView, ConditionsView
from releases.api.converters import ChangeRequestConverter
from releases.api.diffs import DiffView
from releases.api.dry_runs import DryRunView
from releases.api.evidence import (
    EvidenceView,
    RawEvidenceView,
    ReleaseEvidenceView,
    VersionEvidenceView,
)
from releases.api.evidence_kinds import EvidenceKindsView
from releases.api.freeze_import import FreezeImportView
from releases.api.freezes import FreezesView, FreezeView, RemoveFreezeView
from releases.api.locks import LockView, UnlockView
from releases.api.policies import (
    EnvironmentPolicyView,
    PoliciesView,
    PolicyVersionsView,
    PolicyVersionView,
    PolicyView,
    PublishPolicyView,
)
from releases.api.quarantines import (
    QuarantineReleaseView,
    QuarantinesView,
    QuarantineVersionView,
    QuarantineView,
    RemoveQuarantineView,
)
from releases.api.registries import AttachmentsView, OciRegistriesView, OciRegistryView
from releases.api.releases import ReleasesView, ReleaseView, VersionReleaseView
from releases.api.signers import SignersView, SignerView
from releases.api.validations import (
    RaiseFindingView,
    ResolveValidatorFindingView,
    ValidationDocumentView,
    ValidationsView,
)
from releases.api.values_source import ValuesBaseView
from releases.api.vouchers import VouchersView
from releases.api.waiver_requests import DeclineWaiverRequestView, WaiverRequestsView
from releases.api.waivers import (
    ChangeRequestWaiversView,
    ConfirmWaiverView,
    RevokeWaiverView,
    WaiversView,
    WaiverView,
)

register_converter(ChangeRequestConverter, "api_number")

CHANGE_REQUEST_PATH = "change-requests/<api_number:number>/"
POLICY_PATH = "policies/<slug:name>/"
MODEL_CARD_PATH = "artifact-versions/<int:pk>/card"

urlpatterns: list[URLPattern | URLResolver] = [
    # The most frequently requested routes come first.
    path("change-requests/", ChangeRequestsView.as_view()),
    path(CHANGE_REQUEST_PATH, ChangeRequestView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}diff/", DiffView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}verdict/", VerdictView.as_view()),
    path("bars/", QuarantinesView.as_view()),
    path("bars/<int:pk>/", QuarantineView.as_view()),
    path("bars/<int:pk>/lift/", RemoveQuarantineView.as_view()),
    path("calendar/", CalendarView.as_view()),
    path("calendar.ics", CalendarFileView.as_view()),
    path("freezes/", FreezesView.as_view()),
    path("freezes/import/", FreezeImportView.as_view()),
    path("freezes/<int:pk>/", FreezeView.as_view()),
    path("freezes/<int:pk>/lift/", RemoveFreezeView.as_view()),
    path("change-windows/", ChangeWindowsView.as_view()),
    path("change-windows/<int:pk>/", ChangeWindowView.as_view()),
    path("change-windows/<int:pk>/lift/", RemoveChangeWindowView.as_view()),
    path("projects/<slug:slug>/environments/<slug:name>/lock/", LockView.as_view()),
    path("projects/<slug:slug>/environments/<slug:name>/unlock/", UnlockView.as_view()),
    path("projects/<slug:slug>/environments/<slug:name>/values-base/", ValuesBaseView.as_view()),
    path("artifact-versions/<int:pk>/bar/", QuarantineVersionView.as_view()),
    path("releases/<int:pk>/bar/", QuarantineReleaseView.as_view()),
    path("artifact-versions/<int:pk>/evidence/", VersionEvidenceView.as_view()),
    path("model-versions/<int:pk>/vouchers/", VouchersView.as_view()),
    path("model-cards/", ModelCardsView.as_view()),
    path(f"{MODEL_CARD_PATH}/", ModelCardView.as_view()),
    path(f"{MODEL_CARD_PATH}/import/", CardImportView.as_view()),
    path(f"{MODEL_CARD_PATH}/reviews/", CardReviewsView.as_view()),
    path(f"{MODEL_CARD_PATH}/revisions/", CardRevisionsView.as_view()),
    path(f"{MODEL_CARD_PATH}.cdx.json", CardCycloneDXView.as_view()),
    path(f"{MODEL_CARD_PATH}.md", CardReadmeView.as_view()),
    path("artifact-versions/<int:pk>/comparison/", VersionComparisonView.as_view()),
    path("artifact-versions/<int:pk>/attachments/", AttachmentsView.as_view()),
    path("projects/<slug:slug>/oci-registries/", OciRegistriesView.as_view()),
    path("projects/<slug:slug>/oci-registries/<int:pk>/", OciRegistryView.as_view()),
    path("projects/<slug:slug>/trusted-signers/", SignersView.as_view()),
    path("projects/<slug:slug>/trusted-signers/<int:pk>/", SignerView.as_view()),
    path("releases/<int:pk>/evidence/", ReleaseEvidenceView.as_view()),
    path("evidence-kinds/", EvidenceKindsView.as_view()),
    path("evidence/<int:pk>/", EvidenceView.as_view()),
    path("evidence/<int:pk>/raw/", RawEvidenceView.as_view()),
    path("projects/<slug:slug>/releases/", ReleasesView.as_view()),
    path("artifact-versions/<int:pk>/release/", VersionReleaseView.as_view()),
    path("projects/<slug:slug>/current-build/", CurrentBuildView.as_view()),
    path("releases/<int:pk>/", ReleaseView.as_view()),
    path("projects/<slug:slug>/change-requests/", ProjectChangeRequestsView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}approve/", ApproveView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}confirm/", ConfirmView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}reject/", RejectView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}override/", OverrideView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}withdraw/", WithdrawView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}comments/", CommentsView.as_view()),
    path("projects/<slug:slug>/check/", DryRunView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}review/", ReviewView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}waivers/", ChangeRequestWaiversView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}reschedule/", RescheduleView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}waiver-requests/", WaiverRequestsView.as_view()),
    path("waiver-requests/<int:pk>/decline/", DeclineWaiverRequestView.as_view()),
    path("model-inventory/<int:pk>/validations/", ValidationsView.as_view()),
    path("model-inventory/<int:pk>/findings/", RaiseFindingView.as_view()),
    path("findings/<int:pk>/resolve/", ResolveValidatorFindingView.as_view()),
    path("validation-documents/<int:pk>/", ValidationDocumentView.as_view()),
    path("conditions/", ConditionsView.as_view()),
    path("conditions/<int:pk>/close/", CloseConditionView.as_view()),
    path("waivers/", WaiversView.as_view()),
    path("waivers/<int:pk>/", WaiverView.as_view()),
    path("waivers/<int:pk>/confirm/", ConfirmWaiverView.as_view()),
    path("waivers/<int:pk>/end/", RevokeWaiverView.as_view()),
    path("baseline-policies/", BaselinesView.as_view()),
    path("baseline-policies/<slug:name>/", BaselineView.as_view()),
    path("baseline-policies/<slug:name>/replay/", BaselineReplayView.as_view()),
    path("policies/", PoliciesView.as_view()),
    path(POLICY_PATH, PolicyView.as_view()),
    path(f"{POLICY_PATH}versions/", PolicyVersionsView.as_view()),
    path(f"{POLICY_PATH}versions/<int:number>/", PolicyVersionView.as_view()),
    path(f"{POLICY_PATH}versions/<int:number>/publish/", PublishPolicyView.as_view()),
    path("projects/<slug:slug>/environments/<slug:name>/policy/", EnvironmentPolicyView.as_view()),
]
