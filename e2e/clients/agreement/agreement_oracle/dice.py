"""Records the random choices of a generator, so that it can make a simpler statement from fewer of them.

A choice that is missing from a replayed tape takes its simplest value. Every tape thus gives a statement that the
generator could have made by chance, and shrinking cannot turn a determined answer into an open one.
"""

import sys
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import wraps
from random import Random
from typing import Concatenate, ParamSpec, TypeVar

T = TypeVar("T")
P = ParamSpec("P")
Owner = TypeVar("Owner", bound="Chooser")
# A place is a function, a line in it, and the number of earlier visits there.
Place = tuple[str, int, int]
FAULT: Place = ("fault", 0, 0)


@dataclass
class Tape:
    """The choices of one call, and the tapes of the calls that it made."""

    name: str = ""
    choices: dict[Place, str] = field(default_factory=dict)
    calls: dict[Place, "Tape"] = field(default_factory=dict)

    def descendants(self) -> Iterator["Tape"]:
        for call in self.calls.values():
            yield call
            yield from call.descendants()

    def simpler(self) -> Iterator["Tape"]:
        """Yields copies that lack a call or a choice, or in which an inner call takes the place of an outer one."""
        for place in self.calls:
            yield replace(self, calls={key: it for key, it in self.calls.items() if key != place})
        yield from (it for it in self.descendants() if it.name == self.name)
        for place in self.choices:
            yield replace(self, choices={key: it for key, it in self.choices.items() if key != place})
        for place, call in self.calls.items():
            yield from (replace(self, calls=self.calls | {place: it}) for it in call.simpler())


class Dice:
    """Follows the tape `given`, and then `random`. It records on a new tape what was chosen."""

    def __init__(self, random: Random | None, given: Tape | None = None) -> None:
        self.random, self.given, self.tape = random, given or Tape(), Tape()
        self.visits: Counter[tuple[str, int]] = Counter()
        self.sites: defaultdict[tuple[str, float], list[Tape]] = defaultdict(list)

    def place(self) -> Place:
        """Identifies the code that called the caller, so that a missing choice does not shift the later ones."""
        frame = sys._getframe(2)
        key = frame.f_code.co_name, frame.f_lineno
        self.visits[key] += 1
        return *key, self.visits[key]

    def choose(self, place: Place, labels: Sequence[str], weights: Sequence[float] | None = None) -> int:
        if (label := self.given.choices.get(place)) is not None and label in labels:
            index = labels.index(label)
        else:
            index = self.random.choices(range(len(labels)), weights)[0] if self.random else 0
        self.tape.choices[place] = labels[index]
        return index

    def chance(self, share: float) -> bool:
        return share > 0 and self.choose(self.place(), ("no", "yes"), (1 - share, share)) == 1

    def pick(self, options: Sequence[T]) -> T:
        """The first option is the simplest."""
        return options[self.choose(self.place(), [str(it) for it in options])]

    def form(self, **weights: float) -> str:
        """Picks a name by its weight. The first whose weight is not zero is the simplest."""
        names = [name for name, weight in weights.items() if weight]
        return names[self.choose(self.place(), names, [weights[it] for it in names])]

    def some(self, make: Callable[[int], T], *shares: float, at_least_one: bool = False) -> list[T]:
        """Calls `make` with the number of each slot that is filled. Each share is the chance of one slot."""
        place = self.place()

        def fill(slot: int, share: float) -> list[T]:
            key = (f"{place} slot", slot, 0)
            is_filled = share >= 1 or self.choose(key, ("no", "yes"), (1 - share, share)) == 1
            return [self.call(key, "slot", lambda: make(slot))] if is_filled else []

        made = [it for slot, share in enumerate(shares) for it in fill(slot, share)]
        return made or (fill(len(shares), 1) if at_least_one else [])

    def call(self, place: Place, name: str, make: Callable[[], T]) -> T:
        outer = self.given, self.tape, self.visits
        self.given, self.tape, self.visits = self.given.calls.get(place) or Tape(), Tape(name), Counter()
        outer[1].calls[place] = self.tape
        try:
            return make()
        finally:
            self.given, self.tape, self.visits = outer

    def is_faulty(self, site: str, weight: float = 1) -> bool:
        """Offers the current call as a site for a fault, and says whether `with_fault` has chosen it."""
        self.sites[site, weight].append(self.tape)
        if self.given.choices.get(FAULT) == site:
            self.tape.choices[FAULT] = site
        return self.tape.choices.get(FAULT) == site

    def with_fault(self, random: Random) -> "Dice":
        """Returns dice that repeat the finished statement with one fault. It picks a kind of site, and then a site."""
        [site] = random.choices(list(self.sites), [weight for _, weight in self.sites])
        random.choice(self.sites[site]).choices[FAULT] = site[0]
        return Dice(random, self.tape)


class Chooser:
    dice: Dice


def branch(method: Callable[Concatenate[Owner, P], T]) -> Callable[Concatenate[Owner, P], T]:
    """Gives each call of the method a tape of its own."""

    @wraps(method)
    def recorded(self: Owner, /, *arguments: P.args, **named: P.kwargs) -> T:
        return self.dice.call(self.dice.place(), method.__name__, lambda: method(self, *arguments, **named))

    return recorded
