"""Check that subject keys can be decrypted and that erased keys are gone."""

from audit.doctor.results import DoctorResult, build_result, fetch_rows, fetch_value
from audit.privacy.errors import WrongPrivacyKey
from audit.privacy.wrapping import unwrap_key, uses_current_secret

_RESTORED_KEYS_SQL = """
SELECT DISTINCT k.subject FROM audit_event e
JOIN audit_subjectkey k ON k.subject = e.facts #>> '{data,subject_id}'
WHERE e.type = 'audit.erased' AND k.wrapped IS NOT NULL ORDER BY 1 LIMIT 10
"""
_SUBJECT_KEYS_SQL = (
    "SELECT subject, wrapped FROM audit_subjectkey WHERE wrapped IS NOT NULL ORDER BY subject"
)


def check_personal_data() -> DoctorResult:
    """Check that PRIVACY_KEY decrypts every subject key and that erased subjects have no key."""
    problems = [
        (
            f"{subject} was erased, but a restore brought back the key. A worker will erase it "
            "again. Check that the workers are running."
        )
        for (subject,) in fetch_rows(_RESTORED_KEYS_SQL)
    ]
    unreadable, outdated = 0, 0
    for subject, wrapped in fetch_rows(_SUBJECT_KEYS_SQL):
        try:
            unwrap_key(subject, bytes(wrapped))
            outdated += not uses_current_secret(bytes(wrapped))
        except WrongPrivacyKey:
            unreadable += 1
    if unreadable:
        problems.append(
            f"{unreadable} subject keys were encrypted with a different PRIVACY_KEY, so their "
            "data is unreadable. Add the previous secret after the current one."
        )
    keys = fetch_value("SELECT count(*) FROM audit_subjectkey WHERE wrapped IS NOT NULL")
    outdated_text = (
        f", {outdated} of them with a previous secret (run manage.py rewrap_subject_keys)"
        if outdated
        else ""
    )
    return build_result(
        "personal data",
        problems,
        success_message=(
            f"PRIVACY_KEY decrypts all {keys} subject keys{outdated_text}. Erased subjects have "
            "no key."
        ),
    )
