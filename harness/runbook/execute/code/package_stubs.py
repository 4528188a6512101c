"""An Ansible callback that lets a site's stub of a package manager replace Ansible's modules for packages."""
import os
import re

from ansible.plugins.callback import CallbackBase

# The stub that replaces each module for packages (needs/packages.ts). The workstation has the same stubs as the nodes.
STUB_FOLDER = "/usr/local/sbin/"
STUB_BY_MODULE = {
    "apt": "apt-get",
    "apt_key": "apt-get",
    "apt_repository": "apt-get",
    "package": "apt-get",
    "dnf": "dnf",
    "dnf5": "dnf",
    "yum": "dnf",
    "pip": "pip",
}


def use_stub(task):
    """These modules ask a library for packages, so a stub on the PATH alone would not replace them."""
    stub = STUB_BY_MODULE.get(re.sub(r"^ansible\.(builtin|legacy)\.", "", task.action))
    if stub is None or not os.path.exists(STUB_FOLDER + stub):
        return

    task.action = "ansible.builtin.command"
    task.args = {"argv": [STUB_FOLDER + stub]}
    task.module_defaults = []
    # As on a machine that has the packages, no handler runs.
    task.changed_when = [False]


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "package_stubs"

    def v2_runner_on_start(self, host, task):
        use_stub(task)
