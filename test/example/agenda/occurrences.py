"""When an event takes place and its reminders are due, by dateutil and zoneinfo. It shares no code with Pawl or the example.

An event is its row as JSON. Instants are Unix seconds.
"""

from datetime import UTC, date, datetime, time, timedelta
from zoneinfo import ZoneInfo

from dateutil.rrule import rrulestr

COMPACT = "%Y%m%dT%H%M%S"
DAY = 86_400


def local_of(instant, zone):
    return datetime.fromtimestamp(instant, ZoneInfo(zone)).replace(tzinfo=None, fold=0)


def instant_of(local, zone):
    """A time that occurs twice means the first, and one that DST skips means the end of the gap."""
    while local_of(instant := local.replace(tzinfo=ZoneInfo(zone)).timestamp(), zone) != local:
        local = local.replace(second=0) + timedelta(minutes=1)
    return instant


def due_of(instant, before, zone):
    if before == 0 or before % DAY:
        return instant - before
    return instant_of(local_of(instant, zone) - timedelta(seconds=before), zone)


def occurrences(event, start, end):
    """Returns the instants from `start` to `end`, each with the local time that the rule gave it. Raises ValueError for a bad rule."""
    zone, first = event["timezone"], datetime.combine(date.fromisoformat(event["day"]), time.fromisoformat(event["time"] or "09:00"))
    around = local_of(start - DAY, zone), local_of(end + DAY, zone)
    originals = rrulestr(event["rule"], dtstart=first).between(*around) if event["rule"] else [first]
    changes = {datetime.strptime(old, COMPACT): new and datetime.strptime(new, COMPACT) for old, new in event["changes"].items()}
    last_day = date.fromisoformat(event["last_day"] or "9999-01-01")
    found = {}
    for original, local in {**{each: each for each in originals}, **changes}.items():
        if local is not None and local.date() <= last_day and start <= (instant := instant_of(local, zone)) <= end:
            found[instant] = original
    return dict(sorted(found.items()))


def next_change(zone, after):
    """Returns the instant of the zone's next DST change, and by how many seconds its clocks move."""
    at = datetime.fromisoformat(after).replace(tzinfo=UTC).timestamp()

    def offset(instant):
        return datetime.fromtimestamp(instant, ZoneInfo(zone)).utcoffset().total_seconds()

    while offset(at) == offset(at - 3600):
        at += 3600
    return at, offset(at) - offset(at - 3600)


def shown(instant):
    return f"{datetime.fromtimestamp(instant, UTC):%m-%d %H:%M:%S.%f}"[:-3]
