# SPDX-License-Identifier: BSD-2-Clause
"""
A copy of the tree to sow slips into, its build, and the unit tests that could notice them. The tests run in namespaces with a
root that cannot be written to, because a program with a slip may delete, write and kill what it was not asked to.
"""
import dataclasses
import functools
import hashlib
import os
import re
import shutil
import subprocess
import tempfile
import time

from reached import Reached
from runner import builds, command
from runner.report import OUTPUT_BYTES_MAX, indent
from runner.units import ASAN, UNSANITIZED

BUILD_S_MAX, TEST_S_MAX, TEST_S_MIN, TIMES_SLOWER, WITH_BUILDS = 3600, 90, 20, 10, 3
LINES_BACK = 4
# No process, mount, interface or file of the machine's is in reach: what is written goes to these folders, which are new.
EMPTY = ("/tmp", "/var/tmp", "/run")
ALONE = ("unshare", "--mount", "--propagation", "private", "--pid", "--net", "--ipc", "--uts", "--fork", "--kill-child",
         "--mount-proc", "sh", "-c", f"""set -e
ip link set lo up
for place in $(findmnt --list --noheadings --output TARGET | grep -vE '^/(proc|dev|sys)(/|$)' | sort -u); do
    mount -o remount,bind,ro "$place" 2>/dev/null || true
done
umount --recursive --lazy /sys
mount -t sysfs -o ro sysfs /sys
for place in {' '.join(EMPTY)}; do mount -t tmpfs -o mode=1777 tmpfs $place; done
! touch /etc/written 2>/dev/null
set +e
"$@"
exit $?""", "alone")


EDGE = re.compile(r"^build ((?:[^:$]|\$.)+): \S+ ?(.*)$", re.MULTILINE)
COMMENT = re.compile(r'/\*.*?\*/|"{3}.*?"{3}', re.DOTALL)
NAMED = re.compile(r"[\w.-]+\.[ch]\b")
CONSTANT = re.compile(r"(?<=^#define )\w+|\b[A-Z][A-Z0-9_]+(?= =(?: |$))")
INCLUDE = re.compile(r'^\s*#\s*include "([^"]+)"', re.MULTILINE)


@dataclasses.dataclass
class Test:
    name: str
    command: list
    env: dict
    folder: str
    programs: list  # relative to the build folder
    mirrors: str  # the file that it is for, most often: its own path in tests/unit without "_test.c"
    named: set  # files that the first comment of its own file says it is for
    sources: set  # all that its programs are made of, relative to the tree
    seconds: float  # until it has run: a guess
    limit_s: float  # until then
    passes: bool = None  # without a slip; None: not known yet
    code: list = None  # hashes of its programs, without a slip


class Tree:
    def __init__(self, root, folder, reached):
        self.root, self.folder, self.build = root, folder / "tree", folder / "tree/build"
        if any(self.folder.is_relative_to(place) for place in EMPTY):
            raise SystemExit(f"{folder}: the tests get their own {', '.join(EMPTY)}; set FAIRLEAD_BUILD to a folder elsewhere")
        self.folder.mkdir(parents=True, exist_ok=True)
        self._copy()
        # Else the BPF programs in a test's program carry the sources' lines, and every slip would be one.
        self._env = {"CCACHE_NOHASHDIR": "1",
                     "CCC_OVERRIDE_OPTIONS": f"# +-gno-column-info +-gdwarf-4 +-fdebug-prefix-map={self.folder}=/none"}
        # As tests/all runs them, too. The undefined behaviour sanitizer would tell columns: every slip would be one.
        self._must([self.folder / "tests/lab/configure", self.build, "-Db_sanitize=address", "-Doptimization=1"])
        self._made_of = self._read_edges()
        self.tests = list(self._find_tests())
        self._reached = Reached(root, reached, {test.name: test.sources for test in self.tests})
        for test in self.tests:
            test.seconds = self._reached.seconds(test.name) or test.seconds

    def _copy(self):
        """What git has or would take; a file that is the same is left as it is, so that nothing is built again."""
        listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=self.root,
                                stdout=subprocess.PIPE, text=True, check=True).stdout
        names = {name for name in listed.split("\0") if name and (self.root / name).is_file()}
        for path in self.folder.rglob("*"):
            name = path.relative_to(self.folder)
            if name.parts[0] != "build" and path.is_file() and str(name) not in names:
                path.unlink()
        for name in names:
            old, new = self.root / name, self.folder / name
            if not new.exists() or old.read_bytes() != new.read_bytes():
                new.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(old, new)

    def _must(self, words):
        return command.must(words, BUILD_S_MAX, self._env)

    def _ninja(self, *words):
        return command.run(["ninja", "-C", self.build, *words], BUILD_S_MAX, self._env)

    def _find_tests(self):
        files = {target["id"]: [os.path.relpath(name, self.build) for name in target["filename"]]
                 for target in builds.introspect(self.build, "targets")}
        for test in builds.introspect(self.build, "tests"):
            if test["name"] in UNSANITIZED:
                continue
            programs = [name for target in test["depends"] for name in files[target]]
            sources = self._sources(programs)
            scripts = [os.path.relpath(word, self.folder) for word in test["cmd"] if word.endswith("_test.py")]
            main = next((name for name in sorted(sources) if name.startswith("tests/unit/") and name.endswith("_test.c")
                         and test["name"].split("_")[-1] in name), scripts[0] if scripts else "")
            yield Test(test["name"], test["cmd"], test["env"], test["workdir"] or self.build, programs,
                       main.removeprefix("tests/unit/").rsplit("_test.", 1)[0], self._named(main), sources, test["timeout"] / 60,
                       max(TEST_S_MAX, test["timeout"] / 2))

    def _named(self, main):
        comments = COMMENT.findall((self.folder / main).read_text())[:2] if main else []  # the first is the licence
        return set(NAMED.findall(" ".join(comments)))

    def _read_edges(self):
        """What each file of the build is made of, as build.ninja has it."""
        text = (self.build / "build.ninja").read_text().replace("$\n", "")
        made_of = {}
        for outputs, inputs in EDGE.findall(text):
            for output in outputs.split():
                made_of.setdefault(output, []).extend(os.path.normpath(word) for word in inputs.split())
        return made_of

    def _sources(self, programs):
        """... down to the files of the tree, with what they include."""
        found, left = set(), list(programs)
        while left:
            name = left.pop()
            if name in found:
                continue
            found.add(name)
            left += self._made_of.get(name, ())
            file = self.folder / name.removeprefix("../")
            if name.startswith("../") and file.suffix in (".c", ".h") and file.is_file():
                left += [f"../{include}" for include in self._includes(file)]
        return {name.removeprefix("../") for name in found if name.startswith("../")}

    @functools.cache
    def _includes(self, file):
        return INCLUDE.findall(file.read_text())

    def _code(self, names):
        """Hashes of what objects and programs do: without the lines that it came from."""
        hashes = []
        for name in names:
            if name.endswith(".bpf.o"):  # objcopy knows only this machine's; these say nothing of lines
                hashes.append(hashlib.sha256((self.build / name).read_bytes()).hexdigest())
                continue
            with tempfile.NamedTemporaryFile() as bare:
                subprocess.run(["objcopy", "--strip-debug", "--remove-section=.note.gnu.build-id", self.build / name, bare.name],
                               check=True)
                hashes.append(hashlib.sha256(bare.read()).hexdigest())
        return hashes

    def _run(self, test):
        limit_s = test.limit_s if test.passes is None else max(TEST_S_MIN, TIMES_SLOWER * test.seconds)
        # FL_SANITIZED would leave out cases that tests/all runs without the sanitizer. The first failure is enough.
        outcome = command.run([*ALONE, "env", "-u", "FL_SANITIZED", "-C", test.folder, *test.command], limit_s,
                              {**ASAN.env, **test.env, "TMPDIR": "/tmp", "PYTHONDONTWRITEBYTECODE": "1", "CMOCKA_TEST_ABORT": "1"})
        if outcome.ok:
            test.passes, test.seconds = True, outcome.seconds
        return outcome

    def _clean_code(self, names):
        outcome = self._ninja(*names)
        if not outcome.ok:
            raise SystemExit(f"{', '.join(names)}: does not build\n{outcome.output}")
        return self._code(names)

    def _is_slip(self, path, put, text):
        """Whether the file compiles to something else now. Of a header its users' programs tell."""
        objects = [name for name, sources in self._made_of.items() if f"../{path}" in sources and name.endswith(".o")][:1]
        put(None)
        before = self._clean_code(objects) if objects else None
        put(text)
        return not objects or (self._ninja(*objects).ok and self._code(objects) != before)

    def try_slip(self, path, line, text, limit_s):
        """
        Puts text, which has a slip at that line, in the place of a file and says what came of it: "no slip" if it does not
        compile or is the same code, "noticed" and by which test, "survived" and which tests ran. limit_s: when those after
        the nearest have run for that long, or have been built and run for WITH_BUILDS times that, no other is begun.
        """
        file = self.folder / path
        clean = file.read_text()

        def put(wanted):
            if file.read_text() != (wanted or clean):
                file.write_text(wanted or clean)
        try:
            if not self._is_slip(path, put, text):
                return "no slip", ""
            return self._judge(path, line, put, text, limit_s)
        finally:
            put(None)

    def _runs(self, tests, path, line):
        """Whether each test runs a line. The compiler counts many a line, `return false;` above all, with one before it."""
        for counted in range(line, max(line - LINES_BACK, 0), -1):
            runs = {test.name: self._reached.runs(test.name, path, counted) for test in tests}
            if any(runs.values()):
                return runs
        return dict.fromkeys(runs)  # a constant, say

    def _uses(self, path, line):
        """(file, line) of each use of the constants that a line defines: it has no counter itself."""
        names = CONSTANT.findall((self.folder / path).read_text().split("\n")[line - 1])
        if not names:
            return []
        places = [path] if path.endswith(".c") else ["--exclude-dir=build", "--exclude-dir=tests", "--include=*.[ch]"]
        found = subprocess.run(["grep", "-rHnwoE", "|".join(names), *places], cwd=self.folder, stdout=subprocess.PIPE, text=True,
                               check=False).stdout
        return [(name, int(number)) for name, number, _ in (use.split(":") for use in found.splitlines())]

    def _concerned(self, path, line):
        """The tests that have a file: last those that are known not to run the line; the near and the quick ones first."""
        concerned = [test for test in self.tests if test.passes is not False and path in test.sources]
        places = self._uses(path, line) or [(path, line)]
        counted = [runs for runs in (self._runs(concerned, *place) for place in places) if any(runs.values())]

        def rank(test):
            is_aside = bool(counted) and all(runs[test.name] is False for runs in counted)
            return is_aside, min(_distance(name, test) for name, _ in places), test.seconds
        return sorted(concerned, key=rank)

    def _judge(self, path, line, put, text, left_s):
        ran, end = [], None
        for test in self._concerned(path, line):
            if ran and (left_s < 0 or time.monotonic() > end):
                break
            if not test.code:
                put(None)
                test.code = self._clean_code(test.programs)
            put(text)
            if not self._ninja(*test.programs).ok:
                return "no slip", ""
            if self._code(test.programs) == test.code:
                continue
            begin = time.monotonic()
            passes = self._run(test).ok
            if ran:
                left_s -= time.monotonic() - begin
            else:  # the nearest may be slow, and must not keep the others from their turn
                end = time.monotonic() + WITH_BUILDS * left_s
            if passes:
                ran.append(test.name)
            elif test.passes or self._passes_clean(test, put):
                return "noticed", test.name
        if not ran and path.endswith(".h"):
            return "no slip", ""
        return "survived", ", ".join(ran) or "no unit test has it"

    def _passes_clean(self, test, put):
        put(None)
        self._clean_code(test.programs)
        outcome = self._run(test)
        test.passes = outcome.ok
        if not test.passes:
            print(f"{test.name} fails without a slip: left out\n{indent(outcome.output, OUTPUT_BYTES_MAX)}", flush=True)
        return test.passes


def _distance(path, test):
    """How little a file has in common with what a test is for: what that says of itself, then folders."""
    own = path.rsplit(".", 1)[0]
    is_own = own == test.mirrors or os.path.basename(path) in test.named
    return not is_own, -len(os.path.commonprefix([own.split("/"), test.mirrors.split("/")]))
