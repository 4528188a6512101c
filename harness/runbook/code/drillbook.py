"""An Ansible callback that reports each task on each host to Drillbook (playbook.ts)."""
import json
import os

from ansible.plugins.callback import CallbackBase

# Other arguments, such as a file's content, may hold what a vault has kept secret.
SHOWN_ARGUMENTS = ("_raw_params", "cmd", "name", "state", "path", "src", "dest", "owner")


def trace(**event):
    data = ("\x1dtrace " + json.dumps(event, default=str) + "\x1d").encode()
    while data:
        data = data[os.write(1, data):]


def wait_at_gate():
    """See gate.ts. Only --interrupt makes a gate."""
    folder = os.path.dirname(__file__)
    if not os.path.exists(folder + "/gate"):
        return
    with open(folder + "/gate", "rb", buffering=0) as gate:
        gate.read(1)
    if os.path.exists(folder + "/stop"):
        os._exit(129)


def output_of(result):
    lines = [result.get(key) for key in ("stdout", "stderr", "module_stdout", "module_stderr", "msg", "censored")]
    items = [output_of(item) for item in result.get("results", []) if isinstance(item, dict)]
    return "".join([str(line)[-100000:] + "\n" for line in lines if line] + items)


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "stdout"
    CALLBACK_NAME = "drillbook"

    def v2_playbook_on_vars_prompt(self, *args, **kwargs):
        trace(kind="prompt")

    def v2_runner_on_start(self, host, task):
        asks = task.action.endswith("pause") and not {"seconds", "minutes"} & set(task.args)
        trace(kind="begin", task=task._uuid, host=host.name, name=task.get_name(), path=task.get_path(), asks=asks)
        wait_at_gate()

    def end(self, result, exit_code, handled=False, ran=True):
        task, values = result._task, result._result
        given = result._task_fields.get("args") or {}
        args = {key: given[key] for key in given if key in SHOWN_ARGUMENTS} if ran and "censored" not in values else None
        trace(kind="end", task=task._uuid, host=result._host.name, action=task.action, args=args,
              exitCode=exit_code, isHandled=bool(handled), output=output_of(values) if ran else "skipped\n")

    def v2_runner_on_ok(self, result):
        self.end(result, 0)

    def v2_runner_on_skipped(self, result):
        self.end(result, 0, ran=False)

    def v2_runner_on_failed(self, result, ignore_errors=False):
        code = result._result.get("rc")
        self.end(result, code if isinstance(code, int) and code > 0 else 1, ignore_errors)

    def v2_runner_on_unreachable(self, result):
        self.end(result, 255, result._task.ignore_unreachable)

    def v2_playbook_on_stats(self, stats):
        trace(kind="stats", failedHosts=[host for counts in (stats.failures, stats.dark) for host in counts if counts[host]])
