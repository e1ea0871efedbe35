//! Translates MySQL's SQL into the engine's.
//!
//! The input is a statement with its string literals extracted. The output is a [`Plan`]: text for the engine,
//! parameters to bind, and the columns that the client sees. There is no I/O, clock or connection here, so tests are
//! tables of text.
//!
//! What is not known to mean the same as in MySQL is refused with an error that names it. The parser's tree is
//! matched and printed node by node; the parser's own printer is never used, because it prints MySQL's syntax.
//!
//! Expressions and queries are in `tidegate-mysql-query`.
//! Table definitions, the catalogue and the types of a plan are in `tidegate-mysql-schema`.
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

mod conditional;
pub mod row_plan;
mod schema_filter;
mod stored_programs;
mod surroundings;
mod survey;
mod translate;
mod translation;

use sqlparser::tokenizer::TokenWithSpan;

use parsing::{parse, tokens};
pub use surroundings::Surroundings;
pub use survey::Survey;
pub use tidegate_mysql_query::{Gathered, estimated_rows, reads_sizes, scope::row_id};
use tidegate_mysql_query::{Input, filtered, with_current_views};
pub use tidegate_mysql_query::{Lookups, Variant};
pub use tidegate_mysql_schema::catalogue::processes::ProcessList;
pub use tidegate_mysql_schema::catalogue::query_plan;
use tidegate_mysql_schema::catalogue::show::{self, Shown};
pub use tidegate_mysql_schema::definition::Table;
pub use tidegate_mysql_schema::definitions::TABLE as DEFINITIONS_TABLE;
pub use tidegate_mysql_schema::definitions::Texts;
pub use tidegate_mysql_schema::mark::{Mark, called};
pub use tidegate_mysql_schema::role::Role;
pub use tidegate_mysql_schema::types::{
    Answers, Column, ColumnKind, Content, Context, Definitions, Modes, Moment, MysqlError,
    Parameter, Place, Plan, Step, Temporary, flags, wire,
};
use tidegate_mysql_schema::{ddl, limits, parsing, upkeep};
pub use tidegate_mysql_schema::{introducer, quoting};
pub use translate::create_steps;
pub use translation::{Action, Outline, Translation};

/// What to do for one statement. `shape` is the statement with its string literals taken out as `?`;
/// they stand among the client's own parameters in the order of the text.
pub fn plan(shape: &str, context: &Context<'_>) -> Plan {
    plan_for_values(shape, context, &[])
}

/// The same for parameters that are not all plain; `contents` are in their order.
pub fn plan_for_values(shape: &str, context: &Context<'_>, contents: &[Content]) -> Plan {
    plan_variant(shape, context, contents, Variant::Usual)
}

/// The same, or the plan that [`Variant::after`] asks for when that one has failed.
pub fn plan_variant(
    shape: &str,
    context: &Context<'_>,
    contents: &[Content],
    variant: Variant,
) -> Plan {
    translation(shape, context, contents, variant, &Lookups::default()).plan
}

/// The same with its warnings, and with the catalogue narrowed to the tables that the parameters name.
pub fn translation(
    shape: &str,
    context: &Context<'_>,
    contents: &[Content],
    variant: Variant,
    lookups: &Lookups,
) -> Translation {
    translation_among(shape, context, contents, variant, lookups, None)
}

/// The same on a server with several databases.
pub fn translation_among(
    shape: &str,
    context: &Context<'_>,
    contents: &[Content],
    variant: Variant,
    lookups: &Lookups,
    others: Option<&Surroundings>,
) -> Translation {
    let input = Input {
        shape,
        contents,
        variant,
        lookups: Some(lookups),
    };
    let mut made = Translation::of(|outline| {
        try_plan(input, context, outline, others).map(|plan| lookups.measures.before(plan))
    });
    if let Some(others) = others {
        others.list(context, &mut made.plan);
    }
    made.outline.is_random = lookups.is_random.get().is_some();
    made.questions = lookups.time_contents.all();
    made
}

fn try_plan(
    input: Input<'_>,
    context: &Context<'_>,
    outline: &mut Outline,
    others: Option<&Surroundings>,
) -> Result<Plan, MysqlError> {
    let tokens = tokens(input.shape)?;
    let depth = limits::depth(&tokens)?;
    limits::with_stack(depth, || {
        plan_tokens(input, tokens, context, outline, others)
    })
}

fn plan_tokens(
    input: Input<'_>,
    mut tokens: Vec<TokenWithSpan>,
    context: &Context<'_>,
    outline: &mut Outline,
    others: Option<&Surroundings>,
) -> Result<Plan, MysqlError> {
    if let Some((start, format)) = parsing::explained_statement(&tokens) {
        let mut explained = Outline::default();
        let mut plan = plan_tokens(
            input,
            tokens[start..].to_vec(),
            context,
            &mut explained,
            others,
        )?;
        if let Some(by_row) = explained.by_row {
            plan = Plan::Run(by_row.steps().into_iter().take(1).cloned().collect());
        }
        return query_plan::explained_as(plan, format);
    }
    if let Some(plan) = stored_programs::plan(input, &tokens, context, outline) {
        return plan;
    }
    if let Some(ddl) = ddl::read(&tokens, context.modes)? {
        outline.read_definition(&ddl, context.modes);
        return translate::define(input, &ddl, context, outline);
    }
    if let Some(plan) = upkeep::plan(&tokens, context, translate::broken_rows) {
        return plan;
    }
    let is_shown = show::VERBS.iter().any(|verb| parsing::is(&tokens, 0, verb));
    let current = is_shown.then(|| with_current_views(context, &tokens));
    let context = &Context {
        definitions: current.as_ref().unwrap_or(context.definitions),
        ..*context
    };
    let mut shown = show::read(&tokens, context);
    if let (Some(others), Some(Ok(shown))) = (others, &mut shown) {
        others.show(&tokens, shown);
    }
    match shown {
        None => {}
        Some(Ok(Shown::Plan(plan))) => return Ok(plan),
        Some(Ok(Shown::Where(listing, condition))) => {
            outline.reads_no_table =
                !(0..tokens.len()).any(|at| parsing::is(&tokens, at, "SELECT"));
            let condition =
                (!condition.is_empty()).then(|| parsing::expression(condition, context.modes));
            let condition = condition.transpose()?;
            return filtered(listing, condition.as_ref(), context, input);
        }
        Some(Err(refusal)) => return Err(refusal),
    }
    outline.read_rows(&tokens);
    if let Some(others) = others {
        others.replace_calls(&mut tokens);
    }
    let statement = parse(tokens, context.modes)?;
    outline.read_statement(&statement, context.modes);
    let plan = translate::translate(input, &statement, context, outline)?;
    let titles = input.lookups.and_then(|it| it.titles.get());
    outline.titles = titles.cloned().unwrap_or_default();
    Ok(plan)
}

#[cfg(test)]
mod budget_tests;
#[cfg(test)]
mod tests;
