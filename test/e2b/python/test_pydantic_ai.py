"""The E2B backend of pydantic-ai-harness passes Pydantic AI's own suite, with each of its optional rules."""

import e2b
import pytest
from pydantic_ai.workspaces import WorkspaceRef
from pydantic_ai.workspaces.conformance import WorkspaceBackendSuite
from pydantic_ai_harness.e2b_sandbox import E2BSandboxBackend
from support import PATIENCE


@pytest.fixture(scope="module")
def shared():
    with e2b.Sandbox.create(timeout=900, request_timeout=PATIENCE) as sandbox:
        yield WorkspaceRef(provider="e2b", id=sandbox.sandbox_id)


class TestPydanticAIsSuite(WorkspaceBackendSuite):
    @pytest.fixture
    def backend(self, shared):
        return E2BSandboxBackend(ref=shared)

    @pytest.fixture
    def fresh_backend(self):
        created = []

        def create():
            created.append(E2BSandboxBackend())
            return created[-1]

        yield create
        for backend in created:
            if backend.ref:
                e2b.Sandbox.kill(backend.ref.id)

    @pytest.fixture
    def attach_backend(self):
        return lambda ref: E2BSandboxBackend(ref=ref)

    @pytest.fixture
    def destroy_environment(self):
        return lambda backend: e2b.AsyncSandbox.kill(backend.ref.id)
