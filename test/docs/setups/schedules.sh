set_up() {
  printf '%s\r\n' BEGIN:VCALENDAR VERSION:2.0 BEGIN:VEVENT UID:new-year 'SUMMARY:New Year' \
    "DTSTART;VALUE=DATE:$(($(date +%Y) + 2))0101" END:VEVENT END:VCALENDAR > holidays.ics
  one_node
}
