"""The plugin for Harbor's jobs. An environment sees only its own trial."""

from collections.abc import Iterator, Sequence
from functools import cache, partial

from harbor.environments.base import BaseEnvironment
from harbor.environments.factory import EnvironmentFactory
from harbor.job import Job
from harbor.models.job.result import JobResult
from harbor.models.task.config import StepConfig, TaskConfig, VerifierEnvironmentMode
from harbor.models.task.paths import TaskPaths
from harbor.models.task.verifier_mode import resolve_verifier_environment_definition
from harbor.models.trial.config import TrialConfig
from harbor.models.trial.paths import TrialPaths
from harbor.trial.network_policy import resolve_trial_network_plan
from harbor.utils.logger import logger

from .._errors import SandboxError
from .._evaluations.container import Container
from .._evaluations.differences import Difference, Policy
from .._evaluations.report import CheckedRun
from ._environment import OmniaEnvironment


class OmniaPlugin:
    """Checks all tasks before any trial runs."""

    async def on_job_start(self, job: Job) -> None:
        try:
            await _check(job)
        except SandboxError as error:
            raise SystemExit(f"No trial has run, because {error}") from None

    async def on_job_end(self, job_result: JobResult) -> None:
        """Each trial has ended its own sandboxes."""


async def _check(job: Job) -> None:
    """Prints how the tasks differ from Docker, and exits if one cannot run."""
    refusals = set()
    by_run: dict[CheckedRun, list[tuple[str, Container]]] = {}
    for trial in job._remaining_trial_configs:  # A job has no public list of its trials.
        task_id = trial.task.get_task_id()
        try:
            for environment in _environments(trial, TaskPaths(job._task_download_results[task_id].path)):
                if isinstance(environment, OmniaEnvironment):
                    container = environment._container_for(trial.environment.force_build)
                    by_run.setdefault(environment._run, []).append((task_id.get_name(), container))
        except (ValueError, RuntimeError) as error:
            refusals.add(f"{task_id.get_name()}: {error}")
    differences: list[Difference] = []
    for run, tasks in by_run.items():
        results = await run.check_all(tasks)
        for name, container in tasks:
            if isinstance(result := results[container], SandboxError):
                refusals.add(f"{name}: {result}")
            else:
                differences += result.differences
    if refusals:
        heading = "No trial has run. Change these tasks, or leave them out with --exclude-task-name:"
        raise SystemExit("\n  ".join([heading, *sorted(" ".join(refusal.split()) for refusal in refusals)]))
    Policy().enforce(differences)


def _environments(trial: TrialConfig, paths: TaskPaths) -> Iterator[BaseEnvironment]:
    """Constructs the environments that the trial would, which validates them and starts nothing."""
    task = TaskConfig.model_validate_toml(paths.config_path.read_text(encoding="utf-8"))
    construct = partial(
        EnvironmentFactory.create_environment_from_config,
        trial.environment,
        environment_name=paths.task_dir.name,
        session_id=trial.trial_name,
        trial_paths=TrialPaths(trial.trials_dir / trial.trial_name),
    )
    is_verified = not trial.verifier.disable
    steps: Sequence[StepConfig | None] = task.steps or ()
    for step in steps or [None]:
        separate = resolve_verifier_environment_definition(task, paths, step, validate_inputs=False)
        mode = VerifierEnvironmentMode.SEPARATE if separate else VerifierEnvironmentMode.SHARED
        plan = resolve_trial_network_plan(
            task,
            trial.agent,
            trial.environment,
            trial.verifier,
            step,
            verifier_mode=mode,
        )
        phases = [plan.agent_phase, plan.verifier_phase] if is_verified and not separate else [plan.agent_phase]
        if not trial.is_regrade:
            yield construct(
                environment_dir=paths.environment_dir,
                task_env_config=task.environment,
                mounts=trial.environment.mounts,
                network_policy=plan.agent_env_baseline,
                phase_network_policies=phases,
            )
        if is_verified and separate:
            if steps and step is not steps[-1] and not trial.is_regrade:
                _warn_of_two_sandboxes()
            yield construct(
                environment_dir=separate.directory,
                task_env_config=separate.config,
                network_policy=plan.verifier_env_baseline,
                phase_network_policies=[plan.verifier_phase],
            )


@cache  # Once is enough.
def _warn_of_two_sandboxes() -> None:
    logger.warning(
        "A task with steps and a separate verifier needs two sandboxes at once. Keep --n-concurrent, times the number "
        "of its services, below the runtime's maxConcurrent, or its trials may wait for each other.",
    )
