//! Compound statements: blocks, branches and loops.

use std::ops::Range;

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::types::MysqlError;

use super::{Label, Read, Reader, fail};
use crate::body::Operation;

/// The deepest nesting of statements.
const DEPTH_MAX: usize = 64;

impl Reader<'_> {
    pub(super) fn statement(&mut self) -> Read {
        if self.depth == DEPTH_MAX {
            return Err(MysqlError::unsupported(&format!(
                "statements that are nested over {DEPTH_MAX} deep"
            )));
        }
        self.depth += 1;
        match () {
            () if self.is_at(1, ":") => self.labelled(),
            () if self.is_at(0, "BEGIN LOOP WHILE REPEAT FOR") => self.block_or_loop(),
            () if self.take("IF") => self.choice("ELSEIF", "IF"),
            () if self.take("CASE") => self.case(),
            () if self.take("LEAVE") => self.leave(false),
            () if self.take("ITERATE") => self.leave(true),
            () => self.simple_statement(),
        }?;
        self.depth -= 1;
        Ok(())
    }

    /// Reads at least one statement.
    fn statements(&mut self) -> Read {
        loop {
            self.statement()?;
            self.expect(";")?;
            if self.is_at(0, "END ELSE ELSEIF WHEN UNTIL") {
                return Ok(());
            }
        }
    }

    fn labelled(&mut self) -> Read {
        let name = self.name()?.to_lowercase();
        self.expect(":")?;
        if self.labels.iter().any(|it| it.name == name) {
            return fail(
                errors::SP_LABEL_REDEFINE,
                format!("Redefining label {name}"),
            );
        }
        let start = (!self.is_at(0, "BEGIN")).then_some(self.here());
        self.labels.push(Label {
            name: name.clone(),
            start,
            exits: Vec::new(),
        });
        self.block_or_loop()?;
        for exit in self.labels.pop().map(|it| it.exits).unwrap_or_default() {
            self.land(exit);
        }
        match self.name() {
            Ok(end) if end.to_lowercase() != name => fail(
                errors::SP_LABEL_MISMATCH,
                format!("End-label {end} without match"),
            ),
            _ => Ok(()),
        }
    }

    fn leave(&mut self, iterates: bool) -> Read {
        let (name, here) = (self.name()?.to_lowercase(), self.here());
        let label = self
            .labels
            .iter_mut()
            .find(|it| it.name == name && (!iterates || it.start.is_some()));
        let Some(label) = label else {
            let verb = if iterates { "ITERATE" } else { "LEAVE" };
            return fail(
                errors::SP_LILABEL_MISMATCH,
                format!("{verb} with no matching label: {name}"),
            );
        };
        label.exits.extend((!iterates).then_some(here));
        let start = label.start.unwrap_or_default();
        self.add(Operation::Jump(start));
        Ok(())
    }

    fn block_or_loop(&mut self) -> Read {
        let start = self.here();
        let word = if self.take("BEGIN") {
            return self.block();
        } else if self.take("WHILE") {
            let condition = self.until("DO")?;
            self.expect("DO")?;
            self.add(Operation::Jump(0));
            self.statements()?;
            self.add(Operation::Jump(start));
            self.branch(start, condition, self.here())?;
            "WHILE"
        } else if self.take("REPEAT") {
            self.statements()?;
            self.expect("UNTIL")?;
            let (condition, test) = (self.until("END")?, self.add(Operation::Jump(0)));
            self.branch(test, condition, start)?;
            "REPEAT"
        } else if self.take("FOR") {
            return Err(MysqlError::unsupported("FOR loops: use WHILE or a cursor"));
        } else {
            self.expect("LOOP")?;
            self.statements()?;
            self.add(Operation::Jump(start));
            "LOOP"
        };
        self.expect("END")?;
        self.expect(word)
    }

    /// Replaces an operation by one that goes to `otherwise` unless the condition is true.
    fn branch(&mut self, at: usize, condition: Range<usize>, otherwise: usize) -> Read {
        let (test, end) = (self.truth(condition)?, self.here());
        self.body.operations[at] = Operation::Branch {
            test,
            ways: vec![otherwise, at + 1],
            end,
        };
        Ok(())
    }

    fn block(&mut self) -> Read {
        if self.take("NOT") {
            self.expect("ATOMIC")?;
        }
        let outer = std::mem::replace(&mut self.scope, self.names.len());
        let handlers = self.declarations()?;
        let start = self.here();
        if !self.is_at(0, "END") {
            self.statements()?;
        }
        for mut handler in handlers {
            handler.covers = start..self.here();
            self.body.handlers.push(handler);
        }
        self.names.truncate(self.scope);
        self.scope = outer;
        self.expect("END")
    }

    /// Reads IF, or CASE without an operand, from its first condition on.
    fn choice(&mut self, further: &str, word: &str) -> Read {
        let mut exits = Vec::new();
        loop {
            let (condition, test) = (self.until("THEN")?, self.add(Operation::Jump(0)));
            exits.extend([test, self.arm()?]);
            self.branch(test, condition, self.here())?;
            if !self.take(further) {
                return self.otherwise(exits, word);
            }
        }
    }

    /// One CASE expression chooses the arm, so the operand is computed once.
    fn case(&mut self) -> Read {
        if self.take("WHEN") {
            return self.choice("WHEN", "CASE");
        }
        let mut parts = vec![("CASE (".to_owned(), self.until("WHEN")?)];
        let at = self.add(Operation::Jump(0));
        let (mut ways, mut exits, mut before) = (Vec::new(), vec![at], ")".to_owned());
        while self.take("WHEN") {
            parts.push((format!("{before} WHEN ("), self.until("THEN")?));
            before = format!(") THEN {}", ways.len());
            ways.push(self.here());
            exits.push(self.arm()?);
        }
        let test = self.composed(&parts, &format!("{before} ELSE {} END", ways.len()))?;
        ways.push(self.here());
        self.body.operations[at] = Operation::Branch { test, ways, end: 0 };
        self.otherwise(exits, "CASE")
    }

    /// Returns the jump at its end.
    fn arm(&mut self) -> Read<usize> {
        self.expect("THEN")?;
        self.statements()?;
        Ok(self.add(Operation::Jump(0)))
    }

    fn otherwise(&mut self, exits: Vec<usize>, word: &str) -> Read {
        if self.take("ELSE") {
            self.statements()?;
        } else if word == "CASE" {
            self.add(Operation::Fail(MysqlError::of(
                errors::SP_CASE_NOT_FOUND,
                "Case not found for CASE statement",
            )));
        }
        for exit in exits {
            self.land(exit);
        }
        self.expect("END")?;
        self.expect(word)
    }
}
