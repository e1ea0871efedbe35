//! What a statement learns of other databases than the one in which it runs.

use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::patterns::matches_like;
use tidegate_mysql_schema::catalogue::{schema, show::Shown};
use tidegate_mysql_schema::parsing::is;
use tidegate_mysql_schema::types::{Context, Parameter, Plan};
use tidegate_sql::Value;

/// See the module's head.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Surroundings {
    /// What the statement calls the database in which it runs.
    pub own: String,
    /// The value of `DATABASE()`.
    pub selected: Option<String>,
    /// All that the client may use, if the statement lists them.
    pub all: Option<Vec<String>>,
}

impl Surroundings {
    /// Puts its value in the place of each `DATABASE()`, if that is another than the statement's own.
    pub(crate) fn replace_calls(&self, tokens: &mut [TokenWithSpan]) {
        if self.selected.as_ref() == Some(&self.own) {
            return;
        }
        for at in 0..tokens.len().saturating_sub(2) {
            if (is(tokens, at, "DATABASE") || is(tokens, at, "SCHEMA"))
                && tokens[at + 1].token == Token::LParen
                && tokens[at + 2].token == Token::RParen
            {
                tokens[at].token = Token::LParen;
                tokens[at + 1].token = self
                    .selected
                    .clone()
                    .map_or_else(|| Token::make_keyword("NULL"), Token::SingleQuotedString);
            }
        }
    }

    /// Completes the answer to SHOW DATABASES.
    pub(crate) fn show(&self, tokens: &[TokenWithSpan], shown: &mut Shown) {
        let lists =
            is(tokens, 0, "SHOW") && (is(tokens, 1, "DATABASES") || is(tokens, 1, "SCHEMAS"));
        let Some(all) = self.all.as_ref().filter(|_| lists) else {
            return;
        };
        let (rows, pattern) = match shown {
            Shown::Where(listing, _) => (&mut listing.rows, None),
            Shown::Plan(Plan::Rows { rows, .. }) => (rows, tokens.get(3).map(|it| &it.token)),
            Shown::Plan(_) => return,
        };
        let pattern = match pattern {
            Some(Token::SingleQuotedString(text) | Token::DoubleQuotedString(text)) => text,
            Some(Token::Word(word)) => &word.value,
            _ => "%",
        };
        let names = std::iter::once("information_schema").chain(all.iter().map(String::as_str));
        *rows = names
            .filter(|name| matches_like(name, pattern))
            .map(|name| vec![name.into()])
            .collect();
    }

    /// Completes the rows of `information_schema.SCHEMATA`. Other databases are not opened for their character sets.
    pub(crate) fn list(&self, context: &Context<'_>, plan: &mut Plan) {
        let (Some(all), Plan::Run(steps)) = (&self.all, plan) else {
            return;
        };
        let Some(mut listing) = schema::table("SCHEMATA", context) else {
            return;
        };
        let (alone, own) = (
            Value::Text(listing.json()),
            listing.rows.pop().unwrap_or_default(),
        );
        listing
            .rows
            .extend(all.iter().map(|name| match *name == self.own {
                true => own.clone(),
                false => vec![
                    "def".into(),
                    name.as_str().into(),
                    Value::Null,
                    Value::Null,
                    Value::Null,
                    "NO".into(),
                ],
            }));
        let complete = Value::Text(listing.json());
        for parameter in steps.iter_mut().flat_map(|step| &mut step.parameters) {
            if let Parameter::Value(rows) = parameter
                && *rows == alone
            {
                rows.clone_from(&complete);
            }
        }
    }
}
