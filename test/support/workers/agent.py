"""The Python twin of agent.mjs. Its argument is the file."""

import sys

import pawl


def ask(number):
    with open(sys.argv[1], "a") as file:
        file.write(f"{number}\n")
    return f'{number} "é"'.ljust(30_000, "x")


@pawl.define_workflow("agent")
def run(payload: None, attempt: pawl.Attempt) -> list:
    replies = [attempt.step(f"ask{number}", lambda: ask(number)) for number in range(100)]
    review = attempt.wait_for("review", timeout="1h")
    return [len("".join(replies)), replies[-1], attempt.step("echo", lambda: review.value)]


pawl.connect().work([run])
