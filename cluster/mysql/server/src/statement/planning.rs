//! Finds or makes the plan of a statement, for the schema that it will meet.
//!
//! A statement is translated with this node's definitions, and names the log position at which they were read. Where
//! the schema has changed since, at the primary or on this node while the statement waited, nothing is run. It is
//! then translated once more while it holds the write lock, with the definitions that its transaction reads. So an
//! ordinary write costs no round trip more, and a replica need not catch up first.

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::Value;
use tidegate_mysql_dialect::{
    Column, Content, Context, Definitions, Lookups, MysqlError, Plan, Translation, Variant,
    translation_among,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::grammar::INTO_VARIABLES;
use tidegate_mysql_schema::program::{Authorship, Kind};
use tidegate_mysql_schema::time_contents;
use tidegate_mysql_wire::general::{General, general};
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::Begin;
use tidegate_mysql_wire::uses::Uses;
use tidegate_mysql_wire::words::{each_word, words};

use super::{Destination, Execution};
use crate::MysqlServer;
use crate::error::{is_schema_changed, schema_changed};
use crate::locks::mark_locking_reads;
use crate::mentions::defined_program;
use crate::plans::Key;
use crate::verb::Verb;

/// A longer shape is planned on a thread that may block.
const INLINE_BYTES_MAX: usize = 2 << 10;

/// True for a write, and for what may be CREATE TABLE … SELECT.
fn stores_rows(shape: &str) -> bool {
    Verb::of(shape) == Verb::Writes || words(shape, 1).iter().any(|verb| verb.is("CREATE"))
}

impl Execution<'_> {
    /// Runs a statement of this shape. `given` are the values for each `?`.
    pub(super) async fn planned(
        &mut self,
        shape: &str,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        self.transaction.settle_temporary(self.session).await?;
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
            match next.filter(|_| !self.transaction.is_lost()) {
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
        let schema = self.transaction.schema(self.session, shape).await?;
        match self.planned_for(&schema, shape, given).await {
            Err(refusal) if is_schema_changed(&refusal) && !self.transaction.is_lost() => {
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
        self.transaction.settle_temporary(self.session).await?;
        let schema = self.transaction.schema(self.session, shape).await?;
        let plan = self.plan_for(&schema.definitions, shape, given).await;
        match self
            .transaction
            .confirm(self.session, &schema, shape, &plan.plan)
            .await
        {
            Err(refusal) if is_schema_changed(&refusal) => {
                let schema = self
                    .transaction
                    .current_schema(self.session, Verb::of(shape))
                    .await?;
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
        let schema = self.transaction.schema(self.session, "DELETE").await?;
        if self.environment.within().is_some() {
            return Ok(schema.definitions);
        }
        let known = schema.definitions.program(Kind::Procedure, name);
        let only_reads = known.is_some_and(|it| {
            self.session
                .body_of(it, None)
                .is_ok_and(|body| !body.has_effects())
        });
        let like = if only_reads { "SELECT" } else { "DELETE" };
        match self
            .transaction
            .confirm(self.session, &schema, like, &Plan::Refuse(schema_changed()))
            .await
        {
            Err(refusal) if is_schema_changed(&refusal) => Ok(self
                .transaction
                .current_schema(self.session, Verb::of(like))
                .await?
                .definitions),
            confirmed => confirmed.map(|()| schema.definitions),
        }
    }

    async fn planned_again(&mut self, shape: &str, given: &[Value]) -> Result<Answer, MysqlError> {
        let verb = Verb::of(shape);
        if matches!(verb, Verb::Reads | Verb::Writes) {
            self.transaction.begin_implicitly(self.session).await?;
        }
        // A fresh read must not wait for a replica that lags.
        let is_fresh = verb == Verb::Reads
            && self.session.reads_fresh()
            && Uses::of_shape(shape).locking.is_none();
        if self.transaction.is_in_concurrent_transaction() && verb != Verb::Defines && !is_fresh {
            return self.planned_when_current(shape, given).await;
        }
        let is_alone = verb == Verb::Writes && !self.transaction.is_in_transaction();
        if is_alone {
            self.transaction.begin(self.session, Begin::Write).await?;
        }
        let answer = match self.transaction.current_schema(self.session, verb).await {
            Ok(schema) => self.planned_for(&schema, shape, given).await,
            Err(refusal) => Err(refusal),
        };
        if is_alone {
            self.transaction.end(self.session, answer.is_ok()).await?;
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
            let schema = self.transaction.schema(self.session, shape).await?;
            match self.planned_for(&schema, shape, given).await {
                Err(refusal) if is_schema_changed(&refusal) => tokio::time::sleep(PAUSE).await,
                answer => return answer,
            }
        }
        Err(schema_changed())
    }

    /// The plan for a shape, made before or now.
    pub(super) async fn plan_for(
        &mut self,
        definitions: &Arc<Definitions>,
        shape: &str,
        given: &[Value],
    ) -> Arc<Translation> {
        self.plan_with(definitions, shape, given, &[]).await
    }

    /// The plan of a statement's general form, with that form, or else its own plan.
    pub(super) async fn general_plan_for(
        &mut self,
        definitions: &Arc<Definitions>,
        shape: &str,
        given: &[Value],
    ) -> (Arc<Translation>, Option<General>) {
        // The names of a result's columns are found by their places in the shape.
        let wording = self.wording.as_ref().filter(|it| it.is_of(shape));
        let general = (matches!(Verb::of(shape), Verb::Reads | Verb::Writes) && !is_show(shape))
            .then(|| general(shape, given, wording.map_or(0, |it| it.shape.len())));
        if let Some(it) = general.flatten() {
            let made = (self.plan_with(definitions, &it.shape, &it.values, &it.contents)).await;
            // A refusal may be about a parameter, or quote the text.
            let runs = matches!(made.plan, Plan::Run(_)) || made.outline.by_row.is_some();
            // The plan of the written form tells the rows that ask for an id from the others.
            let first_id = made.id_that_speaks_for_all();
            if runs && first_id.is_none_or(|at| it.contents[at] == Some(Content::Positive)) {
                return (made, Some(it));
            }
        }
        (self.plan_for(definitions, shape, given).await, None)
    }

    /// `contents` are those of a [`General`].
    async fn plan_with(
        &mut self,
        definitions: &Arc<Definitions>,
        shape: &str,
        given: &[Value],
        contents: &[Option<Content>],
    ) -> Arc<Translation> {
        let key = self.key_of(shape, given, contents);
        let plain = match self.session.server().plans.find(&key, definitions) {
            Some(found) => found,
            None => Box::pin(self.new_plan(key, definitions, given)).await,
        };
        let answers = time_contents::answers(&plain.questions, given);
        if answers.is_empty() {
            return plain;
        }
        let mut key = self.key_of(shape, given, contents);
        for (at, content) in answers {
            if !matches!(key.contents[at], Content::WithOffset(_)) {
                key.contents[at] = content;
            }
        }
        match self.session.server().plans.find(&key, definitions) {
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

    fn key_of(&self, shape: &str, given: &[Value], known: &[Option<Content>]) -> Key {
        let has_zone = self.session.variables().zone_name().is_some();
        let content = |value: &Value| match value {
            _ if has_zone && let Some(content) = time_contents::with_offset(value) => content,
            Value::Blob(_) if self.session.variables().rules().latin1 => Content::Latin1,
            Value::Integer(whole) if whole.unsigned_abs() < 10_u64.pow(15) => Content::Integer,
            Value::Integer(_) => Content::LongInteger,
            Value::Real(_) => Content::Double,
            other => Content::of(other),
        };
        let known = known.iter().copied().chain(std::iter::repeat(None));
        let both = given.iter().zip(known);
        let contents =
            Vec::from_iter(both.map(|(value, known)| known.unwrap_or_else(|| content(value))));
        let is_number = |content: &Content| {
            use Content as C;
            matches!(
                content,
                C::Integer | C::LongInteger | C::Positive | C::Double | C::Number { scale: 0, .. }
            )
        };
        Key {
            shape: shape.to_owned(),
            modes: self.session.modes(),
            found_rows: self.session.counts_found(),
            foreign_key_checks: self.session.variables().usual().foreign_key_checks,
            zone: self.session.variables().zone_name().map(str::to_owned),
            collation: self.session.variables().collation().map(str::to_owned),
            engine: self.session.variables().engine().map(str::to_owned),
            concat_bytes_max: self.session.variables().usual().concat_bytes_max,
            sends_bytes: self.session.variables().usual().sends_bytes,
            subtracts_signed: self.session.variables().usual().subtracts_signed,
            is_for_variables: self.destination == Destination::Variables,
            is_by_row: self.plans_by_row,
            variant: self.variant,
            numbers: contents.iter().map(is_number).collect(),
            contents,
            temporary: self.transaction.temporary().names(),
            surroundings: self.environment.surroundings(),
        }
    }

    /// The only value of a statement that creates a stored program is its body.
    fn authorship(&self, given: &[Value]) -> Authorship {
        let text = |text: Option<&str>| text.unwrap_or_default().to_owned();
        Authorship {
            body: text(given.last().and_then(Value::as_text)),
            user: self.session.client().user.clone(),
            now_us: self.environment.now_us(self.session),
            sql_mode: text(self.session.variables().system("sql_mode")),
            collation: text(self.session.variables().system("collation_connection")),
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
        lookups.gathered = self.environment.gathered();
        let shown = is_show(shape).then(|| {
            self.session.note_database_charset(definitions);
            let mut variables = self.session.variables().shown();
            // It looks at every session.
            if words(shape, 3).iter().any(|word| word.is("STATUS")) {
                variables.extend(self.session.server().status());
            }
            variables
        });
        let variables = shown.as_deref().unwrap_or(self.session.variables().all());
        let body = lookups.authorship.as_ref().map_or(0, |it| it.body.len());
        if shape.len() + body <= INLINE_BYTES_MAX {
            return make(self.session.server(), key, variables, definitions, &lookups);
        }
        let (server, definitions) = (self.session.server().clone(), definitions.clone());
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
    mark_locking_reads(Verb::of(&key.shape), &mut made);
    let made = Arc::new(made);
    // It may hold the session's variables.
    if !is_show(&key.shape) && lookups.is_reusable() && others.is_none_or(|it| it.all.is_none()) {
        server.plans.keep(key, &made, definitions);
    }
    made
}

fn is_show(shape: &str) -> bool {
    each_word(shape).next().is_some_and(|word| word.is("SHOW"))
}
