"""What this app provides to lower layers. See ``common.hooks``."""

from catalog.accounts.in_progress import UNFINISHED_WORK, UnfinishedWorkFinder
from catalog.protection.rules import RULE_SOURCE, RuleSource
from models_registry.display.sections import VERSION_SECTIONS, SectionProvider
from models_registry.hooks import MODEL_CARDS, CardPreparer
from models_registry.inventory.hooks import VALIDATOR_RULES, ValidatorRules
from releases.contents.deployed_versions import DEPLOYED_VERSIONS, DeployedVersionsProvider
from releases.hooks import VALID_CARD_REVIEWS, ReviewFinder


@RULE_SOURCE.register
def _load_rule_source() -> RuleSource:
    from releases.protection import rules

    return rules


@DEPLOYED_VERSIONS.register
def _load_deployed_versions() -> DeployedVersionsProvider:
    from releases.state_history import reader

    return reader


@MODEL_CARDS.register
def _load_model_cards() -> CardPreparer:
    from releases.actions.prepare_cards import prepare_model_cards

    return prepare_model_cards


@VALID_CARD_REVIEWS.register
def _load_valid_card_reviews() -> ReviewFinder:
    from releases.model_review.cards.valid_reviews import find_valid_reviews

    return find_valid_reviews


@VALIDATOR_RULES.register
def _load_validator_rules() -> ValidatorRules:
    from releases.protection import rules

    return rules


@UNFINISHED_WORK["change requests"].register
def _load_unfinished_change_requests() -> UnfinishedWorkFinder:
    from releases.workflow.in_progress import find_active_change_requests

    return find_active_change_requests


@UNFINISHED_WORK["approvals"].register
def _load_unfinished_approvals() -> UnfinishedWorkFinder:
    from releases.workflow.in_progress import find_token_approvals

    return find_token_approvals


@VERSION_SECTIONS["quarantine"].register
def _load_quarantine_section() -> SectionProvider:
    from releases.quarantine.section import bars_section

    return bars_section


@VERSION_SECTIONS["status"].register
def _load_status_section() -> SectionProvider:
    from releases.model_review.status_section import status_section

    return status_section


@VERSION_SECTIONS["prompt"].register
def _load_prompt_section() -> SectionProvider:
    from releases.model_review.prompt_section import get_prompt_section

    return get_prompt_section


@VERSION_SECTIONS["model card"].register
def _load_model_card_section() -> SectionProvider:
    from releases.model_review.cards.section import card_section

    return card_section


@VERSION_SECTIONS["comparison"].register
def _load_comparison_section() -> SectionProvider:
    from releases.model_review.comparison.section import comparison_section

    return comparison_section
