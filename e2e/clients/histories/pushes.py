"""The rules for a committed push. Unsent changes are upserts of whole rows, updates of columns, and deletes."""

from dataclasses import dataclass

from states import Change, Key, Row, State, require
from versions import REFERENCES, UNIQUE, Schema


def applied(change: Change, row: Row | None, schema: Schema) -> Row | None:
    if change.verb == "delete" or (change.verb == "update" and row is None):
        return None
    empty = dict.fromkeys(list(schema[change.table].columns)[1:])
    return (row or empty) | change.within(schema).values


def may_collide(change: Change, changes: list[Change], state: State) -> bool:
    """Tells whether the change sets a unique key that another row has, or is given by one of the changes."""
    rows = [*state.items(), *((it.row, it.values) for it in changes)]
    # The column `done` decides whether the partial index holds the row's label.
    own = [values for row, values in rows if row == change.row] if "done" in change.values else [change.values]
    taken = {values.get(column) for row, values in rows if row != change.row for column in UNIQUE} - {None}
    return any(values.get(column) in taken for values in own for column in UNIQUE)


def net_of(changes: list[Change], place: int) -> list[Change]:
    """Returns the changes of a row that may be judged together with one of them, as their net effect."""
    if changes[place].verb == "delete":
        return [changes[place]]
    return changes[max((at for at in range(place + 1) if changes[at].verb != "update"), default=0) :]


@dataclass
class Push:
    changes: list[Change]
    schema: Schema
    before: State
    after: State
    error: str

    def check(self, audited: set[str]) -> None:
        for row in sorted({*self.before, *self.after, *(it.row for it in self.changes)}, key=str):
            if row[0] != "audit":
                found, allowed = self.after.get(row), self.outcomes(row)
                rule = "a push has left a wrong row" if found else "a push has lost a row"
                require(found in allowed, rule, f"{row} is {found}, and should be one of {allowed}")
                self.check_triggers(row, audited)
        require(not self.error or any(map(self.may_violate, self.changes)), "a push has failed without a conflict")

    def outcomes(self, row: tuple[str, Key]) -> list[Row | None]:
        changes = [change for change in self.changes if change.row == row]
        outcomes = [self.before.get(row)]
        for place, change in enumerate(changes):
            # A delete and a later insert of the same key are an update.
            if change.verb != "delete" or all(later.verb != "upsert" for later in changes[place:]):
                changed = [applied(change, it, self.schema) for it in outcomes]
                may_be_dropped = self.error and any(map(self.may_violate, net_of(changes, place)))
                outcomes = changed + [it for it in outcomes if may_be_dropped and it not in changed]
        return [it and self.after_actions(it) for it in outcomes]

    def after_actions(self, row: Row) -> Row | None:
        for parent, action in REFERENCES.items():
            if parent in row and self.was_deleted((parent, row[parent])):
                if action == "cascade":
                    return None
                if action == "set null":
                    row = row | {parent: None}
        return row

    def was_deleted(self, row: tuple[str, Key]) -> bool:
        is_inserted = any(it.row == row and it.verb == "upsert" for it in self.changes)
        return row not in self.after and (row in self.before or is_inserted)

    def may_violate(self, change: Change) -> bool:
        if change.verb == "delete":
            children = [row for row, values in self.after.items() if values.get(change.table) == change.key]
            if children and REFERENCES[change.table] == "cascade":
                # The parent stays with a child that could not move to another one.
                return any(it.row in children and it.values.get(change.table, change.key) != change.key for it in self.changes)
            return bool(children) and REFERENCES[change.table] == "no action"
        parents = [(it, key) for it, key in change.values.items() if it in REFERENCES and key is not None]
        return any(it not in self.after for it in parents) or may_collide(change, self.changes, self.before)

    def check_triggers(self, row: tuple[str, Key], audited: set[str]) -> None:
        """A row that both came and went in the push may have fired both triggers, or neither."""
        inserts, deletes = (
            self.after.get(event, {}).get("times", 0) - self.before.get(event, {}).get("times", 0)
            for event in (("audit", f"insert {row[1]}"), ("audit", f"delete {row[1]}"))
        )
        was, remains = row in self.before, row in self.after
        allowed = [(int(remains and not was), int(was and not remains))]
        if not was and not remains:
            allowed.append((1, 1))
        is_right = (inserts, deletes) in (allowed if row[0] in audited else [(0, 0)])
        require(is_right, "a push has fired the wrong triggers", f"{row}: {inserts} inserts and {deletes} deletes")
