"""Calendar start times, checked against a minute-by-minute scan that uses cron recurrences."""

from datetime import UTC, datetime, timedelta
from random import Random
from zoneinfo import ZoneInfo

import pytest
from croniter import croniter

from catalog.errors import InvalidInput
from releases.calendar.environment_calendar import CalendarEntry, EnvironmentCalendar
from releases.recurrence.descriptions import describe_recurrence
from releases.recurrence.rules import TimeSpan, get_series, get_series_end, normalize_rule

ZONES = ("Europe/Berlin", "America/New_York", "Asia/Kolkata", "UTC")
RULES = (
    ("* * *", "FREQ=DAILY"),
    ("* * 5", "FREQ=WEEKLY;BYDAY=FR"),
    ("* * 1-5", "FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR"),
    ("15 * *", "FREQ=MONTHLY;BYMONTHDAY=15"),
    ("* * 2#2", "FREQ=MONTHLY;BYDAY=2TU"),
    ("* * L5", "FREQ=MONTHLY;BYDAY=-1FR"),
)
WALK = timedelta(days=4)
MINUTE = timedelta(minutes=1)
BERLIN = ZoneInfo("Europe/Berlin")


class RandomPeriod:
    """A random freeze or change window, with a reference implementation based on cron and local time."""

    def __init__(self, random, around):
        self.kind = random.choice(["freeze", "freeze", "window"])
        self.zone = ZoneInfo(random.choice(ZONES))
        cron, rule = random.choice(RULES)
        # Avoid the hours of daylight saving transitions, which are tested separately below.
        hour, minute = random.randrange(4, 24), random.randrange(60)
        ends_hour = random.randrange(4, 24)
        after = around.replace(tzinfo=None) - timedelta(days=70)
        starts = croniter(f"{minute} {hour} {cron}", after)
        self.starts = [starts.get_next(datetime) for _ in range(150)]
        days = random.choice([0, 1, 2, 3]) if hour < ends_hour else random.choice([1, 2, 3])
        first = self.starts[0]
        self.length = first.replace(hour=ends_hour) + timedelta(days=days) - first
        self.length = max(self.length, random.choice([MINUTE, timedelta(hours=1)]))
        if (first + self.length).hour < 4:
            self.length += timedelta(hours=4)
        begins, ends = self.at(first), self.at(first + self.length)
        self.entry = CalendarEntry(
            self.kind, id(self), "N", "R", begins, ends, rule, self.zone.key, "finish"
        )

    def at(self, clock):
        return clock.replace(tzinfo=self.zone).astimezone(UTC)

    def holds(self, moment):
        clock = moment.astimezone(self.zone).replace(tzinfo=None)
        return any(start <= clock < start + self.length for start in self.starts)


def reference_can_start(times, moment):
    windows = [time for time in times if time.kind == "window"]
    frozen = any(time.holds(moment) for time in times if time.kind == "freeze")
    return not frozen and (not windows or any(window.holds(moment) for window in windows))


@pytest.mark.parametrize("seed", range(12))
def test_start_times_match_minute_by_minute_reference(seed):
    random = Random(seed)
    # Every other scan crosses a daylight saving transition.
    changes = [datetime(2027, *day, tzinfo=UTC) for day in ((3, 27), (10, 30), (3, 13))]
    new_year = datetime(2027, 1, 1, tzinfo=UTC)
    start = random.choice(changes) if seed % 2 else new_year + timedelta(seed * 29)
    times = [RandomPeriod(random, start) for _ in range(random.randrange(1, 5))]
    calendar = EnvironmentCalendar("staging", tuple(time.entry for time in times))
    walk = [start + number * MINUTE for number in range(WALK // MINUTE)]
    free = [moment for moment in walk if reference_can_start(times, moment)]
    assert [moment for moment in walk if not calendar.get_restrictions(moment)] == free
    for since in random.sample(walk, 20):
        opens = calendar.find_next_opening(since)
        expected = next((moment for moment in free if moment >= since), None)
        assert opens == expected or (expected is None and (opens is None or opens > walk[-1]))


def weekend(first_friday):
    """Friday 16:00 to Monday 06:00, each week, in Berlin."""
    starts = datetime(*first_friday, 16, tzinfo=BERLIN)
    ends = (starts + timedelta(days=3)).replace(hour=6)
    return get_series("FREQ=WEEKLY", "Europe/Berlin", starts.astimezone(UTC), ends.astimezone(UTC))


@pytest.mark.parametrize(
    ("friday", "hours"), [((2027, 3, 19), 62), ((2027, 3, 26), 61), ((2027, 10, 29), 63)]
)
def test_recurring_period_keeps_local_end_time_across_dst(friday, hours):
    begins = datetime(*friday, 16, tzinfo=BERLIN)
    span = weekend((2027, 1, 1)).at(begins.astimezone(UTC))
    assert span.ends - span.starts == timedelta(hours=hours)
    assert span.ends.astimezone(BERLIN).hour == 6


def test_occurrence_in_skipped_hour_is_shifted():
    starts = datetime(
        2027, 3, 27, 1, 30, tzinfo=UTC
    )  # 02:30 in Berlin, which is skipped the next day
    rule = get_series("FREQ=DAILY", "Europe/Berlin", starts, starts + timedelta(minutes=15))
    assert rule.after(starts) == TimeSpan(
        datetime(2027, 3, 28, 1, 30, tzinfo=UTC), datetime(2027, 3, 28, 1, 45, tzinfo=UTC)
    )


@pytest.mark.parametrize(
    ("rule", "description"),
    [
        ("FREQ=WEEKLY", "every Friday"),
        ("FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR", "Monday to Friday"),
        ("FREQ=WEEKLY;INTERVAL=2;BYDAY=TU,FR", "every 2 weeks on Tuesday and Friday"),
        ("FREQ=MONTHLY;BYDAY=-1FR", "every month on the last Friday"),
        ("FREQ=MONTHLY;BYDAY=FR;BYSETPOS=2", "every month on the second Friday"),
        ("FREQ=YEARLY", "every year on 12 March"),
        ("FREQ=DAILY;COUNT=3", "every day, 3 times"),
        ("FREQ=DAILY;UNTIL=20270315T230000Z", "every day, until 16 Mar 2027"),
        ("FREQ=YEARLY;BYMONTHDAY=12", "FREQ=YEARLY;BYMONTHDAY=12"),
        ("FREQ=MONTHLY;BYMONTHDAY=1,15", "FREQ=MONTHLY;BYMONTHDAY=1,15"),
    ],
)
def test_recurrence_is_described_or_shown_verbatim(rule, description):
    assert describe_recurrence(rule, datetime(2027, 3, 12, 16, tzinfo=BERLIN)) == description


def test_one_second_freeze_blocks_for_one_second():
    begins = datetime(2027, 1, 1, tzinfo=UTC)
    ends = begins + timedelta(seconds=1)
    entry = CalendarEntry("freeze", 1, "N", "R", begins, ends, "", "UTC", "finish")
    calendar = EnvironmentCalendar("staging", (entry,))
    assert calendar.find_next_opening(begins) == ends
    assert [bool(calendar.get_restrictions(at)) for at in (begins - MINUTE, begins, ends)] == [
        False,
        True,
        False,
    ]


@pytest.mark.parametrize("kind", ["freeze", "window"])
def test_continuous_freeze_has_no_opening(kind):
    begins = datetime(2027, 1, 1, tzinfo=UTC)
    ends = begins + timedelta(days=1)
    frozen = CalendarEntry("freeze", 1, "N", "R", begins, ends, "FREQ=DAILY", "UTC", "finish")
    other = CalendarEntry(kind, 2, "N", "R", begins, ends - MINUTE, "FREQ=WEEKLY", "UTC", "finish")
    assert EnvironmentCalendar("staging", (frozen, other)).find_next_opening(begins) is None


def test_until_date_includes_the_whole_day():
    friday = datetime(2027, 1, 1, 15, tzinfo=UTC)
    rule = normalize_rule("RRULE:FREQ=WEEKLY;UNTIL=20270115", friday, "Europe/Berlin")
    assert rule == "FREQ=WEEKLY;UNTIL=20270115T225959Z"
    times = get_series(rule, "Europe/Berlin", friday, friday + timedelta(hours=1))
    assert len(times.between(friday, friday + timedelta(days=60))) == 3
    assert get_series_end(
        "FREQ=DAILY;COUNT=2", "UTC", friday, friday + MINUTE
    ) == friday + MINUTE + timedelta(1)


def test_start_that_does_not_match_rule_suggests_next_date():
    with pytest.raises(InvalidInput, match="next matching date, Friday, 2027-01-08"):
        normalize_rule("FREQ=WEEKLY;BYDAY=FR", datetime(2027, 1, 2, 15, tzinfo=UTC), "UTC")
