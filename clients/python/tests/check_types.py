"""Only mypy reads this file. In strict mode it fails if a line marked `type: ignore` has no error."""

from dataclasses import dataclass

import pawl


@dataclass
class User:
    name: str


@pawl.define_job("greet")
def greet(user: User, attempt: pawl.Attempt) -> str:
    return user.name


@pawl.define_job("count")
async def count(user: User) -> int:
    return 1


foreign = pawl.define_job("foreign", input=User, output=int)
jobs = pawl.connect()
ann = User("ann")

text: str = jobs.enqueue(greet, ann).result()
number: int = jobs.set(count, ann, key=1).result()
number = jobs.enqueue_many(greet, [ann], key=1, then=count, then_payload=ann).summary.result()
number = jobs.result("id", of=foreign)
jobs.work([greet, count])

jobs.enqueue(greet, "ann")  # type: ignore
jobs.enqueue(foreign, {"name": "ann"})  # type: ignore
jobs.enqueue(greet, ann, key=None)  # type: ignore
jobs.set(count, 1, key=1)  # type: ignore
jobs.set(count, ann)  # type: ignore
jobs.enqueue_many(greet, ["ann"])  # type: ignore
jobs.enqueue_many(greet, [ann], then=count)  # type: ignore
jobs.outbox(None).enqueue(greet, "ann")  # type: ignore
number = jobs.enqueue(greet, ann).result()  # type: ignore
text = jobs.enqueue(count, ann).result()  # type: ignore
text = jobs.result("id", of=foreign)  # type: ignore


async def steps(attempt: pawl.Attempt) -> None:
    user: User = attempt.step("a", lambda key: User(key), output=User)
    users: list[User] = await attempt.step_async("b", lambda: [user], output=list[User])
    attempt.step("c", users.clear)
    attempt.sleep(seconds=1)
    attempt.sleep("d", "3d")

    users = attempt.step("a", lambda: ann, output=User)  # type: ignore
    user = await attempt.step_async("b", lambda: 1, output=int)  # type: ignore
    attempt.step("c", ann)  # type: ignore
    attempt.sleep("3d")  # type: ignore


async def workflow(attempt: pawl.Attempt) -> None:
    text: str = attempt.call("a", greet, ann, deadline="1h")
    number: int = await attempt.call_async("b", count, ann)
    text = jobs.signal(greet, 1, "paid", {"cents": 5}, start=ann)

    attempt.call("a", greet, "ann")  # type: ignore
    number = attempt.call("a", greet, ann)  # type: ignore
    attempt.wait_for("paid")  # type: ignore
    attempt.wait_for("paid", timeout="1h").value  # type: ignore


for entry in jobs.jobs(greet).list(status="failed"):
    text = entry.payload.name
    number = entry.payload  # type: ignore
jobs.jobs().cancel(status="failed")  # type: ignore
jobs.enqueue_many(greet, (pawl.JobItem(each, key=1) for each in [ann]))
jobs.enqueue_many(greet, [pawl.JobItem("ann", key=1)])  # type: ignore
