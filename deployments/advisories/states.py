"""The results of matching, and the reasons why one can be unknown."""

from django.db import models


class MatchStatus(models.TextChoices):
    """A package version that was never affected has no match."""

    AFFECTED = "affected"
    UNKNOWN = "unknown"
    CLOSED = "closed"


class MatchReason(models.TextChoices):
    """Why a match is unknown or closed."""

    UNORDERED_VERSION = "unordered_version", "The version cannot be compared with the advisory"
    OTHER_NUMBERING = "other_numbering", "The advisory uses another version numbering"
    OTHER_STREAM = "other_stream", "The advisory may be about another module stream"
    OTHER_PLATFORM = "other_platform", "The advisory may be about another platform"
    MISSING_RECORD = "missing_record", "The advisory left its feed without being withdrawn"
    WITHDRAWN = "withdrawn", "The advisory was withdrawn"
    CORRECTED = "corrected", "The advisory no longer lists this version"


class GapCode(models.TextChoices):
    """Why a report without matches may still list a vulnerable package."""

    OFF = "off", "Advisory feeds are off"
    PENDING = "pending", "Not matched against advisories yet"
    STALE = "stale", "An advisory feed is out of date"
    UNSUPPORTED_ECOSYSTEM = "unsupported_ecosystem", "No advisory feed covers some packages"
    UNSUPPORTED_RELEASE = "unsupported_release", "No advisory feed covers the distribution release"
    NO_SOURCE_PACKAGES = "no_source_packages", "The report does not name source packages"
    UNCERTAIN_VERSION = "uncertain_version", "A version cannot be compared with an advisory"
    UNCERTAIN_GROUP = "uncertain_group", "An advisory lists the artifact under another Maven group"
    UNREADABLE_NAME = "unreadable_name", "Some names are not valid package names"
    FIXES_ONLY = "fixes_only", "The advisory feed lists only fixed vulnerabilities"
    END_OF_LIFE = "end_of_life", "The distribution release is past its end of life"
    MISSING_RECORD = "missing_record", "An advisory left its feed without being withdrawn"


class FeedStatus(models.TextChoices):
    """Only a current feed can show that a package is not affected."""

    PENDING = "pending"
    CURRENT = "current"
    STALE = "stale"
    FAILED = "failed"
