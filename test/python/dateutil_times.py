"""Reads recurrence rules as JSON lines, and prints the instants that python-dateutil and zoneinfo give for each."""

import json
import sys
from datetime import datetime, timedelta, timezone
from itertools import islice, takewhile
from zoneinfo import ZoneInfo

from dateutil import rrule

# dateutil looks at UNTIL only when it finds a time, so this is what ends its search for a rule that never matches.
rrule.datetime.MAXYEAR = 2070


def instant(local: datetime, zone: ZoneInfo) -> float:
    """Applies Pawl's default DST policy: the first of two times, and the end of a gap."""
    while local.replace(tzinfo=zone).astimezone(timezone.utc).astimezone(zone).replace(tzinfo=None) != local:
        local = local.replace(second=0) + timedelta(minutes=1)
    return local.replace(tzinfo=zone).timestamp() * 1000


for line in sys.stdin:
    case = json.loads(line)
    start = datetime.strptime(case["start"], "%Y%m%dT%H%M%S")
    try:
        found = list(islice(takewhile(lambda time: time.year < 2060, rrule.rrulestr(case["rule"], dtstart=start)), case["count"]))
    except (ValueError, IndexError):
        found = None
    zone = ZoneInfo(case["zone"])
    times = None if found is None else [[time.strftime("%Y%m%dT%H%M%S"), instant(time, zone)] for time in found]
    print(json.dumps({"start": instant(start, zone), "times": times}))
