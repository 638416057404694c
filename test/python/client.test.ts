// Runs the Python package's own tests against scripted servers.

import { test } from "node:test";
import { needsPython, runUnittest } from "./python.ts";

const options = needsPython();

await test("the Python client retries, resumes and reports outcomes", options, () => runUnittest("test_client.py"));

await test("the Python client leaves a silent member", options, () => runUnittest("test_silence.py"));

await test("the Python job library reads values back, derives ids and refuses old servers", options, () => runUnittest("test_library.py"));

await test("a Python test moves the clock of the real scheduler", options, () => runUnittest("test_clock.py"));
await test("Python fits settings to the API, and warns of those without effect", options, () => runUnittest("test_settings.py"));
await test("Python's hooks follow failed and cancelled runs", options, () => runUnittest("test_hooks.py"));
await test("Python runs workflows", options, () => runUnittest("test_workflows.py"));
await test("Python gives advice about stops, hooks and settings", options, () => runUnittest("test_advice.py"));
await test("Python waits before it compensates, and stops what is cancelled", options, () => runUnittest("test_reactions.py"));
await test("Python stops and suspends workflows", options, () => runUnittest("test_stops.py"));

await test("the Python worker handles lost calls, refusals, timeouts and stops", options, () => runUnittest("test_worker.py"));

await test("Python steps store what they should, in threads and tasks", options, () => runUnittest("test_steps.py"));

await test("the Python package has no import circle", options, () => runUnittest("test_imports.py"));

await test("the Python library fits threads, frameworks and builds", options, () => runUnittest("test_applications.py"));

await test("Python handlers get the values that were enqueued", options, () => runUnittest("test_values.py"));
