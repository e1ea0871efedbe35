//! Tables and views in the form that a [`Mending`] gives them, and the functions which that form calls.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::sync::Arc;

use lru::LruCache;
use tc::native_ext::{FunctionArity, ScalarCall, ScalarFunction};
use tc::schema::{BTreeTable, CheckConstraint, Schema};
use tc::types::IOResultOr;
use tidegate_sql::ErrorCode;
use tidegate_sql::builtins::{FAIL, FINDS, IN_ZONE, MAY_BE_MISREAD};
use turso_core as tc;
use turso_parser::ast::Expr;

use super::edited_schema::Edit;
use super::listing::to_core_error;
use super::replacement::{Args, at, text};
use super::translate::{from_core, to_aborting_error, to_core, to_function_error};
use super::{Nested, Reads};
use crate::error::Result;
use crate::statement_gate::steady::{UNLESS_AMONG, is_one_of};
use crate::statement_gate::{Mending, Tracing, query_in_zone};
use crate::value::Value;

const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

/// Gives the tables and views their forms.
pub(super) fn edits(tracing: &Tracing, schema: &Schema) -> Result<Vec<Edit>> {
    let (mending, type_checks) = (&tracing.mending, tracing.type_checks()?);
    let names = BTreeSet::from_iter(mending.tables.keys().chain(type_checks.keys()));
    let tables = names.into_iter().filter_map(|name| {
        let guards = mending.tables.get(name).map_or(&[][..], Vec::as_slice);
        let mut table = guarded(&*schema.get_btree_table(ROOT, name)?, guards);
        if let Some(checks) = type_checks.get(name) {
            table.is_strict = false;
            table
                .check_constraints
                .splice(..0, checks.iter().map(as_check));
        }
        let mut checks = table.check_constraints.iter_mut();
        let mended = checks.try_for_each(|it| mending.mend_check(name, &mut it.expr));
        Some(mended.map(|()| Edit::table(name, table)))
    });
    let views = mending.views.iter().filter_map(|name| {
        let mut view = schema.get_view(ROOT, name)?;
        let mended = mending.mend_view(&mut Arc::make_mut(&mut view).select_stmt);
        Some(mended.map(|()| Edit::View(name.clone(), view)))
    });
    tables.chain(views).collect()
}

fn as_check(guard: &Expr) -> CheckConstraint {
    CheckConstraint::new(None, guard, Some("guard"), None)
}

/// A row that a CHECK rejects reaches no later guard.
fn guarded(stored: &BTreeTable, guards: &[Expr]) -> BTreeTable {
    let mut table = stored.clone();
    table.check_constraints.extend(guards.iter().map(as_check));
    for column in table.columns_mut().iter_mut() {
        if let Some(value) = &mut column.default {
            Mending::mend_default(value);
        }
    }
    table
}

/// Opens a database with the functions. None counts as deterministic, so none is called ahead of its condition.
pub(super) fn add_to(mut options: tc::OpenOptions) -> tc::Result<tc::OpenOptions> {
    for (name, arity, call) in [
        (FAIL, FunctionArity::Variadic, Call(fail)),
        (
            MAY_BE_MISREAD,
            FunctionArity::Exact(1),
            Call(may_be_misread),
        ),
        (FINDS, FunctionArity::Variadic, Call(finds)),
        (IN_ZONE, FunctionArity::Variadic, Call(in_zone)),
        (UNLESS_AMONG, FunctionArity::Exact(3), Call(unless_among)),
    ] {
        let function = tc::ExternalFunc::new_native_scalar(name.into(), arity, false, call)?;
        options = options.extension_function(function);
    }
    Ok(options)
}

fn fail(_: &Arc<tc::Connection>, args: Args<'_>) -> tc::Result<tc::Value> {
    let message = text(at(args, 0));
    Err(match &*message {
        subject if args.len() > 1 => to_aborting_error(text(at(args, 1)), subject),
        "datatype mismatch" => to_aborting_error(ErrorCode::Mismatch, &message),
        it if it.starts_with("cannot store ") => to_aborting_error(ErrorCode::Datatype, it),
        it => to_function_error(it),
    })
}

fn finds(connection: &Arc<tc::Connection>, args: Args<'_>) -> tc::Result<tc::Value> {
    let values = Vec::from_iter(args.iter().skip(1).map(value_of));
    let mut has_row = false;
    Nested::new(connection.clone())
        .read(&text(at(args, 0)), &values, |_| {
            has_row = true;
            Ok(())
        })
        .map_err(to_core_error)?;
    Ok(tc::Value::from_i64(has_row.into()))
}

fn value_of(argument: &tc::Register) -> Value {
    let value = from_core(argument.get_value());
    value.to_value().unwrap_or(Value::Null)
}

fn unless_among(_: &Arc<tc::Connection>, args: Args<'_>) -> tc::Result<tc::Value> {
    let message: &str = &text(at(args, 2));
    match is_one_of(&text(at(args, 1)), &text(at(args, 0))) {
        true => Err(to_function_error(message)),
        false => Ok(at(args, 0).clone()),
    }
}

fn may_be_misread(_: &Arc<tc::Connection>, args: Args<'_>) -> tc::Result<tc::Value> {
    let document = text(at(args, 0));
    let has_sign = ["\\", "0x", "0X"].iter().any(|it| document.contains(it));
    Ok(tc::Value::from_i64(has_sign.into()))
}

fn in_zone(connection: &Arc<tc::Connection>, args: Args<'_>) -> tc::Result<tc::Value> {
    let Some((function, args)) = args.split_first() else {
        return Ok(tc::Value::Null);
    };
    let is_utc = |arg: &tc::Register| text(arg.get_value()).eq_ignore_ascii_case("utc");
    // The first is a time or a format.
    let are_utc = Vec::from_iter(args.iter().enumerate().map(|(at, it)| at > 0 && is_utc(it)));
    let sql = kept_query(&text(function.get_value()), &are_utc)
        .ok_or_else(|| to_function_error("too many 'utc' modifiers in one call: nest the calls"))?;
    let others = args.iter().zip(are_utc).filter(|(_, is_utc)| !is_utc);
    let values = others.map(|(it, _)| value_of(it));
    let mut result = Value::Null;
    Nested::new(connection.clone())
        .read(&sql, &Vec::from_iter(values), |row| {
            row.value(0).map(|it| result = it)
        })
        .map_err(to_core_error)?;
    to_core(result.as_ref())
}

/// Writing the query costs far more than running it.
fn kept_query(function: &str, are_utc: &[bool]) -> Option<String> {
    const KEPT_MAX: NonZeroUsize = NonZeroUsize::new(16).unwrap();
    type Form = (String, Vec<bool>);
    thread_local! {
        static KEPT: RefCell<LruCache<Form, Option<String>>> = RefCell::new(LruCache::new(KEPT_MAX));
    }
    let form = (function.to_owned(), are_utc.to_vec());
    KEPT.with_borrow_mut(|kept| {
        kept.get_or_insert(form, || query_in_zone(function, are_utc))
            .clone()
    })
}

#[derive(Debug, Clone, Copy)]
struct Call(fn(&Arc<tc::Connection>, Args<'_>) -> tc::Result<tc::Value>);

impl ScalarFunction for Call {
    type Call = Self;

    fn create_call(&self) -> tc::Result<Self> {
        Ok(*self)
    }
}

impl ScalarCall for Call {
    fn step(&mut self, connection: &Arc<tc::Connection>, args: Args<'_>) -> IOResultOr<tc::Value> {
        Ok(tc::IOResult::Done(self.0(connection, args)?))
    }
}
