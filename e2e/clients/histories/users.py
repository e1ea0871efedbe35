"""The steps that the user of a device takes, and what each must achieve."""

from contextlib import suppress
from dataclasses import dataclass

from control import Control, without_keys
from devices import JAVASCRIPT, Database, Device
from embedding import ClientError
from harness.sessions import Rows, SqlError
from plans import Step
from pushes import Push, applied, may_collide
from states import Change, Key, State, require, require_equal, shape_of, state_of
from versions import EDITS, NAMES, VERSIONS, Schema, has_edit, migration


@dataclass
class User:
    """The user of a libSQL client, whose statements must do on the server what they do in the control."""

    device: Device
    server: Database
    control: Control
    log: list[str]
    # This tells how the running step counts. It is skipped if it did nothing, and excused if it failed as it may.
    case: str = "compared"

    def attempt(self, method: str, *arguments: object) -> str:
        error = self.device.attempt(method, *arguments)
        if error:
            self.log.append(f"    -- {method} raised: {error:.600}")
        return error

    def run(self, way: str, statements: list[str]) -> str:
        self.log += [f"    {' '.join(sql.split()).rstrip(';')};" for sql in statements]
        return self.attempt(way, statements)

    def run_migration(self, way: str, version: int) -> str:
        self.log[-1] += f" {NAMES[version]}"
        statements = list(migration(self.control.dialect, version))
        return self.run(way, without_keys(statements) if way in ("calls", "script") else statements)

    def write(self, step: Step) -> None:
        statements = [it if isinstance(it, str) else it.sql(self.control.schema) for it in step.statements]
        error = self.run(step.way, statements)
        expected = self.control.attempt(*(statements if step.way == "calls" else ["BEGIN", *statements, "COMMIT"]))
        require(expected or not error, "a write that the control accepts has failed")
        require(error or not expected, "a write that the control refuses has succeeded", expected)

    def migrate(self, step: Step) -> None:
        if self.control.version + 1 == len(VERSIONS):
            self.case = "skipped"
            return
        if error := self.run_migration(step.way, self.control.version + 1):
            # Outside a script, the native client never delivers the PRAGMA that precedes a transaction.
            lacks_pragma = self.control.dialect == "plain" and self.device.kind != JAVASCRIPT and step.way != "script"
            require(lacks_pragma and self.control.migration_needs_keys_off(), "a migration has failed")
            require("foreign_keys" in error, "the refusal of a migration does not name the way that works")
            self.case = "excused"
        else:
            self.control.migrate()
        self.check_schema()

    def check_schema(self) -> None:
        found, expected = shape_of(self.server), shape_of(self.control)
        require(
            found == expected,
            "the server has a wrong schema",
            f"extra: {found - expected}",
            f"missing: {expected - found}",
        )

    def pull(self) -> None:
        require(not self.attempt("pull"), "a pull has failed")
        schema = self.control.schema
        require_equal(state_of(self.device, schema), state_of(self.control, schema), "the local file")

    def reopen(self) -> None:
        self.device.reopen()

    def settle(self) -> None:
        if self.device.kind.has_file:
            self.pull()


class OfflineUser(User):
    """The user of a Turso client, whose changes stay in the file until a push."""

    def __init__(self, device: Device, server: Database, control: Control, log: list[str]) -> None:
        super().__init__(device, server, control, log)
        self.version = self.pulled_version = control.version
        self.unsent: list[Change] = []
        self.has_unsent_migration = False
        self.pulled_state = state_of(control, control.schema)

    def local_state(self) -> State:
        return state_of(self.device, VERSIONS[self.version])

    def write(self, step: Step) -> None:
        """The client's engine decides what a statement does, so the changes are read from its file."""
        is_transaction, committed = step.way == "transaction", len(self.unsent)
        before = self.local_state()
        self.device.call("calls", ["BEGIN"] * is_transaction)
        for change in step.statements:
            assert isinstance(change, Change)
            [[(last,)]] = self.device.read("SELECT coalesce(max(change_id), 0) FROM turso_cdc")
            rows = self.rows_by_rowid()
            if self.run("calls", [change.sql(VERSIONS[self.version])]):
                if is_transaction:
                    del self.unsent[committed:]
                return
            after = self.local_state()
            [recorded] = self.device.read(f"SELECT table_name, id FROM turso_cdc WHERE change_id > {last}")
            self.note(change, before, after, {rows[it] for it in recorded if it in rows})
            before = after
        self.device.call("calls", ["COMMIT"] * is_transaction)

    def rows_by_rowid(self) -> dict[tuple[object, ...], tuple[str, Key]]:
        """Maps the table name and row id by which `turso_cdc` names a local row to that row's key in a state."""
        schema = VERSIONS[self.version]
        results = self.device.read(*(f"SELECT rowid, id FROM {table.name}" for table in schema.values()))
        return {
            (table.name, rowid): (name, key)
            for (name, table), rows in zip(schema.items(), results, strict=True)
            for rowid, key in rows
        }

    def note(self, change: Change, before: State, after: State, recorded: set[tuple[str, Key]]) -> None:
        """Adds to the unsent changes what one statement has done in its table, and to the other recorded rows."""
        for row in (it for it in before if it[0] == change.table or it in recorded):
            if row not in after:
                self.unsent.append(Change("delete", *row, {}))
            elif row != change.row and (cleared := dict(after[row].items() - before[row].items())):
                self.unsent.append(Change("update", *row, cleared))
        if change.row in after and change.verb != "update":
            self.unsent.append(Change("upsert", *change.row, after[change.row]))
        elif change.row in after and (update := change.within(VERSIONS[self.version])).values:
            self.unsent.append(update)

    def migrate(self, step: Step) -> None:
        """Migrates the file, however old its rows are. The server may get the same migration before the push."""
        if self.has_unsent_migration or self.version != self.control.version or self.version + 1 == len(VERSIONS):
            self.case = "skipped"
            return
        error = self.run_migration(step.way, self.version + 1)
        self.device.call("calls", ["PRAGMA foreign_keys = OFF"])
        if not error:
            self.version, self.has_unsent_migration = self.version + 1, True

    def enforce_keys(self) -> None:
        """A Turso client has foreign keys off unless it asks for them."""
        self.device.call("calls", ["PRAGMA foreign_keys = ON"])

    def adds_former_column(self) -> bool:
        """Tells whether the unsent migration adds a column that the server has since had, and dropped or renamed."""
        added = [edit.split()[1:] for edit in EDITS[NAMES[self.version]] if edit.startswith("add")]
        is_missing = any(column not in self.control.schema[table].columns.values() for table, column in added)
        return is_missing and self.control.version > self.version

    def markers(self) -> Rows:
        try:
            return self.server.read("SELECT * FROM turso_sync_last_change_id ORDER BY 1")[0]
        except SqlError as error:
            if "no such table" not in error.message:
                raise
            return []

    def push(self) -> bool:
        """Returns False if the push was refused whole, so that the client still has its changes."""
        if self.has_unsent_migration and self.adds_former_column():
            self.start_over()
        markers, audited = self.markers(), self.control.audited()
        error = self.attempt("push")
        if error and self.markers() == markers:
            self.check_schema()
            is_current = self.version == self.control.version and not self.has_unsent_migration
            require(not is_current, "a push for the current schema is refused whole")
            self.case = "excused"
            return False
        omits_rename = has_edit(self.control.version, self.version, "rename_column")
        if self.version > self.control.version and not omits_rename:
            self.control.migrate()
        if self.has_unsent_migration:
            self.check_schema()
        schema = self.control.schema
        after = state_of(self.server, schema)
        Push(self.unsent, schema, state_of(self.control, schema), after, error).check(audited)
        self.control.adopt(after)
        self.unsent, self.has_unsent_migration = [], False
        if omits_rename:
            self.start_over()
        return True

    def pull(self) -> None:
        if self.has_unsent_migration:
            self.pull_under_migration()
            return
        state, before = state_of(self.control, self.control.schema), self.local_state()
        if error := self.attempt("pull"):
            self.recover(error, state, before)
            return
        self.version = self.pulled_version = self.control.version
        found, has_news, self.pulled_state = self.local_state(), state != self.pulled_state, state
        # Without news from the server, the client need not repeat its changes.
        if has_news or not self.unsent or found != before:
            require_equal(found, self.repeat_unsent(self.control.schema, found), "the local file")

    def pull_under_migration(self) -> None:
        """The client may fail to repeat its migration. Whatever it pushes afterwards must be right or refused."""
        may_abort = has_edit(self.version - 1, self.version, "drop")
        self.case = "excused"
        if not may_abort and not self.attempt("pull"):
            schema, found = VERSIONS[max(self.version, self.control.version)], {}
            with suppress(ClientError):
                found = state_of(self.device, schema)
            self.repeat_unsent(schema, found)
        self.log.append("    -- reopen, push")
        self.device.reopen_copy()
        self.push()
        self.start_over()

    def repeat_unsent(self, schema: Schema, found: State) -> State:
        """Applies the unsent changes to the pulled rows, as the client does, and forgets those that find no row."""
        state, repeated = state_of(self.control, self.control.schema), []
        for change in self.unsent:
            old = state.pop(change.row, None)
            if new := applied(change, old, schema):
                if change.verb == "upsert":  # It may clear the columns that were added since.
                    local = found.get(change.row, {})
                    new |= {it: None for it in new if it not in change.values and local.get(it) is None}
                state[change.row] = new
            if old or new:
                repeated.append(change._replace(values=new) if new and change.verb == "upsert" else change)
        self.unsent = repeated
        return state

    def recover(self, error: str, state: State, before: State) -> None:
        """Does what the manual advises after a pull has failed."""
        collides = "UNIQUE" in error and any(may_collide(it, self.unsent, state) for it in self.unsent)
        is_outdated = "409" in error and has_edit(self.pulled_version, self.control.version, "drop", "rename")
        renamed = [it for it, table in VERSIONS[self.version].items() if table.name != self.control.schema[it].name]
        is_outdated |= "failed to replay" in error and any(it.table in renamed for it in self.unsent)
        require(collides or is_outdated, "a pull has failed")
        self.case = "excused"
        self.log.append("    -- reopen, push")
        self.device.reopen_copy()
        require_equal(self.local_state(), before, "the local file after a failed pull")
        if not self.push() or is_outdated:
            self.start_over()

    def start_over(self) -> None:
        self.log.append("    -- delete the file")
        self.device.delete()
        self.device.create()
        self.pulled_state = state_of(self.control, self.control.schema)
        self.version = self.pulled_version = self.control.version
        self.unsent, self.has_unsent_migration = [], False

    def settle(self) -> None:
        is_pushed = self.push()
        self.pull()
        if not is_pushed:
            self.push()
