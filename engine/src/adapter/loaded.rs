//! Gives the CHECKs and generated columns of the engine's tables their [`loaded`] form.
//!
//! The engine keeps a text beside each expression, and ALTER TABLE stores that. It must stay the text of the stored form.

use std::sync::Arc;

use tc::native_ext::FunctionArity;
use tc::schema::{BTreeTable, render_gencol_expr_sql_with_new_names as render};
use tidegate_sql::builtins::{ALWAYS, IS_CORRECTED};
use turso_core as tc;

use super::held;
use super::replacement::Checked;
use crate::statement_gate::loaded;

/// Says whether the table has such a form.
pub(super) fn settle(table: &mut BTreeTable) -> tc::Result<bool> {
    let mut has_form = false;
    for check in &mut table.check_constraints {
        let stored = loaded::stored(&check.expr).or_else(|| {
            loaded::check(&check.expr).map(|form| std::mem::replace(&mut check.expr, form))
        });
        if let Some(stored) = stored {
            check.source.get_or_insert_with(|| stored.to_string());
            has_form = true;
        }
    }
    for at in 0..table.columns().len() {
        has_form |= settle_column(table, at)?;
    }
    if has_form {
        table.prepare_generated_columns()?;
    }
    Ok(has_form)
}

fn settle_column(table: &mut BTreeTable, at: usize) -> tc::Result<bool> {
    let columns = table.columns();
    let Some(value) = columns[at]
        .generated_expr()
        .filter(|it| loaded::has_rare_form(it))
    else {
        return Ok(false);
    };
    if let Some(stored) = loaded::stored(value) {
        let text = render(&stored, columns)?;
        table.columns_mut()[at].set_generated_original_sql(text);
        return Ok(true);
    }
    let Some(form) = loaded::generated(&render(value, columns)?, &columns[at].ty_str) else {
        return Ok(false);
    };
    if let Some(value) = table.columns_mut()[at].generated_expr_mut() {
        *value = form;
    }
    Ok(true)
}

/// The functions that choose between the mended and the stored form. `None` for any other name.
pub(super) fn resolve(name: &str) -> tc::Result<Option<tc::Func>> {
    let answer = Checked {
        bytes: |_| 0,
        run: match name {
            IS_CORRECTED if held::is_held(held::RARE_FORM) => |_, _| Ok(tc::Value::from_i64(0)),
            IS_CORRECTED | ALWAYS => |_, _| Ok(tc::Value::from_i64(1)),
            _ => return Ok(None),
        },
    };
    let function =
        tc::ExternalFunc::new_native_scalar(name.into(), FunctionArity::Exact(0), true, answer)?;
    Ok(Some(tc::Func::External(Arc::new(function))))
}
