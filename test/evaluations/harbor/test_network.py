"""Each phase of a trial has its own network. The class allows only the mirror."""

from support import PLUGIN, REWARD, write_task

MIRROR = "packages.example.com"
PROBE = f"curl -so /dev/null --max-time 10 https://{MIRROR} && echo open || echo closed"
CLOSED = 'network_mode = "no-network"\n'
PUBLIC = 'network_mode = "public"\n'


def listing(host):
    return f'network_mode = "allowlist"\nallowed_hosts = ["{host}"]\n'


def write_probing_task(folder, config, expected, **options):
    """The task is solved if its health check, its agent and its verifier find the mirror as expected."""
    config += f'[environment.healthcheck]\ncommand = "({PROBE}) >/tmp/found"\n'
    test = f'found=$(echo $(cat /tmp/found; {PROBE})); echo $found; [[ $found == "{expected}" ]] && {REWARD}'
    write_task(folder, config, solution=f"({PROBE}) >>/tmp/found", test=test, **options)


def test_each_phase_reaches_what_the_task_gives_it(start_job, tasks):
    cases = {
        "listed": (listing(MIRROR), "open open open"),
        "wildcard": (CLOSED + "[agent]\n" + listing("*.example.com"), "closed open closed"),
        "offline-agent": ("[agent]\n" + CLOSED, "open closed open"),
        "online-verifier": (CLOSED + "[verifier]\n" + PUBLIC, "closed closed open"),
    }
    for name, case in cases.items():
        write_probing_task(tasks / name, *case)
    compose = {"docker-compose.yaml": "services: {main: {network_mode: none}}"}
    write_probing_task(tasks / "compose", "[agent]\n" + listing(MIRROR), "closed closed closed", environment=compose)

    job = start_job(tasks, "--agent", "oracle", *PLUGIN)

    assert job.outcomes() == dict.fromkeys([*cases, "compose"], (1, None))
    assert "Docker would reach all of *.example.com" in job.output


def test_an_agent_reaches_its_model_from_a_task_without_network(start_job, tasks):
    write_probing_task(tasks / "offline", CLOSED, "closed open closed")

    job = start_job(tasks, "--agent", "oracle", "--allow-agent-host", MIRROR, *PLUGIN)

    assert job.outcomes() == {"offline": (1, None)}
