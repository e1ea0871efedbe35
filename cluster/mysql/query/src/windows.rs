//! Window functions.

use sqlparser::ast::{
    FunctionArgumentList, NamedWindowExpr, WindowFrame, WindowFrameBound, WindowFrameUnits,
    WindowSpec, WindowType,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::aggregates::{is_aggregate, is_descending};
use super::calls::arguments;
use super::convert::Purpose;
use super::sql::{Joined, Sql, Trait, compose};
use super::sums::Window;
use super::typed::Typed;
use super::value_type::Type;
use super::{Translator, Within};

impl Translator<'_> {
    pub(super) fn window(
        &mut self,
        name: &str,
        list: &FunctionArgumentList,
        over: &WindowType,
    ) -> Result<Typed, MysqlError> {
        const OWN: [&str; 11] = [
            "row_number",
            "rank",
            "dense_rank",
            "ntile",
            "lag",
            "lead",
            "first_value",
            "last_value",
            "nth_value",
            "percent_rank",
            "cume_dist",
        ];
        let is_of_select = self
            .scopes
            .last()
            .is_some_and(|it| it.takes_aggregates && !it.is_in_aggregate);
        if !is_of_select || !matches!(self.site.clause, Within::FieldList | Within::OrderBy) {
            let message = format!("You cannot use the window function '{name}' in this context.");
            return Err(MysqlError::of(
                errors::WINDOW_INVALID_WINDOW_FUNC_USE,
                message,
            ));
        }
        let counts_rows = matches!(name, "row_number" | "ntile" | "lag" | "lead");
        let window = self.over(over, counts_rows)?;
        let over = &window.clause;
        let call = if OWN.contains(&name) {
            let mut args = self.expressions(arguments(list)?)?;
            if let [value, _, otherwise] = args.as_mut_slice() {
                let both = Type::merged([&value.ty, &otherwise.ty]);
                for one in [value, otherwise] {
                    *one = Typed::of(self.convert(one, &both, Purpose::Merge), both.clone());
                }
            }
            let texts: Vec<Sql> = args.iter().map(|arg| arg.sql.clone()).collect();
            let sql = compose("{name}({}){over}", &[&name, &texts.joined(", "), &over]);
            match args
                .first()
                .filter(|_| name.contains("value") || name == "lag" || name == "lead")
            {
                Some(first) => Typed::of(sql, first.computed()),
                None if name.contains("percent") || name.contains("cume") => {
                    Typed::new(sql, Class::Double)
                }
                None => Typed::new(sql, Class::Integer),
            }
        } else if is_aggregate(name) && name != "group_concat" {
            self.aggregate(name, list, Some(&window))?
        } else {
            return Err(MysqlError::unsupported(&format!(
                "{}() OVER",
                name.to_uppercase()
            )));
        };
        Ok(Typed {
            aggregate: false,
            // MySQL keeps the results in a table, which rounds a quotient and gives a zero its scale.
            ..if call.needs_digits() {
                self.tabled(call)
            } else {
                call
            }
        })
    }

    /// A function that `counts_rows` has no peers, so the primary key can break the ties of its order.
    fn over(&mut self, over: &WindowType, counts_rows: bool) -> Result<Window, MysqlError> {
        let spec = &self.with_named_windows(over)?;
        let (mut parts, mut partition) = (Vec::new(), Vec::new());
        if !spec.partition_by.is_empty() {
            let by = self.expressions(&spec.partition_by)?;
            partition = by.iter().map(|it| self.among_rows(it).identity()).collect();
            parts.push(compose("PARTITION BY {}", &[&partition.joined(", ")]));
        }
        if !spec.order_by.is_empty() {
            let mut terms = Vec::with_capacity(spec.order_by.len());
            for by in &spec.order_by {
                let typed = self.expression(&by.expr)?;
                let way = if is_descending(by) { " DESC" } else { "" };
                // The engine adds the distance to what it sorts by, and cannot add to a key.
                terms.push(match typed.may_be_digits() && has_distance(spec) {
                    true => typed.number() + way,
                    false => self.sort_key(&typed) + way,
                });
            }
            if counts_rows && !self.scope().has_group_by && !self.scope().needs_groups {
                let ties = self.keys_of_rows(&[], false);
                terms.extend(ties.iter().map(|it| self.sort_key(it)));
            }
            parts.push(compose("ORDER BY {}", &[&terms.joined(", ")]));
        }
        if let Some(frame) = &spec.window_frame {
            parts.push(self.frame(frame)?);
        }
        Ok(Window {
            clause: compose(" OVER ({})", &[&parts.joined(" ")]).marked(Trait::Window),
            partition,
            slides: (spec.window_frame.as_ref())
                .is_some_and(|frame| frame.start_bound != WindowFrameBound::Preceding(None)),
        })
    }

    /// A window with all that it takes from those of the WINDOW clause.
    fn with_named_windows(&self, over: &WindowType) -> Result<WindowSpec, MysqlError> {
        let mut spec = match over {
            WindowType::WindowSpec(spec) => spec.clone(),
            WindowType::NamedWindow(name) => WindowSpec {
                window_name: Some(name.clone()),
                partition_by: Vec::new(),
                order_by: Vec::new(),
                window_frame: None,
            },
        };
        let mut unused = Vec::from_iter(self.scopes.last().iter().flat_map(|scope| &scope.windows));
        while let Some(name) = spec.window_name.take() {
            self.spend(unused.len())?;
            let at = unused
                .iter()
                .position(|named| names::same(&named.0.value, &name.value));
            let Some(NamedWindowExpr::WindowSpec(base)) = at.map(|at| &unused.swap_remove(at).1)
            else {
                let message = format!("Window name '{}' is not defined.", name.value);
                return Err(MysqlError::of(errors::NO_SUCH_WINDOW, message));
            };
            if !spec.partition_by.is_empty()
                || (!spec.order_by.is_empty() && !base.order_by.is_empty())
            {
                let message = format!(
                    "A window cannot define again what it takes from '{}'",
                    name.value
                );
                return Err(MysqlError::of(errors::WINDOW_NO_REDEFINE_ORDER_BY, message));
            }
            spec.window_name.clone_from(&base.window_name);
            spec.partition_by.clone_from(&base.partition_by);
            spec.order_by.extend_from_slice(&base.order_by);
            spec.window_frame = spec.window_frame.or_else(|| base.window_frame.clone());
        }
        Ok(spec)
    }

    fn frame(&mut self, frame: &WindowFrame) -> Result<Sql, MysqlError> {
        let units = match frame.units {
            WindowFrameUnits::Rows => "ROWS",
            WindowFrameUnits::Range => "RANGE",
            WindowFrameUnits::Groups => return Err(MysqlError::unsupported("GROUPS")),
        };
        let start = self.frame_bound(&frame.start_bound)?;
        match &frame.end_bound {
            None => Ok(compose("{units} {start}", &[&units, &start])),
            Some(end) => Ok(compose(
                "{units} BETWEEN {start} AND {}",
                &[&units, &start, &self.frame_bound(end)?],
            )),
        }
    }

    fn frame_bound(&mut self, bound: &WindowFrameBound) -> Result<Sql, MysqlError> {
        let (count, way) = match bound {
            WindowFrameBound::CurrentRow => return Ok("CURRENT ROW".into()),
            WindowFrameBound::Preceding(count) => (count, "PRECEDING"),
            WindowFrameBound::Following(count) => (count, "FOLLOWING"),
        };
        match count {
            None => Ok(compose("UNBOUNDED {way}", &[&way])),
            Some(count) => Ok(compose("{} {way}", &[&self.expression(count)?.sql, &way])),
        }
    }
}

/// Whether the frame is like `RANGE 3 PRECEDING`.
fn has_distance(spec: &WindowSpec) -> bool {
    use WindowFrameBound::{Following, Preceding};
    (spec.window_frame.iter())
        .filter(|frame| frame.units == WindowFrameUnits::Range)
        .flat_map(|frame| frame.end_bound.iter().chain([&frame.start_bound]))
        .any(|bound| matches!(bound, Preceding(Some(_)) | Following(Some(_))))
}
