//! CREATE DATABASE and DROP DATABASE, once named databases are enabled.

use std::sync::Arc;

use tidegate_access::auth::Role;
use tidegate_databases::{DEFAULT, Databases, Name, Order};
use tidegate_engine::ErrorCode;
use tidegate_engine::Value;
use tidegate_front::error::WireError;
use tidegate_mysql_dialect::{MysqlError, Plan};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::warnings::Level;
use tidegate_mysql_schema::column_type::quote_name;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::syntax_error;
use tidegate_mysql_wire::words::{Kind, words};

use super::Execution;
use crate::error::{nothing_to_drop, read_only, refusal, wrong_database_name};
use crate::session::Session;
use crate::session::routing::Found;
use crate::verb::is_order;

fn denied(error: WireError) -> MysqlError {
    MysqlError::of(
        errors::DBACCESS_DENIED,
        format!("Access denied ({})", error.message),
    )
}

impl Execution<'_> {
    pub(super) async fn order_database(
        &mut self,
        databases: &Arc<Databases>,
        shape: &str,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        let all = words(shape, 6);
        let creates = all[0].is("CREATE");
        let (is_conditional, name) = match &all[2..] {
            [word, not, exists, name]
                if creates && word.is("IF") && not.is("NOT") && exists.is("EXISTS") =>
            {
                (true, name)
            }
            [word, exists, name, ..] if !creates && word.is("IF") && exists.is("EXISTS") => {
                (true, name)
            }
            [name, ..] if !name.is("IF") => (false, name),
            _ => return Err(syntax_error(&shape[all[1].end()..])),
        };
        let options = shape[name.end()..].trim();
        if !matches!(name.kind, Kind::Plain | Kind::Name) || !(creates || options.is_empty()) {
            return Err(syntax_error(&shape[name.at..]));
        }
        if self.transaction.is_locked()
            || self.transaction.has_read_lock()
            || self.transaction.holds_tables()
        {
            let message = "Can't execute the given command because you have active locked tables or an active transaction";
            return Err(MysqlError::of(errors::LOCK_OR_ACTIVE_TRANSACTION, message));
        }
        self.transaction.commit_open(self.session).await?;
        if self.transaction.is_read_only(self.session) {
            return Err(read_only());
        }
        let name = name.name();
        let (done, needless) = match creates {
            true => (
                self.create_database(databases, &name, (options, given))
                    .await,
                errors::DB_CREATE_EXISTS,
            ),
            false => (self.drop_database(databases, &name).await, errors::BAD_DB),
        };
        let has_failed = done
            .as_ref()
            .is_err_and(|it| !(is_conditional && it.is(needless)));
        if !creates && !has_failed {
            self.session.forget_used(&name);
        }
        let error = match done {
            Ok(()) => {
                return Ok(Answer::Done {
                    changes: creates.into(),
                    last_id: 0,
                });
            }
            Err(error) if !error.is(needless) => return Err(error),
            Err(_) if creates => exists(&name),
            Err(_) => nothing_to_drop(&name),
        };
        if !is_conditional {
            return Err(error);
        }
        self.session
            .history_mut()
            .diagnostics
            .raised
            .push(Level::Note, needless, || error.message);
        Ok(Answer::NOTHING)
    }

    async fn create_database(
        &mut self,
        databases: &Arc<Databases>,
        name: &str,
        (options, given): (&str, &[Value]),
    ) -> Result<(), MysqlError> {
        // Applications say IF NOT EXISTS as they start, whatever their role.
        let found = self.router().resolve_anew(name).await;
        match found {
            // The name of the empty schema is reserved, which is reported below.
            Ok(Found::Here(server)) if server.name().is_none() => {
                self.session.require(name, Role::Schema)?
            }
            Ok(_) => return Err(exists(name)),
            Err(error) if error.is(errors::BAD_DB) => self.session.require(name, Role::Schema)?,
            Err(error) => return Err(error),
        }
        databases
            .check_jwt(&self.session.client().who)
            .map_err(denied)?;
        let parsed = Name::parse(name).map_err(|error| wrong_database_name(name, &error))?;
        let alter = |name: &str| format!("ALTER DATABASE {} {options}", quote_name(name));
        let trial = alter(&self.session.server().config.database);
        let has_options = !options.is_empty()
            && match &self.plan_for(&Arc::default(), &trial, given).await.plan {
                Plan::Refuse(error) => return Err(error.clone()),
                plan => matches!(plan, Plan::Run(_)),
            };
        if has_options && self.transaction.holds_any_lock() {
            return Err(MysqlError::unsupported(
                "CREATE DATABASE with a character set while holding a named lock",
            ));
        }
        self.send(
            databases,
            Order::Create(parsed, None),
            "CREATE DATABASE",
            name,
        )
        .await?;
        if !has_options {
            return Ok(());
        }
        let altered = async {
            let found = self.router().resolve_anew(name).await?;
            match found {
                Found::At(route) => self.router().run_at(route, &alter(name)).await,
                Found::Here(server) => {
                    self.router().move_to(server).await?;
                    self.planned(&alter(name), given).await.map(drop)
                }
            }
        };
        altered.await.map_err(|error| MysqlError {
            message: format!(
                "{} (the database was created without its options: run ALTER DATABASE)",
                error.message
            ),
            ..error
        })
    }

    async fn drop_database(
        &mut self,
        databases: &Arc<Databases>,
        name: &str,
    ) -> Result<(), MysqlError> {
        self.router().identify_for(Some(name)).await?;
        self.session.require(name, Role::Schema)?;
        databases
            .check_jwt(&self.session.client().who)
            .map_err(denied)?;
        if self.session.root().proper_name(name) == DEFAULT {
            return Err(MysqlError::unsupported(
                "dropping the default database (drop its tables)",
            ));
        }
        let parsed = Name::parse(name).map_err(|error| wrong_database_name(name, &error))?;
        let is_there = self.session.server().name() == Some(parsed.as_str());
        self.send(databases, Order::Drop(parsed), "DROP DATABASE", name)
            .await?;
        if is_there {
            self.transaction.temporary_mut().drop_where(|_| true);
            self.router().abandon();
        }
        self.session.note_dropped(name);
        Ok(())
    }

    async fn send(
        &mut self,
        databases: &Arc<Databases>,
        order: Order,
        what: &str,
        name: &str,
    ) -> Result<(), MysqlError> {
        let who = self.session.client().who.name.as_deref();
        tracing::info!(target: "audit", who, database = name, "{what}");
        let done = self
            .transaction
            .meanwhile(self.session, databases.order(order))
            .await;
        done.map(drop).map_err(|error| match error.code {
            ErrorCode::DatabaseExists => exists(name),
            ErrorCode::Refused => MysqlError::of(errors::UNKNOWN_ERROR, &error.message),
            _ => refusal(&error, name),
        })
    }
}

/// The databases that carry out this statement, if it is one of these.
pub(super) fn taker_of(session: &Session, shape: &str) -> Option<Arc<Databases>> {
    is_order(shape).then(|| session.root().enabled().cloned())?
}

fn exists(name: &str) -> MysqlError {
    MysqlError::of(
        errors::DB_CREATE_EXISTS,
        format!("Can't create database '{name}'; database exists"),
    )
}
