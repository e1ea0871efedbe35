//! The statements and expressions of a body, each in a form that can run alone (ADR 459).

use tidegate_mysql_schema::column_type::quote_name;
use tidegate_mysql_schema::program::type_text;
use tidegate_mysql_wire::literals::Rules;
use tidegate_mysql_wire::tokens::{Kind, Tokens};

use crate::body::Body;

/// One statement of a body. An expression is a SELECT.
#[derive(Debug)]
pub struct Trial {
    /// The place in the body at which it begins.
    pub at: usize,
    /// Its text, in the program's `sql_mode`.
    pub text: String,
    /// The DECLARE statements for its variables, and for the columns of NEW and OLD that it reads.
    pub declarations: String,
}

impl Trial {
    /// `draft` has a `?` for each of these variables.
    pub(crate) fn new(at: usize, draft: &str, rules: Rules, body: &Body, locals: &[usize]) -> Self {
        let marks = Tokens::new(draft.as_bytes(), 0, rules);
        let marks = marks.filter(|it| it.kind == Kind::Mark && it.is("?"));
        let (mut text, mut copied) = (String::new(), 0);
        for (mark, local) in marks.zip(locals) {
            text += &draft[copied..mark.at];
            text += &name_of(body, *local);
            copied = mark.end();
        }
        text += &draft[copied..];
        let mut locals = locals.to_vec();
        locals.sort_unstable();
        locals.dedup();
        Self {
            at,
            text,
            declarations: locals.iter().map(|it| declaration(body, *it)).collect(),
        }
    }
}

fn name_of(body: &Body, local: usize) -> String {
    let name = &body.locals[local].column.name;
    match body.fields.iter().find(|it| it.local == local) {
        Some(field) if field.is_new => quote_name(&format!("NEW.{name}")),
        Some(_) => quote_name(&format!("OLD.{name}")),
        None => quote_name(name),
    }
}

/// An integer gets a value, because a LIMIT cannot be NULL. Only a column can be ZEROFILL.
fn declaration(body: &Body, at: usize) -> String {
    let local = &body.locals[at];
    let mut column = local.column.clone();
    column.kind.zerofill = false;
    let value = if local.is_integer() { "1" } else { "NULL" };
    let (name, kind) = (name_of(body, at), type_text(&column, ""));
    format!("DECLARE {name} {kind} DEFAULT {value}; ")
}
