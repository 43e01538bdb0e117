"""The unmodified e2b-code-interpreter, against an image with IPython, pandas and matplotlib."""

import base64

import e2b_code_interpreter
import pytest
from e2b import NotFoundException, TimeoutException
from support import PATIENCE

SDK = e2b_code_interpreter


@pytest.fixture(scope="module")
def sandbox(sdk):
    created = sdk.Sandbox.create(envs={"OWN": "value"}, timeout=900, request_timeout=PATIENCE)
    created.run_code("import os, sys")
    yield created
    created.kill()


def test_state_output_and_the_last_expression(sandbox):
    lines = []
    first = sandbox.run_code("x = 20; print('é'); print('err', file=sys.stderr)", on_stdout=lines.append)
    assert ("".join(first.logs.stdout), "".join(first.logs.stderr)) == ("é\n", "err\n")
    assert "".join(message.line for message in lines) == "é\n"
    results = []
    second = sandbox.run_code("x + 22", on_result=results.append)
    assert (second.text, second.execution_count) == ("42", first.execution_count + 1)
    assert results == second.results


def test_variables(sandbox):
    assert sandbox.run_code("os.environ['OWN'] + os.environ['ONCE']", envs={"ONCE": "!"}).text == "value!"
    assert sandbox.run_code("'ONCE' in os.environ").text == "False"
    assert sandbox.run_code("os.environ['E2B_SANDBOX_ID']").text == sandbox.sandbox_id


def test_results_have_the_forms_that_e2b_gives_them(sandbox):
    assert sandbox.run_code('"hi"').text == "hi"
    assert sandbox.run_code("{'a': [1, None]}").results[0].json == {"a": [1, None]}
    table = sandbox.run_code("import pandas as pd; frame = pd.DataFrame({'a': [1, 2]}); frame").results[0]
    assert table.data == {"a": [1, 2]}
    assert "<table" in table.html
    other = sandbox.run_code("display({'application/vnd.example+json': {'a': 1}}, raw=True)").results[0]
    assert other.extra == {"application/vnd.example+json": {"a": 1}}
    figure = sandbox.run_code("import matplotlib.pyplot as plt; frame.plot(); plt.show()")
    assert [base64.b64decode(result.png)[1:4] for result in figure.results] == [b"PNG"]


def test_an_error_has_a_traceback_and_its_whole_value(sandbox):
    errors = []
    error = sandbox.run_code("def half(n):\n    return n / 0\nhalf(1)", on_error=errors.append).error
    assert (error.name, error.value, errors) == ("ZeroDivisionError", "division by zero", [error])
    assert "half" in error.traceback
    assert len(sandbox.run_code("raise ValueError('x' * 1_000_000)").error.value) == 1_000_000


def test_a_timeout_interrupts_the_code_and_keeps_the_context(sandbox):
    sandbox.run_code("kept = 1")
    with pytest.raises(TimeoutException):
        sandbox.run_code("while True: pass", timeout=0.5)
    assert sandbox.run_code("kept").text == "1"


def test_contexts(sandbox):
    context = sandbox.create_code_context(cwd="/tmp")
    assert (context.language, context.cwd) == ("python", "/tmp")
    assert sandbox.run_code("import os; y = os.getcwd(); y", context=context).text == "/tmp"
    assert sandbox.run_code("y").error.name == "NameError"
    sandbox.restart_code_context(context)
    assert sandbox.run_code("y", context=context).error.name == "NameError"
    assert [each.id for each in sandbox.list_code_contexts()] == ["default", context.id]
    sandbox.remove_code_context(context)
    with pytest.raises(NotFoundException, match="no such context"):
        sandbox.run_code("1", context=context)


def test_other_languages_are_refused(sandbox):
    assert "not supported" in sandbox.run_code("1", language="r").error.value
    with pytest.raises(NotFoundException, match="not supported"):
        sandbox.create_code_context(language="r")
