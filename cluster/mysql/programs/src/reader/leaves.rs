//! Makes leaves of tokens: each variable becomes a parameter with its declared type.

use std::ops::Range;

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::declared::Declared;
use tidegate_mysql_schema::program::{Event, Timing};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_wire::literals::{self, Slot};
use tidegate_mysql_wire::session_commands::syntax_error;
use tidegate_mysql_wire::tokens::{Kind, Token};
use tidegate_sql::Value;

use super::{Meaning, Read, Reader, fail};
use crate::body::{Field, Target};
use crate::leaf::{Expression, Leaf, Local, OPERATORS, SELECT, Simple};
use crate::places::{self, Place};
use crate::trial::Trial;

/// Each use of a variable repeats its type, which can be a long ENUM.
const TYPED_BYTES_MAX: usize = 16 << 20;

/// The text of a leaf, with a `?` for each input.
#[derive(Default)]
pub(super) struct Draft {
    pub text: String,
    inputs: Vec<Input>,
    /// The place of its first token in the body, unless it is not worth a [`Trial`].
    at: Option<usize>,
}

struct Input {
    local: usize,
    /// What stands for it in the shape.
    shape: String,
    /// What stands for it in the name of a result's column.
    title: String,
}

impl Reader<'_> {
    /// Returns the variable with which these tokens begin, and the number of its tokens.
    pub(super) fn variable(&mut self, tokens: &[Token<'_>]) -> Read<Option<(usize, usize)>> {
        match tokens {
            [row, dot, column, ..] if dot.is(".") => {
                Ok(self.field(&row.name(), &column.name())?.map(|at| (at, 3)))
            }
            [name, ..] if name.is_name() => Ok(self.find(&name.name(), |it| match it {
                Meaning::Variable(at) => Some((*at, 1)),
                _ => None,
            })),
            _ => Ok(None),
        }
    }

    fn field(&mut self, row: &str, name: &str) -> Read<Option<usize>> {
        let row = row.to_ascii_uppercase();
        let trigger = self.program.and_then(|it| it.trigger.as_ref());
        let (Some(trigger), Some(table), "NEW" | "OLD") = (trigger, self.table, row.as_str())
        else {
            return Ok(None);
        };
        let is_new = row == "NEW";
        if matches!(
            (trigger.event, is_new),
            (Event::Delete, true) | (Event::Insert, false)
        ) {
            return fail(
                errors::TRG_NO_SUCH_ROW_IN_TRG,
                format!(
                    "There is no {row} row in on {} trigger",
                    trigger.event.word()
                ),
            );
        }
        let key = name.to_lowercase();
        let Some((column, definition)) = table
            .visible()
            .enumerate()
            .find(|it| it.1.name.to_lowercase() == key)
        else {
            return fail(
                errors::BAD_FIELD,
                format!("Unknown column '{name}' in '{row}'"),
            );
        };
        if let Some(known) = self
            .body
            .fields
            .iter()
            .find(|it| it.is_new == is_new && it.column == column)
        {
            return Ok(Some(known.local));
        }
        let local = self.body.locals.len();
        self.body.fields.push(Field {
            is_new,
            column,
            local,
        });
        self.body.locals.push(Local {
            column: definition.clone(),
            declared: Declared::of_column(table, definition),
            is_field: true,
        });
        Ok(Some(local))
    }

    /// Takes the next tokens if they name a variable.
    pub(super) fn optional_target(&mut self) -> Read<Option<Target>> {
        let tokens = Vec::from_iter(self.tokens[self.at..].iter().take(3).copied());
        if let Some(first) = tokens
            .first()
            .filter(|it| it.kind == Kind::Variable && !it.text.starts_with(b"@@"))
        {
            self.at += 1;
            self.body.has_effects = true;
            return Ok(Some(Target::User(first.name())));
        }
        let Some((local, length)) = self.variable(&tokens)? else {
            return Ok(None);
        };
        let is_after = self
            .program
            .and_then(|it| it.trigger.as_ref())
            .is_some_and(|it| it.timing == Timing::After);
        self.at += length;
        match self.body.fields.iter().find(|it| it.local == local) {
            Some(field) if !field.is_new => fail(
                errors::TRG_CANT_CHANGE_ROW,
                "Updating of OLD row is not allowed in trigger",
            ),
            Some(_) if is_after => fail(
                errors::TRG_CANT_CHANGE_ROW,
                "Updating of NEW row is not allowed in after trigger",
            ),
            _ => Ok(Some(Target::Local(local))),
        }
    }

    pub(super) fn target(&mut self) -> Read<Target> {
        match self.optional_target()? {
            Some(target) => Ok(target),
            None => fail(
                errors::SP_UNDECLARED_VAR,
                format!("Undeclared variable: {}", self.name()?),
            ),
        }
    }

    /// Returns the text that stands for a variable in a shape.
    pub(super) fn typed(&mut self, local: usize) -> Read<String> {
        let text = self.body.locals[local].declared.parameter();
        self.typed_bytes += text.len();
        match self.typed_bytes <= TYPED_BYTES_MAX {
            true => Ok(text),
            false => Err(MysqlError::unsupported(
                "so many uses of variables in one stored program",
            )),
        }
    }

    /// Adds tokens to a draft. The first `plain` of them are not searched for variables.
    pub(super) fn write(&mut self, draft: &mut Draft, tokens: &[Token<'_>], plain: usize) -> Read {
        let places = [vec![Place::Other; plain], places::of(&tokens[plain..])].concat();
        let (text, mut at) = (self.text, 0);
        draft.at = draft.at.or(tokens.first().map(|it| it.at));
        while let Some(token) = tokens.get(at) {
            if at > 0 {
                let gap = &text[tokens[at - 1].end()..token.at];
                draft.text += if gap.trim_ascii().is_empty() {
                    gap
                } else {
                    " "
                };
            }
            if places[at] != Place::Other
                && let Some((local, length)) = self.variable(&tokens[at..])?
            {
                let shape = match places[at] {
                    Place::Limit if self.body.locals[local].is_integer() => "?".to_owned(),
                    Place::Limit => {
                        return fail(
                            errors::WRONG_SPVAR_TYPE_IN_LIMIT,
                            "A variable of a non-integer based type in LIMIT clause",
                        );
                    }
                    _ => self.typed(local)?,
                };
                // A name in quotes may follow a keyword without a blank.
                let is_joined = draft.text.ends_with(char::is_alphanumeric);
                draft.text += if is_joined { " ?" } else { "?" };
                at += length;
                draft.inputs.push(Input {
                    local,
                    shape,
                    title: tokens[at - 1].name(),
                });
                continue;
            }
            if token.is("?") {
                if self.program.is_some() {
                    return Err(syntax_error(&text[token.at..]));
                }
                draft.inputs.push(Input {
                    local: self.bound,
                    shape: "?".into(),
                    title: "?".into(),
                });
                self.bound += 1;
            }
            draft.text += &text[token.at..token.end()];
            at += 1;
        }
        Ok(())
    }

    pub(super) fn scan(&mut self, draft: &Draft) -> Read<Leaf> {
        let mut statement = literals::next(draft.text.as_bytes(), &mut 0, self.rules)?
            .ok_or_else(|| self.wrong())?;
        if !draft.inputs.is_empty() {
            let mut inputs = draft.inputs.iter();
            let typed = statement.respelled(|slot, _| match slot {
                Slot::Given => inputs.next().map(|it| it.shape.clone()),
                _ => None,
            });
            statement =
                typed.ok_or_else(|| MysqlError::unsupported("variables in so long a statement"))?;
            for (edit, input) in statement
                .edits
                .iter_mut()
                .filter(|it| it.1 == "?")
                .zip(&draft.inputs)
            {
                edit.1.clone_from(&input.title);
            }
        }
        self.body.has_effects |= !statement.assigned.is_empty();
        let inputs = Vec::from_iter(draft.inputs.iter().map(|it| it.local));
        if let (Some(trials), Some(at)) = (&mut self.trials, draft.at) {
            trials.push(Trial::new(at, &draft.text, self.rules, &self.body, &inputs));
        }
        Ok(Leaf {
            statement: Box::new(statement),
            inputs,
        })
    }

    /// Returns the leaf of these tokens, of which the first `plain` have no variables.
    pub(super) fn leaf(&mut self, tokens: &[Token<'_>], plain: usize) -> Read<Leaf> {
        let mut draft = Draft::default();
        self.write(&mut draft, tokens, plain)?;
        self.scan(&draft)
    }

    /// Scans tokens that are not a statement.
    pub(super) fn verbatim(&mut self, range: Range<usize>) -> Read<Leaf> {
        let (tokens, mut draft) = (self.tokens[range].to_vec(), Draft::default());
        self.write(&mut draft, &tokens, tokens.len())?;
        self.scan(&Draft { at: None, ..draft })
    }

    /// Returns the expression that consists of these texts, each followed by its tokens, and of `end`.
    pub(super) fn composed(
        &mut self,
        parts: &[(String, Range<usize>)],
        end: &str,
    ) -> Read<Expression> {
        let mut draft = Draft {
            text: SELECT.to_owned(),
            ..Draft::default()
        };
        for (before, range) in parts {
            let tokens = self.tokens[range.clone()].to_vec();
            draft.text += before;
            self.write(&mut draft, &tokens, 0)?;
        }
        draft.text += end;
        if let [(_, only)] = parts
            && self.trials.is_some()
            && self.simple(only.clone()).is_some()
        {
            draft.at = None;
        }
        if self.table.is_some() {
            super::locking::share_subqueries(&mut draft.text, self.rules);
        }
        let mut leaf = self.scan(&draft)?;
        leaf.statement.edits.clear();
        Ok(Expression { leaf, simple: None })
    }

    /// Reads an expression up to one of these words.
    pub(super) fn expression(&mut self, until: &str) -> Read<Expression> {
        let range = self.until(until)?;
        let simple = self.simple(range.clone());
        Ok(Expression {
            simple,
            ..self.composed(&[("(".to_owned(), range)], ")")?
        })
    }

    /// Returns the expression that is 1 where a condition is true, and otherwise 0.
    pub(super) fn truth(&mut self, range: Range<usize>) -> Read<Expression> {
        let simple = self
            .simple(range.clone())
            .map(|it| Simple::Truth(Box::new(it)));
        Ok(Expression {
            simple,
            ..self.composed(&[("CASE WHEN (".to_owned(), range)], ") THEN 1 ELSE 0 END")?
        })
    }

    fn simple(&mut self, range: Range<usize>) -> Option<Simple> {
        let all = self.tokens[range].to_vec();
        let tokens = match &all[..] {
            [open, inner @ .., close] if open.is("(") && close.is(")") => inner,
            all => all,
        };
        let is_sign = |it: &Token<'_>| it.kind == Kind::Mark && !it.is(".");
        let Some((first, last)) = tokens
            .iter()
            .position(is_sign)
            .zip(tokens.iter().rposition(is_sign))
        else {
            return self.operand(tokens);
        };
        let written = &self.text[tokens[first].at..tokens[last].end()];
        let operator = OPERATORS.into_iter().find(|it| *it == written)?;
        let operands = [
            self.operand(&tokens[..first])?,
            self.operand(&tokens[last + 1..])?,
        ];
        Some(Simple::Binary(operator, Box::new(operands)))
    }

    fn operand(&mut self, tokens: &[Token<'_>]) -> Option<Simple> {
        Some(Simple::Constant(match tokens {
            [only] if only.is("NULL") => Value::Null,
            [only] if only.is("TRUE FALSE") => Value::Integer(only.is("TRUE").into()),
            [only] if only.kind == Kind::Word && only.text[0].is_ascii_digit() => {
                Value::Integer(only.name().parse().ok()?)
            }
            [only] if only.kind == Kind::String && !only.text.contains(&b'\\') => {
                Value::Text(only.name())
            }
            _ => {
                let (local, length) = self.variable(tokens).ok()??;
                return (length == tokens.len()).then_some(Simple::Local(local));
            }
        }))
    }
}
