// Schedules that people bring along: from systemd, and from earlier versions of Pawl.

import assert from "node:assert/strict";
import { test } from "node:test";
import { refuseDialect } from "../../src/schedule/dialects.ts";
import { readPhrase } from "../../src/schedule/phrase.ts";

test("a systemd time is named as one, with what to write instead", () => {
  const advice = {
    "Tue..Thu 7:00": '"0 7 * * TUE-THU"',
    "Sat *-*-* 04:00:00": '"0 4 * * SAT"',
    "*:0/15": '"*/15 * * * *"',
    "*-*-01": '"0 0 1 * *"',
    "OnCalendar=Monday,Friday 09:30:10 Europe/Berlin": '"10 30 9 * * MON,FRI" with the time zone Europe/Berlin',
    "Mon *-*-1..7 09:00": ".timer file",
    "2027-*-01 09:00": ".timer file",
    "*-02~03": ".timer file",
    "OnCalendar=weekly": ".timer file",
  };
  for (const [text, expected] of Object.entries(advice)) {
    const isHelpful = ({ message }: Error): boolean => message.includes("systemd OnCalendar") && message.includes(expected);
    assert.throws(() => readPhrase(text), isHelpful, text);
    assert.throws(() => refuseDialect(text, text.split(" "), Error), isHelpful, text);
  }
  assert.deepEqual(readPhrase("2027-01-05 09:00 Europe/Berlin"), { at: "2027-01-05T08:00:00.000Z" });
});

test("phrases that Pawl 0.3 read as intended are still read", () => {
  const plainly = {
    "every 30M": "every 30 minutes",
    "every 5M": "every 5 minutes",
    "every 1H6M": "every 66 minutes",
    "every 2M30S": "every 150 seconds",
    "daily at 6:00 and 6pm": "daily at 6am and 6pm",
    "hourly from 8:00 to 8pm": "hourly from 8am to 8pm",
    "the 1st the 15th of every month at 9:00": "the 1st and 15th of every month at 9:00",
  };
  for (const [phrase, plain] of Object.entries(plainly)) assert.deepEqual(readPhrase(phrase), readPhrase(plain));
});
