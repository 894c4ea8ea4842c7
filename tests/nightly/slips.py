# SPDX-License-Identifier: BSD-2-Clause
"""
Plausible slips in C: where a text has room for one, and what it then says. No parser: patterns over the code with comments,
strings and assertions blanked out. What does not compile, or compiles to the same, is for the caller to put aside.
"""
import dataclasses
import pathlib
import re
import tomllib

KNOWN = pathlib.Path(__file__).with_name("known_slips.toml")
KINDS = {
    "condition": "a condition turned",
    "bound": "a bound off by one",
    "check": "a check left out",
    "error": "an error ignored",
    "unit": "a unit changed",
    "order": "two writes swapped",
}

# What is no code, and what is there for programmers' errors alone.
NO_CODE = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])+\'|^[ \t]*#(?:\\\n|[^\n])*|'
                     r'\b(?:assert|_Static_assert)\([^;]*;', re.DOTALL | re.MULTILINE)
DEFINED = re.compile(r"^#define \w+_(?:NS|US|MS|S|BYTES|KIB|MIB) \(?(\d+)", re.MULTILINE)

TURNED = {" == ": " != ", " != ": " == ", " && ": " || ", " || ": " && "}
BOUNDS = {" < ": " <= ", " <= ": " < ", " > ": " >= ", " >= ": " > ", " + 1": "", " - 1": ""}
# Times are in s, ms, us and ns, sizes in bytes, KiB and MiB; the wire has another byte order.
UNITS = {"1000": "1", "1000000": "1000", "1000000000": "1000000", "1024": "1", "60": "1", "NS_PER_MS": "1000", "NS_PER_S": "1000000",
         "SECOND_NS": "1000000", "SECOND": "1000000", "<< 10": "<< 0", "<< 20": "<< 10", "<< 30": "<< 20"}
BYTE_ORDER = re.compile(r"\b(?:hton|ntoh)[sl]\(|\b(?:htobe|htole|be|le)(?:16|32|64)(?:toh)?\(")
UNIT = re.compile("|".join(rf"(?<=[*/%] ){word}\b" if word[0] != "<" else word for word in UNITS) + r"|\b(?:SECOND_NS|NS_PER_M?S)\b")
DESCRIPTOR = re.compile(r"(?:fd|map|file|folder|handle|dir|socket|root)\b <=? 0")  # 0 is as good as none
PRINTED = re.compile(r"printf\([^;{]*\) [<>]=? 0")  # never 0
# Whether a signal came in between is chance; and what asks for a mutation is for the tests that sow these.
CHANCE = re.compile(r"\bEINTR\b|\bRAFT_MUTATION\(")
CLOCK = re.compile(r"(?:\bnow\w*|_now|hrtime|clock)\b[^;{]*$")  # a tick sooner or later is no fault
IF = re.compile(r"\bif \(")
LEAVES = re.compile(r"\s*\{?\s*(?:return|continue|break|goto)\b")
# BPF's verifier wants to see that what a table has is there, though it always is.
FOR_VERIFIER = re.compile(r"\((?:(?: \|\| )?!\w+)+\)")
NO_MEMORY = re.compile(r"\s*return [^;]*-ENOMEM\b[^;]*;")  # is for the nomem tests, which let every allocation fail
REFUSAL = re.compile(r"\breturn (?:-(?!ENOMEM)[A-Z]\w+|-errno|false|error|err|rc|code|status);")
TWO_LINES = re.compile(r"^(\t+)([a-z*(][^\n{}]*;)\n(?=\1([a-z*(][^\n{}]*;)\n)", re.MULTILINE)
CALL = re.compile(r"(?:\(void\))?(\w+)\(.*\);$")
WRITE = re.compile(r"([\w.>\[\]*-]+) [-+|&]?= .*;$|(?:mem(?:cpy|set|move)|str(?:n?cpy|cat))\(&?([\w.>\[\]-]+),.*;$")
# What may stand in any order, or is for the thread sanitizer's tests.
NO_STEP = re.compile(r"(?:return|goto|break|continue|case|default|\w*printf|f?put[cs]|notify_\w+|"
                     r"(?:\w+_)?(?:free|close|destroy|release|decref|forget|clear|end|say|log)|(?:forget|drop|clear|free)_\w+|"
                     r"lb_(?:store|write|patch|env_count)\w*|mem(?:cpy|set)|(?:pthread|uv)_(?:mutex|cond)_\w+)\b")


@dataclasses.dataclass(frozen=True)
class Slip:
    kind: str
    path: str  # relative to the tree
    start: int
    end: int
    new: str

    def apply(self, text):
        return text[:self.start] + self.new + text[self.end:]

    def line(self, text):
        return text.count("\n", 0, self.start) + 1


def blank(text):
    """The text with spaces for all that is no code; every character keeps its place."""
    return NO_CODE.sub(lambda match: re.sub(r"[^\n]", " ", match[0]), text)


def find(path, text):
    """Every slip that a file has room for."""
    code = blank(text)
    for finder in (_words, _ifs, _refusals, _units, _orders):
        for kind, start, end, new in finder(text, code):
            if kind != "check" or not re.match(r"lbtables/(.*/)?lb_|bpf/", path) or not FOR_VERIFIER.fullmatch(text, start, end):
                yield Slip(kind, path, start, end, new)


def known(root):
    """The slips of KNOWN, by what goes wrong."""
    found = {}
    for what, entry in tomllib.loads(KNOWN.read_text()).items():
        path, old = entry["path"], entry["old"]
        text = (root / path).read_text() if (root / path).is_file() else ""
        if text.count(old) != 1:
            raise SystemExit(f"{KNOWN.name}: {what}: {path} has {old!r} {text.count(old)} times, not once; say where it is now")
        found[what] = Slip("known", path, text.index(old), text.index(old) + len(old), entry["new"])
    return found


def _words(_text, code):
    for kind, words in (("condition", TURNED), ("bound", BOUNDS)):
        for old, new in words.items():
            ending = r"(?![\w.])" if new == "" else ""
            for match in re.finditer(re.escape(old) + ending, code):
                before = code[code.rfind("\n", 0, match.start()) + 1:match.start()]
                if kind == "bound" and old.strip() in "<=>=" and CLOCK.search(before):
                    continue
                statement = code.rfind(";", 0, match.start())
                if not DESCRIPTOR.search(code, match.start() - 20, match.end() + 1) \
                        and not CHANCE.search(code, statement, code.find("\n", match.end())) \
                        and not any(found.end() == match.end() + 1 for found in PRINTED.finditer(code, statement, match.end() + 1)):
                    yield kind, match.start(), match.end(), new


def _closing(code, start):
    """The place of the parenthesis that closes the one at start."""
    depth = 0
    for place in range(start, len(code)):
        depth += {"(": 1, ")": -1}.get(code[place], 0)
        if depth == 0:
            return place
    return None


def _ifs(text, code):
    for match in IF.finditer(code):
        start = match.end() - 1
        end = _closing(code, start)
        if end is None or CHANCE.search(text, start, end):
            continue
        condition = text[start:end + 1]
        yield "condition", start, end + 1, f"(!{condition})"
        if LEAVES.match(code, end + 1) and not NO_MEMORY.match(code, end + 1):
            yield "check", start, end + 1, f"(0 && {condition})"


def _refusals(text, code):
    for match in REFUSAL.finditer(code):
        yield "error", match.start(), match.end(), "return true;" if "false" in match[0] else "return 0;"


def _units(text, code):
    for match in UNIT.finditer(code):
        yield "unit", match.start(), match.end(), UNITS[match[0]]
    for match in BYTE_ORDER.finditer(code):
        yield "unit", match.start(), match.end(), "("
    for match in DEFINED.finditer(text):
        yield "unit", match.start(1), match.end(1), f"{match[1]}000"


def _orders(text, code):
    """Neighbours of which the second may need the first: two calls, or a use of what was just written."""
    for match in TWO_LINES.finditer(code):
        first, second = match[2], match[3]
        if NO_STEP.match(first) or NO_STEP.match(second):
            continue
        written = WRITE.match(first)
        if written:
            needed = re.search(rf"(?<!\w){re.escape((written[1] or written[2]).lstrip('*'))}\b", second)
        else:
            callees = CALL.match(first), CALL.match(second)
            # Two of a kind may stand in any order.
            needed = all(callees) and callees[0][1] != callees[1][1] and not WRITE.match(second)
        if needed:
            start, middle, end = match.start(2), match.end() - 1, match.end() + len(match[1]) + len(second)
            yield "order", start, end, f"{text[middle + 1 + len(match[1]):end]}\n{match[1]}{text[start:middle]}"
