// Runs the Python package's own tests against scripted servers.

import { delimiter } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../support/processes.ts";
import { needsPython, pythonEnv, runPython, runUnittest } from "./python.ts";

const options = needsPython();

await test("the Python client retries, resumes and reports outcomes", options, () => runUnittest("test_client.py"));

await test("the Python client leaves a silent member", options, () => runUnittest("test_silence.py"));

await test("the Python job library reads values back, derives ids and refuses old servers", options, () => runUnittest("test_library.py"));

await test("a Python test moves the clock of the real scheduler", options, () => runUnittest("test_clock.py"));
await test("Python has whole schedules, and runs campaigns", options, () => runUnittest("test_campaigns.py"));
await test("Python fits settings to the API, and warns of those without effect", options, () => runUnittest("test_settings.py"));
await test("Python's hooks follow failed and cancelled runs", options, () => runUnittest("test_hooks.py"));
await test("Python runs workflows", options, () => runUnittest("test_workflows.py"));
await test("Python gives advice about stops, hooks and settings", options, () => runUnittest("test_advice.py"));
await test("Python waits before it compensates, and stops what is cancelled", options, () => runUnittest("test_reactions.py"));
await test("Python stops and suspends workflows", options, () => runUnittest("test_stops.py"));

await test("the Python worker handles lost calls, refusals, timeouts and stops", options, () => runUnittest("test_worker.py"));

await test("Python steps store what they should, in threads and tasks", options, () => runUnittest("test_steps.py"));

await test("nothing passes from one Python job to the next, or into the log", options, () => runUnittest("test_contexts.py"));

await test("the Python package has no import circle", options, () => runUnittest("test_imports.py"));

await test("the Python library fits threads, frameworks and builds", options, () => runUnittest("test_applications.py"));

await test("Python handlers get the values that were enqueued", options, () => runUnittest("test_values.py"));
await test("Python handlers tell an omitted result from an absent one", options, () => runUnittest("test_upstream.py"));

await test("Python works with Pydantic and SQLAlchemy", needsPython("pip"), async (t) => {
  const target = temporaryFolder(t);
  const pip = ["-m", "pip", "install", "--quiet", "--retries=1", "--no-compile", "--target", target, "pydantic>=2,<3", "sqlalchemy>=2,<3"];
  await runPython(pip, process.env as Record<string, string>);
  await runUnittest("test_companions.py", { PYTHONPATH: [pythonEnv["PYTHONPATH"], target].join(delimiter) });
});
