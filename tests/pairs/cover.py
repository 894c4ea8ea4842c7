# SPDX-License-Identifier: BSD-2-Clause
"""The covering array; pure. A *pair* is a probed key and one other fact, so two keys make two pairs."""
import dataclasses
import itertools
import random

from . import rules
from .keys import COMPANIONS, KEYS, REQUIRED

SITES = tuple(site for site in itertools.product(rules.MODES, rules.HOOKS) if not rules.matching(rules.IMPOSSIBLE, set(site)))
CANDIDATES = 12  # for each row
SPARE_SHARE = 0.2  # of the keys that a row could have, although their pairs are covered
WORKS, WARNED, REFUSED, UNOBSERVABLE = "works", "warned", "refused", "unobservable"


@dataclasses.dataclass(frozen=True)
class Row:
    """One service. partners: the facts whose pairs with the key its result decides."""
    key: str
    facts: frozenset
    partners: frozenset = frozenset()

    @classmethod
    def of(cls, key, facts):
        return cls(key, rules.completed({key, f"?{key}", *REQUIRED, *facts}))

    @classmethod
    def parse(cls, text):
        """The key, and then facts. A dimension that the text omits gets its first value."""
        key, *facts = text.split()
        unknown = ({key} - set(KEYS)) | (set(facts) - {*COMPANIONS, *rules.CIRCUMSTANCES})
        if unknown:
            raise ValueError(f"{min(unknown)} is neither a key nor a circumstance")
        defaults = [values[0] for values in rules.DIMENSIONS if set(values).isdisjoint(facts)]
        row = cls.of(key, _setting([*facts, *defaults]))
        return row.deciding(row.facts & set(partners_of(key)))

    def __str__(self):
        words = [fact for fact in (*rules.CIRCUMSTANCES, *COMPANIONS) if fact in self.facts - {self.key, *REQUIRED}]
        return " ".join([self.key, *words])

    def value(self, dimension):
        return next((value for value in dimension if value in self.facts), None)

    def plus(self, fact):
        return Row.of(self.key, self.facts | {fact})

    def deciding(self, partners):
        return dataclasses.replace(self, partners=frozenset(partners))

    @property
    def site(self):
        return self.value(rules.MODES), self.value(rules.HOOKS)

    @property
    def expected(self):
        for outcome, listed in ((UNOBSERVABLE, rules.UNOBSERVABLE), (REFUSED, rules.REFUSED), (WARNED, rules.WARNED)):
            if rules.matching(listed, self.facts):
                return outcome
        return WORKS


@dataclasses.dataclass
class Array:
    """unobservable: the reason for each pair that has no row."""
    rows: list = dataclasses.field(default_factory=list)
    unobservable: dict = dataclasses.field(default_factory=dict)


def partners_of(key):
    return [fact for fact in (*rules.CIRCUMSTANCES, *COMPANIONS) if fact != key]


def _setting(facts):
    """Only servers have a way of forwarding and a source."""
    if "servers" in facts:
        return frozenset(facts)
    return frozenset(facts) - {*rules.FORWARDS, *rules.SOURCES}


def _settings(sites):
    every = dict.fromkeys(_setting(values) for values in itertools.product(*rules.DIMENSIONS) if values[:2] in sites)
    return [setting for setting in every if not rules.matching(rules.IMPOSSIBLE, setting)]


def _having(rows, fact):
    if fact in rules.CIRCUMSTANCES:
        return (row for row in rows if fact in row.facts)
    return (row.plus(fact) for row in rows)


def _filled(row, wanted, draw):
    """Adds the wanted keys that fit, and then a few others."""
    keys = draw.sample(COMPANIONS, len(COMPANIONS))
    spare = keys[:int(SPARE_SHARE * len(keys))]
    for key in [key for key in keys if key in wanted] + spare:
        larger = row.plus(key)
        if larger.expected == WORKS:
            row = larger
    return row


def _decided_by(row):
    """Namespaces and tasks have an engine of their own, so they cannot vouch for a key that servers take."""
    if "servers" in row.facts or rules.matching(rules.REFUSED, {row.key, "servers"}):
        return row.facts
    return row.facts & {*rules.KINDS, "return", "syn_cookies"}


def _working_row(working, partner, wanted, draw):
    """The best of some rows in which the pair should work, or None."""
    rows = _having(draw.sample(working, len(working)), partner)
    fitting = (row for row in rows if row.expected == WORKS and partner in _decided_by(row))
    filled = [_filled(row, wanted, draw) for row in itertools.islice(fitting, CANDIDATES)]
    best = max(filled, key=lambda row: len(_decided_by(row) & wanted), default=None)
    return best and best.deciding(_decided_by(best) & set(partners_of(best.key)))


def _obstacles(row):
    counts = [len(rules.matching(listed, row.facts)) for listed in (rules.UNOBSERVABLE, rules.REFUSED)]
    return *counts, "servers" not in row.facts, len(row.facts)


def _add_obstructed(array, bare, partner, draw):
    """A pair that cannot work gets a row of its own, so that its refusal hides no other pair."""
    rows = list(_having(bare, partner))
    if not rows:  # no chosen site has it
        return
    row = min(draw.sample(rows, len(rows)), key=_obstacles)
    if row.expected == UNOBSERVABLE:
        rule = rules.matching(rules.UNOBSERVABLE, row.facts)[0]
        array.unobservable[row.key, partner] = rules.UNOBSERVABLE[rule]
    else:
        array.rows.append(row.deciding({partner}))


def make(seed, sites=SITES, keys=KEYS):
    array, settings = Array(), _settings(sites)
    for key in keys:
        draw = random.Random(f"{seed} {key}")
        bare = [Row.of(key, setting) for setting in draw.sample(settings, len(settings))]
        working = [row for row in bare if row.expected == WORKS]
        wanted = set(partners_of(key))
        for partner in (*rules.FORWARDS, *rules.SOURCES, *partners_of(key)):
            if partner not in wanted:
                continue
            if row := _working_row(working, partner, wanted, draw):
                array.rows.append(row)
                wanted -= row.partners
            else:
                _add_obstructed(array, bare, partner, draw)
                wanted.remove(partner)
    return array
