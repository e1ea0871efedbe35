//! The unqualified names in DO UPDATE. The engine takes one that is no column as a string, even without quotes.
//!
//! As in SQLite, those of a trigger are resolved for the statement that fires it.

use turso_parser::ast::{Expr, InsertBody, Name, Stmt, TriggerCmd, Upsert};

use super::walk::{self, Reach};

/// Returns those of an INSERT or a trigger, each after the name of its table. The engine resolves those in subqueries.
pub(super) fn of(statement: &Stmt) -> Vec<(Name, Name)> {
    let mut found = Vec::new();
    match statement {
        Stmt::Insert {
            tbl_name,
            body: InsertBody::Select(_, upsert),
            ..
        } => {
            collect(&tbl_name.name, upsert.as_deref(), &mut found);
        }
        Stmt::CreateTrigger { commands, .. } => {
            for command in commands {
                if let TriggerCmd::Insert {
                    tbl_name, upsert, ..
                } = command
                {
                    collect(tbl_name, upsert.as_deref(), &mut found);
                }
            }
        }
        _ => {}
    }
    found
}

fn collect(table: &Name, first: Option<&Upsert>, found: &mut Vec<(Name, Name)>) {
    for clause in std::iter::successors(first, |it| it.next.as_deref()) {
        walk::each(&clause.do_clause, Reach::Own, |expr| {
            if let Expr::Id(name) = expr {
                found.push((table.clone(), name.clone()));
            }
        });
    }
}
