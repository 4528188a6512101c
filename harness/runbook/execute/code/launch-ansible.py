#!/usr/bin/python3
"""Runs ansible-playbook with the libraries and collections that install-ansible.py has prepared."""
import importlib.util
import json
import os
import re
import sys
import tempfile
import zipfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent
LIBRARIES = ROOT / "libraries"
# Says which collection has a plugin whose name is short, such as `json_query`.
ROUTING_FILE = ROOT / "core/ansible/config/ansible_builtin_runtime.yml"

ROUTE = re.compile(r"^    (\w+):\n(?:      .*\n)*?      redirect: (\w+\.\w+)\.", re.MULTILINE)
FULL_NAME = re.compile(r"\b[a-z]\w*\.[a-z]\w*")
# A module is a key, a filter follows a bar, and a lookup is a first argument.
SHORT_NAME = re.compile(r"^[ -]*(\w+):|\| *(\w+)|\( *['\"](\w+)['\"]", re.MULTILINE)


class CollectionUnpacker:
    """
    Unpacks a collection of the package `ansible` when Ansible first imports it. The package has 24,000 files, and a
    playbook needs few of them. Python asks this finder last, so a team's own copy of a collection wins.
    """

    def __init__(self, wheel_path):
        self.wheel_path = wheel_path
        self.tried_names = set()

    def find_spec(self, name, _path, _target=None):
        is_collection = name.startswith("ansible_collections.") and name.count(".") == 2
        if not is_collection or name in self.tried_names:
            return None

        self.tried_names.add(name)
        self.unpack(name.replace(".", "/"))
        return importlib.util.find_spec(name)

    def unpack(self, folder):
        target = LIBRARIES / folder
        if target.exists():
            return

        with zipfile.ZipFile(self.wheel_path) as wheel:
            members = [name for name in wheel.namelist() if name.startswith(folder + "/")]
            if not members:
                return

            with tempfile.TemporaryDirectory(dir=target.parent) as unfinished:
                wheel.extractall(unfinished, members)
                try:
                    Path(unfinished, folder).rename(target)
                except OSError:
                    # Ansible forks for each host, and another fork may have been faster.
                    if not target.exists():
                        raise

    def unpack_ahead(self, names):
        """Unpacks those of these collections that the package has, and the ones that they depend on."""
        with zipfile.ZipFile(self.wheel_path) as wheel:
            files = set(wheel.namelist())
            pending = set(names)
            seen = set()

            while pending:
                name = pending.pop()
                seen.add(name)
                folder = "ansible_collections/" + name.replace(".", "/")
                manifest = folder + "/MANIFEST.json"
                if manifest not in files:
                    continue

                self.unpack(folder)
                dependencies = json.loads(wheel.read(manifest))["collection_info"].get("dependencies") or {}
                pending.update(set(dependencies) - seen)


def collections_named_in(folder):
    """May name too many. Ansible loads a filter or an included task only when it gets there, so it cannot be asked."""
    routes = ROUTE.findall(ROUTING_FILE.read_text()) if ROUTING_FILE.exists() else []
    full_names = set()
    short_names = set()

    for path in Path(folder).rglob("*"):
        if path.suffix in (".yml", ".yaml", ".j2") and path.is_file():
            text = path.read_text(errors="replace")
            full_names.update(FULL_NAME.findall(text))
            short_names.update("".join(groups) for groups in SHORT_NAME.findall(text))

    return full_names | {collection for name, collection in routes if name in short_names}


def main():
    search_path = [str(LIBRARIES), str(ROOT / "core")]
    sys.path[:1] = search_path
    # A module with `connection: local` runs in a new Python, and needs the same libraries.
    os.environ["PYTHONPATH"] = os.pathsep.join(search_path)

    unpackers = [CollectionUnpacker(path) for path in ROOT.glob("archives/ansible-*.whl")]
    sys.meta_path.extend(unpackers)

    # Drillbook sets this before the fault, so that the unpacking does not count as recovery time.
    project = os.environ.get("DRILLBOOK_UNPACK_FOR")
    if project is not None:
        for unpacker in unpackers:
            unpacker.unpack_ahead(collections_named_in(project))

    from ansible.cli import playbook
    from ansible.plugins.loader import callback_loader

    # A variable would replace the `callback_plugins` of the team's ansible.cfg.
    callback_loader.add_directory(str(ROOT / "callbacks"))
    playbook.main()


main()
