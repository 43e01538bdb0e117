"""Compares each fact of some tasks in Docker and in sandboxes, and holds the differences against expected.txt."""

import os
from concurrent.futures import ThreadPoolExecutor
from fnmatch import fnmatchcase
from pathlib import Path

import harnesses

CHOSEN = os.environ.get("TEST_TASKS") or "*"


def expected_differences(tasks):
    """Returns the name of the difference for each pattern of these tasks."""
    rows = [
        line.partition("#")[0].split() for line in Path(__file__).with_name("expected.txt").read_text().splitlines()
    ]
    names = {task.name for task in tasks}
    return {pattern: name for name, pattern in filter(None, rows) if pattern.split("/")[1] in names}


def run_everywhere(folder, tasks):
    """Returns the results in Docker and in sandboxes for each harness."""

    def run(harness, in_docker):
        own = folder / f"{harness.__name__}-{'docker' if in_docker else 'omnia'}"
        own.mkdir()
        its_tasks = [task for task in tasks if harness.__name__ in task.harnesses]
        results = harness(own, its_tasks, in_docker) if its_tasks else {}
        assert results.keys() == {task.name for task in its_tasks}
        return results

    with ThreadPoolExecutor() as pool:
        return {
            harness.__name__: list(pool.map(run, [harness] * 2, [True, False]))
            for harness in (harnesses.harbor, harnesses.inspect)
        }


def problems_of(path, theirs, ours, expected, seen):
    """Yields what is wrong with one task's results, and adds the patterns that apply to seen."""
    if theirs.error or theirs.facts["reward"] != "1":
        failed = {fact: value for fact, value in theirs.facts.items() if value.startswith("exit ")}
        yield f"{path} fails in Docker: {theirs.error or failed}"
    if ours.error:
        ours.facts = {**theirs.facts, "error": ours.error}
    facts = sorted(theirs.facts.keys() | ours.facts.keys())
    different = [fact for fact in facts if theirs.facts.get(fact) != ours.facts.get(fact)]
    for fact in different:
        if fact == "reward" and len(different) > 1:  # It follows from the others.
            continue
        text = f"{path}/{fact} is {theirs.facts.get(fact)!r:.400} in Docker, and {ours.facts.get(fact)!r:.400} here"
        pattern = next((each for each in expected if fnmatchcase(f"{path}/{fact}", each)), None)
        seen.add(pattern)
        if not pattern:
            yield text
        elif expected[pattern] not in ours.differences:
            yield f"{text}, and the sample's log does not name {expected[pattern]}"
        else:
            print(f"{expected[pattern]}: {text}")


def compare(folder, tasks):
    """Returns how many facts each harness has compared."""
    tasks = [task for task in tasks if fnmatchcase(task.name, CHOSEN)]
    expected = expected_differences(tasks)
    seen = set()
    problems = []
    counts = {}
    for harness, (theirs, ours) in run_everywhere(folder, tasks).items():
        for name in sorted(theirs):
            problems += problems_of(f"{harness}/{name}", theirs[name], ours[name], expected, seen)
        counts[harness] = sum(len(result.facts) - 1 for result in theirs.values())
    problems += [f"{pattern} no longer differs: remove it from expected.txt" for pattern in expected.keys() - seen]
    print(f"Compared in {len(tasks)} tasks: {counts}", *problems, sep="\n")
    assert len(problems) == 0
    return counts
