"""An Ansible callback that reports each task on each host to Drillbook (playbook-steps.ts)."""
import errno
import json
import os
import re

import yaml
from ansible.errors import AnsibleError
from ansible.plugins.callback import CallbackBase

# Other arguments, such as a file's content, may be long or private.
SHOWN_ARGUMENTS = ("_raw_params", "cmd", "name", "state", "path", "src", "dest", "owner")
# The arguments that can name a unit, a user, a file or a URL which the task needs.
NEEDED_ARGUMENTS = ("name", "owner", "path", "dest", "src", "create", "remote_src", "url")
# A whole file, or the value of a `!vault`.
VAULT = re.compile(rb"\$ANSIBLE_VAULT;\S+(?:\s+[0-9a-f]+(?!\S))+")
MAX_VAULT_FILE_BYTES = 1_000_000
# Drillbook scans an unfinished event again for each chunk, so one long event would be slow.
OUTPUT_CHARACTERS_PER_EVENT = 16_000


def trace(**event):
    # Not str(), which would decrypt a `!vault`.
    data = ("\x1dtrace " + json.dumps(event, default=lambda value: "...") + "\x1d").encode()
    while data:
        data = data[os.write(1, data):]


def wait_at_gate():
    """See gate.ts."""
    folder = os.path.dirname(__file__)
    if not os.path.exists(folder + "/gate"):
        return
    with open(folder + "/gate", "rb", buffering=0) as gate:
        gate.read(1)


def output_of(result, streams):
    """Yields the stream and the text of each printed part."""
    for key, stream in streams.items():
        if result.get(key):
            yield stream, str(result[key]) + "\n"
    for item in result.get("results", []):
        if isinstance(item, dict):
            yield from output_of(item, streams)


def printed_streams(task, has_failed):
    """The parts of a result that count as printed, and on which stream. Like `$(...)`, `register` takes stdout."""
    module = task.action.split(".")[-1]
    streams = {"stdout": "stdout"} if has_failed or not task.register else {}
    streams.update(stderr="stderr", module_stdout="stdout", module_stderr="stderr", censored="stderr")

    # A module reports its error there. After a success, most repeat their filled-in arguments there.
    if has_failed or module in ("debug", "assert"):
        streams["msg"] = "stdout" if module == "debug" else "stderr"
    return streams


def describe_failure(task, values, login_user):
    """See FailedTask in dependencies/of-task.ts."""
    failed_items = [item for item in values.get("results", []) if isinstance(item, dict) and item.get("failed")]
    failure = failed_items[0] if failed_items else values
    args = failure.get("invocation", {}).get("module_args") or task.args
    module = task.action.split(".")[-1]

    command = (failure.get("cmd") or task.args.get("_raw_params")) if module in ("command", "shell", "raw") else None
    return {
        "module": module,
        "args": {key: args[key] for key in NEEDED_ARGUMENTS if key in args},
        "command": command,
        "lacksProgram": module == "command" and failure.get("rc") == errno.ENOENT and not failure.get("start"),
        "becomeUser": task.become_user if task.become else None,
        "loginUser": login_user,
    }


def written_name(task, action):
    """Ansible fills in `task.name`, but keeps the source. Tasks that it adds itself have none."""
    source = task.get_ds()
    if not source:
        return task.get_name()

    name = str(source.get("name") or action)
    return task._role.get_name() + " : " + name if task._role else name


def vaults_below(root):
    for folder, _, names in os.walk(root):
        for name in names:
            path = os.path.join(folder, name)
            if not os.path.isfile(path) or os.path.getsize(path) > MAX_VAULT_FILE_BYTES:
                continue

            with open(path, "rb") as file:
                for vault in VAULT.findall(file.read()):
                    yield b"\n".join(vault.split())


def leaves_of(value):
    if isinstance(value, dict):
        value = list(value.values())
    if isinstance(value, list):
        return [leaf for item in value for leaf in leaves_of(item)]
    return [value or ""]


def values_in(plaintext):
    """A vault holds variables or one text. Each line counts by itself, since a program may print only some."""
    try:
        values = leaves_of(yaml.load(plaintext, yaml.BaseLoader))
    except yaml.YAMLError:
        values = []
    return [line.strip() for value in [plaintext, *values] for line in value.splitlines()]


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "stdout"
    CALLBACK_NAME = "drillbook"

    def __init__(self):
        super().__init__()
        self.written_actions = {}
        self.written_arguments = {}
        self.play = None

    def v2_playbook_on_start(self, playbook):
        for vault in vaults_below("."):
            try:
                plaintext = playbook.get_loader()._vault.decrypt(vault)
            except AnsibleError:
                # Without its password, the playbook cannot read it either.
                continue
            trace(kind="vault", values=values_in(plaintext.decode(errors="replace")))

    def v2_playbook_on_play_start(self, play):
        self.play = play

    def v2_playbook_on_no_hosts_matched(self):
        trace(kind="no-hosts", path=self.play.get_path())

    def v2_playbook_on_vars_prompt(self, *args, **kwargs):
        trace(kind="prompt")

    def v2_runner_on_start(self, host, task):
        # From the second host on, the task may already be a stub's (package_stubs.py).
        arguments = {key: task.args[key] for key in task.args if key in SHOWN_ARGUMENTS}
        self.written_arguments.setdefault(task._uuid, arguments)
        action = self.written_actions.setdefault(task._uuid, task.action)
        name = written_name(task, action)

        asks = task.action.endswith("pause") and not {"seconds", "minutes"} & set(task.args)
        trace(kind="begin", task=task._uuid, host=host.name, name=name, path=task.get_path(), asks=asks)
        wait_at_gate()

    def end(self, result, exit_code, handled=False, ran=True, login_user=None):
        task = result._task
        values = result._result

        output = output_of(values, printed_streams(task, exit_code != 0)) if ran else [("stdout", "skipped\n")]
        for stream, text in output:
            for start in range(0, len(text), OUTPUT_CHARACTERS_PER_EVENT):
                trace(kind="output", stream=stream, text=text[start:start + OUTPUT_CHARACTERS_PER_EVENT])

        args = self.written_arguments.get(task._uuid) if ran and "censored" not in values else None
        action = self.written_actions.get(task._uuid, task.action)
        # Ansible fills in `delegate_to` only when it runs the task. Each item of a loop may have another.
        delegate = task.delegate_to if ran and "results" not in values else None
        is_described = exit_code != 0 and "censored" not in values
        failed_task = describe_failure(task, values, login_user) if is_described else None
        trace(kind="end", task=task._uuid, host=result._host.name, delegate=delegate, action=action, args=args,
              exitCode=exit_code, isHandled=bool(handled), failedTask=failed_task)

    def v2_runner_on_ok(self, result):
        self.end(result, 0)

    def v2_runner_on_skipped(self, result):
        self.end(result, 0, ran=False)

    def v2_runner_on_failed(self, result, ignore_errors=False):
        code = result._result.get("rc")
        self.end(result, code if isinstance(code, int) and code > 0 else 1, ignore_errors)

    def v2_runner_on_unreachable(self, result):
        task = result._task
        variables = self.play.get_variable_manager().get_vars(play=self.play, host=result._host, task=task)
        login_user = variables.get("ansible_user") or task.remote_user or "root"
        self.end(result, 255, task.ignore_unreachable, login_user=login_user)

    def v2_playbook_on_stats(self, stats):
        trace(kind="stats", failedHosts=[host for counts in (stats.failures, stats.dark) for host in counts if counts[host]])
