"""Unpacks the archives beside this file, and makes launch-ansible.py the workstation's ansible-playbook."""
import re
import tarfile
import zipfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent
LIBRARIES = ROOT / "libraries"
COLLECTIONS = LIBRARIES / "ansible_collections"
PROGRAM = Path("/usr/local/bin/ansible-playbook")


def install_wheel(path):
    """Not every workstation has pip. See https://packaging.python.org/specifications/binary-distribution-format/."""
    with zipfile.ZipFile(path) as wheel:
        for member in wheel.infolist():
            member.filename = re.sub(r"^[^/]+\.data/(purelib|platlib)/(?=.)", "", member.filename)
            wheel.extract(member, LIBRARIES)


def create_namespaces(path):
    """launch-ansible.py unpacks a collection into its namespace, as whichever user runs Ansible."""
    with zipfile.ZipFile(path) as wheel:
        namespaces = set(re.findall(r"^ansible_collections/(\w+)/", "\n".join(wheel.namelist()), re.MULTILINE))

    for namespace in namespaces:
        folder = COLLECTIONS / namespace
        folder.mkdir(parents=True, exist_ok=True)
        folder.chmod(0o1777)


def install_collection(path):
    namespace, name, _version = path.name.split("-", 2)
    with tarfile.open(path) as archive:
        members = [member for member in archive if not member.name.startswith("tests/")]
        archive.extractall(COLLECTIONS / namespace / name, members)


def main():
    for path in (ROOT / "archives").iterdir():
        path.chmod(0o644)

        if path.match("ansible-*.whl"):
            create_namespaces(path)
        elif path.suffix == ".whl":
            install_wheel(path)
        else:
            install_collection(path)

    (ROOT / "core").symlink_to(PROGRAM.resolve().parent / "libraries")
    PROGRAM.unlink()
    PROGRAM.symlink_to(ROOT / "launch-ansible.py")


main()
