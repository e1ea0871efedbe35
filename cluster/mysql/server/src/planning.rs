//! Finds or makes the plan of a statement, for the schema that it will meet.
//!
//! A statement is translated with this node's definitions, and names the log position at which they were read. Where
//! the schema has changed since, at the primary or on this node while the statement waited, nothing is run. It is
//! then translated once more while it holds the write lock, with the definitions that its transaction reads. So an
//! ordinary write costs no round trip more, and a replica need not catch up first.

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::{Freshness, Value};
use tidegate_mysql_dialect::{
    Column, Content, Context, Definitions, Lookups, Modes, MysqlError, Plan, Temporary,
    Translation, Variant, translation_among,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::grammar::INTO_VARIABLES;
use tidegate_mysql_schema::program::{Authorship, Kind};
use tidegate_mysql_schema::time_contents;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::Begin;
use tidegate_mysql_wire::words::{each_word, words};

use super::MysqlServer;
use super::error::{ends_transaction, is_schema_changed, schema_changed};
use super::locks::{clause_of, mark_locking_reads, mark_row_locks};
use super::mentions::defined_program;
use super::plans::Key;
use super::session::Session;

/// A longer shape is planned on a thread that may block.
const INLINE_BYTES_MAX: usize = 2 << 10;

/// The tables that a statement is translated for.
pub(super) struct Schema {
    pub(super) definitions: Arc<Definitions>,
    /// The position at which they were read; `None` for those of the session that runs it.
    pub(super) read_at: Option<u64>,
}

/// What a statement does, by its first words.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verb {
    Reads,
    Writes,
    /// It commits what is open, also when it has nothing to do or fails.
    Defines,
    /// CREATE or DROP TEMPORARY TABLE.
    DefinesTemporary,
}

impl Verb {
    pub(super) fn of(shape: &str) -> Self {
        if shape.starts_with("SELECT ") {
            return Self::Reads;
        }
        let words = words(shape, 2);
        let is = |at: usize, any: &[&str]| {
            let word = words.get(at);
            word.is_some_and(|word| any.iter().any(|text| word.is(text)))
        };
        let defines = is(0, &["CREATE", "ALTER", "DROP", "RENAME", "TRUNCATE"]);
        match () {
            () if defines && is(1, &["TEMPORARY"]) => Self::DefinesTemporary,
            () if defines => Self::Defines,
            () if is(0, &["INSERT", "UPDATE", "DELETE", "REPLACE"]) => Self::Writes,
            () => Self::Reads,
        }
    }
}

/// True for a write, and for what may be CREATE TABLE … SELECT.
fn stores_rows(shape: &str) -> bool {
    Verb::of(shape) == Verb::Writes || words(shape, 1).iter().any(|verb| verb.is("CREATE"))
}

impl Session {
    /// Runs a statement of this shape. `given` are the values for each `?`.
    pub(super) async fn planned(
        &mut self,
        shape: &str,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        self.settle_temporary().await?;
        self.variant = Variant::Usual;
        loop {
            let answer = self.planned_now(shape, given).await;
            let next = (answer.as_ref().err()).and_then(|error| {
                let deferring = || {
                    self.variant
                        .after_warning(error)
                        .filter(|_| stores_rows(shape))
                };
                self.variant.after(error).or_else(deferring)
            });
            // The statement has changed nothing, unless its transaction has ended with it.
            match next.filter(|_| self.lost.is_none()) {
                Some(variant) => self.variant = variant,
                None => return answer,
            }
        }
    }

    /// Error 1146 or 1049 unless all of these tables exist. The names are SQL.
    pub(super) async fn check_tables(&mut self, names: &[String]) -> Result<(), MysqlError> {
        let missing = |plan: Arc<Translation>| match &plan.plan {
            Plan::Refuse(refusal)
                if matches!(refusal.code(), errors::NO_SUCH_TABLE | errors::BAD_DB) =>
            {
                Some(refusal.clone())
            }
            _ => None,
        };
        for name in names {
            // A replica asks the primary only for a write.
            if missing(self.plan(&format!("SELECT 1 FROM {name}"), &[]).await?).is_some()
                && let Some(refusal) =
                    missing(self.plan(&format!("DELETE FROM {name}"), &[]).await?)
            {
                return Err(refusal);
            }
        }
        Ok(())
    }

    async fn planned_now(&mut self, shape: &str, given: &[Value]) -> Result<Answer, MysqlError> {
        let schema = self.schema(shape).await?;
        match self.planned_for(&schema, shape, given).await {
            Err(refusal) if is_schema_changed(&refusal) && self.lost.is_none() => {
                Box::pin(self.planned_again(shape, given)).await
            }
            answer => answer,
        }
    }

    /// The plan of a statement that is being prepared.
    pub(super) async fn plan(
        &mut self,
        shape: &str,
        given: &[Value],
    ) -> Result<Arc<Translation>, MysqlError> {
        self.settle_temporary().await?;
        let schema = self.schema(shape).await?;
        let plan = self.plan_for(&schema.definitions, shape, given).await;
        match self.confirm(&schema, shape, &plan.plan).await {
            Err(refusal) if is_schema_changed(&refusal) => {
                let schema = self.current_schema(Verb::of(shape)).await?;
                Ok(self.plan_for(&schema.definitions, shape, given).await)
            }
            confirmed => confirmed.map(|()| plan),
        }
    }

    /// The definitions for a CALL. A replica confirms them as for a write, unless the procedure only reads.
    pub(super) async fn definitions_for_call(
        &mut self,
        name: &str,
    ) -> Result<Arc<Definitions>, MysqlError> {
        let schema = self.schema("DELETE").await?;
        if self.programs.within().is_some() {
            return Ok(schema.definitions);
        }
        let known = schema.definitions.program(Kind::Procedure, name);
        let only_reads =
            known.is_some_and(|it| self.body_of(it, None).is_ok_and(|body| !body.has_effects()));
        let like = if only_reads { "SELECT" } else { "DELETE" };
        match self
            .confirm(&schema, like, &Plan::Refuse(schema_changed()))
            .await
        {
            Err(refusal) if is_schema_changed(&refusal) => {
                Ok(self.current_schema(Verb::of(like)).await?.definitions)
            }
            confirmed => confirmed.map(|()| schema.definitions),
        }
    }

    async fn planned_again(&mut self, shape: &str, given: &[Value]) -> Result<Answer, MysqlError> {
        let verb = Verb::of(shape);
        if matches!(verb, Verb::Reads | Verb::Writes) {
            self.begin_implicitly().await?;
        }
        // A fresh read must not wait for a replica that lags.
        let is_fresh =
            verb == Verb::Reads && !self.freshness().is_any() && clause_of(shape).is_none();
        if self.is_in_concurrent_transaction() && verb != Verb::Defines && !is_fresh {
            return self.planned_when_current(shape, given).await;
        }
        let is_alone = verb == Verb::Writes && !self.is_in_transaction();
        if is_alone {
            self.begin(Begin::Write).await?;
        }
        let answer = match self.current_schema(verb).await {
            Ok(schema) => self.planned_for(&schema, shape, given).await,
            Err(refusal) => Err(refusal),
        };
        if is_alone {
            self.end(answer.is_ok()).await?;
        }
        answer
    }

    /// A concurrent transaction does not keep the schema from changing, so it waits until this node has the new one.
    async fn planned_when_current(
        &mut self,
        shape: &str,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        const PAUSE: Duration = Duration::from_millis(20);
        const TRIES_MAX: usize = 250;
        for _ in 0..TRIES_MAX {
            let schema = self.schema(shape).await?;
            match self.planned_for(&schema, shape, given).await {
                Err(refusal) if is_schema_changed(&refusal) => tokio::time::sleep(PAUSE).await,
                answer => return answer,
            }
        }
        Err(schema_changed())
    }

    /// This node's, unless the open transaction has found it outdated, or reads a snapshot from before its last change.
    pub(super) async fn schema(&mut self, shape: &str) -> Result<Schema, MysqlError> {
        let of_session = |definitions: &Arc<Definitions>| Schema {
            definitions: definitions.clone(),
            read_at: None,
        };
        match (self.shared_snapshot(), &self.transaction.definitions) {
            (Some(snapshot), _) => return Ok(of_session(&snapshot.definitions)),
            (_, Some(definitions)) if self.is_in_transaction() => {
                return Ok(of_session(definitions));
            }
            _ => {}
        }
        let local = self.local_schema().await?;
        let may_be_older = self.has_snapshot()
            && !Arc::ptr_eq(&local.definitions, &self.transaction.before_snapshot)
            && Verb::of(shape) == Verb::Reads
            && (self.transaction.reading.is_none() || clause_of(shape).is_none());
        if !may_be_older {
            return Ok(local);
        }
        let seen = match self.transaction.in_snapshot.clone() {
            Some(seen) => seen,
            None => match Box::pin(self.definitions_seen()).await {
                // The read itself finds that the snapshot has ended, and takes another if it may.
                Err(refusal) if ends_transaction(&refusal) => return Ok(local),
                seen => seen?,
            },
        };
        Ok(of_session(self.transaction.in_snapshot.insert(seen)))
    }

    /// As it is where such a statement runs.
    async fn current_schema(&mut self, verb: Verb) -> Result<Schema, MysqlError> {
        let visits = self.runs_on_primary(verb) && !self.is_in_transaction();
        if visits {
            self.begin(Begin::Write).await?;
        }
        let seen = self.definitions_seen().await;
        if visits {
            self.forget_transaction().await;
        }
        let definitions = seen?;
        let stay = self.is_in_transaction() && !self.is_in_concurrent_transaction();
        self.transaction.definitions = stay.then(|| definitions.clone());
        Ok(Schema {
            definitions,
            read_at: None,
        })
    }

    /// The tables as this session's reads see them, here or at the primary.
    pub(super) async fn definitions_seen(&mut self) -> Result<Arc<Definitions>, MysqlError> {
        let server = self.server.clone();
        if server.name().is_none() {
            return Ok(server.plans.known());
        }
        let seen = server.plans.seen_by(self.rows()?).await;
        seen.map_err(|error| self.refusal(&error))
    }

    fn runs_on_primary(&self, verb: Verb) -> bool {
        verb != Verb::Reads || !(self.variables.usual().autocommit || self.is_read_only())
    }

    /// A plan without steps takes no position to the primary, and may be as outdated: an unknown table, or
    /// nothing to do for IF EXISTS. So a replica asks.
    pub(super) async fn confirm(
        &mut self,
        schema: &Schema,
        shape: &str,
        plan: &Plan,
    ) -> Result<(), MysqlError> {
        let level = self.freshness();
        let is_fresh_read = !level.is_any() && Verb::of(shape) == Verb::Reads;
        // Its transaction may take a snapshot on this node, which catches up first, perhaps with a change of the schema.
        let may_catch_up = is_fresh_read
            && level != Freshness::Linearizable
            && !self.has_engine_transaction()
            && (self.is_in_transaction() || !self.variables.usual().autocommit);
        let stands_alone = match plan {
            Plan::Run(_) if may_catch_up => true,
            Plan::Run(_) => return Ok(()),
            Plan::Refuse(error) if error.is(errors::PARSE_ERROR) => return Ok(()),
            Plan::Temporary(Temporary::Drop { steps, .. }) if steps.is_empty() => return Ok(()),
            // Applications say CREATE TABLE IF NOT EXISTS as they start, and then may only read.
            Plan::Nothing => words(shape, 1).iter().any(|word| word.is("CREATE")),
            _ => true,
        };
        let Some(read_at) = schema.read_at else {
            return Ok(());
        };
        let verb = Verb::of(shape);
        let writes =
            self.runs_on_primary(verb) && !matches!(plan, Plan::Rows { .. } | Plan::Run(_));
        let Err(error) = self.rows()?.confirm_schema(read_at, writes).await else {
            return Ok(());
        };
        let refusal = self.refusal(&error);
        match is_schema_changed(&refusal) || ends_transaction(&refusal) || is_fresh_read {
            true => Err(refusal),
            // The primary cannot be reached. The second try waits for it, as a write does.
            false if !stands_alone => Err(schema_changed()),
            false => Ok(()),
        }
    }

    /// The plan for a shape, made before or now.
    pub(super) async fn plan_for(
        &mut self,
        definitions: &Arc<Definitions>,
        shape: &str,
        given: &[Value],
    ) -> Arc<Translation> {
        let key = self.key_of(shape, given);
        let plain = match self.server.plans.find(&key, definitions) {
            Some(found) => found,
            None => Box::pin(self.new_plan(key, definitions, given)).await,
        };
        let answers = time_contents::answers(&plain.questions, given);
        if answers.is_empty() {
            return plain;
        }
        let mut key = self.key_of(shape, given);
        for (at, content) in answers {
            if !matches!(key.contents[at], Content::WithOffset(_)) {
                key.contents[at] = content;
            }
        }
        match self.server.plans.find(&key, definitions) {
            Some(found) => found,
            None => Box::pin(self.new_plan(key, definitions, given)).await,
        }
    }

    /// Names the columns of a result as the client wrote them, since its plan serves all values and spellings.
    pub(super) fn name_as_written(&self, made: &Translation, shape: &str, columns: &mut [Column]) {
        let Some(wording) = self.wording.as_deref().filter(|it| it.is_of(shape)) else {
            return;
        };
        for (at, title) in &made.outline.titles {
            if let Some(column) = columns.get_mut(*at) {
                column.name = title.name(shape, Some(wording));
            }
        }
    }

    fn key_of(&self, shape: &str, given: &[Value]) -> Key {
        let is_number = |value: &Value| matches!(value, Value::Integer(_) | Value::Real(_));
        let has_like = std::sync::LazyLock::new(|| each_word(shape).any(|word| word.is("LIKE")));
        let has_zone = self.variables.zone_name().is_some();
        let content = |value: &Value| match value {
            _ if has_zone && let Some(content) = time_contents::with_offset(value) => content,
            Value::Text(text)
                if text.starts_with(['%', '_']) && *has_like && !text.contains('\0') =>
            {
                Content::Unanchored
            }
            Value::Blob(_) if self.variables.rules().latin1 => Content::Latin1,
            Value::Integer(whole) if whole.unsigned_abs() < 10_u64.pow(15) => Content::Integer,
            Value::Integer(_) => Content::LongInteger,
            Value::Real(_) => Content::Double,
            other => Content::of(other),
        };
        Key {
            shape: shape.to_owned(),
            modes: Modes {
                only_full_group_by: self.enforces_grouping,
                ..self.variables.modes()
            },
            found_rows: self.counts_found(),
            foreign_key_checks: self.variables.usual().foreign_key_checks,
            zone: self.variables.zone_name().map(str::to_owned),
            collation: self.variables.collation().map(str::to_owned),
            concat_bytes_max: self.variables.usual().concat_bytes_max,
            sends_bytes: self.variables.usual().sends_bytes,
            subtracts_signed: self.variables.usual().subtracts_signed,
            is_for_variables: self.is_for_variables,
            is_by_row: self.programs.plans_by_row,
            variant: self.variant,
            numbers: given.iter().map(is_number).collect(),
            contents: given.iter().map(content).collect(),
            temporary: self.temporary_names(),
            surroundings: self.selection.surroundings.clone(),
        }
    }

    /// The only value of a statement that creates a stored program is its body.
    fn authorship(&self, given: &[Value]) -> Authorship {
        let text = |text: Option<&str>| text.unwrap_or_default().to_owned();
        Authorship {
            body: text(given.last().and_then(Value::as_text)),
            user: self.client.user.clone(),
            now_us: self.now_us(),
            sql_mode: text(self.variables.system("sql_mode")),
            collation: text(self.variables.system("collation_connection")),
        }
    }

    async fn new_plan(
        &mut self,
        key: Key,
        definitions: &Arc<Definitions>,
        given: &[Value],
    ) -> Arc<Translation> {
        let shape = key.shape.as_str();
        let mut lookups = Lookups::of(given);
        lookups.is_by_row = key.is_by_row;
        lookups.wording = self.wording.clone().filter(|it| it.is_of(shape));
        lookups.authorship = defined_program(shape).map(|_| Box::new(self.authorship(given)));
        lookups.gathered.clone_from(&self.selection.gathered);
        let shown = is_show(shape).then(|| {
            self.variables
                .set_database_charset(definitions.charset().resolved());
            let mut variables = self.variables.shown();
            // It looks at every session.
            if words(shape, 3).iter().any(|word| word.is("STATUS")) {
                variables.extend(self.server.status());
            }
            variables
        });
        let variables = shown.as_deref().unwrap_or(self.variables.all());
        let body = lookups.authorship.as_ref().map_or(0, |it| it.body.len());
        if shape.len() + body <= INLINE_BYTES_MAX {
            return make(&self.server, key, variables, definitions, &lookups);
        }
        let (server, definitions) = (self.server.clone(), definitions.clone());
        let variables = variables.to_vec();
        // The thread keeps its turn when the client leaves. It has the stack of the runtime's other threads.
        let turn = server.plans.turn().await;
        let made = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            make(&server, key, &variables, &definitions, &lookups)
        });
        made.await.unwrap_or_else(|error| {
            let message = format!("the statement could not be translated: {error}");
            Arc::new(Plan::Refuse(MysqlError::of(errors::UNKNOWN_ERROR, message)).into())
        })
    }
}

fn make(
    server: &MysqlServer,
    key: Key,
    variables: &[(String, String)],
    definitions: &Arc<Definitions>,
    lookups: &Lookups,
) -> Arc<Translation> {
    let marked = key
        .is_for_variables
        .then(|| [variables, &[(INTO_VARIABLES.to_owned(), String::new())]].concat());
    let variables = marked.as_deref().unwrap_or(variables);
    let others = key.surroundings.as_deref();
    let mut made = translation_among(
        &key.shape,
        &Context {
            database: others.map_or(&server.config.database, |it| &it.own),
            modes: key.modes,
            found_rows: key.found_rows,
            foreign_key_checks: key.foreign_key_checks,
            numbers: &key.numbers,
            variables,
            definitions: &definitions.with_temporary(&key.temporary),
        },
        &key.contents,
        key.variant,
        lookups,
        others,
    );
    mark_locking_reads(&key.shape, &mut made.plan);
    if let Some(by_row) = &mut made.outline.by_row {
        mark_row_locks(&key.shape, by_row);
    }
    let made = Arc::new(made);
    // It may hold the session's variables.
    if !is_show(&key.shape) && lookups.is_reusable() && others.is_none_or(|it| it.all.is_none()) {
        server.plans.keep(key, &made, definitions);
    }
    made
}

fn is_show(shape: &str) -> bool {
    words(shape, 1).iter().any(|word| word.is("SHOW"))
}
