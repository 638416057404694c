"""The JSON of the API as types. Generated from Pawl's OpenAPI document by `npm run docs`. Don't edit it."""

from typing import Any, Literal, Optional, TypedDict, Union


class ScheduleDst(TypedDict, total=False):
    gap: Literal["run_at_gap_end", "skip"]
    overlap: Literal["first", "second", "both"]


class ScheduleAnyOfItemDst(TypedDict, total=False):
    gap: Literal["run_at_gap_end", "skip"]
    overlap: Literal["first", "second", "both"]


class ScheduleAnyOfItem(TypedDict, total=False):
    cron: str
    timezone: str
    dst: ScheduleAnyOfItemDst
    every: str
    anchor: str


class _ScheduleCalendarRequired(TypedDict):
    name: str


class _ScheduleCalendarOptional(TypedDict, total=False):
    on_holiday: Literal["skip", "next", "previous"]


class ScheduleCalendar(_ScheduleCalendarRequired, _ScheduleCalendarOptional):
    pass


class Schedule(TypedDict, total=False):
    cron: str
    timezone: str
    dst: ScheduleDst
    every: str
    anchor: str
    when: str
    after_end: bool
    rrule: Union[str, list[str]]
    before: str
    any_of: list[ScheduleAnyOfItem]
    start_at: str
    end_at: str
    jitter: str
    max_executions: int
    calendar: ScheduleCalendar
    at: str
    at_boot: bool
    as_of: str


class _DependsOnFormItemRequired(TypedDict):
    job_id: str


class _DependsOnFormItemOptional(TypedDict, total=False):
    on: Literal["success", "failure", "completion"]


class DependsOnFormItem(_DependsOnFormItemRequired, _DependsOnFormItemOptional):
    pass


DependsOn = list[DependsOnFormItem]


class AlertMatch(TypedDict, total=False):
    namespace: str
    job_id: str
    labels: dict[str, str]
    job_type: str
    skip_children: bool


class _AlertRequired(TypedDict):
    on: list[Literal["failed", "recovered", "missed", "overdue", "cluster", "warned"]]


class _AlertOptional(TypedDict, total=False):
    after: str
    match: AlertMatch
    at_most_every: str


class Alert(_AlertRequired, _AlertOptional):
    pass


_HttpPayloadUrl2Required = TypedDict("_HttpPayloadUrl2Required", {
    "$secret": str,
})


class _HttpPayloadUrl2Optional(TypedDict, total=False):
    prefix: str


class HttpPayloadUrl2(_HttpPayloadUrl2Required, _HttpPayloadUrl2Optional):
    pass


_HttpPayloadHeadersValue2Required = TypedDict("_HttpPayloadHeadersValue2Required", {
    "$secret": str,
})


class _HttpPayloadHeadersValue2Optional(TypedDict, total=False):
    prefix: str


class HttpPayloadHeadersValue2(_HttpPayloadHeadersValue2Required, _HttpPayloadHeadersValue2Optional):
    pass


_HttpPayloadSignRequired = TypedDict("_HttpPayloadSignRequired", {
    "$secret": str,
})


class _HttpPayloadSignOptional(TypedDict, total=False):
    prefix: str


class HttpPayloadSign(_HttpPayloadSignRequired, _HttpPayloadSignOptional):
    pass


_HttpPayloadSign2ItemRequired = TypedDict("_HttpPayloadSign2ItemRequired", {
    "$secret": str,
})


class _HttpPayloadSign2ItemOptional(TypedDict, total=False):
    prefix: str


class HttpPayloadSign2Item(_HttpPayloadSign2ItemRequired, _HttpPayloadSign2ItemOptional):
    pass


class _HttpPayloadRequired(TypedDict):
    url: Union[str, HttpPayloadUrl2]


class _HttpPayloadOptional(TypedDict, total=False):
    method: str
    headers: dict[str, Union[str, HttpPayloadHeadersValue2]]
    body: Any
    expected_status: Union[int, list[int]]
    sign: Union[HttpPayloadSign, list[HttpPayloadSign2Item]]


class HttpPayload(_HttpPayloadRequired, _HttpPayloadOptional):
    pass


_ShellPayloadEnvValue2Required = TypedDict("_ShellPayloadEnvValue2Required", {
    "$secret": str,
})


class _ShellPayloadEnvValue2Optional(TypedDict, total=False):
    prefix: str


class ShellPayloadEnvValue2(_ShellPayloadEnvValue2Required, _ShellPayloadEnvValue2Optional):
    pass


class ShellPayload(TypedDict, total=False):
    argv: list[str]
    command: str
    env: dict[str, Union[str, ShellPayloadEnvValue2]]
    cwd: str
    stdin: str


_ContainerPayloadEnvValue2Required = TypedDict("_ContainerPayloadEnvValue2Required", {
    "$secret": str,
})


class _ContainerPayloadEnvValue2Optional(TypedDict, total=False):
    prefix: str


class ContainerPayloadEnvValue2(_ContainerPayloadEnvValue2Required, _ContainerPayloadEnvValue2Optional):
    pass


class _ContainerPayloadMountsItemRequired(TypedDict):
    source: str
    target: str


class _ContainerPayloadMountsItemOptional(TypedDict, total=False):
    read_only: bool


class ContainerPayloadMountsItem(_ContainerPayloadMountsItemRequired, _ContainerPayloadMountsItemOptional):
    pass


_ContainerPayloadRegistryRequired = TypedDict("_ContainerPayloadRegistryRequired", {
    "$secret": str,
})


class _ContainerPayloadRegistryOptional(TypedDict, total=False):
    prefix: str


class ContainerPayloadRegistry(_ContainerPayloadRegistryRequired, _ContainerPayloadRegistryOptional):
    pass


class _ContainerPayloadRequired(TypedDict):
    image: str


class _ContainerPayloadOptional(TypedDict, total=False):
    entrypoint: list[str]
    command: list[str]
    cwd: str
    user: str
    template: str
    env: dict[str, Union[str, ContainerPayloadEnvValue2]]
    mounts: list[ContainerPayloadMountsItem]
    memory_mb: int
    cpu: float
    registry: ContainerPayloadRegistry


class ContainerPayload(_ContainerPayloadRequired, _ContainerPayloadOptional):
    pass


class _EmailPayloadRequired(TypedDict):
    to: Union[str, list[str]]


class _EmailPayloadOptional(TypedDict, total=False):
    subject: str
    text: str


class EmailPayload(_EmailPayloadRequired, _EmailPayloadOptional):
    pass


class NoopPayload(TypedDict, total=False):
    duration_ms: int
    fail: Union[bool, int]
    data: Any


class Retry(TypedDict, total=False):
    max_attempts: int
    backoff: Literal["exponential", "fixed"]
    initial_delay: str
    max_delay: str
    multiplier: float
    jitter: float


class Resources(TypedDict, total=False):
    cpu: float
    memory_mb: int


class Misfire(TypedDict, total=False):
    policy: Literal["fire_once", "fire_all", "skip", "fire_once_within"]
    within: str
    max: int


class Placement(TypedDict, total=False):
    tags: list[str]
    mode: Literal["any", "all"]


class NewJobKeep(TypedDict, total=False):
    completed: str
    failed: str


class _NewJobRequired(TypedDict):
    job_type: str


class _NewJobOptional(TypedDict, total=False):
    job_id: str
    schedule_time: str
    schedule: Schedule
    depends_on: DependsOn
    alert: Alert
    keep_result: bool
    priority: Literal["high", "medium", "low"]
    payload: Any
    description: str
    labels: dict[str, str]
    retry: Retry
    timeout: str
    heartbeat_timeout: str
    overlap: Literal["allow", "skip", "queue", "cancel_running"]
    max_concurrent: int
    concurrency_key: str
    queue: str
    resources: Resources
    misfire: Misfire
    delivery: Literal["at_least_once", "at_most_once"]
    placement: Placement
    namespace: str
    paused: bool
    every_node: bool
    rate: str
    burst: int
    give_up_on_timeout: bool
    wait_for_target: str
    expires: str
    owner: str
    output_encoding: str
    exit_codes: str
    status_codes: str
    keep_output: str
    inputs: dict[str, str]
    traceparent: str
    keep: NewJobKeep


class NewJob(_NewJobRequired, _NewJobOptional):
    pass


class JobChangeScheduleDst(TypedDict, total=False):
    gap: Literal["run_at_gap_end", "skip", None]
    overlap: Literal["first", "second", "both", None]


class JobChangeScheduleAnyOfItemDst(TypedDict, total=False):
    gap: Literal["run_at_gap_end", "skip"]
    overlap: Literal["first", "second", "both"]


class JobChangeScheduleAnyOfItem(TypedDict, total=False):
    cron: str
    timezone: str
    dst: JobChangeScheduleAnyOfItemDst
    every: str
    anchor: str


class JobChangeScheduleCalendar(TypedDict, total=False):
    name: Optional[str]
    on_holiday: Literal["skip", "next", "previous", None]


class JobChangeSchedule(TypedDict, total=False):
    cron: Optional[str]
    timezone: Optional[str]
    dst: Optional[JobChangeScheduleDst]
    every: Optional[str]
    anchor: Optional[str]
    when: Optional[str]
    after_end: Optional[bool]
    rrule: Optional[Union[str, list[str]]]
    before: Optional[str]
    any_of: Optional[list[JobChangeScheduleAnyOfItem]]
    start_at: Optional[str]
    end_at: Optional[str]
    jitter: Optional[str]
    max_executions: Optional[int]
    calendar: Optional[JobChangeScheduleCalendar]
    at: Optional[str]
    at_boot: Optional[bool]
    as_of: Optional[str]


class _JobChangeDependsOnItemRequired(TypedDict):
    job_id: str


class _JobChangeDependsOnItemOptional(TypedDict, total=False):
    on: Literal["success", "failure", "completion"]


class JobChangeDependsOnItem(_JobChangeDependsOnItemRequired, _JobChangeDependsOnItemOptional):
    pass


class JobChangeAlertMatch(TypedDict, total=False):
    namespace: Optional[str]
    job_id: Optional[str]
    labels: Optional[dict[str, str]]
    job_type: Optional[str]
    skip_children: Optional[bool]


class JobChangeAlert(TypedDict, total=False):
    on: Optional[list[Literal["failed", "recovered", "missed", "overdue", "cluster", "warned"]]]
    after: Optional[str]
    match: Optional[JobChangeAlertMatch]
    at_most_every: Optional[str]


class JobChangeRetry(TypedDict, total=False):
    max_attempts: Optional[int]
    backoff: Literal["exponential", "fixed", None]
    initial_delay: Optional[str]
    max_delay: Optional[str]
    multiplier: Optional[float]
    jitter: Optional[float]


class JobChangeResources(TypedDict, total=False):
    cpu: Optional[float]
    memory_mb: Optional[int]


class JobChangeMisfire(TypedDict, total=False):
    policy: Literal["fire_once", "fire_all", "skip", "fire_once_within", None]
    within: Optional[str]
    max: Optional[int]


class JobChangePlacement(TypedDict, total=False):
    tags: Optional[list[str]]
    mode: Literal["any", "all", None]


class JobChangeKeep(TypedDict, total=False):
    completed: Optional[str]
    failed: Optional[str]


class JobChange(TypedDict, total=False):
    job_id: str
    revision: int
    job_type: str
    schedule_time: Optional[str]
    schedule: Optional[JobChangeSchedule]
    depends_on: Optional[list[JobChangeDependsOnItem]]
    alert: Optional[JobChangeAlert]
    keep_result: Optional[bool]
    priority: Literal["high", "medium", "low", None]
    payload: Any
    description: Optional[str]
    retry: Optional[JobChangeRetry]
    timeout: Optional[str]
    heartbeat_timeout: Optional[str]
    overlap: Literal["allow", "skip", "queue", "cancel_running", None]
    max_concurrent: Optional[int]
    concurrency_key: Optional[str]
    queue: Optional[str]
    resources: Optional[JobChangeResources]
    misfire: Optional[JobChangeMisfire]
    delivery: Literal["at_least_once", "at_most_once", None]
    placement: Optional[JobChangePlacement]
    every_node: Optional[bool]
    rate: Optional[str]
    burst: Optional[int]
    give_up_on_timeout: Optional[bool]
    wait_for_target: Optional[str]
    expires: Optional[str]
    owner: Optional[str]
    output_encoding: Optional[str]
    exit_codes: Optional[str]
    status_codes: Optional[str]
    keep_output: Optional[str]
    keep: Optional[JobChangeKeep]
    labels: Optional[dict[str, str]]
    inputs: Optional[dict[str, str]]


class _JobSkipsItemRequired(TypedDict):
    at: Optional[str]
    by: str
    reason: str
    requested_at: str


class _JobSkipsItemOptional(TypedDict, total=False):
    is_event: bool


class JobSkipsItem(_JobSkipsItemRequired, _JobSkipsItemOptional):
    pass


class JobRetry(TypedDict):
    max_attempts: int
    backoff: str
    initial_delay: str
    max_delay: str
    multiplier: float
    jitter: float


class JobMisfire(TypedDict):
    policy: str
    within: str
    max: int


class JobPlacement(TypedDict):
    tags: list[str]
    mode: str


class JobKeep(TypedDict, total=False):
    completed: str
    failed: str


class JobBelongsTo(TypedDict):
    job_id: str
    display_name: str
    role: str


class JobAncestorsItem(TypedDict):
    job_id: str
    job_type: str
    call: str
    resumes: bool


class JobCancelEffects(TypedDict, total=False):
    hooks: int
    descendants: int
    descendant_hooks: int
    possible_hooks: int
    parents: int
    group_items: int


class _JobCopiesNodesItemRequired(TypedDict):
    node_id: str
    job_id: str
    status: Literal["failed", "unknown", "missed", "no_copy", "down", "draining", "cancelled", "skipped", "paused", "running", "sleeping",
            "scheduled", "completed"]


class _JobCopiesNodesItemOptional(TypedDict, total=False):
    reason: str
    warning: str


class JobCopiesNodesItem(_JobCopiesNodesItemRequired, _JobCopiesNodesItemOptional):
    pass


class _JobCopiesRequired(TypedDict):
    total: int
    completed: int
    text: str


class _JobCopiesOptional(TypedDict, total=False):
    nodes: list[JobCopiesNodesItem]


class JobCopies(_JobCopiesRequired, _JobCopiesOptional):
    pass


class JobDetailsCurrentStep(TypedDict):
    name: str
    started_at: str


class _JobDetailsHookRequired(TypedDict):
    name: Literal["onFailure", "onCancel"]
    id: str
    status: Literal["scheduled", "waiting", "running", "retrying", "sleeping", "paused", "completed", "failed", "cancelled", "unknown",
            "missed", "skipped"]


class _JobDetailsHookOptional(TypedDict, total=False):
    error: str
    waiting_for: str


class JobDetailsHook(_JobDetailsHookRequired, _JobDetailsHookOptional):
    pass


class JobDetailsDeadLetter(TypedDict):
    error: str
    failed_at: str
    superseded: bool


class _JobDetailsRequired(TypedDict):
    status: Literal["scheduled", "waiting", "running", "retrying", "sleeping", "paused", "completed", "failed", "cancelled", "unknown",
            "missed", "skipped"]
    created_at: str


class _JobDetailsOptional(TypedDict, total=False):
    payload: Any
    superseded: bool
    due_at: str
    started_at: str
    first_started_at: str
    finished_at: str
    next_run_at: str
    attempts: int
    error: str
    waiting_for: str
    parent_id: str
    outcome: Literal["completed", "failed", "cancelled", "unknown", "missed", "skipped"]
    result: Any
    result_omitted: str
    progress: Any
    current_step: JobDetailsCurrentStep
    hook: JobDetailsHook
    dead_letter: JobDetailsDeadLetter


class JobDetails(_JobDetailsRequired, _JobDetailsOptional):
    pass


class JobWaitingFor(TypedDict):
    reason: Literal["slot", "self", "key", "queue", "rate", "paused", "placement", "steps", "capacity", "upstream", "pod", "adoption"]
    text: str


class _JobRecentItemWaitsItemRequired(TypedDict):
    name: str
    kind: Literal["sleep", "retry", "signal", "call"]
    start_time: str


class _JobRecentItemWaitsItemOptional(TypedDict, total=False):
    until: str
    tries: int
    topics: list[str]
    job_id: str
    error: str


class JobRecentItemWaitsItem(_JobRecentItemWaitsItemRequired, _JobRecentItemWaitsItemOptional):
    pass


class _JobRecentItemRequired(TypedDict):
    execution_id: Optional[str]
    scheduled_at: str
    status: Literal["scheduled", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown"]
    took_ms: Optional[int]


class _JobRecentItemOptional(TypedDict, total=False):
    detail: Literal["retrying", "sleeping", "cancelling", "warned"]
    next_attempt_at: str
    waits: list[JobRecentItemWaitsItem]


class JobRecentItem(_JobRecentItemRequired, _JobRecentItemOptional):
    pass


class JobUpstreamsItem(TypedDict):
    job_id: str
    on: Literal["success", "failure", "completion"]
    met: bool
    last_status: Optional[str]


class JobAwaitedRun(TypedDict):
    execution_id: str
    job_id: Optional[str]


class _JobRequired(TypedDict):
    job_id: str
    job_type: str
    status: Literal["scheduled", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown",
            "waiting"]
    schedule_time: Optional[str]
    schedule: Optional[Schedule]
    next_run: Optional[str]
    last_run: Optional[str]
    start_time: Optional[str]
    end_time: Optional[str]
    retries: int
    execution_id: Optional[str]
    error: Optional[str]
    running: int
    revision: int
    priority: Literal["high", "medium", "low"]
    namespace: str
    description: str
    labels: dict[str, str]
    overlap: str
    delivery: str
    timeout: str
    retry: JobRetry
    misfire: JobMisfire
    placement: JobPlacement
    queue: str
    schedule_text: str
    payload: Any


class _JobOptional(TypedDict, total=False):
    detail: Literal["retrying", "sleeping", "cancelling", "warned"]
    paused: bool
    depends_on: DependsOn
    alert: Alert
    executions_made: int
    schedule_warning: str
    skips: list[JobSkipsItem]
    last_event: str
    warning: str
    heartbeat_timeout: str
    max_concurrent: int
    concurrency_key: str
    resources: Resources
    keep_result: bool
    every_node: bool
    rate: str
    burst: int
    give_up_on_timeout: bool
    wait_for_target: str
    expires: str
    owner: str
    output_encoding: str
    exit_codes: str
    status_codes: str
    keep_output: str
    inputs: dict[str, str]
    traceparent: str
    keep: JobKeep
    managed_by: str
    counted_as: Literal["running", "retrying", "sleeping", "waiting", "scheduled", "paused"]
    kept_until: str
    removed: Literal["expired", "erased", "lost"]
    actions: list[Literal["wake", "redrive", "put_aside", "summarize", "trigger", "pause", "resume", "update", "cancel_run", "cancel"]]
    state: Literal["running", "waiting", "retrying", "sleeping", "paused", "blocked", "idle"]
    trigger_repeats: Literal["job", "steps"]
    display_name: str
    belongs_to: JobBelongsTo
    ancestors: list[JobAncestorsItem]
    cancel_effects: JobCancelEffects
    reschedule_warning: str
    copies: JobCopies
    copy_of: str
    details: JobDetails
    cursor: str
    waiting_for: JobWaitingFor
    recent: list[JobRecentItem]
    upstreams: list[JobUpstreamsItem]
    awaited_run: JobAwaitedRun


class Job(_JobRequired, _JobOptional):
    pass


class _JobSummarySkipsItemRequired(TypedDict):
    at: Optional[str]
    by: str
    reason: str
    requested_at: str


class _JobSummarySkipsItemOptional(TypedDict, total=False):
    is_event: bool


class JobSummarySkipsItem(_JobSummarySkipsItemRequired, _JobSummarySkipsItemOptional):
    pass


class JobSummaryRetry(TypedDict):
    max_attempts: int
    backoff: str
    initial_delay: str
    max_delay: str
    multiplier: float
    jitter: float


class JobSummaryMisfire(TypedDict):
    policy: str
    within: str
    max: int


class JobSummaryPlacement(TypedDict):
    tags: list[str]
    mode: str


class JobSummaryKeep(TypedDict, total=False):
    completed: str
    failed: str


class JobSummaryBelongsTo(TypedDict):
    job_id: str
    display_name: str
    role: str


class JobSummaryAncestorsItem(TypedDict):
    job_id: str
    job_type: str
    call: str
    resumes: bool


class JobSummaryCancelEffects(TypedDict, total=False):
    hooks: int
    descendants: int
    descendant_hooks: int
    possible_hooks: int
    parents: int
    group_items: int


class _JobSummaryCopiesNodesItemRequired(TypedDict):
    node_id: str
    job_id: str
    status: Literal["failed", "unknown", "missed", "no_copy", "down", "draining", "cancelled", "skipped", "paused", "running", "sleeping",
            "scheduled", "completed"]


class _JobSummaryCopiesNodesItemOptional(TypedDict, total=False):
    reason: str
    warning: str


class JobSummaryCopiesNodesItem(_JobSummaryCopiesNodesItemRequired, _JobSummaryCopiesNodesItemOptional):
    pass


class _JobSummaryCopiesRequired(TypedDict):
    total: int
    completed: int
    text: str


class _JobSummaryCopiesOptional(TypedDict, total=False):
    nodes: list[JobSummaryCopiesNodesItem]


class JobSummaryCopies(_JobSummaryCopiesRequired, _JobSummaryCopiesOptional):
    pass


class JobSummaryDetailsCurrentStep(TypedDict):
    name: str
    started_at: str


class _JobSummaryDetailsHookRequired(TypedDict):
    name: Literal["onFailure", "onCancel"]
    id: str
    status: Literal["scheduled", "waiting", "running", "retrying", "sleeping", "paused", "completed", "failed", "cancelled", "unknown",
            "missed", "skipped"]


class _JobSummaryDetailsHookOptional(TypedDict, total=False):
    error: str
    waiting_for: str


class JobSummaryDetailsHook(_JobSummaryDetailsHookRequired, _JobSummaryDetailsHookOptional):
    pass


class JobSummaryDetailsDeadLetter(TypedDict):
    error: str
    failed_at: str
    superseded: bool


class _JobSummaryDetailsRequired(TypedDict):
    status: Literal["scheduled", "waiting", "running", "retrying", "sleeping", "paused", "completed", "failed", "cancelled", "unknown",
            "missed", "skipped"]
    created_at: str


class _JobSummaryDetailsOptional(TypedDict, total=False):
    payload: Any
    superseded: bool
    due_at: str
    started_at: str
    first_started_at: str
    finished_at: str
    next_run_at: str
    attempts: int
    error: str
    waiting_for: str
    parent_id: str
    outcome: Literal["completed", "failed", "cancelled", "unknown", "missed", "skipped"]
    result: Any
    result_omitted: str
    progress: Any
    current_step: JobSummaryDetailsCurrentStep
    hook: JobSummaryDetailsHook
    dead_letter: JobSummaryDetailsDeadLetter


class JobSummaryDetails(_JobSummaryDetailsRequired, _JobSummaryDetailsOptional):
    pass


class JobSummaryWaitingFor(TypedDict):
    reason: Literal["slot", "self", "key", "queue", "rate", "paused", "placement", "steps", "capacity", "upstream", "pod", "adoption"]
    text: str


class _JobSummaryRecentItemWaitsItemRequired(TypedDict):
    name: str
    kind: Literal["sleep", "retry", "signal", "call"]
    start_time: str


class _JobSummaryRecentItemWaitsItemOptional(TypedDict, total=False):
    until: str
    tries: int
    topics: list[str]
    job_id: str
    error: str


class JobSummaryRecentItemWaitsItem(_JobSummaryRecentItemWaitsItemRequired, _JobSummaryRecentItemWaitsItemOptional):
    pass


class _JobSummaryRecentItemRequired(TypedDict):
    execution_id: Optional[str]
    scheduled_at: str
    status: Literal["scheduled", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown"]
    took_ms: Optional[int]


class _JobSummaryRecentItemOptional(TypedDict, total=False):
    detail: Literal["retrying", "sleeping", "cancelling", "warned"]
    next_attempt_at: str
    waits: list[JobSummaryRecentItemWaitsItem]


class JobSummaryRecentItem(_JobSummaryRecentItemRequired, _JobSummaryRecentItemOptional):
    pass


class _JobSummaryRequired(TypedDict):
    job_id: str
    job_type: str
    status: Literal["scheduled", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown",
            "waiting"]
    schedule_time: Optional[str]
    schedule: Optional[Schedule]
    next_run: Optional[str]
    last_run: Optional[str]
    start_time: Optional[str]
    end_time: Optional[str]
    retries: int
    execution_id: Optional[str]
    error: Optional[str]
    running: int
    revision: int
    priority: Literal["high", "medium", "low"]
    namespace: str
    description: str
    labels: dict[str, str]
    overlap: str
    delivery: str
    timeout: str
    retry: JobSummaryRetry
    misfire: JobSummaryMisfire
    placement: JobSummaryPlacement
    queue: str


class _JobSummaryOptional(TypedDict, total=False):
    detail: Literal["retrying", "sleeping", "cancelling", "warned"]
    paused: bool
    depends_on: DependsOn
    alert: Alert
    executions_made: int
    schedule_warning: str
    skips: list[JobSummarySkipsItem]
    last_event: str
    warning: str
    heartbeat_timeout: str
    max_concurrent: int
    concurrency_key: str
    resources: Resources
    keep_result: bool
    every_node: bool
    rate: str
    burst: int
    give_up_on_timeout: bool
    wait_for_target: str
    expires: str
    owner: str
    output_encoding: str
    exit_codes: str
    status_codes: str
    keep_output: str
    inputs: dict[str, str]
    traceparent: str
    keep: JobSummaryKeep
    managed_by: str
    counted_as: Literal["running", "retrying", "sleeping", "waiting", "scheduled", "paused"]
    kept_until: str
    removed: Literal["expired", "erased", "lost"]
    actions: list[Literal["wake", "redrive", "put_aside", "summarize", "trigger", "pause", "resume", "update", "cancel_run", "cancel"]]
    state: Literal["running", "waiting", "retrying", "sleeping", "paused", "blocked", "idle"]
    trigger_repeats: Literal["job", "steps"]
    display_name: str
    belongs_to: JobSummaryBelongsTo
    ancestors: list[JobSummaryAncestorsItem]
    cancel_effects: JobSummaryCancelEffects
    reschedule_warning: str
    copies: JobSummaryCopies
    copy_of: str
    details: JobSummaryDetails
    cursor: str
    waiting_for: JobSummaryWaitingFor
    recent: list[JobSummaryRecentItem]


class JobSummary(_JobSummaryRequired, _JobSummaryOptional):
    pass


class ExecutionWaitingFor(TypedDict):
    reason: Literal["slot", "self", "key", "queue", "rate", "paused", "placement", "steps", "capacity", "upstream", "pod", "adoption"]
    text: str


class ExecutionPod(TypedDict):
    namespace: str
    name: str
    uid: str
    pool: str
    adoptions: int


class _ExecutionWaitsItemRequired(TypedDict):
    name: str
    kind: Literal["sleep", "retry", "signal", "call"]
    start_time: str


class _ExecutionWaitsItemOptional(TypedDict, total=False):
    until: str
    tries: int
    topics: list[str]
    job_id: str
    error: str


class ExecutionWaitsItem(_ExecutionWaitsItemRequired, _ExecutionWaitsItemOptional):
    pass


class _ExecutionAttemptsItemRequired(TypedDict):
    attempt: int
    fencing_token: str
    node_id: Optional[str]
    start_time: str
    end_time: Optional[str]
    error: Optional[str]
    status: Literal["running", "retried", "slept", "deferred", "completed", "failed", "cancelled", "unknown"]


class _ExecutionAttemptsItemOptional(TypedDict, total=False):
    cpu_ms: int
    memory_mb: int


class ExecutionAttemptsItem(_ExecutionAttemptsItemRequired, _ExecutionAttemptsItemOptional):
    pass


class _ExecutionUpstreamItemRequired(TypedDict):
    job_id: str
    execution_id: Optional[str]
    status: str


class _ExecutionUpstreamItemOptional(TypedDict, total=False):
    result: Any
    result_omitted: str


class ExecutionUpstreamItem(_ExecutionUpstreamItemRequired, _ExecutionUpstreamItemOptional):
    pass


class _ExecutionNewsEventsItemRequired(TypedDict):
    event: Literal["failed", "recovered", "missed", "overdue", "cluster", "test", "warned"]
    at: str
    text: str


class _ExecutionNewsEventsItemOptional(TypedDict, total=False):
    job_id: str
    execution_id: str
    scheduled_at: str
    attempts: int
    owner: str


class ExecutionNewsEventsItem(_ExecutionNewsEventsItemRequired, _ExecutionNewsEventsItemOptional):
    pass


class ExecutionNewsUndelivered(TypedDict):
    count: int
    error: str


class _ExecutionNewsRequired(TypedDict):
    events: list[ExecutionNewsEventsItem]
    more: int


class _ExecutionNewsOptional(TypedDict, total=False):
    undelivered: ExecutionNewsUndelivered


class ExecutionNews(_ExecutionNewsRequired, _ExecutionNewsOptional):
    pass


class _ExecutionStepsItemRequired(TypedDict):
    name: str
    kind: Literal["step", "failure", "sleep"]
    attempt: int
    start_time: str
    end_time: str


class _ExecutionStepsItemOptional(TypedDict, total=False):
    wait: Literal["signal", "call"]
    job_id: str
    value: str


class ExecutionStepsItem(_ExecutionStepsItemRequired, _ExecutionStepsItemOptional):
    pass


class _ExecutionUnreadSignalsItemRequired(TypedDict):
    topic: str


class _ExecutionUnreadSignalsItemOptional(TypedDict, total=False):
    time: str
    value: str


class ExecutionUnreadSignalsItem(_ExecutionUnreadSignalsItemRequired, _ExecutionUnreadSignalsItemOptional):
    pass


class _ExecutionChildrenItemRequired(TypedDict):
    job_id: str
    name: str
    state: str


class _ExecutionChildrenItemOptional(TypedDict, total=False):
    error: str
    held_back: str
    start_time: str
    next_attempt_at: str


class ExecutionChildrenItem(_ExecutionChildrenItemRequired, _ExecutionChildrenItemOptional):
    pass


class ExecutionCancelEffects(TypedDict, total=False):
    hooks: int
    descendants: int
    descendant_hooks: int
    possible_hooks: int
    parents: int
    group_items: int


class _ExecutionFailedStepRequired(TypedDict):
    name: str
    attempts: int
    start_time: str
    end_time: str


class _ExecutionFailedStepOptional(TypedDict, total=False):
    replayed: bool


class ExecutionFailedStep(_ExecutionFailedStepRequired, _ExecutionFailedStepOptional):
    pass


class ExecutionCurrentStep(TypedDict):
    name: str
    started_at: str


class ExecutionPutAside(TypedDict):
    by: str
    at: str
    reason: str


class ExecutionHookWaitingFor(TypedDict):
    reason: Literal["slot", "self", "key", "queue", "rate", "paused", "placement", "steps", "capacity", "upstream", "pod", "adoption"]
    text: str


class _ExecutionHookRequired(TypedDict):
    name: Literal["onFailure", "onCancel"]
    job_id: str
    status: str


class _ExecutionHookOptional(TypedDict, total=False):
    error: str
    waiting_for: ExecutionHookWaitingFor


class ExecutionHook(_ExecutionHookRequired, _ExecutionHookOptional):
    pass


class _ExecutionRequired(TypedDict):
    execution_id: Optional[str]
    job_id: str
    job_type: str
    scheduled_at: str
    status: Literal["scheduled", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown"]
    attempt: int
    retries: int
    fencing_token: Optional[str]
    node_id: Optional[str]
    start_time: Optional[str]
    end_time: Optional[str]
    lateness_ms: Optional[float]
    error: Optional[str]
    reason: Optional[str]


class _ExecutionOptional(TypedDict, total=False):
    detail: Literal["retrying", "sleeping", "cancelling", "warned"]
    warning: str
    kind: Literal["trigger", "redrive", "backfill"]
    waiting_for: ExecutionWaitingFor
    pod: ExecutionPod
    next_attempt_at: str
    failed_attempts: int
    sleep: str
    waits: list[ExecutionWaitsItem]
    range_to: str
    range_count: int
    range_count_estimated: bool
    attempts: list[ExecutionAttemptsItem]
    redrive_of: str
    upstream: list[ExecutionUpstreamItem]
    for_run: str
    news: ExecutionNews
    steps: list[ExecutionStepsItem]
    unread_signals: list[ExecutionUnreadSignalsItem]
    children: list[ExecutionChildrenItem]
    cancel_effects: ExecutionCancelEffects
    called_by: str
    failed_step: ExecutionFailedStep
    result: Any
    result_omitted: str
    checkpoint: Any
    checkpoint_at: str
    progress: Any
    current_step: ExecutionCurrentStep
    event_time: str
    inputs: dict[str, str]
    put_aside: ExecutionPutAside
    hook: ExecutionHook


class Execution(_ExecutionRequired, _ExecutionOptional):
    pass


class ClusterPaused(TypedDict):
    by: str
    at: str
    reason: str


class MemberCertificate(TypedDict):
    file: Literal["ca.pem", "node.pem"]
    expires_at: str
    expires_soon: bool
    renew_with: str


class _MemberRequired(TypedDict):
    id: str
    role: Literal["leader", "voter", "learner"]
    state: Literal["up", "catching_up", "snapshot", "regressed", "unreachable", "no_leader"]
    api: str
    peer: str
    healthy: bool
    applied_index: Optional[int]
    match_index: Optional[int]
    lag: Optional[int]
    clock_skew_ms: Optional[int]
    version: str
    job_capacity: Optional[int]


class _MemberOptional(TypedDict, total=False):
    certificate: MemberCertificate


class Member(_MemberRequired, _MemberOptional):
    pass


ClusterBodiesLost = TypedDict("ClusterBodiesLost", {
    "jobs": int,
    "from": str,
    "to": str,
})


class _ClusterRequired(TypedDict):
    cluster_id: str
    name: str
    term: int
    leader_id: Optional[str]
    commit_index: int
    jobs: int
    jobs_max: int
    paused: Optional[ClusterPaused]
    members: list[Member]


class _ClusterOptional(TypedDict, total=False):
    state_version: int
    bodies_lost: ClusterBodiesLost
    runs_lost: int


class Cluster(_ClusterRequired, _ClusterOptional):
    pass


class _NewMemberRequired(TypedDict):
    id: str
    peer: str
    api: str


class _NewMemberOptional(TypedDict, total=False):
    role: Literal["voter", "learner"]


class NewMember(_NewMemberRequired, _NewMemberOptional):
    pass


class NodeDraining(TypedDict):
    by: str
    at: str
    reason: str


class NodeOffered(TypedDict):
    cpu: float
    memory_mb: int


class NodeReserved(TypedDict):
    cpu: float
    memory_mb: int


class _NodeRequired(TypedDict):
    node_id: str
    kind: Literal["member", "worker"]
    state: Literal["up", "draining", "leaving", "down"]
    session: int
    slots: int
    running: int
    tags: list[str]
    types: Optional[list[str]]
    version: Optional[str]
    draining: Optional[NodeDraining]
    offered: Optional[NodeOffered]
    reserved: NodeReserved


class _NodeOptional(TypedDict, total=False):
    unreachable: Literal[True]
    withdrawn_types: list[str]
    pool: str
    shell_user: str


class Node(_NodeRequired, _NodeOptional):
    pass


class QueueRateLimit(TypedDict):
    count: int
    per: str
    burst: int


class QueuePaused(TypedDict):
    by: str
    at: str
    reason: str


class QueueOperatorRateLimit(TypedDict):
    count: int
    per: str
    burst: int


class QueueOperatorPaused(TypedDict):
    by: str
    at: str
    reason: str


class _QueueOperatorRequired(TypedDict):
    max_concurrent: Optional[int]
    rate_limit: Optional[QueueOperatorRateLimit]
    paused: Optional[QueueOperatorPaused]


class _QueueOperatorOptional(TypedDict, total=False):
    fair: bool


class QueueOperator(_QueueOperatorRequired, _QueueOperatorOptional):
    pass


class QueueOwnerRateLimit(TypedDict):
    count: int
    per: str
    burst: int


class QueueOwnerPaused(TypedDict):
    by: str
    at: str
    reason: str


class _QueueOwnerRequired(TypedDict):
    namespace: str
    max_concurrent: Optional[int]
    rate_limit: Optional[QueueOwnerRateLimit]
    paused: Optional[QueueOwnerPaused]


class _QueueOwnerOptional(TypedDict, total=False):
    fair: bool


class QueueOwner(_QueueOwnerRequired, _QueueOwnerOptional):
    pass


class _QueueRequired(TypedDict):
    name: str
    weight: int
    max_concurrent: Optional[int]
    rate_limit: Optional[QueueRateLimit]
    paused: Optional[QueuePaused]
    running: int
    waiting: Optional[int]
    waiting_by_reason: Optional[dict[str, int]]
    oldest_due_at: Optional[str]


class _QueueOptional(TypedDict, total=False):
    fair: bool
    operator: QueueOperator
    owner: QueueOwner


class Queue(_QueueRequired, _QueueOptional):
    pass


class QueueChangeRateLimit(TypedDict, total=False):
    count: Optional[int]
    per: Optional[str]
    burst: Optional[int]


class QueueChange(TypedDict, total=False):
    weight: Optional[int]
    max_concurrent: Optional[int]
    rate_limit: Optional[QueueChangeRateLimit]
    fair: Optional[bool]


class _OutputRequired(TypedDict):
    attempt: int
    stream: Literal["stdout", "stderr", "response", "log"]
    text: str
    truncated: bool


class _OutputOptional(TypedDict, total=False):
    away: str


class Output(_OutputRequired, _OutputOptional):
    pass


class ProblemErrorsItem(TypedDict):
    field: str
    detail: str


class _ProblemRequired(TypedDict):
    type: str
    title: str
    status: int
    detail: str
    code: str


class _ProblemOptional(TypedDict, total=False):
    reason: str
    field: str
    errors: list[ProblemErrorsItem]
    outcome: Literal["rejected", "unknown"]


class Problem(_ProblemRequired, _ProblemOptional):
    pass


class SchedulePreviewSchedulesItemDst(TypedDict, total=False):
    gap: Literal["run_at_gap_end", "skip"]
    overlap: Literal["first", "second", "both"]


class SchedulePreviewSchedulesItemAnyOfItemDst(TypedDict, total=False):
    gap: Literal["run_at_gap_end", "skip"]
    overlap: Literal["first", "second", "both"]


class SchedulePreviewSchedulesItemAnyOfItem(TypedDict, total=False):
    cron: str
    timezone: str
    dst: SchedulePreviewSchedulesItemAnyOfItemDst
    every: str
    anchor: str


class _SchedulePreviewSchedulesItemCalendarRequired(TypedDict):
    name: str


class _SchedulePreviewSchedulesItemCalendarOptional(TypedDict, total=False):
    on_holiday: Literal["skip", "next", "previous"]


class SchedulePreviewSchedulesItemCalendar(_SchedulePreviewSchedulesItemCalendarRequired, _SchedulePreviewSchedulesItemCalendarOptional):
    pass


class SchedulePreviewSchedulesItem(TypedDict, total=False):
    cron: str
    timezone: str
    dst: SchedulePreviewSchedulesItemDst
    every: str
    anchor: str
    when: str
    after_end: bool
    rrule: Union[str, list[str]]
    before: str
    any_of: list[SchedulePreviewSchedulesItemAnyOfItem]
    start_at: str
    end_at: str
    jitter: str
    max_executions: int
    calendar: SchedulePreviewSchedulesItemCalendar
    after: str
    count: int
    job_id: str


class SchedulePreview(TypedDict):
    schedules: list[SchedulePreviewSchedulesItem]


class SchedulePreviewsResultsItemClockChange(TypedDict):
    at: str
    minutes: int
    next: str
    text: str


class _SchedulePreviewsResultsItemRequired(TypedDict):
    text: str
    next: list[str]


class _SchedulePreviewsResultsItemOptional(TypedDict, total=False):
    events: list[str]
    notes: list[str]
    clock_change: SchedulePreviewsResultsItemClockChange


class SchedulePreviewsResultsItem(_SchedulePreviewsResultsItemRequired, _SchedulePreviewsResultsItemOptional):
    pass


class _SchedulePreviewsResultsItem2ErrorRequired(TypedDict):
    code: str
    detail: str


class _SchedulePreviewsResultsItem2ErrorOptional(TypedDict, total=False):
    field: str


class SchedulePreviewsResultsItem2Error(_SchedulePreviewsResultsItem2ErrorRequired, _SchedulePreviewsResultsItem2ErrorOptional):
    pass


class SchedulePreviewsResultsItem2(TypedDict):
    error: SchedulePreviewsResultsItem2Error


class SchedulePreviews(TypedDict):
    results: list[Union[SchedulePreviewsResultsItem, SchedulePreviewsResultsItem2]]


class DeadLetterCancelEffects(TypedDict, total=False):
    hooks: int
    descendants: int
    descendant_hooks: int
    possible_hooks: int
    parents: int
    group_items: int


class _DeadLetterOnFailureRequired(TypedDict):
    status: str


class _DeadLetterOnFailureOptional(TypedDict, total=False):
    ended_at: str


class DeadLetterOnFailure(_DeadLetterOnFailureRequired, _DeadLetterOnFailureOptional):
    pass


class _DeadLetterRefusalRequired(TypedDict):
    code: str
    message: str


class _DeadLetterRefusalOptional(TypedDict, total=False):
    reason: str


class DeadLetterRefusal(_DeadLetterRefusalRequired, _DeadLetterRefusalOptional):
    pass


class _DeadLetterRequired(TypedDict):
    job_id: str
    execution_id: Optional[str]
    job_type: str
    namespace: str
    status: Literal["failed", "unknown"]
    error: str
    attempts: int
    scheduled_at: str
    ended_at: str
    failures: int
    failing_since: str


class _DeadLetterOptional(TypedDict, total=False):
    cursor: str
    queue: str
    expires_at: str
    steps: int
    failed_step: str
    workflow: bool
    needs_force: str
    may_be_undone: str
    final_failure: str
    needs_retry: list[str]
    redrive_warning: str
    restart_warning: str
    cancel_effects: DeadLetterCancelEffects
    aside_warning: str
    held_descendants: list[str]
    has_on_cancel: bool
    on_failure: DeadLetterOnFailure
    refusal: Optional[DeadLetterRefusal]
    payload_changed: bool
    paused: bool


class DeadLetter(_DeadLetterRequired, _DeadLetterOptional):
    pass


class AlertStateMatch(TypedDict, total=False):
    namespace: str
    job_id: str
    labels: dict[str, str]
    job_type: str
    skip_children: bool


class AlertStateUndelivered(TypedDict):
    count: int
    since: str
    next_attempt_at: str


class AlertStateLate(TypedDict):
    delivered_at: str
    waited_ms: float
    error: Optional[str]


class _AlertStateRequired(TypedDict):
    job_id: str
    job_type: str
    on: list[Literal["failed", "recovered", "missed", "overdue", "cluster", "warned"]]
    after: Optional[str]
    at_most_every: str
    paused: bool
    pending: int
    next_at: Optional[str]
    told_at: Optional[str]
    muted_until: Optional[str]
    error: Optional[str]


class _AlertStateOptional(TypedDict, total=False):
    match: AlertStateMatch
    undelivered: AlertStateUndelivered
    late: AlertStateLate
    dropped: int


class AlertState(_AlertStateRequired, _AlertStateOptional):
    pass


class JobGraphNodesItemAwaitedRun(TypedDict):
    execution_id: str
    job_id: Optional[str]


class _JobGraphNodesItemRequired(TypedDict):
    job_id: str
    status: Literal["scheduled", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown",
            "waiting"]
    last_status: Optional[str]
    running: int
    state: Literal["running", "waiting", "retrying", "sleeping", "paused", "blocked", "idle"]


class _JobGraphNodesItemOptional(TypedDict, total=False):
    detail: Literal["retrying", "sleeping", "cancelling", "warned"]
    awaited_run: JobGraphNodesItemAwaitedRun
    sleeping: int


class JobGraphNodesItem(_JobGraphNodesItemRequired, _JobGraphNodesItemOptional):
    pass


JobGraphEdgesItem = TypedDict("JobGraphEdgesItem", {
    "from": str,
    "to": str,
    "on": Literal["success", "failure", "completion"],
    "met": bool,
})


class JobGraph(TypedDict):
    nodes: list[JobGraphNodesItem]
    edges: list[JobGraphEdgesItem]
    more: int


class _TakeRequestResultsItemRequired(TypedDict):
    token: str


class _TakeRequestResultsItemOptional(TypedDict, total=False):
    outcome: Literal["completed", "failed", "timeout", "declined", "interrupted", "snoozed"]
    result: Any
    warning: str
    error: str
    retry: bool
    retry_after: str
    sleep: str
    until: str
    seen: int
    ticket: str
    awaits_rest: bool
    note: str
    progress: Any
    duration_ms: float
    checkpoint: Any
    output: str


class TakeRequestResultsItem(_TakeRequestResultsItemRequired, _TakeRequestResultsItemOptional):
    pass


class TakeRequestRunningItemCurrentStep(TypedDict):
    name: str
    running_ms: int


class _TakeRequestRunningItemRequired(TypedDict):
    token: str


class _TakeRequestRunningItemOptional(TypedDict, total=False):
    checkpoint: Any
    output: str
    progress: Any
    current_step: Optional[TakeRequestRunningItemCurrentStep]
    heartbeat: bool


class TakeRequestRunningItem(_TakeRequestRunningItemRequired, _TakeRequestRunningItemOptional):
    pass


class _TakeRequestStepsItemStopsItemRequired(TypedDict):
    kind: Literal["step", "sleep", "signal", "call"]
    name: str


class _TakeRequestStepsItemStopsItemOptional(TypedDict, total=False):
    unknown: bool


class TakeRequestStepsItemStopsItem(_TakeRequestStepsItemStopsItemRequired, _TakeRequestStepsItemStopsItemOptional):
    pass


class _TakeRequestStepsItemRequired(TypedDict):
    token: str


class _TakeRequestStepsItemOptional(TypedDict, total=False):
    name: str
    value: str
    failed: bool
    duration_ms: float
    kind: Literal["fault", "stray", "sleep", "retry", "signal", "call"]
    warning: str
    seen: int
    timeout_ms: int
    after: int
    for_ms: float
    until_ms: float
    tries: int
    topics: list[str]
    unknown: bool
    stops: list[TakeRequestStepsItemStopsItem]
    stop_on_failure: bool


class TakeRequestStepsItem(_TakeRequestStepsItemRequired, _TakeRequestStepsItemOptional):
    pass


class _TakeRequestRequired(TypedDict):
    instance: str
    types: list[str]


class _TakeRequestOptional(TypedDict, total=False):
    slots: int
    tags: list[str]
    namespaces: list[str]
    cpu: float
    memory_mb: int
    lost_after: str
    newest: str
    results: list[TakeRequestResultsItem]
    running: list[TakeRequestRunningItem]
    features: list[str]
    steps: list[TakeRequestStepsItem]
    light_types: list[str]
    wait: str
    keep_open: bool
    limit: int
    leaving: bool


class TakeRequest(_TakeRequestRequired, _TakeRequestOptional):
    pass


class _TakenAttemptUpstreamItemRequired(TypedDict):
    job_id: str
    execution_id: Optional[str]
    status: str


class _TakenAttemptUpstreamItemOptional(TypedDict, total=False):
    result: Any
    result_omitted: str
    error: str


class TakenAttemptUpstreamItem(_TakenAttemptUpstreamItemRequired, _TakenAttemptUpstreamItemOptional):
    pass


class TakenAttemptStepsItem(TypedDict):
    name: str
    kind: Literal["step", "failure", "sleep"]
    value: str


class _TakenAttemptWorkflowOutcomesItemRequired(TypedDict):
    name: str
    kind: Literal["step", "failure", "sleep", "signal", "call"]


class _TakenAttemptWorkflowOutcomesItemOptional(TypedDict, total=False):
    value: str


class TakenAttemptWorkflowOutcomesItem(_TakenAttemptWorkflowOutcomesItemRequired, _TakenAttemptWorkflowOutcomesItemOptional):
    pass


class _TakenAttemptWorkflowWaitsItemStopsItemRequired(TypedDict):
    kind: Literal["step", "sleep", "signal", "call"]
    name: str


class _TakenAttemptWorkflowWaitsItemStopsItemOptional(TypedDict, total=False):
    unknown: bool


class TakenAttemptWorkflowWaitsItemStopsItem(_TakenAttemptWorkflowWaitsItemStopsItemRequired,
        _TakenAttemptWorkflowWaitsItemStopsItemOptional):
    pass


class _TakenAttemptWorkflowWaitsItemRequired(TypedDict):
    name: str
    kind: Literal["sleep", "retry", "signal", "call"]


class _TakenAttemptWorkflowWaitsItemOptional(TypedDict, total=False):
    in_ms: int
    tries: int
    unknown: bool
    topics: list[str]
    stops: list[TakenAttemptWorkflowWaitsItemStopsItem]


class TakenAttemptWorkflowWaitsItem(_TakenAttemptWorkflowWaitsItemRequired, _TakenAttemptWorkflowWaitsItemOptional):
    pass


class TakenAttemptWorkflowRetry(TypedDict):
    max_attempts: int
    backoff: Literal["exponential", "fixed"]
    initial_ms: int
    max_ms: int
    multiplier: float
    jitter: float


class _TakenAttemptWorkflowRequired(TypedDict):
    outcomes: list[TakenAttemptWorkflowOutcomesItem]
    waits: list[TakenAttemptWorkflowWaitsItem]
    retry: TakenAttemptWorkflowRetry


class _TakenAttemptWorkflowOptional(TypedDict, total=False):
    can_stop: bool
    failures: int
    must_replay: bool


class TakenAttemptWorkflow(_TakenAttemptWorkflowRequired, _TakenAttemptWorkflowOptional):
    pass


class _TakenAttemptPromotedWaitsItemStopsItemRequired(TypedDict):
    kind: Literal["step", "sleep", "signal", "call"]
    name: str


class _TakenAttemptPromotedWaitsItemStopsItemOptional(TypedDict, total=False):
    unknown: bool


class TakenAttemptPromotedWaitsItemStopsItem(_TakenAttemptPromotedWaitsItemStopsItemRequired,
        _TakenAttemptPromotedWaitsItemStopsItemOptional):
    pass


class _TakenAttemptPromotedWaitsItemRequired(TypedDict):
    name: str
    kind: Literal["sleep", "retry", "signal", "call"]


class _TakenAttemptPromotedWaitsItemOptional(TypedDict, total=False):
    in_ms: int
    tries: int
    unknown: bool
    topics: list[str]
    stops: list[TakenAttemptPromotedWaitsItemStopsItem]


class TakenAttemptPromotedWaitsItem(_TakenAttemptPromotedWaitsItemRequired, _TakenAttemptPromotedWaitsItemOptional):
    pass


class TakenAttemptPromotedRetry(TypedDict):
    max_attempts: int
    backoff: Literal["exponential", "fixed"]
    initial_ms: int
    max_ms: int
    multiplier: float
    jitter: float


class _TakenAttemptPromotedRequired(TypedDict):
    waits: list[TakenAttemptPromotedWaitsItem]
    retry: TakenAttemptPromotedRetry


class _TakenAttemptPromotedOptional(TypedDict, total=False):
    can_stop: bool
    failures: int
    must_replay: bool


class TakenAttemptPromoted(_TakenAttemptPromotedRequired, _TakenAttemptPromotedOptional):
    pass


class TakenAttemptNews(TypedDict):
    title: str
    text: str


class _TakenAttemptRequired(TypedDict):
    token: str
    type: str
    payload: Any
    job_id: str
    execution_id: str
    attempt: int
    scheduled_at: str
    timeout_ms: int
    at_most_once: bool
    namespace: str


class _TakenAttemptOptional(TypedDict, total=False):
    last_attempt: Literal["always", "unless_step"]
    checkpoint: Any
    labels: dict[str, str]
    traceparent: str
    inputs: dict[str, str]
    event_time: str
    upstream: list[TakenAttemptUpstreamItem]
    heartbeat_timeout_ms: int
    steps: list[TakenAttemptStepsItem]
    workflow: TakenAttemptWorkflow
    promoted: TakenAttemptPromoted
    chosen_settings: list[str]
    step_key: str
    ask_first: bool
    news: TakenAttemptNews


class TakenAttempt(_TakenAttemptRequired, _TakenAttemptOptional):
    pass


class TakeAnswerTimedOutItem(TypedDict):
    token: str
    error: str


class _TakeAnswerStepsItemNewsOutcomesItemRequired(TypedDict):
    name: str
    kind: Literal["step", "failure", "sleep", "signal", "call"]


class _TakeAnswerStepsItemNewsOutcomesItemOptional(TypedDict, total=False):
    value: str


class TakeAnswerStepsItemNewsOutcomesItem(_TakeAnswerStepsItemNewsOutcomesItemRequired, _TakeAnswerStepsItemNewsOutcomesItemOptional):
    pass


class _TakeAnswerStepsItemNewsPromotedWaitsItemStopsItemRequired(TypedDict):
    kind: Literal["step", "sleep", "signal", "call"]
    name: str


class _TakeAnswerStepsItemNewsPromotedWaitsItemStopsItemOptional(TypedDict, total=False):
    unknown: bool


class TakeAnswerStepsItemNewsPromotedWaitsItemStopsItem(_TakeAnswerStepsItemNewsPromotedWaitsItemStopsItemRequired,
        _TakeAnswerStepsItemNewsPromotedWaitsItemStopsItemOptional):
    pass


class _TakeAnswerStepsItemNewsPromotedWaitsItemRequired(TypedDict):
    name: str
    kind: Literal["sleep", "retry", "signal", "call"]


class _TakeAnswerStepsItemNewsPromotedWaitsItemOptional(TypedDict, total=False):
    in_ms: int
    tries: int
    unknown: bool
    topics: list[str]
    stops: list[TakeAnswerStepsItemNewsPromotedWaitsItemStopsItem]


class TakeAnswerStepsItemNewsPromotedWaitsItem(_TakeAnswerStepsItemNewsPromotedWaitsItemRequired,
        _TakeAnswerStepsItemNewsPromotedWaitsItemOptional):
    pass


class TakeAnswerStepsItemNewsPromotedRetry(TypedDict):
    max_attempts: int
    backoff: Literal["exponential", "fixed"]
    initial_ms: int
    max_ms: int
    multiplier: float
    jitter: float


class _TakeAnswerStepsItemNewsPromotedRequired(TypedDict):
    waits: list[TakeAnswerStepsItemNewsPromotedWaitsItem]
    retry: TakeAnswerStepsItemNewsPromotedRetry
    timeout_ms: int


class _TakeAnswerStepsItemNewsPromotedOptional(TypedDict, total=False):
    can_stop: bool
    failures: int
    must_replay: bool


class TakeAnswerStepsItemNewsPromoted(_TakeAnswerStepsItemNewsPromotedRequired, _TakeAnswerStepsItemNewsPromotedOptional):
    pass


_TakeAnswerStepsItemNewsRequired = TypedDict("_TakeAnswerStepsItemNewsRequired", {
    "from": int,
    "count": int,
    "outcomes": list[TakeAnswerStepsItemNewsOutcomesItem],
})


class _TakeAnswerStepsItemNewsOptional(TypedDict, total=False):
    cancelled: bool
    family_at_work: bool
    promoted: TakeAnswerStepsItemNewsPromoted


class TakeAnswerStepsItemNews(_TakeAnswerStepsItemNewsRequired, _TakeAnswerStepsItemNewsOptional):
    pass


class _TakeAnswerStepsItemRequired(TypedDict):
    stored: bool


class _TakeAnswerStepsItemOptional(TypedDict, total=False):
    code: str
    error: str
    news: TakeAnswerStepsItemNews


class TakeAnswerStepsItem(_TakeAnswerStepsItemRequired, _TakeAnswerStepsItemOptional):
    pass


class _TakeAnswerRequired(TypedDict):
    attempts: list[TakenAttempt]
    newest: str
    confirmed: list[str]
    cancel: list[str]
    leave: bool
    features: list[str]


class _TakeAnswerOptional(TypedDict, total=False):
    timed_out: list[TakeAnswerTimedOutItem]
    steps: list[TakeAnswerStepsItem]
    valid_for_ms: int


class TakeAnswer(_TakeAnswerRequired, _TakeAnswerOptional):
    pass


class _JobsSubmitResponseRequired(TypedDict):
    status: Literal["kept", "replaced", "unchanged", "submitted"]
    job_id: str


class _JobsSubmitResponseOptional(TypedDict, total=False):
    receipt: str
    managed_by: str


class JobsSubmitResponse(_JobsSubmitResponseRequired, _JobsSubmitResponseOptional):
    pass


class _JobsUpdateResponseRequired(TypedDict):
    status: Literal["updated"]
    job_id: str


class _JobsUpdateResponseOptional(TypedDict, total=False):
    managed_by: str
    warning: str


class JobsUpdateResponse(_JobsUpdateResponseRequired, _JobsUpdateResponseOptional):
    pass


class _JobsCancelResponseRequired(TypedDict):
    status: Literal["cancelled"]
    job_id: str


class _JobsCancelResponseOptional(TypedDict, total=False):
    managed_by: str


class JobsCancelResponse(_JobsCancelResponseRequired, _JobsCancelResponseOptional):
    pass


class _JobsPauseResponseRequired(TypedDict):
    status: Literal["paused"]
    job_id: str


class _JobsPauseResponseOptional(TypedDict, total=False):
    managed_by: str


class JobsPauseResponse(_JobsPauseResponseRequired, _JobsPauseResponseOptional):
    pass


class _JobsResumeResponseRequired(TypedDict):
    status: Literal["resumed"]
    job_id: str


class _JobsResumeResponseOptional(TypedDict, total=False):
    managed_by: str


class JobsResumeResponse(_JobsResumeResponseRequired, _JobsResumeResponseOptional):
    pass


class JobsWakeResponse(TypedDict):
    status: Literal["woken"]
    job_id: str


class _JobsTriggerResponseRequired(TypedDict):
    status: Literal["triggered"]
    job_id: str
    execution_id: str


class _JobsTriggerResponseOptional(TypedDict, total=False):
    repeats: Literal["job", "steps"]
    warning: str


class JobsTriggerResponse(_JobsTriggerResponseRequired, _JobsTriggerResponseOptional):
    pass


class _JobsSkipResponseSkipsItemRequired(TypedDict):
    at: Optional[str]
    by: str
    reason: str
    requested_at: str


class _JobsSkipResponseSkipsItemOptional(TypedDict, total=False):
    is_event: bool


class JobsSkipResponseSkipsItem(_JobsSkipResponseSkipsItemRequired, _JobsSkipResponseSkipsItemOptional):
    pass


class JobsSkipResponse(TypedDict):
    status: Literal["skipped", "unskipped"]
    job_id: str
    skips: list[JobsSkipResponseSkipsItem]
    next_run: Optional[str]


class _JobsUnskipResponseSkipsItemRequired(TypedDict):
    at: Optional[str]
    by: str
    reason: str
    requested_at: str


class _JobsUnskipResponseSkipsItemOptional(TypedDict, total=False):
    is_event: bool


class JobsUnskipResponseSkipsItem(_JobsUnskipResponseSkipsItemRequired, _JobsUnskipResponseSkipsItemOptional):
    pass


class JobsUnskipResponse(TypedDict):
    status: Literal["skipped", "unskipped"]
    job_id: str
    skips: list[JobsUnskipResponseSkipsItem]
    next_run: Optional[str]


class _JobsReleaseResponseRequired(TypedDict):
    status: Literal["changed"]
    job_id: str


class _JobsReleaseResponseOptional(TypedDict, total=False):
    managed_by: str


class JobsReleaseResponse(_JobsReleaseResponseRequired, _JobsReleaseResponseOptional):
    pass


class JobsSignalResponse(TypedDict):
    status: Literal["signalled", "submitted"]
    job_id: str


class _JobsSubmitManyLineRequired(TypedDict):
    line: int
    status: Literal["submitted", "kept", "replaced", "unchanged"]
    job_id: str


class _JobsSubmitManyLineOptional(TypedDict, total=False):
    receipt: str


class JobsSubmitManyLine(_JobsSubmitManyLineRequired, _JobsSubmitManyLineOptional):
    pass


class _JobsSubmitManyLine2ErrorRequired(TypedDict):
    code: str
    message: str
    outcome: Literal["rejected", "unknown"]


class _JobsSubmitManyLine2ErrorOptional(TypedDict, total=False):
    reason: str
    field: str


class JobsSubmitManyLine2Error(_JobsSubmitManyLine2ErrorRequired, _JobsSubmitManyLine2ErrorOptional):
    pass


class JobsSubmitManyLine2(TypedDict):
    line: int
    error: JobsSubmitManyLine2Error


class _JobsResultResponseWaitsItemRequired(TypedDict):
    name: str
    kind: Literal["sleep", "retry", "signal", "call"]
    start_time: str


class _JobsResultResponseWaitsItemOptional(TypedDict, total=False):
    until: str
    tries: int
    topics: list[str]
    job_id: str
    error: str


class JobsResultResponseWaitsItem(_JobsResultResponseWaitsItemRequired, _JobsResultResponseWaitsItemOptional):
    pass


class _JobsResultResponseRequired(TypedDict):
    job_id: str
    done: bool
    status: Literal["scheduled", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown",
            "waiting"]


class _JobsResultResponseOptional(TypedDict, total=False):
    detail: Literal["sleeping"]
    execution_id: str
    result: Any
    result_omitted: str
    error: str
    last_error: str
    progress: Any
    waits: list[JobsResultResponseWaitsItem]
    seen: str


class JobsResultResponse(_JobsResultResponseRequired, _JobsResultResponseOptional):
    pass


class _JobsOccurrencesResponseOccurrencesItemRequired(TypedDict):
    at: str
    status: Literal["scheduled", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown"]
    execution_id: Optional[str]
    reason: Optional[str]
    lateness_ms: Optional[float]


class _JobsOccurrencesResponseOccurrencesItemOptional(TypedDict, total=False):
    range_to: str
    range_count: int
    range_count_estimated: bool
    event_time: str


class JobsOccurrencesResponseOccurrencesItem(_JobsOccurrencesResponseOccurrencesItemRequired,
        _JobsOccurrencesResponseOccurrencesItemOptional):
    pass


class JobsOccurrencesResponse(TypedDict):
    occurrences: list[JobsOccurrencesResponseOccurrencesItem]


class JobsWhyResponseWaitingFor(TypedDict):
    reason: Literal["slot", "self", "key", "queue", "rate", "paused", "placement", "steps", "capacity", "upstream", "pod", "adoption"]
    text: str


class _JobsWhyResponseBlockedByItemRequired(TypedDict):
    reason: Literal["paused", "placement"]
    text: str
    next_step: str


class _JobsWhyResponseBlockedByItemOptional(TypedDict, total=False):
    job_id: str


class JobsWhyResponseBlockedByItem(_JobsWhyResponseBlockedByItemRequired, _JobsWhyResponseBlockedByItemOptional):
    pass


class _JobsWhyResponseRequired(TypedDict):
    job_id: str
    at: str
    timezone: str
    code: Literal["ran", "running", "cancelled", "skipped", "missed", "unknown", "waiting", "will_run", "not_made", "ended", "deleted",
            "paused", "clock_change", "outside_window", "holiday", "not_due", "aged_out", "sleeping"]
    text: str
    next_step: str
    due_at: Optional[str]
    execution: Optional[Execution]


class _JobsWhyResponseOptional(TypedDict, total=False):
    waiting_for: JobsWhyResponseWaitingFor
    blocked_by: list[JobsWhyResponseBlockedByItem]


class JobsWhyResponse(_JobsWhyResponseRequired, _JobsWhyResponseOptional):
    pass


class JobsRevisionsResponseRevisionsItemApply(TypedDict):
    name: str
    commit: Optional[str]


class _JobsRevisionsResponseRevisionsItemChangesItemRequired(TypedDict):
    field: str


_JobsRevisionsResponseRevisionsItemChangesItemOptional = TypedDict("_JobsRevisionsResponseRevisionsItemChangesItemOptional", {
    "from": Any,
    "to": Any,
    "hidden": bool,
}, total=False)


class JobsRevisionsResponseRevisionsItemChangesItem(_JobsRevisionsResponseRevisionsItemChangesItemRequired,
        _JobsRevisionsResponseRevisionsItemChangesItemOptional):
    pass


class _JobsRevisionsResponseRevisionsItemRequired(TypedDict):
    revision: Optional[int]
    at: Optional[str]
    action: Literal["created", "changed", "paused", "resumed", "deleted"]
    by: Optional[str]
    changes: list[JobsRevisionsResponseRevisionsItemChangesItem]


class _JobsRevisionsResponseRevisionsItemOptional(TypedDict, total=False):
    apply: JobsRevisionsResponseRevisionsItemApply
    more: int
    same_as: int
    truncated: bool


class JobsRevisionsResponseRevisionsItem(_JobsRevisionsResponseRevisionsItemRequired, _JobsRevisionsResponseRevisionsItemOptional):
    pass


class _JobsRevisionsResponseManagedChangesItemRequired(TypedDict):
    field: str


_JobsRevisionsResponseManagedChangesItemOptional = TypedDict("_JobsRevisionsResponseManagedChangesItemOptional", {
    "from": Any,
    "to": Any,
    "hidden": bool,
}, total=False)


class JobsRevisionsResponseManagedChangesItem(_JobsRevisionsResponseManagedChangesItemRequired,
        _JobsRevisionsResponseManagedChangesItemOptional):
    pass


class _JobsRevisionsResponseManagedRequired(TypedDict):
    name: str
    changes: list[JobsRevisionsResponseManagedChangesItem]


class _JobsRevisionsResponseManagedOptional(TypedDict, total=False):
    more: int


class JobsRevisionsResponseManaged(_JobsRevisionsResponseManagedRequired, _JobsRevisionsResponseManagedOptional):
    pass


class _JobsRevisionsResponseRequired(TypedDict):
    job_id: str
    revision: int
    revisions: list[JobsRevisionsResponseRevisionsItem]


class _JobsRevisionsResponseOptional(TypedDict, total=False):
    managed: JobsRevisionsResponseManaged


class JobsRevisionsResponse(_JobsRevisionsResponseRequired, _JobsRevisionsResponseOptional):
    pass


class _JobsDiffResponseChangesItemRequired(TypedDict):
    field: str


_JobsDiffResponseChangesItemOptional = TypedDict("_JobsDiffResponseChangesItemOptional", {
    "from": Any,
    "to": Any,
    "hidden": bool,
}, total=False)


class JobsDiffResponseChangesItem(_JobsDiffResponseChangesItemRequired, _JobsDiffResponseChangesItemOptional):
    pass


_JobsDiffResponseRequired = TypedDict("_JobsDiffResponseRequired", {
    "job_id": str,
    "from": int,
    "to": int,
    "changes": list[JobsDiffResponseChangesItem],
})


class _JobsDiffResponseOptional(TypedDict, total=False):
    more: int


class JobsDiffResponse(_JobsDiffResponseRequired, _JobsDiffResponseOptional):
    pass


class _JobsRollbackResponseRequired(TypedDict):
    status: Literal["updated"]
    job_id: str


class _JobsRollbackResponseOptional(TypedDict, total=False):
    managed_by: str
    warning: str


class JobsRollbackResponse(_JobsRollbackResponseRequired, _JobsRollbackResponseOptional):
    pass


class _JobsBackfillResponseRefusalsItemRequired(TypedDict):
    job_id: str
    code: str
    message: str


class _JobsBackfillResponseRefusalsItemOptional(TypedDict, total=False):
    reason: str


class JobsBackfillResponseRefusalsItem(_JobsBackfillResponseRefusalsItemRequired, _JobsBackfillResponseRefusalsItemOptional):
    pass


class JobsBackfillResponseWarningsItem(TypedDict):
    job_id: str
    message: str


class JobsBackfillResponseReleasedSummaries(TypedDict):
    count: int
    job_ids: list[str]


JobsBackfillResponseBackfill = TypedDict("JobsBackfillResponseBackfill", {
    "job_id": str,
    "from": str,
    "to": str,
    "due_times": int,
    "max_concurrent": int,
})


class _JobsBackfillResponseRequired(TypedDict):
    operation_id: str
    action: Literal["pause", "resume", "cancel", "trigger", "redrive", "wake", "put_aside", "backfill"]
    select: dict[str, Any]
    dry_run: bool
    rate: Optional[int]
    status: Literal["running", "done", "cancelled"]
    reason: Optional[str]
    began_by: str
    began_at: str
    ended_at: Optional[str]
    done: int
    refused: int
    left: int
    refusals: list[JobsBackfillResponseRefusalsItem]


class _JobsBackfillResponseOptional(TypedDict, total=False):
    steps: Literal["resume", "fresh"]
    force: bool
    final: bool
    warnings: list[JobsBackfillResponseWarningsItem]
    left_running: int
    released_summaries: JobsBackfillResponseReleasedSummaries
    backfill: JobsBackfillResponseBackfill


class JobsBackfillResponse(_JobsBackfillResponseRequired, _JobsBackfillResponseOptional):
    pass


class HoldsListResponse(TypedDict):
    job_ids: list[str]


class _JobGroupsGetResponseItemsItemRequired(TypedDict):
    job_id: str
    status: str


class _JobGroupsGetResponseItemsItemOptional(TypedDict, total=False):
    error: str
    still_running: bool


class JobGroupsGetResponseItemsItem(_JobGroupsGetResponseItemsItemRequired, _JobGroupsGetResponseItemsItemOptional):
    pass


class _JobGroupsGetResponseSummaryRequired(TypedDict):
    job_id: str
    status: str


class _JobGroupsGetResponseSummaryOptional(TypedDict, total=False):
    error: str
    still_running: bool


class JobGroupsGetResponseSummary(_JobGroupsGetResponseSummaryRequired, _JobGroupsGetResponseSummaryOptional):
    pass


class JobGroupsGetResponse(TypedDict):
    counts: dict[str, int]
    items: list[JobGroupsGetResponseItemsItem]
    summary: Optional[JobGroupsGetResponseSummary]


class JobGroupsCancelResponse(TypedDict):
    cancelled: int


class _JobGroupsSummarizeResponseRequired(TypedDict):
    status: Literal["summarizing"]
    job_id: str


class _JobGroupsSummarizeResponseOptional(TypedDict, total=False):
    warning: str


class JobGroupsSummarizeResponse(_JobGroupsSummarizeResponseRequired, _JobGroupsSummarizeResponseOptional):
    pass


class ScheduleSetsSetResponse(TypedDict):
    status: Literal["changed", "unchanged", "outdated"]
    version: int
    created: list[str]
    updated: list[str]
    removed: list[str]


class ScheduleSetsResetResponse(TypedDict):
    status: Literal["changed", "unchanged", "outdated"]
    version: int
    created: list[str]
    updated: list[str]
    removed: list[str]


class ExecutionsSignalResponse(TypedDict):
    status: Literal["signalled", "submitted"]
    job_id: str


class ExecutionsCancelResponse(TypedDict):
    status: Literal["cancelling", "cancelled"]
    execution_id: str


class ExecutionsWakeResponse(TypedDict):
    status: Literal["woken"]
    execution_id: str


class _ExecutionsVerifyResponseRequired(TypedDict):
    newest: bool
    status: str


class _ExecutionsVerifyResponseOptional(TypedDict, total=False):
    withdrawn: Literal["cancelled", "replaced"]


class ExecutionsVerifyResponse(_ExecutionsVerifyResponseRequired, _ExecutionsVerifyResponseOptional):
    pass


class ExecutionsCheckpointResponse(TypedDict):
    status: Literal["saved"]
    execution_id: str


class ExecutionsHeartbeatResponse(TypedDict):
    status: Literal["running", "cancelling"]
    execution_id: str


class _ExecutionsRedriveResponseRequired(TypedDict):
    status: Literal["redriven"]
    job_id: str
    execution_id: str


class _ExecutionsRedriveResponseOptional(TypedDict, total=False):
    warning: str


class ExecutionsRedriveResponse(_ExecutionsRedriveResponseRequired, _ExecutionsRedriveResponseOptional):
    pass


class _ErasuresStartResponseRefusedItemRequired(TypedDict):
    job_id: str
    code: str
    message: str


class _ErasuresStartResponseRefusedItemOptional(TypedDict, total=False):
    reason: str


class ErasuresStartResponseRefusedItem(_ErasuresStartResponseRefusedItemRequired, _ErasuresStartResponseRefusedItemOptional):
    pass


class ErasuresStartResponseLeftItem(TypedDict):
    job_id: str
    reason: Literal["child", "parent", "item", "summary", "past_keep", "reused"]


class _ErasuresStartResponseRequired(TypedDict):
    status: Literal["erased"]
    erased: list[str]
    refused: list[ErasuresStartResponseRefusedItem]
    erasure_id: Optional[int]
    cursor: Optional[str]


class _ErasuresStartResponseOptional(TypedDict, total=False):
    left: list[ErasuresStartResponseLeftItem]
    warnings: list[str]
    dry_run: bool
    wipe_id: int


class ErasuresStartResponse(_ErasuresStartResponseRequired, _ErasuresStartResponseOptional):
    pass


class ErasuresListResponseItem(TypedDict):
    erasure_id: int
    erased_at: str
    wiped_by: str
    jobs: int
    status: Literal["gathering", "wiping"]
    waiting_for: list[str]


class _ApplyGetResponseLastApplyCommitRequired(TypedDict):
    id: str
    committed_at: str


class _ApplyGetResponseLastApplyCommitOptional(TypedDict, total=False):
    dirty: bool
    repository: str


class ApplyGetResponseLastApplyCommit(_ApplyGetResponseLastApplyCommitRequired, _ApplyGetResponseLastApplyCommitOptional):
    pass


class ApplyGetResponseLastApply(TypedDict):
    id: int
    at: str
    by: str
    commit: Optional[ApplyGetResponseLastApplyCommit]


class _ApplyGetResponseItemsItemRequired(TypedDict):
    kind: Literal["job", "queue", "calendar", "namespace"]
    name: str


class _ApplyGetResponseItemsItemOptional(TypedDict, total=False):
    digest: str


class ApplyGetResponseItemsItem(_ApplyGetResponseItemsItemRequired, _ApplyGetResponseItemsItemOptional):
    pass


class ApplyGetResponse(TypedDict):
    name: str
    version: int
    state_version: int
    last_apply: Optional[ApplyGetResponseLastApply]
    items: list[ApplyGetResponseItemsItem]
    cursor: Optional[str]


class _ApplyPlanItemsItemRequired(TypedDict):
    kind: Literal["job", "queue", "calendar", "namespace"]
    name: str


class _ApplyPlanItemsItemOptional(TypedDict, total=False):
    definition: Any
    replace: bool


class ApplyPlanItemsItem(_ApplyPlanItemsItemRequired, _ApplyPlanItemsItemOptional):
    pass


class _ApplyPlanResponseResultsItemPlanChangesItemRequired(TypedDict):
    field: str


_ApplyPlanResponseResultsItemPlanChangesItemOptional = TypedDict("_ApplyPlanResponseResultsItemPlanChangesItemOptional", {
    "from": Any,
    "to": Any,
    "drift": bool,
}, total=False)


class ApplyPlanResponseResultsItemPlanChangesItem(_ApplyPlanResponseResultsItemPlanChangesItemRequired,
        _ApplyPlanResponseResultsItemPlanChangesItemOptional):
    pass


class ApplyPlanResponseResultsItemPlanFrees(TypedDict):
    namespace: str
    jobs: int
    every_node_jobs: int
    alerts: int
    dependencies: int


class ApplyPlanResponseResultsItemPlanNeedsRoom(TypedDict):
    namespace_jobs: int
    namespace_jobs_max: Optional[int]
    jobs: int
    every_node_jobs: int
    alerts: int
    dependencies: int


class ApplyPlanResponseResultsItemPlanNeeds(TypedDict):
    namespace: str
    jobs: int
    every_node_jobs: int
    alerts: int
    dependencies: int
    room: ApplyPlanResponseResultsItemPlanNeedsRoom


class _ApplyPlanResponseResultsItemPlanRequired(TypedDict):
    action: Literal["create", "update", "replace", "remove", "adopt", "record", "none"]
    fingerprint: str


class _ApplyPlanResponseResultsItemPlanOptional(TypedDict, total=False):
    changes: list[ApplyPlanResponseResultsItemPlanChangesItem]
    drift: Literal["changed", "deleted"]
    adopted: bool
    note: str
    denied: str
    after: list[str]
    is_follower: bool
    followers: int
    every_node: bool
    loses: list[str]
    keeps: list[str]
    frees: ApplyPlanResponseResultsItemPlanFrees
    needs: ApplyPlanResponseResultsItemPlanNeeds


class ApplyPlanResponseResultsItemPlan(_ApplyPlanResponseResultsItemPlanRequired, _ApplyPlanResponseResultsItemPlanOptional):
    pass


class _ApplyPlanResponseResultsItemErrorRequired(TypedDict):
    code: str
    message: str


class _ApplyPlanResponseResultsItemErrorOptional(TypedDict, total=False):
    reason: str
    outcome: Literal["rejected", "unknown"]


class ApplyPlanResponseResultsItemError(_ApplyPlanResponseResultsItemErrorRequired, _ApplyPlanResponseResultsItemErrorOptional):
    pass


class _ApplyPlanResponseResultsItemRequired(TypedDict):
    at: int


class _ApplyPlanResponseResultsItemOptional(TypedDict, total=False):
    plan: ApplyPlanResponseResultsItemPlan
    error: ApplyPlanResponseResultsItemError


class ApplyPlanResponseResultsItem(_ApplyPlanResponseResultsItemRequired, _ApplyPlanResponseResultsItemOptional):
    pass


class ApplyPlanResponse(TypedDict):
    results: list[ApplyPlanResponseResultsItem]


class _ApplyBeginCommitRequired(TypedDict):
    id: str
    committed_at: str


class _ApplyBeginCommitOptional(TypedDict, total=False):
    dirty: bool
    repository: str


class ApplyBeginCommit(_ApplyBeginCommitRequired, _ApplyBeginCommitOptional):
    pass


class ApplyBeginResponse(TypedDict):
    apply_id: int


class _ApplyStepsItemsItemRequired(TypedDict):
    kind: Literal["job", "queue", "calendar", "namespace"]
    name: str
    fingerprint: str


class _ApplyStepsItemsItemOptional(TypedDict, total=False):
    definition: Any
    replace: bool
    atomic: bool


class ApplyStepsItemsItem(_ApplyStepsItemsItemRequired, _ApplyStepsItemsItemOptional):
    pass


class _ApplyStepsResponseFailedItemErrorRequired(TypedDict):
    code: str
    message: str


class _ApplyStepsResponseFailedItemErrorOptional(TypedDict, total=False):
    reason: str
    outcome: Literal["rejected", "unknown"]


class ApplyStepsResponseFailedItemError(_ApplyStepsResponseFailedItemErrorRequired, _ApplyStepsResponseFailedItemErrorOptional):
    pass


class ApplyStepsResponseFailedItem(TypedDict):
    at: int
    error: ApplyStepsResponseFailedItemError


class ApplyStepsResponse(TypedDict):
    failed: list[ApplyStepsResponseFailedItem]


class _ResultsCreateJobsItemRequired(TypedDict):
    job_id: str


class _ResultsCreateJobsItemOptional(TypedDict, total=False):
    receipt: str
    seen: str


class ResultsCreateJobsItem(_ResultsCreateJobsItemRequired, _ResultsCreateJobsItemOptional):
    pass


class _ResultsCreateResponseResultsItemWaitsItemRequired(TypedDict):
    name: str
    kind: Literal["sleep", "retry", "signal", "call"]
    start_time: str


class _ResultsCreateResponseResultsItemWaitsItemOptional(TypedDict, total=False):
    until: str
    tries: int
    topics: list[str]
    job_id: str
    error: str


class ResultsCreateResponseResultsItemWaitsItem(_ResultsCreateResponseResultsItemWaitsItemRequired,
        _ResultsCreateResponseResultsItemWaitsItemOptional):
    pass


class _ResultsCreateResponseResultsItemRequired(TypedDict):
    index: int
    job_id: str
    done: bool
    status: Literal["scheduled", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown",
            "waiting", "not_found"]


class _ResultsCreateResponseResultsItemOptional(TypedDict, total=False):
    detail: Literal["sleeping"]
    execution_id: str
    result: Any
    result_omitted: str
    error: str
    last_error: str
    progress: Any
    waits: list[ResultsCreateResponseResultsItemWaitsItem]
    seen: str


class ResultsCreateResponseResultsItem(_ResultsCreateResponseResultsItemRequired, _ResultsCreateResponseResultsItemOptional):
    pass


class ResultsCreateResponse(TypedDict):
    results: list[ResultsCreateResponseResultsItem]


class _DeadLettersErrorsResponseErrorsItemRequired(TypedDict):
    error: str
    count: int
    newest_at: str
    jobs: list[str]


class _DeadLettersErrorsResponseErrorsItemOptional(TypedDict, total=False):
    job_type: str
    oldest_at: str
    pattern: str


class DeadLettersErrorsResponseErrorsItem(_DeadLettersErrorsResponseErrorsItemRequired, _DeadLettersErrorsResponseErrorsItemOptional):
    pass


class _DeadLettersErrorsResponseRequired(TypedDict):
    count: int
    errors: list[DeadLettersErrorsResponseErrorsItem]


class _DeadLettersErrorsResponseOptional(TypedDict, total=False):
    matching: int
    paused: int


class DeadLettersErrorsResponse(_DeadLettersErrorsResponseRequired, _DeadLettersErrorsResponseOptional):
    pass


class _DeadLettersRedriveManyJobsItemRequired(TypedDict):
    job_id: str


class _DeadLettersRedriveManyJobsItemOptional(TypedDict, total=False):
    execution_id: str


class DeadLettersRedriveManyJobsItem(_DeadLettersRedriveManyJobsItemRequired, _DeadLettersRedriveManyJobsItemOptional):
    pass


class DeadLettersRedriveManyResponseWarningsItem(TypedDict):
    job_id: str
    message: str


class _DeadLettersRedriveManyResponseRefusedItemRequired(TypedDict):
    job_id: str
    code: str
    message: str


class _DeadLettersRedriveManyResponseRefusedItemOptional(TypedDict, total=False):
    reason: str


class DeadLettersRedriveManyResponseRefusedItem(_DeadLettersRedriveManyResponseRefusedItemRequired,
        _DeadLettersRedriveManyResponseRefusedItemOptional):
    pass


class _DeadLettersRedriveManyResponseRequired(TypedDict):
    redriven: int
    refused: list[DeadLettersRedriveManyResponseRefusedItem]


class _DeadLettersRedriveManyResponseOptional(TypedDict, total=False):
    warnings: list[DeadLettersRedriveManyResponseWarningsItem]


class DeadLettersRedriveManyResponse(_DeadLettersRedriveManyResponseRequired, _DeadLettersRedriveManyResponseOptional):
    pass


class _DeadLettersRedriveResponseRequired(TypedDict):
    status: Literal["redriven"]
    job_id: str
    execution_id: str


class _DeadLettersRedriveResponseOptional(TypedDict, total=False):
    warning: str


class DeadLettersRedriveResponse(_DeadLettersRedriveResponseRequired, _DeadLettersRedriveResponseOptional):
    pass


class _DeadLettersPutAsideResponseRequired(TypedDict):
    status: Literal["put_aside"]
    job_id: str


class _DeadLettersPutAsideResponseOptional(TypedDict, total=False):
    managed_by: str
    warning: str


class DeadLettersPutAsideResponse(_DeadLettersPutAsideResponseRequired, _DeadLettersPutAsideResponseOptional):
    pass


class AlertsMuteResponse(TypedDict):
    status: Literal["muted"]
    job_id: str
    muted_until: Optional[str]


class _AlertsTestResponseRequired(TypedDict):
    status: Literal["triggered"]
    job_id: str
    execution_id: str


class _AlertsTestResponseOptional(TypedDict, total=False):
    repeats: Literal["job", "steps"]
    warning: str


class AlertsTestResponse(_AlertsTestResponseRequired, _AlertsTestResponseOptional):
    pass


InboxListResponseItem = TypedDict("InboxListResponseItem", {
    "mail_id": int,
    "received_at": str,
    "job_id": str,
    "execution_id": str,
    "from": str,
    "to": list[str],
    "subject": str,
})


InboxGetResponse = TypedDict("InboxGetResponse", {
    "mail_id": int,
    "received_at": str,
    "job_id": str,
    "execution_id": str,
    "from": str,
    "to": list[str],
    "subject": str,
    "text": str,
    "truncated": bool,
})


class _AuthLoginResponseRequired(TypedDict):
    name: str
    expires_at: str


class _AuthLoginResponseOptional(TypedDict, total=False):
    token: str


class AuthLoginResponse(_AuthLoginResponseRequired, _AuthLoginResponseOptional):
    pass


class AuthLogoutResponse(TypedDict):
    status: Literal["signed_out"]


class _AuthChangePasswordResponseRequired(TypedDict):
    name: str
    expires_at: str


class _AuthChangePasswordResponseOptional(TypedDict, total=False):
    token: str


class AuthChangePasswordResponse(_AuthChangePasswordResponseRequired, _AuthChangePasswordResponseOptional):
    pass


class AuthMeResponseCluster(TypedDict):
    id: str
    name: str


class _AuthMeResponseRequired(TypedDict):
    name: str
    may: list[str]
    may_everywhere: list[str]
    grants: list[str]
    via: Optional[str]
    expires_at: Optional[str]
    node_id: str
    version: str
    cluster: AuthMeResponseCluster


class _AuthMeResponseOptional(TypedDict, total=False):
    company: Literal[True]
    inbox: Literal[True]


class AuthMeResponse(_AuthMeResponseRequired, _AuthMeResponseOptional):
    pass


class AuthCreateCodeResponse(TypedDict):
    code: str
    expires_at: str


class GroupsListResponseItem(TypedDict):
    group: str
    grants: list[str]
    made_at: str
    made_by: str
    users: int


class GroupsSetResponse(TypedDict):
    group: str
    grants: list[str]
    made_at: str
    made_by: str
    users: int


class GroupsRemoveResponse(TypedDict):
    status: Literal["deleted"]
    name: str


class _UsersListResponseItemRequired(TypedDict):
    name: str
    grants: list[str]
    rate: Optional[int]
    made_at: str
    made_by: str
    has_password: bool
    code_expires_at: Optional[str]


class _UsersListResponseItemOptional(TypedDict, total=False):
    company: Literal[True]


class UsersListResponseItem(_UsersListResponseItemRequired, _UsersListResponseItemOptional):
    pass


class UsersCreateResponse(TypedDict):
    name: str
    code: Optional[str]
    expires_at: str


class _UsersGetResponseRequired(TypedDict):
    name: str
    grants: list[str]
    rate: Optional[int]
    made_at: str
    made_by: str
    has_password: bool
    code_expires_at: Optional[str]


class _UsersGetResponseOptional(TypedDict, total=False):
    company: Literal[True]


class UsersGetResponse(_UsersGetResponseRequired, _UsersGetResponseOptional):
    pass


class _UsersSetResponseRequired(TypedDict):
    name: str
    grants: list[str]
    rate: Optional[int]
    made_at: str
    made_by: str
    has_password: bool
    code_expires_at: Optional[str]


class _UsersSetResponseOptional(TypedDict, total=False):
    company: Literal[True]


class UsersSetResponse(_UsersSetResponseRequired, _UsersSetResponseOptional):
    pass


class UsersRemoveResponse(TypedDict):
    status: Literal["deleted"]
    name: str


class UsersCreateCodeResponse(TypedDict):
    name: str
    code: Optional[str]
    expires_at: str


class _UsersLogoutResponseRequired(TypedDict):
    name: str
    grants: list[str]
    rate: Optional[int]
    made_at: str
    made_by: str
    has_password: bool
    code_expires_at: Optional[str]


class _UsersLogoutResponseOptional(TypedDict, total=False):
    company: Literal[True]


class UsersLogoutResponse(_UsersLogoutResponseRequired, _UsersLogoutResponseOptional):
    pass


class TokensListResponseItem(TypedDict):
    id: str
    name: str
    owner: Optional[str]
    grants: list[str]
    rate: Optional[int]
    made_at: str
    made_by: str
    expires_at: Optional[str]


class TokensCreateResponse(TypedDict):
    id: str
    name: str
    expires_at: str
    token: Optional[str]


class TokensRemoveResponse(TypedDict):
    status: Literal["deleted"]
    name: str


class _AuditListItemRequired(TypedDict):
    number: int
    at: str
    book: Literal["access", "work"]
    principal: str
    action: str
    previous: str
    hash: str


_AuditListItemOptional = TypedDict("_AuditListItemOptional", {
    "via": str,
    "from": str,
    "node": str,
    "target": str,
    "namespace": str,
    "count": int,
    "until": str,
    "change": dict[str, list[Any]],
}, total=False)


class AuditListItem(_AuditListItemRequired, _AuditListItemOptional):
    pass


class QueuesRemoveResponse(TypedDict):
    status: Literal["deleted"]
    queue: str


class QueuesPauseResponse(TypedDict):
    status: Literal["paused"]
    queue: str


class _QueuesResumeResponseRequired(TypedDict):
    status: Literal["resumed"]
    queue: str


class _QueuesResumeResponseOptional(TypedDict, total=False):
    still_paused_by: str


class QueuesResumeResponse(_QueuesResumeResponseRequired, _QueuesResumeResponseOptional):
    pass


class NamespacesListResponseItemKeep(TypedDict, total=False):
    completed: str
    failed: str


class NamespacesListResponseItemStepUsage(TypedDict):
    runs: int
    bytes: int
    waiting: int


class _NamespacesListResponseItemRequired(TypedDict):
    name: str
    jobs: int
    jobs_max: Optional[int]


class _NamespacesListResponseItemOptional(TypedDict, total=False):
    step_runs: int
    step_bytes: int
    keep: NamespacesListResponseItemKeep
    step_usage: NamespacesListResponseItemStepUsage


class NamespacesListResponseItem(_NamespacesListResponseItemRequired, _NamespacesListResponseItemOptional):
    pass


class NamespacesSetKeep(TypedDict, total=False):
    completed: Optional[str]
    failed: Optional[str]


class NamespacesSetResponseKeep(TypedDict, total=False):
    completed: str
    failed: str


class NamespacesSetResponseStepUsage(TypedDict):
    runs: int
    bytes: int
    waiting: int


class _NamespacesSetResponseRequired(TypedDict):
    name: str
    jobs: int
    jobs_max: Optional[int]


class _NamespacesSetResponseOptional(TypedDict, total=False):
    step_runs: int
    step_bytes: int
    keep: NamespacesSetResponseKeep
    step_usage: NamespacesSetResponseStepUsage


class NamespacesSetResponse(_NamespacesSetResponseRequired, _NamespacesSetResponseOptional):
    pass


class JobTypesListResponseItemLastRetry(TypedDict):
    job_id: str
    execution_id: str
    error: Optional[str]


class JobTypesListResponseItem(TypedDict):
    job_type: str
    due: int
    queued: int
    running: int
    retrying: int
    sleeping: int
    failed: int
    scheduled: int
    waiting: int
    paused: int
    completed_last_hour: Optional[int]
    median_duration_ms: Optional[int]
    p95_duration_ms: Optional[int]
    oldest_waiting_at: Optional[str]
    retrying_since: Optional[str]
    last_retry: Optional[JobTypesListResponseItemLastRetry]
    workers: int
    worker_ids: list[str]


class OperationsStartSelect(TypedDict, total=False):
    namespace: str
    labels: dict[str, str]
    prefix: str
    search: str
    match: str
    last_status: Literal["completed", "failed", "cancelled", "unknown", "missed", "skipped"]
    owner: str
    start_time: str
    status: Literal["scheduled", "waiting", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped",
            "unknown", "retrying", "sleeping", "cancelling"]
    counted_as: Literal["running", "retrying", "sleeping", "waiting", "scheduled", "paused"]
    error: str
    queue: str
    job_type: str
    paused: bool
    recurring: bool
    deleted: bool


class _OperationsStartResponseRefusalsItemRequired(TypedDict):
    job_id: str
    code: str
    message: str


class _OperationsStartResponseRefusalsItemOptional(TypedDict, total=False):
    reason: str


class OperationsStartResponseRefusalsItem(_OperationsStartResponseRefusalsItemRequired, _OperationsStartResponseRefusalsItemOptional):
    pass


class OperationsStartResponseWarningsItem(TypedDict):
    job_id: str
    message: str


class OperationsStartResponseReleasedSummaries(TypedDict):
    count: int
    job_ids: list[str]


OperationsStartResponseBackfill = TypedDict("OperationsStartResponseBackfill", {
    "job_id": str,
    "from": str,
    "to": str,
    "due_times": int,
    "max_concurrent": int,
})


class _OperationsStartResponseRequired(TypedDict):
    operation_id: str
    action: Literal["pause", "resume", "cancel", "trigger", "redrive", "wake", "put_aside", "backfill"]
    select: dict[str, Any]
    dry_run: bool
    rate: Optional[int]
    status: Literal["running", "done", "cancelled"]
    reason: Optional[str]
    began_by: str
    began_at: str
    ended_at: Optional[str]
    done: int
    refused: int
    left: int
    refusals: list[OperationsStartResponseRefusalsItem]


class _OperationsStartResponseOptional(TypedDict, total=False):
    steps: Literal["resume", "fresh"]
    force: bool
    final: bool
    warnings: list[OperationsStartResponseWarningsItem]
    left_running: int
    released_summaries: OperationsStartResponseReleasedSummaries
    backfill: OperationsStartResponseBackfill


class OperationsStartResponse(_OperationsStartResponseRequired, _OperationsStartResponseOptional):
    pass


class _OperationsListResponseItemRefusalsItemRequired(TypedDict):
    job_id: str
    code: str
    message: str


class _OperationsListResponseItemRefusalsItemOptional(TypedDict, total=False):
    reason: str


class OperationsListResponseItemRefusalsItem(_OperationsListResponseItemRefusalsItemRequired,
        _OperationsListResponseItemRefusalsItemOptional):
    pass


class OperationsListResponseItemWarningsItem(TypedDict):
    job_id: str
    message: str


class OperationsListResponseItemReleasedSummaries(TypedDict):
    count: int
    job_ids: list[str]


OperationsListResponseItemBackfill = TypedDict("OperationsListResponseItemBackfill", {
    "job_id": str,
    "from": str,
    "to": str,
    "due_times": int,
    "max_concurrent": int,
})


class _OperationsListResponseItemRequired(TypedDict):
    operation_id: str
    action: Literal["pause", "resume", "cancel", "trigger", "redrive", "wake", "put_aside", "backfill"]
    select: dict[str, Any]
    dry_run: bool
    rate: Optional[int]
    status: Literal["running", "done", "cancelled"]
    reason: Optional[str]
    began_by: str
    began_at: str
    ended_at: Optional[str]
    done: int
    refused: int
    left: int
    refusals: list[OperationsListResponseItemRefusalsItem]


class _OperationsListResponseItemOptional(TypedDict, total=False):
    steps: Literal["resume", "fresh"]
    force: bool
    final: bool
    warnings: list[OperationsListResponseItemWarningsItem]
    left_running: int
    released_summaries: OperationsListResponseItemReleasedSummaries
    backfill: OperationsListResponseItemBackfill


class OperationsListResponseItem(_OperationsListResponseItemRequired, _OperationsListResponseItemOptional):
    pass


class _OperationsGetResponseRefusalsItemRequired(TypedDict):
    job_id: str
    code: str
    message: str


class _OperationsGetResponseRefusalsItemOptional(TypedDict, total=False):
    reason: str


class OperationsGetResponseRefusalsItem(_OperationsGetResponseRefusalsItemRequired, _OperationsGetResponseRefusalsItemOptional):
    pass


class OperationsGetResponseWarningsItem(TypedDict):
    job_id: str
    message: str


class OperationsGetResponseReleasedSummaries(TypedDict):
    count: int
    job_ids: list[str]


OperationsGetResponseBackfill = TypedDict("OperationsGetResponseBackfill", {
    "job_id": str,
    "from": str,
    "to": str,
    "due_times": int,
    "max_concurrent": int,
})


class _OperationsGetResponseRequired(TypedDict):
    operation_id: str
    action: Literal["pause", "resume", "cancel", "trigger", "redrive", "wake", "put_aside", "backfill"]
    select: dict[str, Any]
    dry_run: bool
    rate: Optional[int]
    status: Literal["running", "done", "cancelled"]
    reason: Optional[str]
    began_by: str
    began_at: str
    ended_at: Optional[str]
    done: int
    refused: int
    left: int
    refusals: list[OperationsGetResponseRefusalsItem]


class _OperationsGetResponseOptional(TypedDict, total=False):
    steps: Literal["resume", "fresh"]
    force: bool
    final: bool
    warnings: list[OperationsGetResponseWarningsItem]
    left_running: int
    released_summaries: OperationsGetResponseReleasedSummaries
    backfill: OperationsGetResponseBackfill


class OperationsGetResponse(_OperationsGetResponseRequired, _OperationsGetResponseOptional):
    pass


class _OperationsCancelResponseRefusalsItemRequired(TypedDict):
    job_id: str
    code: str
    message: str


class _OperationsCancelResponseRefusalsItemOptional(TypedDict, total=False):
    reason: str


class OperationsCancelResponseRefusalsItem(_OperationsCancelResponseRefusalsItemRequired, _OperationsCancelResponseRefusalsItemOptional):
    pass


class OperationsCancelResponseWarningsItem(TypedDict):
    job_id: str
    message: str


class OperationsCancelResponseReleasedSummaries(TypedDict):
    count: int
    job_ids: list[str]


OperationsCancelResponseBackfill = TypedDict("OperationsCancelResponseBackfill", {
    "job_id": str,
    "from": str,
    "to": str,
    "due_times": int,
    "max_concurrent": int,
})


class _OperationsCancelResponseRequired(TypedDict):
    operation_id: str
    action: Literal["pause", "resume", "cancel", "trigger", "redrive", "wake", "put_aside", "backfill"]
    select: dict[str, Any]
    dry_run: bool
    rate: Optional[int]
    status: Literal["running", "done", "cancelled"]
    reason: Optional[str]
    began_by: str
    began_at: str
    ended_at: Optional[str]
    done: int
    refused: int
    left: int
    refusals: list[OperationsCancelResponseRefusalsItem]


class _OperationsCancelResponseOptional(TypedDict, total=False):
    steps: Literal["resume", "fresh"]
    force: bool
    final: bool
    warnings: list[OperationsCancelResponseWarningsItem]
    left_running: int
    released_summaries: OperationsCancelResponseReleasedSummaries
    backfill: OperationsCancelResponseBackfill


class OperationsCancelResponse(_OperationsCancelResponseRequired, _OperationsCancelResponseOptional):
    pass


class OperationsPreviewSelect(TypedDict, total=False):
    namespace: str
    labels: dict[str, str]
    prefix: str
    search: str
    match: str
    last_status: Literal["completed", "failed", "cancelled", "unknown", "missed", "skipped"]
    owner: str
    start_time: str
    status: Literal["scheduled", "waiting", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped",
            "unknown", "retrying", "sleeping", "cancelling"]
    counted_as: Literal["running", "retrying", "sleeping", "waiting", "scheduled", "paused"]
    error: str
    queue: str
    job_type: str
    paused: bool
    recurring: bool
    deleted: bool


class OperationsPreviewResponseCancelEffects(TypedDict, total=False):
    hooks: int
    descendants: int
    descendant_hooks: int
    possible_hooks: int
    parents: int
    group_items: int


class _OperationsPreviewResponseRequired(TypedDict):
    total: int
    refused: int
    paused: int
    managed: int
    sample: list[str]
    complete: bool


class _OperationsPreviewResponseOptional(TypedDict, total=False):
    cancel_effects: OperationsPreviewResponseCancelEffects
    cursor: str


class OperationsPreviewResponse(_OperationsPreviewResponseRequired, _OperationsPreviewResponseOptional):
    pass


class _CountsJobsResponseRequired(TypedDict):
    total: int
    finished: int
    paused: int
    failed: int
    unknown: int
    complete: bool


class _CountsJobsResponseOptional(TypedDict, total=False):
    cursor: str


class CountsJobsResponse(_CountsJobsResponseRequired, _CountsJobsResponseOptional):
    pass


class _CountsStatusesResponseRequired(TypedDict):
    complete: bool


class _CountsStatusesResponseOptional(TypedDict, total=False):
    running: int
    retrying: int
    sleeping: int
    waiting: int
    scheduled: int
    paused: int
    failed: int
    completed: int
    cancelled: int
    cursor: str


class CountsStatusesResponse(_CountsStatusesResponseRequired, _CountsStatusesResponseOptional):
    pass


class _CountsExecutionsResponseRequired(TypedDict):
    total: int
    failed: int
    complete: bool


class _CountsExecutionsResponseOptional(TypedDict, total=False):
    cursor: str


class CountsExecutionsResponse(_CountsExecutionsResponseRequired, _CountsExecutionsResponseOptional):
    pass


class _SuggestionsListResponseRequired(TypedDict):
    values: list[str]
    more: bool
    complete: bool


class _SuggestionsListResponseOptional(TypedDict, total=False):
    cursor: str


class SuggestionsListResponse(_SuggestionsListResponseRequired, _SuggestionsListResponseOptional):
    pass


class NodesDrainResponse(TypedDict):
    status: Literal["draining"]
    node_id: str


class NodesResumeResponse(TypedDict):
    status: Literal["resumed"]
    node_id: str


class NodesSettingsResponseItem(TypedDict):
    name: str
    value: Optional[str]
    source: Literal["file", "env", "flag"]


class ClusterPauseResponse(TypedDict):
    status: Literal["paused"]


class ClusterResumeResponse(TypedDict):
    status: Literal["resumed"]


class ClusterRotateKeyResponse(TypedDict):
    status: Literal["replaced"]
    secrets: int


class ClusterConfirmClockResponse(TypedDict):
    status: Literal["confirmed"]


class ClusterLowerClockResponse(TypedDict):
    status: Literal["lowered"]


class ClusterGrowResponse(TypedDict):
    status: Literal["grown"]
    jobs_max: int


class _ClusterBodiesResponseMembersItemRequired(TypedDict):
    id: str
    missing: Optional[int]
    needed: bool


class _ClusterBodiesResponseMembersItemOptional(TypedDict, total=False):
    missing_runs: int
    repairing: bool


class ClusterBodiesResponseMembersItem(_ClusterBodiesResponseMembersItemRequired, _ClusterBodiesResponseMembersItemOptional):
    pass


ClusterBodiesResponseScarce = TypedDict("ClusterBodiesResponseScarce", {
    "jobs": int,
    "from": str,
    "to": str,
})


ClusterBodiesResponseLost = TypedDict("ClusterBodiesResponseLost", {
    "jobs": int,
    "from": str,
    "to": str,
})


ClusterBodiesResponseGivenUp = TypedDict("ClusterBodiesResponseGivenUp", {
    "jobs": int,
    "from": str,
    "to": str,
})


class _ClusterBodiesResponseRequired(TypedDict):
    members: list[ClusterBodiesResponseMembersItem]
    scarce: Optional[ClusterBodiesResponseScarce]
    lost: Optional[ClusterBodiesResponseLost]
    given_up: Optional[ClusterBodiesResponseGivenUp]


class _ClusterBodiesResponseOptional(TypedDict, total=False):
    lost_runs: int
    given_up_runs: int


class ClusterBodiesResponse(_ClusterBodiesResponseRequired, _ClusterBodiesResponseOptional):
    pass


ClusterBodiesGiveUpResponseGivenUp = TypedDict("ClusterBodiesGiveUpResponseGivenUp", {
    "jobs": int,
    "from": str,
    "to": str,
})


class _ClusterBodiesGiveUpResponseRequired(TypedDict):
    status: Literal["changed"]
    given_up: Optional[ClusterBodiesGiveUpResponseGivenUp]


class _ClusterBodiesGiveUpResponseOptional(TypedDict, total=False):
    given_up_runs: int


class ClusterBodiesGiveUpResponse(_ClusterBodiesGiveUpResponseRequired, _ClusterBodiesGiveUpResponseOptional):
    pass


class ClusterSpaceResponseDaysItem(TypedDict):
    day: str
    jobs: int
    bytes: int


class ClusterSpaceResponseWaiting(TypedDict):
    jobs: int
    bytes: int


class ClusterSpaceResponseDeadLetters(TypedDict):
    jobs: int
    bytes: int


class _ClusterSpaceResponseRequired(TypedDict):
    days: list[ClusterSpaceResponseDaysItem]
    dropping_bytes: int
    retention_days: int
    overdue_days: int


class _ClusterSpaceResponseOptional(TypedDict, total=False):
    waiting: ClusterSpaceResponseWaiting
    dead_letters: ClusterSpaceResponseDeadLetters
    moving: bool


class ClusterSpaceResponse(_ClusterSpaceResponseRequired, _ClusterSpaceResponseOptional):
    pass


class _ClusterSpaceFreeResponseRequired(TypedDict):
    status: Literal["dropped", "dry_run"]
    through: str
    jobs: int
    bytes: int
    kept: int


class _ClusterSpaceFreeResponseOptional(TypedDict, total=False):
    moving: bool


class ClusterSpaceFreeResponse(_ClusterSpaceFreeResponseRequired, _ClusterSpaceFreeResponseOptional):
    pass


class ClusterSpaceExpireResponse(TypedDict):
    status: Literal["expired", "dry_run"]
    today: str
    through: str
    days: int


_ClusterHealthResponseProblemsItemRequired = TypedDict("_ClusterHealthResponseProblemsItemRequired", {
    "class": Literal["warning", "critical"],
    "code": str,
    "text": str,
    "command": str,
})


class _ClusterHealthResponseProblemsItemOptional(TypedDict, total=False):
    node_id: str


class ClusterHealthResponseProblemsItem(_ClusterHealthResponseProblemsItemRequired, _ClusterHealthResponseProblemsItemOptional):
    pass


class _ClusterHealthResponseNotesItemRequired(TypedDict):
    code: str
    text: str
    command: str


class _ClusterHealthResponseNotesItemOptional(TypedDict, total=False):
    node_id: str


class ClusterHealthResponseNotesItem(_ClusterHealthResponseNotesItemRequired, _ClusterHealthResponseNotesItemOptional):
    pass


class _ClusterHealthResponseLoadBottlenecksItemRequired(TypedDict):
    kind: str
    text: str


class _ClusterHealthResponseLoadBottlenecksItemOptional(TypedDict, total=False):
    node_id: str
    waiting: int


class ClusterHealthResponseLoadBottlenecksItem(_ClusterHealthResponseLoadBottlenecksItemRequired,
        _ClusterHealthResponseLoadBottlenecksItemOptional):
    pass


class ClusterHealthResponseLoadLeader(TypedDict):
    room: float
    scheduler_busy: float
    api_busy: float
    log_write_ms: float
    starts_per_second: float


class _ClusterHealthResponseLoadRequired(TypedDict):
    bottlenecks: list[ClusterHealthResponseLoadBottlenecksItem]


class _ClusterHealthResponseLoadOptional(TypedDict, total=False):
    leader: ClusterHealthResponseLoadLeader


class ClusterHealthResponseLoad(_ClusterHealthResponseLoadRequired, _ClusterHealthResponseLoadOptional):
    pass


class _ClusterHealthResponseMembersItemRequired(TypedDict):
    id: str
    state: Literal["up", "catching_up", "snapshot", "regressed", "unreachable", "no_leader"]
    applied_index: Optional[int]
    match_index: Optional[int]
    lag: Optional[int]
    clock_skew_ms: Optional[int]
    disk_free_bytes: Optional[int]


class _ClusterHealthResponseMembersItemOptional(TypedDict, total=False):
    disk_days_left: float


class ClusterHealthResponseMembersItem(_ClusterHealthResponseMembersItemRequired, _ClusterHealthResponseMembersItemOptional):
    pass


_ClusterHealthResponseRequired = TypedDict("_ClusterHealthResponseRequired", {
    "class": Literal["ok", "warning", "critical"],
    "problems": list[ClusterHealthResponseProblemsItem],
    "notes": list[ClusterHealthResponseNotesItem],
    "judged_by": str,
    "members": list[ClusterHealthResponseMembersItem],
})


class _ClusterHealthResponseOptional(TypedDict, total=False):
    load: ClusterHealthResponseLoad


class ClusterHealthResponse(_ClusterHealthResponseRequired, _ClusterHealthResponseOptional):
    pass


class SecretsListItem(TypedDict):
    name: str
    namespace: str
    revision: int
    readable: bool
    updated_at: str
    updated_by: str


class SecretsGetResponse(TypedDict):
    name: str
    namespace: str
    revision: int
    readable: bool
    updated_at: str
    updated_by: str


class SecretsSetResponse(TypedDict):
    name: str
    namespace: str
    revision: int


class SecretsRemoveResponse(TypedDict):
    status: Literal["deleted"]
    name: str
    namespace: str


class CalendarsListResponseItemNeverDue(TypedDict):
    count: int
    job_ids: list[str]


class _CalendarsListResponseItemNextItemRequired(TypedDict):
    date: str


class _CalendarsListResponseItemNextItemOptional(TypedDict, total=False):
    name: str


class CalendarsListResponseItemNextItem(_CalendarsListResponseItemNextItemRequired, _CalendarsListResponseItemNextItemOptional):
    pass


class _CalendarsListResponseItemRequired(TypedDict):
    name: str
    weekend: list[str]
    updated_at: str
    updated_by: str
    days: int
    next: list[CalendarsListResponseItemNextItem]


class _CalendarsListResponseItemOptional(TypedDict, total=False):
    never_due: CalendarsListResponseItemNeverDue


class CalendarsListResponseItem(_CalendarsListResponseItemRequired, _CalendarsListResponseItemOptional):
    pass


class CalendarsGetResponseNeverDue(TypedDict):
    count: int
    job_ids: list[str]


class _CalendarsGetResponseDatesItemRequired(TypedDict):
    date: str


class _CalendarsGetResponseDatesItemOptional(TypedDict, total=False):
    name: str


class CalendarsGetResponseDatesItem(_CalendarsGetResponseDatesItemRequired, _CalendarsGetResponseDatesItemOptional):
    pass


class _CalendarsGetResponseRequired(TypedDict):
    name: str
    weekend: list[str]
    updated_at: str
    updated_by: str
    dates: list[CalendarsGetResponseDatesItem]


class _CalendarsGetResponseOptional(TypedDict, total=False):
    never_due: CalendarsGetResponseNeverDue


class CalendarsGetResponse(_CalendarsGetResponseRequired, _CalendarsGetResponseOptional):
    pass


class _CalendarsSetDatesItemRequired(TypedDict):
    date: str


class _CalendarsSetDatesItemOptional(TypedDict, total=False):
    name: str


class CalendarsSetDatesItem(_CalendarsSetDatesItemRequired, _CalendarsSetDatesItemOptional):
    pass


class CalendarsSetResponseNeverDue(TypedDict):
    count: int
    job_ids: list[str]


class _CalendarsSetResponseDatesItemRequired(TypedDict):
    date: str


class _CalendarsSetResponseDatesItemOptional(TypedDict, total=False):
    name: str


class CalendarsSetResponseDatesItem(_CalendarsSetResponseDatesItemRequired, _CalendarsSetResponseDatesItemOptional):
    pass


class _CalendarsSetResponseRequired(TypedDict):
    name: str
    weekend: list[str]
    updated_at: str
    updated_by: str
    dates: list[CalendarsSetResponseDatesItem]


class _CalendarsSetResponseOptional(TypedDict, total=False):
    never_due: CalendarsSetResponseNeverDue


class CalendarsSetResponse(_CalendarsSetResponseRequired, _CalendarsSetResponseOptional):
    pass


class CalendarsRemoveResponse(TypedDict):
    status: Literal["deleted"]
    calendar: str


class BackupsGetResponseProblem(TypedDict):
    text: str
    command: str


class BackupsGetResponseScheduleDst(TypedDict, total=False):
    gap: Literal["run_at_gap_end", "skip"]
    overlap: Literal["first", "second", "both"]


class BackupsGetResponseSchedule(TypedDict, total=False):
    every: str
    cron: str
    timezone: str
    anchor: str
    dst: BackupsGetResponseScheduleDst


class _BackupsGetResponseLastBackupRequired(TypedDict):
    started_at: str
    node_id: str
    location: str
    bytes: int


class _BackupsGetResponseLastBackupOptional(TypedDict, total=False):
    shared_bytes: int
    uploaded_bytes: int
    warning: str


class BackupsGetResponseLastBackup(_BackupsGetResponseLastBackupRequired, _BackupsGetResponseLastBackupOptional):
    pass


class _BackupsGetResponseRequired(TypedDict):
    status: Literal["off", "ok", "pending", "paused", "failed", "overdue"]


class _BackupsGetResponseOptional(TypedDict, total=False):
    problem: BackupsGetResponseProblem
    error: str
    job_id: str
    to: str
    schedule: BackupsGetResponseSchedule
    schedule_text: str
    keep: int
    bodies: bool
    incremental: bool
    node: str
    timeout: str
    endpoint: str
    region: str
    next_run: str
    last_backup: BackupsGetResponseLastBackup


class BackupsGetResponse(_BackupsGetResponseRequired, _BackupsGetResponseOptional):
    pass


class BackupsScheduleScheduleDst(TypedDict, total=False):
    gap: Literal["run_at_gap_end", "skip"]
    overlap: Literal["first", "second", "both"]


class BackupsScheduleSchedule(TypedDict, total=False):
    every: str
    cron: str
    timezone: str
    anchor: str
    dst: BackupsScheduleScheduleDst


class BackupsScheduleCredentials(TypedDict):
    access_key_id: str
    secret_access_key: str


class BackupsScheduleResponseProblem(TypedDict):
    text: str
    command: str


class BackupsScheduleResponseScheduleDst(TypedDict, total=False):
    gap: Literal["run_at_gap_end", "skip"]
    overlap: Literal["first", "second", "both"]


class BackupsScheduleResponseSchedule(TypedDict, total=False):
    every: str
    cron: str
    timezone: str
    anchor: str
    dst: BackupsScheduleResponseScheduleDst


class _BackupsScheduleResponseLastBackupRequired(TypedDict):
    started_at: str
    node_id: str
    location: str
    bytes: int


class _BackupsScheduleResponseLastBackupOptional(TypedDict, total=False):
    shared_bytes: int
    uploaded_bytes: int
    warning: str


class BackupsScheduleResponseLastBackup(_BackupsScheduleResponseLastBackupRequired, _BackupsScheduleResponseLastBackupOptional):
    pass


class _BackupsScheduleResponseRequired(TypedDict):
    status: Literal["off", "ok", "pending", "paused", "failed", "overdue"]


class _BackupsScheduleResponseOptional(TypedDict, total=False):
    problem: BackupsScheduleResponseProblem
    error: str
    job_id: str
    to: str
    schedule: BackupsScheduleResponseSchedule
    schedule_text: str
    keep: int
    bodies: bool
    incremental: bool
    node: str
    timeout: str
    endpoint: str
    region: str
    next_run: str
    last_backup: BackupsScheduleResponseLastBackup


class BackupsScheduleResponse(_BackupsScheduleResponseRequired, _BackupsScheduleResponseOptional):
    pass


class BackupsOffResponseProblem(TypedDict):
    text: str
    command: str


class BackupsOffResponseScheduleDst(TypedDict, total=False):
    gap: Literal["run_at_gap_end", "skip"]
    overlap: Literal["first", "second", "both"]


class BackupsOffResponseSchedule(TypedDict, total=False):
    every: str
    cron: str
    timezone: str
    anchor: str
    dst: BackupsOffResponseScheduleDst


class _BackupsOffResponseLastBackupRequired(TypedDict):
    started_at: str
    node_id: str
    location: str
    bytes: int


class _BackupsOffResponseLastBackupOptional(TypedDict, total=False):
    shared_bytes: int
    uploaded_bytes: int
    warning: str


class BackupsOffResponseLastBackup(_BackupsOffResponseLastBackupRequired, _BackupsOffResponseLastBackupOptional):
    pass


class _BackupsOffResponseRequired(TypedDict):
    status: Literal["off", "ok", "pending", "paused", "failed", "overdue"]


class _BackupsOffResponseOptional(TypedDict, total=False):
    problem: BackupsOffResponseProblem
    error: str
    job_id: str
    to: str
    schedule: BackupsOffResponseSchedule
    schedule_text: str
    keep: int
    bodies: bool
    incremental: bool
    node: str
    timeout: str
    endpoint: str
    region: str
    next_run: str
    last_backup: BackupsOffResponseLastBackup


class BackupsOffResponse(_BackupsOffResponseRequired, _BackupsOffResponseOptional):
    pass


class WorkersDemandResponse(TypedDict):
    tags: list[str]
    types: Optional[list[str]]
    ahead: str
    within: str
    wanted: int
    running: int
    waiting: int
    coming: int
    members: int
    workers: int
    run_time_ms: int


class ActivityResponseStepsItem(TypedDict):
    at: str
    started: int
    completed: int
    failed: int
    cancelled: int
    missed: int
    skipped: int
    unknown: int


ActivityResponse = TypedDict("ActivityResponse", {
    "from": str,
    "to": str,
    "step_minutes": int,
    "counted_since": str,
    "steps": list[ActivityResponseStepsItem],
})


class ForecastResponseStepsItem(TypedDict):
    at: str
    count: int


class _ForecastResponseBusiestItemJobsItemRequired(TypedDict):
    job_id: str
    count: int


class _ForecastResponseBusiestItemJobsItemOptional(TypedDict, total=False):
    followers: int


class ForecastResponseBusiestItemJobsItem(_ForecastResponseBusiestItemJobsItemRequired, _ForecastResponseBusiestItemJobsItemOptional):
    pass


class ForecastResponseBusiestItemSpread(TypedDict):
    jitter: str
    count: int
    commands: list[str]


class _ForecastResponseBusiestItemRequired(TypedDict):
    at: str
    count: int
    jobs: list[ForecastResponseBusiestItemJobsItem]


class _ForecastResponseBusiestItemOptional(TypedDict, total=False):
    spread: ForecastResponseBusiestItemSpread


class ForecastResponseBusiestItem(_ForecastResponseBusiestItemRequired, _ForecastResponseBusiestItemOptional):
    pass


ForecastResponse = TypedDict("ForecastResponse", {
    "from": str,
    "to": str,
    "as_of": str,
    "whole": bool,
    "slots": int,
    "steps": list[ForecastResponseStepsItem],
    "busiest": list[ForecastResponseBusiestItem],
})


class _LivezResponseRequired(TypedDict):
    status: Literal["ok"]


class _LivezResponseOptional(TypedDict, total=False):
    note: str


class LivezResponse(_LivezResponseRequired, _LivezResponseOptional):
    pass


class _ReadyzResponseRequired(TypedDict):
    status: Literal["ok"]


class _ReadyzResponseOptional(TypedDict, total=False):
    note: str


class ReadyzResponse(_ReadyzResponseRequired, _ReadyzResponseOptional):
    pass
